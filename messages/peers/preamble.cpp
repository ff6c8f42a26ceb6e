// SPDX-License-Identifier: MPL-2.0
#include "messages/peers/preamble.hpp"

#include <array>
#include <msgpack.hpp>
#include <optional>

#include "base/fnv.hpp"
#include "messages/msgpack/reader.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kPreambleMagic = "raftbus";
constexpr std::string_view kRefusalMagic = "raftbus-refusal";
constexpr std::size_t kFrameBytesMax = 1024;

// A flat array of numbers and short strings; nothing else is accepted.
class FlatArray {
public:
    explicit FlatArray(std::string_view bytes) {
        MsgpackReader reader(bytes);
        MsgpackValue array;
        if (bytes.size() > kFrameBytesMax || !reader.enter(array) ||
            array.kind != MsgpackKind::array || array.number > items_.size())
            return;
        for (std::size_t i = 0; i < array.number; ++i)
            if (!reader.enter(items_[i]) || !is_flat(items_[i].kind)) return;
        size_ = array.number;
    }
    std::optional<std::string_view> text(std::size_t i) const {
        if (i >= size_ || items_[i].kind != MsgpackKind::string) return std::nullopt;
        return items_[i].bytes;
    }
    std::optional<std::uint64_t> number(std::size_t i, std::uint64_t max) const {
        if (i >= size_ || items_[i].kind != MsgpackKind::unsigned_integer) return std::nullopt;
        return items_[i].number <= max ? std::optional(items_[i].number) : std::nullopt;
    }

private:
    static bool is_flat(MsgpackKind kind) {
        return kind != MsgpackKind::array && kind != MsgpackKind::map &&
               kind != MsgpackKind::binary && kind != MsgpackKind::extension;
    }

    std::array<MsgpackValue, 16> items_;
    std::size_t size_ = 0;  // It stays 0 if the bytes are not such an array.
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
    return PeerRefusal{
        .cause = static_cast<RefusalCause>(*cause),
        .by = NodeId(static_cast<std::uint32_t>(*by)),
        .version = static_cast<std::uint32_t>(*version),
        .cluster = std::string(*cluster),
        .index = LogIndex(array.number(5, UINT64_MAX).value_or(0)),
        .oldest = static_cast<std::uint32_t>(array.number(6, *version).value_or(0)),
        .spoken = static_cast<std::uint32_t>(array.number(7, UINT32_MAX).value_or(1)),
        .formed = array.number(8, UINT64_MAX).value_or(0)};
}

}  // namespace raftbus
