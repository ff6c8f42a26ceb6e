// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/wire.hpp"

#include <algorithm>

#include "messages/client/value_codec.hpp"

namespace raftbus::v1 {
namespace {

// In the order of Code, from Code::other.
constexpr std::string_view kCodeNames[] = {
    "OTHER",        "BAD_REQUEST", "TOO_LARGE",    "CONDITION_FAILED", "NO_LEADER",
    "BUSY",         "NO_SPACE",    "DAMAGED",      "TIMEOUT",          "COMPACTED",
    "BAD_REVISION", "UNSUPPORTED", "UNAUTHORIZED", "SESSION_EXPIRED",  "UNREACHABLE",
    "CLOSED",       "LOCK_HELD",   "LOCK_LOST",    "BAD_CALL",         "NO_RESOURCES"};
static_assert(std::size(kCodeNames) == static_cast<std::size_t>(Code::no_resources));

// msgpack's marks for a map with a count of 4 bytes, a short text, and a number of 8 bytes.
constexpr char kMap32 = '\xdf', kFixStr = '\xa0', kUint64 = '\xcf';
constexpr std::size_t kMapHeadBytes = 5;

void put_big_endian(char* to, std::uint64_t number, std::size_t bytes) {
    for (; bytes-- > 0; number >>= 8) to[bytes] = static_cast<char>(number);
}

template <class Visit>
void for_each_item(const MsgpackValue& list, const Visit& visit) {
    MsgpackReader reader(list.raw);
    MsgpackValue item;
    if (list.kind != MsgpackKind::array || !reader.enter(item)) return;
    for (std::uint64_t left = list.number; left > 0 && reader.read(item); --left) visit(item);
}

OpResult read_step(const Value& step, const detail::Reply& result) {
    const std::string_view op = step["op"].text();
    if (op == "GET") return detail::read_item(step["key"].text(), result);
    if (op == "SCAN") return detail::read_page(result);
    if (op == "DELETE") return detail::read_deleted(result);
    return detail::read_revision(result);
}

}  // namespace

std::string Failure::text() const {
    const std::size_t index = static_cast<std::size_t>(code) - 1;
    std::string name(reply["error"].text());
    if (name.empty()) name = kCodeNames[index < std::size(kCodeNames) ? index : 0];
    const char* fate = executed == Executed::no ? "no" : "unknown";
    return name + ": " + message + " (executed: " + fate + ")";
}

namespace detail {

Body::Body(Value::Map fields) : bytes_(pack(std::move(fields))) {
    MsgpackValue head;
    MsgpackReader(bytes_).enter(head);
    bytes_.replace(0, head.raw.size(), kMapHeadBytes, kMap32);
    count(head.number);
}

Body& Body::add(std::string_view name, std::uint64_t number) {
    constexpr std::size_t kRoom = 80;  // for all numbers of a write
    if (bytes_.capacity() == bytes_.size()) bytes_.reserve(bytes_.size() + kRoom);
    char packed[9] = {kUint64};
    put_big_endian(packed + 1, number, 8);
    bytes_ += static_cast<char>(kFixStr | name.size());
    bytes_.append(name).append(packed, sizeof packed);
    count(1);
    return *this;
}

void Body::count(std::uint64_t fields) {
    fields_ += fields;
    put_big_endian(bytes_.data() + 1, fields_, kMapHeadBytes - 1);
}

MsgpackValue Reply::operator[](std::string_view field) const {
    MsgpackReader reader(bytes_);
    MsgpackValue map;
    if (!reader.enter(map) || map.kind != MsgpackKind::map) return {};
    for (std::uint64_t left = map.number; left > 0; --left) {
        MsgpackValue name, value;
        if (!reader.read(name) || !reader.read(value)) break;
        if (name.bytes == field) return value;
    }
    return {};
}

Value Reply::whole() const {
    Result<Value> value = unpack(bytes_);
    return value ? std::move(*value) : Value();
}

Duration bounded(Milliseconds time) {
    return std::clamp<Milliseconds>(time, {}, std::chrono::days(365));
}

std::uint64_t to_ms(Duration time) {
    return std::max<std::int64_t>(std::chrono::ceil<Milliseconds>(time).count(), 1);
}

Value to_value(Consistency consistency) {
    if (consistency == Consistency::linearizable) return {};  // the default
    return consistency == Consistency::lease ? "lease" : "local";
}

bool is_passing(const Failure& failure) {
    const Code code = failure.code;
    return code == Code::busy || code == Code::damaged || code == Code::no_leader ||
           code == Code::timeout || code == Code::unreachable;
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

Revision read_revision(const Reply& reply) {
    return reply["revision"].number;
}

Deleted read_deleted(const Reply& reply) {
    return {read_revision(reply), reply["found"].boolean};
}

std::optional<KeyValue> read_item(std::string_view key, const Reply& reply) {
    if (!reply["found"].boolean) return std::nullopt;
    return KeyValue{std::string(key), std::string(reply["value"].bytes), read_revision(reply)};
}

Page read_page(const Reply& reply) {
    Page page{.more = reply["more"].boolean};
    for_each_item(reply["items"], [&](const MsgpackValue& item) {
        MsgpackReader reader(item.raw);
        MsgpackValue head, key, value, revision;
        if (reader.enter(head) && reader.read(key) && reader.read(value) && reader.read(revision))
            page.items.push_back(
                {std::string(key.bytes), std::string(value.bytes), revision.number});
    });
    return page;
}

Change read_change(const Reply& reply) {
    const std::string_view event = reply["event"].bytes;
    return {.event = event == "set"      ? Change::Event::set
                     : event == "expire" ? Change::Event::expire
                                         : Change::Event::erase,
            .key = std::string(reply["key"].bytes),
            .value = std::string(reply["value"].bytes),
            .revision = read_revision(reply),
            .part = reply["part"].number,
            .more = reply["more"].boolean};
}

TxnResult read_txn(const Txn& txn, const Reply& reply) {
    TxnResult done{reply["succeeded"].boolean, read_revision(reply)};
    const Value::List& steps = done.succeeded ? txn.if_so : txn.if_not;
    for_each_item(reply["results"], [&](const MsgpackValue& result) {
        const std::size_t next = done.results.size();
        if (next < steps.size()) done.results.push_back(read_step(steps[next], Reply(result.raw)));
    });
    return done;
}

}  // namespace detail
}  // namespace raftbus::v1
