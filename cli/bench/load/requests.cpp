// SPDX-License-Identifier: MPL-2.0
#include "cli/bench/load/requests.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstring>

#include "base/random.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/protocol/request_encoding.hpp"
#include "messages/protocol/value_view.hpp"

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

// Returns the request for the key with the number 0.
NativeRequest first_request(Op op, const RequestShape& shape, std::string_view value) {
    if (op == Op::apply) return client::ApplyToMachine{shape.command};
    const std::string key = shape.prefix + std::string(kKeyDigits, '0');
    if (op == Op::set) return client::Set{.key = key, .value = value};
    const auto consistency =
        choice_named<client::Consistency>(shape.consistency, client::kConsistencyNames)
            .value_or(client::Consistency::linearizable);
    if (op == Op::get) return client::Get{.key = key, .consistency = consistency};
    const std::string end = shape.prefix + ":";  // after the digits
    return client::Scan{
        .keys = client::Range{key, end}, .limit = shape.scan_limit, .consistency = consistency};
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
    const std::string value = op == Op::set ? make_value(shape.value_bytes) : "";
    NativeRequest request = first_request(op, shape, value);
    request.add(Field::id, kAnyNumber);
    Template made{.body = std::move(request).take()};
    made.number_at = made.body.rfind(kAnyNumberBytes);
    if (op == Op::apply) return made;
    const ParsedReply parsed(made.body);
    const auto offset_of = [&](Field field) {
        return static_cast<std::size_t>(parsed.root()[field].text().data() - made.body.data());
    };
    made.key_at = offset_of(op == Op::scan ? Field::start : Field::key) + shape.prefix.size();
    if (!value.empty()) made.value_at = offset_of(Field::value);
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
