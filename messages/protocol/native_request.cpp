// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/native_request.hpp"

#include <endian.h>

#include <cstring>
#include <msgpack/pack.hpp>

#include "base/check.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/msgpack/sink.hpp"
#include "messages/protocol/value_codec.hpp"
#include "messages/protocol/value_view.hpp"

namespace raftbus {
namespace {

// The heads of empty maps and of an empty list. None changes its size when it counts further items.
constexpr char kEmptyFixMap = '\x80';
constexpr std::string_view kEmptyMap32{"\xdf\0\0\0\0", 5}, kEmptyArray32{"\xdd\0\0\0\0", 5};

// These two functions access the count in a head of five bytes.
std::uint32_t wide_count_at(const char* head) {
    std::uint32_t count = 0;
    std::memcpy(&count, head + 1, sizeof count);
    return be32toh(count);
}
void set_wide_count(char* head, std::size_t count) {
    const std::uint32_t big_endian = htobe32(static_cast<std::uint32_t>(count));
    std::memcpy(head + 1, &big_endian, sizeof big_endian);
}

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
    bytes_ += kEmptyMap32;
}

NativeRequest::NativeRequest(Value::Map fields) {
    const std::string packed = pack(std::move(fields));
    MsgpackValue head;
    MsgpackReader(packed).enter(head);
    *this = NativeRequest(packed.size());
    bytes_.append(packed, head.raw.size());
    set_wide_count(bytes_.data(), head.number);
}

std::string_view NativeRequest::op() const {
    return ParsedReply(bytes_).root()[Field::op].text();
}

Value NativeRequest::to_value() const {
    return ParsedReply(bytes_).root().whole();
}

NativeRequest::Mark NativeRequest::mark() const {
    return {bytes_.size(), wide_count_at(bytes_.data())};
}

void NativeRequest::take_back(Mark mark) {
    CHECK(mark.bytes <= bytes_.size(), "the mark is from this request");
    bytes_.resize(mark.bytes);
    set_wide_count(bytes_.data(), mark.fields);
}

void FieldWriter::add(NativeFields fields) {
    count(fields.size());
    ScalarPacker pack(out_);
    for (const auto& [name, value] : fields) {
        pack(to_string(name));
        std::visit(pack, value);
    }
}

ListWriter FieldWriter::add_list(Field name) {
    count(1);
    ScalarPacker{out_}(to_string(name));
    out_ += kEmptyArray32;
    return {out_, out_.size() - kEmptyArray32.size()};
}

void FieldWriter::count(std::size_t fields) {
    if (head_ == 0) return set_wide_count(out_.data(), wide_count_at(out_.data()) + fields);
    constexpr std::size_t kFixMapMax = 15;
    const std::size_t all = (static_cast<unsigned char>(out_[head_]) & kFixMapMax) + fields;
    CHECK(all <= kFixMapMax, "no operation takes more fields");
    out_[head_] = static_cast<char>(static_cast<unsigned char>(kEmptyFixMap) | all);
}

void ListWriter::add(Scalar item) {
    count_item();
    std::visit(ScalarPacker(out_), item);
}

FieldWriter ListWriter::add_map() {
    count_item();
    out_ += kEmptyFixMap;
    return {out_, out_.size() - 1};
}

void ListWriter::count_item() {
    set_wide_count(&out_[head_], wide_count_at(&out_[head_]) + std::size_t{1});
}

}  // namespace raftbus
