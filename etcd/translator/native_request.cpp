// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/native_request.hpp"

#include <endian.h>

#include <cstring>
#include <msgpack/pack.hpp>

#include "messages/check.hpp"
#include "messages/msgpack/sink.hpp"

namespace raftbus::etcd {
namespace {

// The heads of an empty map and an empty list. Neither changes its size when it counts further
// items.
constexpr char kEmptyFixMap = '\x80';
constexpr std::string_view kEmptyArray32{"\xdd\0\0\0\0", 5};

class ScalarPacker {
public:
    explicit ScalarPacker(std::string& out) : sink_(out), packer_(sink_) {}

    void operator()(bool truth) { truth ? packer_.pack_true() : packer_.pack_false(); }
    void operator()(std::uint64_t number) { packer_.pack_uint64(number); }
    void operator()(std::int64_t number) { packer_.pack_int64(number); }
    void operator()(std::string_view text) {
        const auto size = static_cast<std::uint32_t>(text.size());
        packer_.pack_str(size).pack_str_body(text.data(), size);
    }
    void operator()(Binary binary) {
        const auto size = static_cast<std::uint32_t>(binary.bytes.size());
        packer_.pack_bin(size).pack_bin_body(binary.bytes.data(), size);
    }

private:
    MsgpackSink sink_;
    msgpack::packer<MsgpackSink> packer_;
};

}  // namespace

NativeRequest::NativeRequest(std::size_t payload_bytes) {
    constexpr std::size_t kUsualFieldsBytes = 256;
    bytes_.reserve(payload_bytes + kUsualFieldsBytes);
    bytes_ += kEmptyFixMap;
}

void FieldWriter::add(NativeFields fields) {
    count(fields.size());
    ScalarPacker pack(out_);
    for (const auto& [name, value] : fields) {
        pack(name);
        std::visit(pack, value);
    }
}

ListWriter FieldWriter::add_list(std::string_view name) {
    count(1);
    ScalarPacker{out_}(name);
    out_ += kEmptyArray32;
    return {out_, out_.size() - kEmptyArray32.size()};
}

void FieldWriter::count(std::size_t fields) {
    constexpr std::size_t kFixMapMax = 15;
    const std::size_t all = (static_cast<unsigned char>(out_[head_]) & kFixMapMax) + fields;
    CHECK(all <= kFixMapMax, "no operation takes more fields");
    out_[head_] = static_cast<char>(static_cast<unsigned char>(kEmptyFixMap) | all);
}

void ListWriter::add(Scalar item) {
    count_item();
    std::visit(ScalarPacker(out_), item);
}

FieldWriter ListWriter::add_map(NativeFields fields) {
    count_item();
    out_ += kEmptyFixMap;
    FieldWriter map(out_, out_.size() - 1);
    map.add(fields);
    return map;
}

void ListWriter::count_item() {
    std::uint32_t items = 0;
    std::memcpy(&items, &out_[head_ + 1], sizeof items);
    items = htobe32(be32toh(items) + 1);
    std::memcpy(&out_[head_ + 1], &items, sizeof items);
}

}  // namespace raftbus::etcd
