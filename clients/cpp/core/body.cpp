// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/body.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <cstring>

#include "messages/check.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::v1 {
namespace {

// In the order of Code, from Code::other.
constexpr std::string_view kCodeNames[] = {
    "OTHER",         "BAD_REQUEST",   "TOO_LARGE",    "CONDITION_FAILED", "NO_LEADER",
    "BUSY",          "NO_SPACE",      "DAMAGED",      "TIMEOUT",          "COMPACTED",
    "BAD_REVISION",  "UNSUPPORTED",   "UNAUTHORIZED", "SESSION_EXPIRED",  "UNREACHABLE",
    "CLOSED",        "LOCK_HELD",     "LOCK_LOST",    "BAD_CALL",         "NO_RESOURCES",
    "LEASE_EXPIRED", "QUOTA_EXCEEDED"};
static_assert(std::size(kCodeNames) == static_cast<std::size_t>(Code::quota_exceeded));

// msgpack's marks for a map with a count of 4 bytes, a short text, a number of 4 bytes, and
// bytes with a length of 1 and of 4.
constexpr char kMap32 = '\xdf', kFixStr = '\xa0', kUint32 = '\xce', kBin8 = '\xc4', kBin32 = '\xc6';
constexpr std::size_t kMapHeadBytes = 5, kFixStrBytesMax = 31;
constexpr std::size_t kRoom = 128;  // for the names of a usual write, and an attempt's numbers

std::string_view name_of(Code code) {
    const std::size_t index = static_cast<std::size_t>(code) - 1;
    return kCodeNames[index < std::size(kCodeNames) ? index : 0];
}

void put_big_endian(char* to, std::uint32_t number) {
    number = htonl(number);
    std::memcpy(to, &number, sizeof number);
}

}  // namespace

std::string Failure::text() const {
    std::string name(reply["error"].text());
    if (name.empty()) name = name_of(code);
    const char* fate = executed == Executed::no ? "no" : "unknown";
    return name + ": " + message + " (executed: " + fate + ")";
}

namespace detail {

Body::Body(Value::Map fields) {
    const std::string packed = pack(std::move(fields));
    MsgpackValue head;
    MsgpackReader(packed).enter(head);
    bytes_.reserve(packed.size() + kRoom);
    bytes_.append(kMapHeadBytes, kMap32).append(packed, head.raw.size());
    set_fields(static_cast<std::uint32_t>(head.number));
}

Body Body::of(std::string_view op, std::size_t bytes) {
    Body body;
    body.bytes_.reserve(bytes + kRoom);
    body.bytes_.append(kMapHeadBytes, kMap32);
    body.add_name("op").append(1, static_cast<char>(kFixStr | op.size())).append(op);
    return body;
}

Body& Body::add(std::string_view name, std::uint64_t number) {
    if (number > UINT32_MAX) return add_value(name, number);
    add_head(name, kUint32, static_cast<std::uint32_t>(number));
    return *this;
}

// A length that does not fit is of no harm: no request of 16 MiB is sent.
Body& Body::add_bytes(std::string_view name, std::string_view bytes) {
    if (bytes.size() > UINT8_MAX)
        add_head(name, kBin32, static_cast<std::uint32_t>(bytes.size()));
    else  // nodes read this form fastest
        (add_name(name) += kBin8) += static_cast<char>(bytes.size());
    bytes_ += bytes;
    return *this;
}

Body& Body::add_value(std::string_view name, const Value& value) {
    add_name(name) += pack(value);
    return *this;
}

void Body::take_back(Mark mark) {
    if (mark.fields == fields_) return;
    bytes_.resize(mark.bytes);
    set_fields(mark.fields);
}

std::string& Body::add_name(std::string_view name) {
    CHECK(name.size() <= kFixStrBytesMax);
    set_fields(fields_ + 1);
    bytes_ += static_cast<char>(kFixStr | name.size());
    return bytes_ += name;
}

void Body::add_head(std::string_view name, char type, std::uint32_t number) {
    char head[1 + sizeof number] = {type};
    put_big_endian(head + 1, number);
    add_name(name).append(head, sizeof head);
}

void Body::set_fields(std::uint32_t fields) {
    fields_ = fields;
    put_big_endian(bytes_.data() + 1, fields);
}

Reply::Reply(std::string_view bytes) : bytes_(bytes), reader_(bytes) {
    MsgpackValue map;
    if (!reader_.enter(map) || map.kind != MsgpackKind::map) return;
    fields_ = bytes.substr(map.raw.size());
    count_ = map.number;
}

MsgpackValue Reply::operator[](std::string_view field) const {
    for (std::uint64_t left = count_; left > 0; --left) {
        if (passed_ == count_) {
            reader_ = MsgpackReader(fields_);
            passed_ = 0;
        }
        MsgpackValue name, value;
        if (!reader_.read(name) || !reader_.read(value)) {
            count_ = passed_;  // the rest is malformed
            return (*this)[field];
        }
        ++passed_;
        if (name.bytes == field) return value;
    }
    return {};
}

Value Reply::whole() const {
    Result<Value> value = unpack(bytes_);
    return value ? std::move(*value) : Value();
}

std::uint64_t to_ms(Duration time) {
    return std::max<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(time).count(), 1);
}

bool is_passing(const Failure& failure) {
    return failure.code == Code::unreachable ||
           client::retry_after(name_of(failure.code)) == client::RetryWhen::soon;
}

Failure closed_failure() {
    return {Code::closed, "the client is closed"};
}

Failure read_failure(const Reply& reply) {
    const auto* name = std::ranges::find(kCodeNames, reply["error"].bytes);
    return {name == std::end(kCodeNames) ? Code::other : static_cast<Code>(name - kCodeNames + 1),
            std::string(reply["message"].bytes),
            reply["executed"].bytes == "no" ? Executed::no : Executed::unknown, reply.whole()};
}

}  // namespace detail
}  // namespace raftbus::v1
