// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/command.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "messages/msgpack/reader.hpp"
#include "storage/commands/actions.hpp"
#include "storage/commands/packer.hpp"

namespace raftbus {
namespace {

// The place of each field in a command's array. Absent fields are left out at the end, and nil
// before a field that is present.
enum Field : std::uint32_t {
    kKind,
    kKey,
    kValue,
    kIfRevision,
    kIfValue,
    kTtl,
    kSession,
    kSeq,
    kValueCrc,
    kAuthor,
    kRotations,
    kTime,
    kTraceparent,
    kFieldsMax
};

bool has_key(CommandKind kind) {
    return info_of(kind).has(CommandInfo::kHasKey);
}
bool has_value(CommandKind kind) {
    return info_of(kind).has(CommandInfo::kHasValue);
}

// Returns null if a command whose value is numbers has the fields and the numbers of its kind.
[[gnu::noinline]] const char* check_numbers(const Command& command, bool key, bool value) {
    const bool valid =
        value && key == has_key(command.kind) && !command.if_revision && !command.if_value &&
        (command.ttl_ms != 0) == (command.kind == CommandKind::lease) && commands::decode(command);
    return valid ? nullptr : "a lease, quota or setting without its numbers";
}

std::uint32_t fields_of(const Command& command) {
    if (!command.traceparent.empty()) return kTraceparent + 1;
    const Author& author = command.author;
    // An author that has only a time is valid only before a later field, which may be empty.
    if ((author.name.size() | author.rotations | author.time_ms) != 0)
        return author.name.empty() && !author.is_guest() ? kTraceparent + 1 : kTime + 1;
    if (command.value_crc) return kValueCrc + 1;
    if (command.seq) return kSeq + 1;
    if (command.ttl_ms) return kTtl + 1;
    if (command.if_value) return kIfValue + 1;
    if (command.if_revision) return kIfRevision + 1;
    if (has_value(command.kind)) return kValue + 1;
    return has_key(command.kind) ? kKey + 1 : kKind + 1;
}

Error malformed(std::string_view what) {
    return Error{"malformed command: " + std::string(what)};
}

// What is wrong with the fields of a command; null if they are right.
const char* complaint(const Command& command, bool key, bool value) {
    const bool conditions = command.if_revision || command.if_value;
    const bool more = key || value || conditions;
    if (command.session && !command.seq) return "a session's write without a number";
    // Clients are refused such numbers, and what a peer forges must not overflow any sum here.
    if (command.seq >= kIndexEnd) return "a number beyond 2^53";
    if (command.ttl_ms > kIndexEnd) return "a time beyond 2^53 ms";
    if (command.author.time_ms > kIndexEnd) return "a time of day beyond 2^53 ms";
    if (std::ranges::any_of(command.traceparent, [](char c) { return c <= ' ' || c > '~'; }))
        return "a trace context that is not printable";
    if (command.value_crc && command.value.size() < kSummedOnceFrom)
        return "a checksum without a large value";
    switch (command.kind) {
        case CommandKind::set:
            if (!key) return "a set without a key";
            return value ? nullptr : "a set without a value";
        case CommandKind::erase:
            if (!key) return "an erase without a key";
            if (command.ttl_ms) return "an erase with a time";
            return value ? "an erase with a value" : nullptr;
        case CommandKind::no_op:
            return more || command.ttl_ms ? "a no-op with fields" : nullptr;
        case CommandKind::session:
            if (!command.ttl_ms) return "a session without a life";
            return more || command.seq ? "a session with fields" : nullptr;
        case CommandKind::transaction:
            if (!value) return "a transaction without steps";
            return key || conditions || command.ttl_ms ? "a transaction with fields" : nullptr;
        case CommandKind::keys:
            if (!value) return "a change of keys without a value";
            return key || conditions || command.ttl_ms || command.seq
                       ? "a change of keys with fields"
                       : nullptr;
        case CommandKind::lease:
        case CommandKind::renew:
        case CommandKind::revoke:
        case CommandKind::quota:
        case CommandKind::setting:
        case CommandKind::compact:
        case CommandKind::announce:
            return check_numbers(command, key, value);
        case CommandKind::load:
            if (!MachinePiece::decode(command.value)) return "a load without a piece";
            [[fallthrough]];
        case CommandKind::apply:
            if (!value) return "a machine's command without a value";
            return key || conditions || command.ttl_ms ? "a machine's command with fields"
                                                       : nullptr;
    }
    return "of a kind that this version does not know";
}

// Takes the next field's value. False: it is of another type, or cut short.
bool get(const MsgpackValue& field, std::uint64_t& value) {
    value = field.number;
    return field.kind == MsgpackKind::unsigned_integer;
}
bool get(const MsgpackValue& field, std::uint32_t& value) {
    value = static_cast<std::uint32_t>(field.number);
    return field.kind == MsgpackKind::unsigned_integer && value == field.number;
}
bool get(const MsgpackValue& field, std::string_view& value) {
    value = field.bytes;
    return field.kind == MsgpackKind::binary;
}
template <class T>
bool take(MsgpackReader& in, T& value) {
    MsgpackValue field;
    return in.enter(field) && get(field, value);
}
// The same, but the field may be nil, which leaves the value as it is.
template <class T>
bool take_or_nil(MsgpackReader& in, std::optional<T>& value) {
    MsgpackValue field;
    if (!in.enter(field)) return false;
    return field.kind == MsgpackKind::nil || get(field, value.emplace());
}

// The name is empty only for a guest, or if it has to be there for a later field.
bool take(MsgpackReader& in, Author& author, bool needed) {
    return take(in, author.name) && take(in, author.rotations) && take(in, author.time_ms) &&
           (!needed || !author.name.empty() || author.is_guest());
}

// Takes a bin of less than 64 KiB off `rest`. False if `rest` does not begin with one.
bool take_short(std::string_view& rest, std::string_view& bytes) {
    const auto byte = [&](std::size_t i) { return static_cast<std::uint8_t>(rest[i]); };
    std::size_t head, size;
    if (rest.size() >= 2 && rest[0] == '\xc4') {
        head = 2;
        size = byte(1);
    } else if (rest.size() >= 3 && rest[0] == '\xc5') {
        head = 3;
        size = std::size_t{byte(1)} << 8 | byte(2);
    } else {
        return false;
    }
    if (rest.size() - head < size) return false;
    bytes = rest.substr(head, size);
    rest.remove_prefix(head + size);
    return true;
}

// Takes a set that has a key, a value and nothing else. Most commands are such sets, so they are
// read without the steps that others need.
bool take_plain_set(std::string_view& rest, Command& command) {
    constexpr std::string_view head = "\x93\x01";  // an array of three; the kind
    static_assert(kValue == 2, "a plain set is an array of three");
    static_assert(CommandKind::set == CommandKind{1});
    if (!rest.starts_with(head)) return false;
    std::string_view in = rest.substr(head.size());
    if (!take_short(in, command.key) || !take_short(in, command.value)) return false;
    command.kind = CommandKind::set;
    rest = in;
    return true;
}

// The same for a set in a session, which is how the client libraries send theirs.
bool take_numbered_set(std::string_view& rest, Command& command) {
    constexpr std::string_view head = "\x98\x01", no_options = "\xc0\xc0\xc0";
    static_assert(kSession == kValue + 1 + no_options.size() && kSeq == 7);
    if (!rest.starts_with(head)) return false;
    std::string_view in = rest.substr(head.size());
    if (!take_short(in, command.key) || !take_short(in, command.value)) return false;
    if (!in.starts_with(no_options)) return false;
    MsgpackReader numbers(in.substr(no_options.size()));
    if (!take(numbers, command.session) || !take(numbers, command.seq)) return false;
    if (command.seq == 0 || command.seq >= kIndexEnd) return false;
    command.kind = CommandKind::set;
    rest.remove_prefix(rest.size() - numbers.left());
    return true;
}

}  // namespace

const char* validate(const Command& command) {
    return complaint(command, has_key(command.kind), has_value(command.kind));
}

std::size_t append_command(std::string& body, const Command& command) {
    Sink sink{body};
    Packer packer(sink);
    const std::uint32_t fields = fields_of(command);
    const char* const wrong = validate(command);
    CHECK(!wrong, wrong);
    packer.pack_array(fields);
    packer.pack_uint8(static_cast<std::uint8_t>(command.kind));
    const auto bytes_or_nil = [&](bool given, std::string_view bytes) {
        if (given)
            pack_bytes(packer, bytes);
        else
            packer.pack_nil();
    };
    const auto number_or_nil = [&](bool given, std::uint64_t number) {
        if (given)
            packer.pack_uint64(number);
        else
            packer.pack_nil();
    };
    if (fields > kKey) bytes_or_nil(has_key(command.kind), command.key);
    if (fields > kValue) bytes_or_nil(has_value(command.kind), command.value);
    const std::size_t value_end = body.size();
    if (fields > kIfRevision)
        number_or_nil(command.if_revision.has_value(), command.if_revision.value_or(0));
    if (fields > kIfValue)
        bytes_or_nil(command.if_value.has_value(), command.if_value.value_or(std::string_view()));
    if (fields > kTtl) number_or_nil(command.ttl_ms != 0, command.ttl_ms);
    if (fields > kSession) packer.pack_uint64(command.session);
    if (fields > kSeq) packer.pack_uint64(command.seq);
    if (fields > kValueCrc)
        number_or_nil(command.value_crc.has_value(), command.value_crc.value_or(0));
    if (fields > kAuthor) {
        pack_bytes(packer, command.author.name);
        packer.pack_uint32(command.author.rotations).pack_uint64(command.author.time_ms);
    }
    if (fields > kTraceparent) pack_bytes(packer, command.traceparent);
    return value_end;
}

[[gnu::flatten]] std::uint64_t CommandReader::skip_plain_sets() {
    Command ignored;
    std::string_view rest = rest_;
    std::uint64_t count = 0;
    while (take_plain_set(rest, ignored) || take_numbered_set(rest, ignored)) ++count;
    rest_ = rest;
    return count;
}

Result<Command> CommandReader::next() {
    Command command;
    if (take_plain_set(rest_, command) || take_numbered_set(rest_, command)) return command;
    command = {};
    MsgpackReader in(rest_);
    MsgpackValue field;
    if (!in.enter(field) || field.kind != MsgpackKind::array) return malformed("not an array");
    const std::uint64_t fields = field.number;
    if (fields == 0) return malformed("empty");
    if (fields > kFieldsMax) return malformed("fields that this version does not know");

    std::uint64_t kind = 0;
    std::optional<std::string_view> key, value;
    std::optional<std::uint64_t> ttl;
    if (!take(in, kind)) return malformed("its kind is not a number");
    if (kind > UINT8_MAX || info_of(static_cast<CommandKind>(kind)).name.empty())
        return malformed("of a kind that this version does not know");
    command.kind = static_cast<CommandKind>(kind);
    if (fields > kKey && !take_or_nil(in, key)) return malformed("its key is not bin");
    if (fields > kValue && !take_or_nil(in, value)) return malformed("its value is not bin");
    if (fields > kIfRevision && !take_or_nil(in, command.if_revision))
        return malformed("its if_revision is not a number");
    if (fields > kIfValue && !take_or_nil(in, command.if_value))
        return malformed("its if_value is not bin");
    if (fields > kTtl && !take_or_nil(in, ttl)) return malformed("its ttl is not a number");
    if (fields > kSession && !take(in, command.session))
        return malformed("its session is not a number");
    if (fields > kSeq && !take(in, command.seq)) return malformed("its seq is not a number");
    if (fields > kValueCrc && !take_or_nil(in, command.value_crc))
        return malformed("its checksum is not a number of 32 bits");
    if (fields > kAuthor && (fields <= kTime || !take(in, command.author, fields == kTime + 1)))
        return malformed("its author is not a name, a count and a time");
    if (fields > kTraceparent && !take(in, command.traceparent))
        return malformed("its trace context is not bin");
    command.key = key.value_or(std::string_view());
    command.value = value.value_or(std::string_view());
    command.ttl_ms = ttl.value_or(0);
    if (const char* what = complaint(command, key.has_value(), value.has_value()))
        return malformed(what);
    CHECK(in.left() < rest_.size(), "a command takes bytes, so that a body ends");
    rest_.remove_prefix(rest_.size() - in.left());
    return command;
}

}  // namespace raftbus
