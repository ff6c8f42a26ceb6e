// SPDX-License-Identifier: MPL-2.0
#include "messages/peers/preamble.hpp"

#include <msgpack.hpp>
#include <optional>

#include "messages/fnv.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kPreambleMagic = "raftbus";
constexpr std::string_view kRefusalMagic = "raftbus-refusal";
constexpr std::size_t kFrameBytesMax = 1024;

// A flat array of numbers and short strings; nothing else is accepted.
class FlatArray {
public:
    explicit FlatArray(std::string_view bytes) {
        if (bytes.size() > kFrameBytesMax) return;
        const msgpack::unpack_limit limits(16, 0, kFrameBytesMax, 0, 0, 1);
        try {
            std::size_t offset = 0;
            const msgpack::object object = msgpack::unpack(zone_, bytes.data(), bytes.size(),
                                                           offset, nullptr, nullptr, limits);
            if (object.type == msgpack::type::ARRAY) array_ = object.via.array;
        } catch (const msgpack::unpack_error&) {  // array_ stays empty
        }
    }
    std::optional<std::string_view> text(std::size_t i) const {
        if (i >= array_.size || array_.ptr[i].type != msgpack::type::STR) return std::nullopt;
        return std::string_view(array_.ptr[i].via.str.ptr, array_.ptr[i].via.str.size);
    }
    std::optional<std::uint64_t> number(std::size_t i, std::uint64_t max) const {
        if (i >= array_.size || array_.ptr[i].type != msgpack::type::POSITIVE_INTEGER)
            return std::nullopt;
        const std::uint64_t value = array_.ptr[i].via.u64;
        return value <= max ? std::optional(value) : std::nullopt;
    }

private:
    // Every message of a peer has a preamble, and the default chunk of 8 KiB is slow to allocate.
    static constexpr std::size_t kChunkBytes = 512;

    msgpack::zone zone_{kChunkBytes};
    msgpack::object_array array_{};
};

}  // namespace

std::uint64_t cluster_hash(std::string_view cluster) {
    return fnv1a(cluster);
}

std::string encode_preamble(const Preamble& p) {
    msgpack::sbuffer buffer;
    msgpack::pack(buffer, std::make_tuple(kPreambleMagic, p.version, p.cluster, p.from.value,
                                          p.life, p.to.value, p.endpoint, p.configured.value,
                                          p.oldest, p.formed, p.disk));
    return {buffer.data(), buffer.size()};
}

Result<Preamble> decode_preamble(std::string_view bytes) {
    const FlatArray array(bytes);
    if (array.text(0) != kPreambleMagic)
        return Error{"it does not begin as a raftbus node's message"};
    const auto version = array.number(1, UINT32_MAX);
    if (!version) return Error{"its preamble has no version"};
    Preamble preamble{.version = static_cast<std::uint32_t>(*version)};
    preamble.oldest = static_cast<std::uint32_t>(array.number(8, *version).value_or(0));
    const auto cluster = array.number(2, UINT64_MAX);
    const auto from = array.number(3, UINT32_MAX);
    const auto life = array.number(4, UINT64_MAX);
    const auto to = array.number(5, UINT32_MAX);
    if (!cluster || !from || !life || !to) return Error{"its preamble lacks a field"};
    preamble.cluster = *cluster;
    preamble.from = NodeId(static_cast<std::uint32_t>(*from));
    preamble.life = *life;
    preamble.to = NodeId(static_cast<std::uint32_t>(*to));
    preamble.endpoint = array.text(6).value_or(std::string_view());
    preamble.configured = LogIndex(array.number(7, UINT64_MAX).value_or(0));
    preamble.formed = array.number(9, UINT64_MAX).value_or(0);
    preamble.disk = array.number(10, UINT64_MAX).value_or(0);
    return preamble;
}

std::string encode_refusal(const PeerRefusal& r) {
    msgpack::sbuffer buffer;
    msgpack::pack(
        buffer, std::make_tuple(kRefusalMagic, static_cast<std::uint32_t>(r.cause), r.by.value,
                                r.version, r.cluster, r.index.value, r.oldest, r.spoken, r.formed));
    return {buffer.data(), buffer.size()};
}

Result<PeerRefusal> decode_refusal(std::string_view bytes) {
    const FlatArray array(bytes);
    const auto cause = array.number(1, kRefusalCauses - 1);
    const auto by = array.number(2, UINT32_MAX);
    const auto version = array.number(3, UINT32_MAX);
    const auto cluster = array.text(4);
    if (array.text(0) != kRefusalMagic || !cause || !by || !version || !cluster)
        return Error{"not a refusal"};
    return PeerRefusal{static_cast<RefusalCause>(*cause),
                       NodeId(static_cast<std::uint32_t>(*by)),
                       static_cast<std::uint32_t>(*version),
                       std::string(*cluster),
                       LogIndex(array.number(5, UINT64_MAX).value_or(0)),
                       static_cast<std::uint32_t>(array.number(6, *version).value_or(0)),
                       static_cast<std::uint32_t>(array.number(7, UINT32_MAX).value_or(1)),
                       array.number(8, UINT64_MAX).value_or(0)};
}

}  // namespace raftbus
