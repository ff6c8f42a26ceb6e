// SPDX-License-Identifier: MPL-2.0
#include "storage/log/identity.hpp"

#include <algorithm>
#include <charconv>
#include <string_view>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "base/fnv.hpp"
#include "messages/raft/membership.hpp"
#include "storage/log/damage.hpp"
#include "storage/log/format.hpp"
#include "storage/log/log_mark.hpp"

namespace raftbus {
namespace {

constexpr const char* kIdentityFile = "identity";
constexpr std::string_view kVersion = "1";
constexpr std::string_view kChecksumKey = "crc32c=";

// The last line of the file is this checksum of all others, in eight digits.
std::string checksum_of(std::string_view text) {
    return id_text(crc32c(text)).substr(8) + "\n";
}

void check_word(std::string_view word) {
    CHECK(word.find_first_of(" \t\r\n") == std::string_view::npos,
          "white space separates the fields");
}

std::string to_file(const Identity& identity) {
    check_word(identity.cluster);
    std::string text = "# Whose data this is. Written once, by raftbus.\n";
    text += "format=" + std::string(kVersion) + "\n";
    text += "cluster=" + identity.cluster + "\n";
    text += "node=" + std::to_string(identity.node.value) + "\n";
    if (identity.joining) text += "joining=yes\n";
    if (identity.rejoin_at) {
        CHECK(bool(identity.rejoin_term), "a file without it would be refused as damaged");
        text += "rejoin=" + std::to_string(identity.rejoin_at.value) + " " +
                std::to_string(identity.rejoin_term.value) + "\n";
    }
    if (identity.disk) text += "disk=" + id_text(identity.disk) + "\n";
    for (const Member& m : identity.members) {
        check_word(m.peer);
        text += "member=" + std::to_string(m.node.value) + (m.voter ? " voter " : " learner ") +
                m.peer + "\n";
    }
    return text + std::string(kChecksumKey) + checksum_of(text);
}

// Removes the text up to `separator` from the front, and the separator; returns that text.
std::string_view take(std::string_view& text, char separator) {
    const std::size_t at = text.find(separator);
    const std::string_view head = text.substr(0, at);
    text.remove_prefix(at == std::string_view::npos ? text.size() : at + 1);
    return head;
}

// Accepts only numbers from 1.
bool parse_number(std::string_view text, auto& number, int base = 10) {
    const auto [stop, error] = std::from_chars(text.begin(), text.end(), number, base);
    return error == std::errc{} && stop == text.end() && number;
}

bool parse_member(std::string_view text, Member& member) {
    if (!parse_number(take(text, ' '), member.node.value)) return false;
    const std::string_view kind = take(text, ' ');
    member.voter = kind == "voter";
    member.peer = text;
    return member.voter || kind == "learner";
}

// The error says what is wrong with the text.
Result<Identity> parse(std::string_view text) {
    const std::size_t checked = text.rfind(kChecksumKey);
    if (checked == std::string_view::npos) return Error{"the checksum is missing"};
    std::string_view checksum = text.substr(checked + kChecksumKey.size());
    if (checksum != checksum_of(text.substr(0, checked)))
        return Error{"the checksum does not match: it was damaged, or edited"};
    Identity identity;
    for (std::string_view rest = text.substr(0, checked); !rest.empty();) {
        std::string_view value = take(rest, '\n');
        if (value.starts_with('#')) continue;
        const std::string_view key = take(value, '=');
        if (key == "format" && value != kVersion)
            return Error{"it has format version " + std::string(value) +
                             ", this program reads version " + std::string(kVersion) +
                             ": it was written by a newer release, so run that one",
                         /*newer_format=*/true};
        if (key == "cluster") identity.cluster = value;
        if (key == "joining") identity.joining = value == "yes";
        if (key == "node" && !parse_number(value, identity.node.value))
            return Error{"the node is not a number"};
        if (key == "rejoin" && (!parse_number(take(value, ' '), identity.rejoin_at.value) ||
                                !parse_number(value, identity.rejoin_term.value)))
            return Error{"the point at which it rejoins could not be read"};
        if (key == "disk" && !parse_number(value, identity.disk, 16))
            return Error{"the id of the directory could not be read"};
        if (key == "member" && !parse_member(value, identity.members.emplace_back()))
            return Error{"a member could not be read"};
    }
    if (!identity.node) return Error{"the node is missing"};
    return identity;
}

}  // namespace

Result<std::optional<Identity>> load_identity(Disk& disk) {
    const std::vector<std::string> names = disk.list();
    if (!std::binary_search(names.begin(), names.end(), kIdentityFile)) {
        const bool in_use = std::any_of(names.begin(), names.end(), [](const auto& name) {
            return segment_number(name).has_value();
        });
        if (in_use)
            return damage(kIdentityFile, 0, "the file is missing, but there are log segments");
        if (std::ranges::any_of(names, is_log_mark))
            return damage(kIdentityFile, 0, "the file is missing, and so are all log files");
        return std::optional<Identity>{};
    }
    const std::unique_ptr<DiskFile> file = disk.open(kIdentityFile);
    Result<Identity> identity = parse(file->read(0, file->size()));
    if (!identity && identity.error().newer_format) return in_file(kIdentityFile, identity.error());
    if (!identity) return damage(kIdentityFile, 0, identity.error().message);
    return std::optional<Identity>(std::move(identity.value()));
}

bool save_identity(Disk& disk, const Identity& identity) {
    CHECK(bool(identity.node), "a file without it would be refused as damaged");
    return disk.replace(kIdentityFile, to_file(identity));
}

void forget_identity(Disk& disk) {
    disk.remove(kIdentityFile);
}

std::uint64_t identity_hash(const Identity& identity) {
    std::string bytes = identity.cluster;
    for (int shift = 0; shift < 32; shift += 8)
        bytes += static_cast<char>(identity.node.value >> shift);
    return fnv1a(bytes);
}

}  // namespace raftbus
