// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/changes.hpp"

#include <charconv>

#include "messages/crc32c.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kIncarnationMark = "# incarnation ", kThroughMark = "# through ";
constexpr std::string_view kEventNames[] = {"set", "delete", "expire"};

std::uint64_t decimal_at(std::string_view text) {
    std::uint64_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return number;
}

// Every member that returns a bool returns false once there is nothing more to read.
class ArchiveReader {
public:
    ArchiveReader(const ArchiveSpan& span, ChangeSink& sink)
        : span_(span), sink_(sink), reached_(span.after) {}

    bool file(LogIndex first, std::string_view lines) {
        if (first > reached_.next()) return lacks(first.previous());
        while (!lines.empty())
            if (!line(take_field('\n', lines))) return false;
        return true;
    }

    Result<LogIndex> result() const {
        if (!fault_.empty()) return Error{fault_};
        if (!covers_)
            return Error{"it does not reach revision " + text(span_.after) +
                         ", where the backup ends"};
        if (span_.up_to && reached_ < *span_.up_to)
            return Error{"it ends with revision " + text(reached_)};
        return reached_;
    }

private:
    bool line(std::string_view line) {
        if (line.starts_with(kIncarnationMark)) {
            incarnation_ = decimal_at(line.substr(kIncarnationMark.size()));
            return true;
        }
        if (line.starts_with(kThroughMark))
            return reach(LogIndex(decimal_at(line.substr(kThroughMark.size()))));
        const std::string_view summed = line.substr(0, line.rfind('\t'));
        const LogIndex revision(decimal_at(take_field('\t', line)));
        const WallTime time(static_cast<std::int64_t>(decimal_at(take_field('\t', line)) * 1'000));
        Change change{.revision = revision.value, .ttl_ms = decimal_at(take_field('\t', line))};
        const std::string_view event = take_field('\t', line);
        if (event == "gap") return revision <= span_.after || lacks(revision);
        const std::string_view key = take_field('\t', line), value = take_field('\t', line);
        if (line != std::to_string(crc32c(summed)))
            return fail("a line after revision " + text(reached_) + " is damaged");
        if (revision <= span_.after) return true;
        if (!reach(revision.previous())) return false;
        if (span_.until && time > *span_.until) return false;
        change.event = static_cast<KeyEvent>(std::ranges::find(kEventNames, event) - kEventNames);
        const std::string key_bytes = from_printable(key), value_bytes = from_printable(value);
        change.key = key_bytes;
        change.value = value_bytes;
        sink_.on_change(change);
        return true;
    }

    // All changes up to there were read.
    bool reach(LogIndex revision) {
        if (revision < span_.after) return true;
        covers_ = true;
        if (incarnation_ != span_.incarnation)
            return fail("after revision " + text(reached_) +
                        " it is of another cluster, or of one that was restored since");
        reached_ = std::min(revision, span_.up_to.value_or(revision));
        return reached_ != span_.up_to;
    }

    bool lacks(LogIndex last) {
        return fail("it lacks revisions " + text(reached_.next()) + " to " + text(last));
    }
    bool fail(std::string why) {
        fault_ = std::move(why);
        return false;
    }
    static std::string text(LogIndex revision) { return std::to_string(revision.value); }

    const ArchiveSpan& span_;
    ChangeSink& sink_;
    LogIndex reached_;
    bool covers_ = false;  // the archive has come to where the span begins
    std::uint64_t incarnation_ = 0;
    std::string fault_;
};

}  // namespace

void append_incarnation(std::string& lines, std::uint64_t incarnation) {
    lines.append(kIncarnationMark).append(std::to_string(incarnation)) += '\n';
}

void append_change(std::string& lines, const Change& change, WallTime now) {
    const std::size_t begin = lines.size();
    for (const std::uint64_t number :
         {change.revision, static_cast<std::uint64_t>(now.value / 1'000), change.ttl_ms})
        lines.append(std::to_string(number)) += '\t';
    lines.append(kEventNames[static_cast<std::size_t>(change.event)]) += '\t';
    lines.append(client::printable(change.key, SIZE_MAX)) += '\t';
    lines.append(client::printable(change.value, SIZE_MAX));
    const std::uint32_t crc = crc32c(std::string_view(lines).substr(begin));
    lines.append("\t" + std::to_string(crc)) += '\n';
}

Result<LogIndex> read_archive(const std::string& directory, const ArchiveSpan& span,
                              ChangeSink& sink) {
    ArchiveReader reader(span, sink);
    const Status read = each_file(directory, kArchiveName, span.after,
                                  std::bind_front(&ArchiveReader::file, &reader));
    if (!read) return read.error();
    return reader.result();
}

}  // namespace raftbus
