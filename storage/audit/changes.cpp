// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/changes.hpp"

#include <algorithm>
#include <charconv>

#include "base/crc32c.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kEventNames[] = {"set", "delete", "expire"};
constexpr std::string_view kPartNames[] = {"lease", "renew", "release", "quota", "setting"};
constexpr std::string_view kTimeEvent = "time";

void append_archive_line(std::string& lines, std::uint64_t revision, WallTime now,
                         std::string_view lifetime, std::string_view event, std::string_view key,
                         std::string_view value) {
    const std::size_t begin = lines.size();
    lines.append(std::to_string(revision)) += '\t';
    lines.append(std::to_string(now.value / 1'000)) += '\t';
    lines.append(lifetime) += '\t';
    lines.append(event) += '\t';
    lines.append(client::printable(key, SIZE_MAX)) += '\t';
    lines.append(client::printable(value, SIZE_MAX));
    const std::uint32_t crc = crc32c(std::string_view(lines).substr(begin));
    lines.append("\t" + std::to_string(crc)) += '\n';
}

std::string numbers_and_name(std::span<const std::uint64_t> numbers, std::string_view name) {
    std::string text;
    for (const std::uint64_t number : numbers)
        text.append(text.empty() ? "" : " ").append(std::to_string(number));
    return text.append(";").append(name);
}

}  // namespace

void append_incarnation(std::string& lines, std::uint64_t incarnation) {
    lines.append(kIncarnationMark).append(std::to_string(incarnation)) += '\n';
}

void append_time(std::string& lines, const BatchHeader& batch, WallTime now) {
    const std::uint64_t numbers[] = {batch.term.value,
                                     static_cast<std::uint64_t>(batch.time.value)};
    append_archive_line(lines, batch.first.value, now, "0", kTimeEvent, {},
                        numbers_and_name(numbers, {}));
}

void append_change(std::string& lines, const Change& change, WallTime now) {
    std::string lifetime = std::to_string(change.ttl_ms);
    if (change.lease) lifetime += "/" + std::to_string(change.lease);
    append_archive_line(lines, change.revision, now, lifetime,
                        kEventNames[static_cast<std::size_t>(change.event)], change.key,
                        change.value);
}

void append_part(std::string& lines, const PartChange& change, WallTime now) {
    append_archive_line(lines, change.revision, now, "0",
                        kPartNames[static_cast<std::size_t>(change.kind)], {},
                        numbers_and_name(change.numbers, change.name));
}

std::uint64_t leading_number(std::string_view text) {
    std::uint64_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return number;
}

std::optional<ArchiveLine> ArchiveLine::parse(std::string_view line) {
    const std::string_view summed = line.substr(0, line.rfind('\t'));
    ArchiveLine read;
    read.revision = LogIndex(leading_number(take_field('\t', line)));
    read.time = WallTime(static_cast<std::int64_t>(leading_number(take_field('\t', line)) * 1'000));
    for (std::string_view* field : {&read.lifetime, &read.event, &read.key, &read.value})
        *field = take_field('\t', line);
    if (line != std::to_string(crc32c(summed))) return std::nullopt;
    return read;
}

bool ArchiveLine::known() const {
    return event == kTimeEvent || std::ranges::contains(kEventNames, event) ||
           std::ranges::contains(kPartNames, event);
}

std::optional<ArchiveLine::BatchTime> ArchiveLine::batch_time() const {
    if (event != kTimeEvent) return std::nullopt;
    std::string_view rest = value;
    const Term term(leading_number(take_field(' ', rest)));
    return BatchTime{term, WallTime(static_cast<std::int64_t>(leading_number(rest)))};
}

void ArchiveLine::tell(ChangeSink& sink) const {
    const std::string value_bytes = from_printable(value);
    if (const auto* name = std::ranges::find(kEventNames, event); name != std::end(kEventNames)) {
        const std::string key_bytes = from_printable(key);
        std::string_view rest = lifetime;
        const std::uint64_t ttl_ms = leading_number(take_field('/', rest));
        return sink.on_change({.event = static_cast<KeyEvent>(name - kEventNames),
                               .key = key_bytes,
                               .value = value_bytes,
                               .revision = revision.value,
                               .ttl_ms = ttl_ms,
                               .lease = leading_number(rest)});
    }
    const auto* kind = std::ranges::find(kPartNames, event);
    if (kind == std::end(kPartNames)) return;
    std::string_view name = value_bytes;
    std::vector<std::uint64_t> numbers;
    for (std::string_view rest = take_field(';', name); !rest.empty();)
        numbers.push_back(leading_number(take_field(' ', rest)));
    sink.on_part({static_cast<PartChange::Kind>(kind - kPartNames), revision.value, numbers, name});
}

}  // namespace raftbus
