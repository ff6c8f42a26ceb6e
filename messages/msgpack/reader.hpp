// SPDX-License-Identifier: MPL-2.0
// reader: a walk over msgpack bytes that allocates nothing.
//
// Owns: how one msgpack value is told from the next. Values are views into the bytes. msgpack-c's
// own parsers allocate a stack for every object, which a gateway that takes hundreds of thousands
// of small maps a second cannot afford. Must not know: what the values mean.
#pragma once

#include <cstdint>
#include <string_view>

namespace raftbus {

enum class MsgpackKind : std::uint8_t {
    nil,
    boolean,
    unsigned_integer,
    negative_integer,
    floating,
    string,
    binary,
    array,
    map,
    extension,
};

// With its article, for messages: "an array", "bin".
std::string_view to_string(MsgpackKind kind);

struct MsgpackValue {
    MsgpackKind kind = MsgpackKind::nil;
    bool boolean = false;  // boolean
    // unsigned_integer: the number; negative_integer: the same, as an int64_t's bits; array:
    // elements; map: pairs
    std::uint64_t number = 0;
    std::string_view bytes;  // string, binary: the content
    std::string_view raw;    // the value's bytes, with all that it contains
};

class MsgpackReader {
public:
    // `bytes` must outlive the values that are read.
    explicit MsgpackReader(std::string_view bytes) : rest_(bytes) {}

    bool done() const { return rest_.empty(); }
    std::size_t left() const { return rest_.size(); }

    // Reads one value with all that it contains, however deep: depth costs neither stack nor
    // memory, and the time is linear in the bytes. False if they break off or are not msgpack; the
    // reader is unusable then.
    bool read(MsgpackValue& value);
    // Like read, but stops before the first element of an array or map. `raw` is the head alone.
    bool enter(MsgpackValue& value);

    // Short cuts for the most common forms. False: another form is next, and nothing was read.
    bool take_fixint(std::uint8_t& number) { return take_fix(0x00, 0x7f, number); }
    bool take_fixarray(std::uint8_t& elements) { return take_fix(0x90, 0x0f, elements); }
    bool take_nil() {
        std::uint8_t nothing = 0;
        return take_fix(0xc0, 0x00, nothing);
    }
    bool take_bool(bool& truth) {
        std::uint8_t bit = 0;
        if (!take_fix(0xc2, 0x01, bit)) return false;
        truth = bit != 0;
        return true;
    }
    bool take_fixstr(std::string_view& text) {
        return !rest_.empty() && (byte(0) & 0xe0) == 0xa0 && take_bytes(1, byte(0) & 0x1f, text);
    }
    bool take_short_bin(std::string_view& bytes) {
        return rest_.size() >= 2 && byte(0) == 0xc4 && take_bytes(2, byte(1), bytes);
    }

private:
    std::uint8_t byte(std::size_t at) const { return static_cast<std::uint8_t>(rest_[at]); }
    // A value of one byte: `type`, with a number in the bits of `mask`.
    bool take_fix(std::uint8_t type, std::uint8_t mask, std::uint8_t& number) {
        if (rest_.empty() || (byte(0) & ~mask) != type) return false;
        number = byte(0) & mask;
        rest_.remove_prefix(1);
        return true;
    }
    bool take_bytes(std::size_t head, std::size_t size, std::string_view& bytes) {
        if (rest_.size() < head + size) return false;
        bytes = {rest_.data() + head, size};
        rest_.remove_prefix(head + size);
        return true;
    }

    template <std::size_t Bytes>
    bool fixed_number(std::uint64_t& number);
    bool number(std::size_t bytes, std::uint64_t& number);
    bool content(std::size_t length_bytes, std::size_t extra, MsgpackValue& value);
    bool skip(std::size_t bytes);
    bool skip_values(std::uint64_t missing);
    bool head(MsgpackValue& value);
    bool wide_head(std::uint8_t type, MsgpackValue& value);

    std::string_view rest_;
};

}  // namespace raftbus
