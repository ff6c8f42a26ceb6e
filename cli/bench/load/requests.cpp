// SPDX-License-Identifier: MPL-2.0
#include "cli/bench/load/requests.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>

#include "messages/msgpack/reader.hpp"
#include "messages/protocol/value_codec.hpp"
#include "messages/random.hpp"

namespace raftbus::bench {
namespace {

// What a template has in the place of its number. msgpack packs such a number as 4 bytes behind
// that of its type.
constexpr std::uint64_t kAnyNumber = 0xffffffff;
constexpr std::string_view kAnyNumberBytes = "\xff\xff\xff\xff";

// Random bytes, which do not compress.
std::string make_value(std::uint64_t bytes) {
    std::string value(bytes, '\0');
    std::uint64_t random = 42;
    for (char& byte : value) {
        random = random * 6364136223846793005ULL + 1442695040888963407ULL;
        byte = static_cast<char>(random >> 56);
    }
    return value;
}

}  // namespace

std::string_view to_string(Op op) {
    constexpr std::array<std::string_view, kOps> names{"set", "get", "scan", "apply"};
    return names[static_cast<std::size_t>(op)];
}

bool is_key_of(const RequestShape& shape, std::string_view key) {
    if (!key.starts_with(shape.prefix) || key.size() != shape.prefix.size() + kKeyDigits)
        return false;
    std::uint64_t number = 0;
    const char* end = key.data() + key.size();
    return std::from_chars(end - kKeyDigits, end, number).ptr == end && number < shape.keys;
}

std::uint64_t zipfian_key(double uniform, std::uint64_t keys) {
    // A prime that exceeds any number of keys, so that multiplying by it permutes the keys.
    constexpr std::uint64_t kSpread = 11'400'714'819'323'198'549U;
    __extension__ using Wide = unsigned __int128;
    const auto rank = static_cast<std::uint64_t>(std::pow(static_cast<double>(keys + 1), uniform));
    return static_cast<std::uint64_t>(Wide(std::min(rank, keys)) * kSpread % keys);
}

Requests::Requests(const RequestShape& shape)
    : templates_{make_template(Op::set, shape), make_template(Op::get, shape),
                 make_template(Op::scan, shape), make_template(Op::apply, shape)} {}

Requests::Template Requests::make_template(Op op, const RequestShape& shape) {
    std::string value;
    constexpr std::array<const char*, kOps> names{"SET", "GET", "SCAN", "APPLY"};
    Value::Map fields{{"op", names[static_cast<std::size_t>(op)]}, {"id", kAnyNumber}};
    if (op == Op::apply) {
        fields.emplace_back("value", Blob{shape.command});
        Template made{.body = pack(std::move(fields))};
        made.number_at = made.body.find(kAnyNumberBytes);
        return made;
    }
    if (op == Op::scan) {
        fields.emplace_back("end", Blob{shape.prefix + ":"});  // after the digits
        fields.emplace_back("limit", shape.scan_limit);
    }
    fields.emplace_back(op == Op::scan ? "start" : "key",
                        Blob{shape.prefix + std::string(kKeyDigits, '0')});
    const std::size_t key_end = pack(fields).size();
    if (op == Op::set) {
        value = make_value(shape.value_bytes);
        fields.emplace_back("value", Blob{value});
    } else if (!shape.consistency.empty()) {
        fields.emplace_back("consistency", shape.consistency);
    }
    Template made{.body = pack(std::move(fields))};
    made.number_at = made.body.find(kAnyNumberBytes);
    made.key_at = key_end - kKeyDigits;
    made.value_at = made.body.size() - value.size();
    if (value.size() >= 8) made.varying_bytes = 8;
    if (shape.random_values) made.varying_bytes = value.size();
    return made;
}

std::string_view Requests::make(Op op, std::uint32_t number, std::uint64_t key) {
    Template& of = templates_[static_cast<std::size_t>(op)];
    char* const body = of.body.data();
    for (std::size_t i = 0; i < 4; ++i)
        body[of.number_at + i] = static_cast<char>(number >> (24 - 8 * i));
    if (of.key_at == 0) return of.body;
    for (std::size_t i = kKeyDigits; i-- > 0; key /= 10)
        body[of.key_at + i] = static_cast<char>('0' + key % 10);
    for (std::size_t at = 0; at < of.varying_bytes; at += sizeof salt_) {
        const std::uint64_t word = splitmix(++salt_);
        std::memcpy(body + of.value_at + at, &word, std::min(sizeof word, of.varying_bytes - at));
    }
    return of.body;
}

std::optional<ReplyHead> read_reply(std::string_view body) {
    MsgpackReader reader(body);
    MsgpackValue map, name, value;
    if (!reader.enter(map) || map.kind != MsgpackKind::map) return std::nullopt;
    ReplyHead head;
    bool numbered = false, judged = false;
    for (std::uint64_t left = map.number; left > 0; --left) {
        if (!reader.read(name) || !reader.read(value)) return std::nullopt;
        if (name.bytes == "ok") {
            head.ok = value.boolean;
            judged = true;
        } else if (name.bytes == "id") {
            head.number = static_cast<std::uint32_t>(value.number);
            numbered = value.kind == MsgpackKind::unsigned_integer;
        } else if (name.bytes == "error") {
            head.error = value.bytes;
        }
        if (head.ok && numbered) return head;  // the result follows, which is not needed
    }
    if (!numbered || !judged) return std::nullopt;
    return head;
}

}  // namespace raftbus::bench
