// SPDX-License-Identifier: MPL-2.0
// An RDB file does not say how long a value is, so even a type that is left out has to be known.
// The numbers are those of Redis' rdb.h.
#include <fmt/format.h>

#include <algorithm>
#include <boost/crc.hpp>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/input/input.hpp"
#include "cli/migrate/dumps.hpp"

namespace raftbus::cli::moving {
namespace {

// ---- numbers and strings

// Keeps the position in the file and the checksum so far. It never allocates more than a limit,
// whatever length the file states. Its members throw Failure{refused}.
class RdbInput {
public:
    // `dump` outlives it.
    explicit RdbInput(Input& dump) : dump_(dump) {}

    std::string bytes(std::uint64_t count);
    void skip(std::uint64_t count);
    std::uint8_t byte() { return static_cast<std::uint8_t>(little_endian(1)); }
    std::uint64_t little_endian(std::size_t size);
    std::uint64_t length();
    // Returns a string that is longer than `most` as `most` + 1 bytes, of which only the beginning
    // may be its own.
    std::string string(std::uint64_t most);
    void skip_string() { string(0); }

    std::uint64_t checksum() const { return crc_.checksum(); }
    [[noreturn]] void damaged(std::string_view what) const;

private:
    std::uint64_t length_after(std::uint8_t first);
    std::string compressed_string(std::uint64_t most);

    Input& dump_;
    std::uint64_t offset_ = 0;
    boost::crc_optimal<64, 0xad93d23594c935a9, 0, 0, true, true> crc_;  // CRC-64/Jones
};

constexpr std::size_t kRdbPiece = 16 << 10;

// LZF: runs of literal bytes, and copies of earlier output. nullopt unless it gives `size` bytes.
std::optional<std::string> lzf_expanded(std::string_view packed, std::uint64_t size) {
    std::string plain;
    std::size_t at = 0;
    const auto next = [&] { return std::size_t{static_cast<std::uint8_t>(packed[at++])}; };
    while (at < packed.size() && plain.size() < size) {
        const std::size_t control = next();
        if (control < 32) {
            plain += packed.substr(at, control + 1);
            at += control + 1;
            continue;
        }
        std::size_t count = control >> 5;
        if (packed.size() - at < (count == 7 ? 2U : 1U)) return std::nullopt;
        if (count == 7) count += next();
        const std::size_t back = ((control & 31) << 8 | next()) + 1;
        if (back > plain.size()) return std::nullopt;
        for (count += 2; count > 0; --count) plain += plain[plain.size() - back];
    }
    if (at != packed.size() || plain.size() != size) return std::nullopt;
    return plain;
}

std::string RdbInput::bytes(std::uint64_t count) {
    std::string taken = dump_.take(count);
    offset_ += taken.size();
    if (taken.size() < count) damaged("the file ends too early");
    crc_.process_bytes(taken.data(), taken.size());
    return taken;
}

void RdbInput::skip(std::uint64_t count) {
    while (count > 0) count -= bytes(std::min<std::uint64_t>(count, kRdbPiece)).size();
}

std::uint64_t RdbInput::little_endian(std::size_t size) {
    const std::string digits = bytes(size);
    std::uint64_t number = 0;
    while (size > 0) number = number << 8 | static_cast<std::uint8_t>(digits[--size]);
    return number;
}

std::uint64_t RdbInput::length() {
    return length_after(byte());
}

std::uint64_t RdbInput::length_after(std::uint8_t first) {
    if (first < 0x40) return first;
    if (first < 0x80) return (first & 0x3fU) << 8 | byte();
    if (first > 0x81) damaged("a length is malformed");
    std::uint64_t number = 0;
    for (int left = first == 0x80 ? 4 : 8; left > 0; --left) number = number << 8 | byte();
    return number;
}

std::string RdbInput::string(std::uint64_t most) {
    const std::uint8_t first = byte();
    if (first == 0xc0) return std::to_string(static_cast<std::int8_t>(little_endian(1)));
    if (first == 0xc1) return std::to_string(static_cast<std::int16_t>(little_endian(2)));
    if (first == 0xc2) return std::to_string(static_cast<std::int32_t>(little_endian(4)));
    if (first == 0xc3) return compressed_string(most);
    const std::uint64_t size = length_after(first);
    std::string kept = bytes(size > most ? most + 1 : size);
    skip(size - kept.size());
    return kept;
}

std::string RdbInput::compressed_string(std::uint64_t most) {
    const std::uint64_t packed = length();
    const std::uint64_t size = length();
    if (size > most) {
        skip(packed);
        return std::string(most + 1, '\0');
    }
    auto plain = packed / 2 > size ? std::nullopt : lzf_expanded(bytes(packed), size);
    if (!plain) damaged("a compressed string is malformed");
    return std::move(*plain);
}

void RdbInput::damaged(std::string_view what) const {
    throw Failure(Exit::refused, fmt::format("{}, byte {}: {}", dump_.name(), offset_, what),
                  "nothing was written; try the file with redis-check-rdb, or make a new one with "
                  "redis-cli --rdb FILE");
}

// ---- values and records

constexpr std::uint64_t kRdbNameBytesMax = 1 << 20;

enum RdbOpcode : std::uint8_t {
    kSlotInfo = 244,
    kFunctions = 245,
    kModuleData = 247,
    kIdleTime = 248,
    kFrequency = 249,
    kAuxiliary = 250,
    kTableSizes = 251,
    kExpiryMs = 252,
    kExpirySeconds = 253,
    kDatabase = 254,
    kEndOfFile = 255,
};

// Skips the parts that `form` lists: s a string, n a length, 8 eight bytes, d a number as text.
void skip_parts(RdbInput& in, std::string_view form) {
    for (const char part : form) {
        if (part == 's') in.skip_string();
        if (part == 'n') in.length();
        if (part == '8') in.skip(8);
        if (part != 'd') continue;
        if (const std::uint8_t size = in.byte(); size < 253) in.skip(size);  // else not finite
    }
}

// Skips a count, and as many times `form`.
void skip_each(RdbInput& in, std::string_view form) {
    for (std::uint64_t left = in.length(); left > 0; --left) skip_parts(in, form);
}

// `edition` counts the forms of streams, from 1.
void skip_stream(RdbInput& in, int edition) {
    skip_each(in, "ss");
    skip_parts(in, edition == 1 ? "nnn" : "nnnnnnnn");
    for (std::uint64_t groups = in.length(); groups > 0; --groups) {
        skip_parts(in, edition == 1 ? "snn" : "snnn");
        skip_each(in, "888n");  // entries that are not acknowledged
        for (std::uint64_t consumers = in.length(); consumers > 0; --consumers) {
            skip_parts(in, edition < 3 ? "s8" : "s88");
            skip_each(in, "88");
        }
        if (edition >= 5) skip_each(in, "88");  // entries that were given back
    }
    if (edition < 4) return;
    skip_parts(in, "nn");
    for (std::uint64_t producers = in.length(); producers > 0; --producers) {
        in.skip_string();
        skip_each(in, "snn");
    }
    skip_parts(in, "nn");
}

// A module's id, then tagged parts.
void skip_module(RdbInput& in) {
    in.length();
    while (const std::uint64_t tag = in.length()) {
        if (tag > 5) in.damaged("the data of a module is malformed");
        if (tag <= 2) in.length();
        if (tag == 3 || tag == 4) in.skip(tag == 3 ? 4 : 8);
        if (tag == 5) in.skip_string();
    }
}

constexpr std::uint8_t kRdbStreams[] = {15, 19, 21, 26, 27};  // by edition

struct RdbType {
    std::uint8_t number;
    std::string_view name;
    std::string_view once;  // parts, as for skip_parts
    std::string_view each;  // then these, as for skip_each
};

constexpr RdbType kRdbTypes[] = {
    {1, "list", "", "s"},        {2, "set", "", "s"},         {3, "sorted set", "", "sd"},
    {4, "hash", "", "ss"},       {5, "sorted set", "", "s8"}, {9, "hash", "s", ""},
    {10, "list", "s", ""},       {11, "set", "s", ""},        {12, "sorted set", "s", ""},
    {13, "hash", "s", ""},       {14, "list", "", "s"},       {16, "hash", "s", ""},
    {17, "sorted set", "s", ""}, {18, "list", "", "ns"},      {20, "set", "s", ""},
    {24, "hash", "8", "nss"},    {25, "hash", "8s", ""},
};

class RdbReader {
public:
    RdbReader(Input& dump, std::optional<std::uint64_t> wanted, Intake& intake)
        : dump_(dump), in_(dump), wanted_(wanted), intake_(intake) {}

    void read() {
        const std::uint64_t version = read_head();
        for (std::uint8_t code = in_.byte(); code != kEndOfFile; code = in_.byte())
            if (!read_opcode(code)) read_key(code);
        if (version >= 5) check_sum();
        expect_end();
        if (aof_base_) expect_no_increments();
    }

private:
    std::uint64_t read_head() {
        if (FileKind::of(dump_).store != "redis")
            refuse_file_kind(dump_, "an RDB file", "make one with redis-cli --rdb FILE");
        const std::string head = in_.bytes(9);
        valkey_ = head.starts_with("VALKEY");
        const auto version = number_from(head.substr(valkey_ ? 6 : 5));
        if (!version) in_.damaged("the version of the format is malformed");
        return *version;
    }

    void check_sum() {
        const std::uint64_t expected = in_.checksum();
        const std::uint64_t found = in_.little_endian(8);  // 0 with `rdbchecksum no`
        if (found != 0 && found != expected) in_.damaged("the checksum is wrong");
    }

    // Allows padding, and the 40 hex digits with which `redis-cli --rdb -` ends its output.
    void expect_end() {
        constexpr std::size_t kMarkBytes = 40;
        const std::string_view mark = dump_.peek(kMarkBytes).substr(0, kMarkBytes);
        if (mark.size() == kMarkBytes &&
            mark.find_first_not_of("0123456789abcdef") == std::string_view::npos)
            in_.skip(kMarkBytes);
        const auto is_padding = [](char c) {
            return c == '\0' || c == '\n' || c == '\r' || c == ' ';
        };
        while (!dump_.peek().empty() && is_padding(dump_.peek().front())) in_.skip(1);
        if (dump_.peek().empty()) return;
        if (FileKind::of(dump_).store == "redis")
            throw Failure(Exit::refused, dump_.name() + " has a second dump after the first one",
                          "nothing was written; import each dump on its own");
        if (dump_.peek().front() == '*' || dump_.peek().front() == '#')
            refuse_aof("an append-only file (AOF): commands follow after its RDB part");
        in_.damaged("there is data after the end of the dump");
    }

    // Since Redis 7, NAME.N.base.rdb has the keys as of the last rewrite, and the files
    // NAME.N.incr.aof in the same directory have the later commands.
    void expect_no_increments() {
        namespace fs = std::filesystem;
        std::error_code error;
        const fs::path base = fs::absolute(dump_.name(), error);
        const std::string stem = base.stem().stem().stem().string() + ".";
        bool found = false;
        for (fs::directory_iterator at(base.parent_path(), error), end; !error && at != end;
             at.increment(error)) {
            const std::string name = at->path().filename();
            if (!name.starts_with(stem) || !name.ends_with(".incr.aof")) continue;
            found = true;
            if (at->file_size(error) != 0)
                refuse_aof("the base of an append-only file (AOF): later writes are in " + name);
        }
        if (!found)
            intake_.doubt(dump_.name() +
                          " is the base of an append-only file (AOF), and lacks all writes after "
                          "its last rewrite; redis-cli --rdb FILE makes a current dump");
    }

    [[noreturn]] void refuse_aof(const std::string& what) const {
        throw Failure(Exit::refused, fmt::format("{} is {}", dump_.name(), what),
                      "nothing was written; make a current dump with redis-cli --rdb FILE");
    }

    // False if `code` is the type of a key instead.
    bool read_opcode(std::uint8_t code) {
        if (code == kExpiryMs || code == kExpirySeconds) {
            const std::uint64_t at_ms =
                code == kExpiryMs ? in_.little_endian(8) : in_.little_endian(4) * 1000;
            expires_at_ms_ = std::max<std::uint64_t>(at_ms, 1);
        } else if (code == kDatabase) {
            database_ = in_.length();
        } else if (code == kFunctions) {
            const std::string source = in_.string(kRdbNameBytesMax);
            intake_.lose_other(source.substr(0, std::min<std::size_t>(source.find('\n'), 80)),
                               "left out: a library of functions");
        } else if (code == kModuleData) {
            skip_module(in_);
        } else if (code == kFrequency) {
            in_.byte();
        } else if (code == kAuxiliary) {
            const std::string name = in_.string(kRdbNameBytesMax);
            const std::string value = in_.string(kRdbNameBytesMax);
            aof_base_ |= name == "aof-base" && value == "1";
        } else if (code == kIdleTime || code == kTableSizes || code == kSlotInfo) {
            skip_parts(in_, code == kIdleTime ? "n" : code == kTableSizes ? "nn" : "nnn");
        } else {
            return false;
        }
        return true;
    }

    void read_key(std::uint8_t type) {
        Pair pair{.key = in_.string(kRdbNameBytesMax),
                  .expires_at_ms = std::exchange(expires_at_ms_, 0)};
        if (type == 0) pair.value = in_.string(intake_.value_bytes_max());
        const std::string_view kind = type == 0 ? "" : skip_value(type, pair.key);
        if (database_ != wanted_.value_or(0))
            leave_out_of_other_database(pair.key);
        else if (type != 0)
            intake_.skip(pair.key, fmt::format("left out: the value is a {}", kind));
        else
            intake_.take(pair);
    }

    void leave_out_of_other_database(std::string_view key) {
        const std::string reason = fmt::format(
            "left out: the key is in database {0} (--database {0} imports that)", database_);
        if (wanted_)
            intake_.lose(key, reason);
        else
            intake_.skip(key, reason);
    }

    // Returns the name of the type.
    std::string_view skip_value(std::uint8_t type, std::string_view key) {
        if (type == 7) {
            skip_module(in_);
            return "type of a module";
        }
        const std::uint8_t* stream = std::ranges::find(kRdbStreams, type);
        if (stream != std::end(kRdbStreams) && !(valkey_ && type > 22)) {
            skip_stream(in_, 1 + static_cast<int>(stream - kRdbStreams));
            return "stream";
        }
        if (valkey_ && type == 22) {
            skip_each(in_, "ss8");
            return "hash";
        }
        const RdbType* known = std::ranges::find(kRdbTypes, type, &RdbType::number);
        if (known == std::end(kRdbTypes) || (valkey_ && type > 22))
            throw Failure(Exit::refused,
                          fmt::format("{}: the key {} has the unknown type {}", dump_.name(),
                                      in_quotes(key.substr(0, 64)), type),
                          "nothing was written; if redis-check-rdb accepts the file, the type is "
                          "newer than this program: delete such keys in a copy, and dump that");
        skip_parts(in_, known->once);
        if (!known->each.empty()) skip_each(in_, known->each);
        return known->name;
    }

    Input& dump_;
    RdbInput in_;
    const std::optional<std::uint64_t> wanted_;  // The database that the user has chosen.
    Intake& intake_;
    bool valkey_ = false;    // its types differ from 22 on
    bool aof_base_ = false;  // Redis wrote the file as the base of an append-only file
    std::uint64_t database_ = 0;
    std::uint64_t expires_at_ms_ = 0;  // of the next key
};

}  // namespace

void read_redis(Input dump, std::optional<std::uint64_t> database, Intake& intake) {
    RdbReader(dump, database, intake).read();
}

}  // namespace raftbus::cli::moving
