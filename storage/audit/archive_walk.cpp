// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/archive_walk.hpp"

#include <algorithm>

#include "base/crc32c.hpp"

namespace raftbus {
namespace {
namespace walking {

namespace fs = std::filesystem;

std::string text_of(LogIndex revision) {
    return std::to_string(revision.value);
}

// One finished write to a file.
struct Write {
    std::string_view lines;  // without the "# through" line
    LogIndex last;
    // Only the present format has these.
    std::optional<LogIndex> first = {};
    WallTime time = {};
    bool sound = true;  // as far as the checksum of the whole write shows

    // Takes the next write off the text. Nullopt: the rest is unfinished.
    static std::optional<Write> take(std::string_view& text) {
        const std::string mark = "\n" + std::string(kThroughMark);
        const std::size_t at = text.starts_with(kThroughMark) ? 0 : text.find(mark) + 1;
        const std::size_t end = text.find('\n', at);
        if (!text.substr(at).starts_with(kThroughMark) || end == std::string_view::npos)
            return std::nullopt;
        const std::string_view whole = text.substr(0, end);
        text.remove_prefix(end + 1);
        std::string_view fields = whole.substr(at + kThroughMark.size());
        const std::string_view last = take_field('\t', fields);
        Write write{whole.substr(0, at), LogIndex(leading_number(last))};
        write.sound = last == text_of(write.last) && !whole.contains('\0');
        if (fields.empty()) return write;
        write.first = LogIndex(leading_number(take_field('\t', fields)));
        write.time =
            WallTime(static_cast<std::int64_t>(leading_number(take_field('\t', fields)) * 1'000));
        write.sound &= fields == std::to_string(crc32c(whole.substr(0, whole.rfind('\t'))));
        return write;
    }

    // Takes the line that reports a gap off the front, and returns the last missing revision.
    LogIndex take_gap() {
        std::string_view rest = lines, line = take_field('\n', rest);
        const LogIndex end(leading_number(line));
        for (int field = 0; field < 3; ++field) take_field('\t', line);
        if (!line.starts_with("gap\t")) return {};
        lines = rest;
        return end;
    }

    std::optional<std::uint64_t> take_incarnation() {
        if (!lines.starts_with(kIncarnationMark)) return std::nullopt;
        return leading_number(take_field('\n', lines).substr(kIncarnationMark.size()));
    }
};

// Walks over the files of one directory. Members that return a bool return false to end the walk.
class DirectoryWalk {
public:
    enum class End {
        files,    // there are no more writes
        asked,    // `up_to` is reached, or the visitor has ended the walk
        gap,      // the revisions up to `gap_end` are missing
        foreign,  // another incarnation follows
        damage,
    };

    DirectoryWalk(const std::string& directory, std::uint64_t incarnation, LogIndex after,
                  LogIndex up_to, const VisitLine& visit)
        : walk{after}, incarnation_(incarnation), up_to_(up_to), visit_(visit) {
        const Status read =
            each_file(directory, kArchiveName, after, std::bind_front(&DirectoryWalk::file, this));
        if (!read) stop(End::damage, read.error().message);
        if (end == End::files && !ours)
            walk.fault = "it does not reach revision " + text_of(after) + ", where the backup ends";
    }

    ArchiveWalk walk;
    End end = End::files;
    bool ours = false;  // the directory has writes of the incarnation, from `after` on
    LogIndex gap_end;

private:
    bool file(LogIndex first, std::string_view text) {
        if (std::exchange(file_, first) != first) next_ = first;
        while (std::optional<Write> one = Write::take(text)) {
            if (one->last >= walk.reached && !write(*one, next_)) return false;
            next_ = one->last.next();
        }
        return !text.contains('\0') || damaged();
    }

    // `first`: the revision that follows the previous write.
    bool write(Write& one, LogIndex first) {
        if (one.sound && one.first > one.last) {
            if (one.last > walk.reached) return lacks(one.last);
            (one.lines == kConfirmedLine ? walk.confirmed : walk.stopped) = one.time;
            return true;
        }
        first =
            std::max({first, one.sound ? one.first.value_or(first) : first, one.take_gap().next()});
        const std::optional<std::uint64_t> incarnation = one.take_incarnation();
        if (incarnation && *incarnation != incarnation_)
            return stop(End::foreign, "after revision " + text_of(walk.reached) +
                                          " it belongs to another cluster, or to one that was "
                                          "restored since");
        ours |= incarnation.has_value();
        if (one.last == walk.reached) return true;
        if (first > walk.reached.next()) return lacks(first.previous());
        return one.sound && incarnation ? lines(one) : damaged();
    }

    // No line is visited unless the whole write is sound.
    bool lines(const Write& one) {
        const auto wanted = [&](const ArchiveLine& line) {
            return line.revision > walk.reached && line.revision <= up_to_;
        };
        bool empty = true;
        for (std::string_view rest = one.lines; !rest.empty();) {
            const std::optional<ArchiveLine> line = ArchiveLine::parse(take_field('\n', rest));
            if (!line) return one.first ? newer() : damaged();  // The write's checksum matches.
            if (wanted(*line) && !line->known()) return newer();
            empty = empty && !wanted(*line);
        }

        walk.stopped = walk.confirmed = {};
        // Revisions without lines may have changed what an older release did not archive.
        if (empty && !one.first && !visit_({.revision = walk.reached.next()}))
            return stop(End::asked, {});
        for (std::string_view rest = one.lines; !rest.empty();) {
            ArchiveLine line = ArchiveLine::parse(take_field('\n', rest)).value();
            line.complete = one.first.has_value();
            if (!wanted(line) || visit_(line)) continue;
            walk.reached = line.revision.previous();
            return stop(End::asked, {});
        }
        walk.reached = std::min(one.last, up_to_);
        return walk.reached < up_to_ || stop(End::asked, {});
    }

    bool lacks(LogIndex last) {
        gap_end = last;
        return stop(End::gap,
                    "it lacks revisions " + text_of(walk.reached.next()) + " to " + text_of(last));
    }
    bool damaged() {
        return stop(End::damage, "it is damaged after revision " + text_of(walk.reached));
    }
    bool newer() {
        const std::string evidence = "an unknown line follows revision " + text_of(walk.reached);
        return stop(End::damage, newer_format_error("it", evidence).message);
    }
    bool stop(End why, std::string fault) {
        end = why;
        walk.fault = std::move(fault);
        return false;
    }

    const std::uint64_t incarnation_;
    const LogIndex up_to_;
    const VisitLine& visit_;
    LogIndex file_, next_;  // The first revision of the current file, and that of its next write.
};

// The main directory decides which history is followed. The others supply what it lacks.
class Search {
public:
    Search(const std::string& directory, std::uint64_t incarnation, const VisitLine& visit)
        : main_(directory), incarnation_(incarnation), visit_(visit) {
        std::error_code error;
        const fs::path path = fs::canonical(directory, error);
        chosen_ = is_aside(path);
        if (chosen_) others_.push_back(path.parent_path());
        for (fs::directory_iterator at(chosen_ ? path.parent_path() : path, error), end;
             !error && at != end; at.increment(error))
            if (is_aside(at->path()) && at->path() != path) others_.push_back(at->path());
        std::ranges::sort(others_);
    }

    ArchiveWalk run(LogIndex after, LogIndex up_to) const {
        using End = DirectoryWalk::End;
        for (;;) {
            const DirectoryWalk main(main_, incarnation_, after, up_to, visit_);
            if (main.end == End::asked) return main.walk;
            if (main.ours && main.end != End::gap) return with_other_history(main.walk);
            const LogIndex limit = main.ours ? std::min(main.gap_end, up_to) : up_to;
            ArchiveWalk best = main.walk;
            bool found = main.ours;
            for (const std::string& directory : others_) {
                if (best.reached == limit) break;
                const DirectoryWalk other(directory, incarnation_, best.reached, limit, visit_);
                if (other.end == End::asked && (other.walk.reached < limit || limit == up_to))
                    return other.walk;
                if (!other.ours) continue;
                // A directory that knows of missing revisions overrules one that just ends.
                if (!found || best.fault.empty() || other.walk.reached > best.reached)
                    best = other.walk;
                found = true;
            }
            if (best.reached == main.walk.reached) return best;
            after = best.reached;
        }
    }

private:
    static bool is_aside(const fs::path& path) {
        return path.filename().string().starts_with(kAsidePrefix);
    }

    // After volumes were put back, the files that were moved aside reach further than the others.
    ArchiveWalk with_other_history(ArchiveWalk walk) const {
        if (chosen_) return walk;
        const VisitLine ignore = [](const ArchiveLine&) { return true; };
        for (const std::string& directory : others_) {
            const DirectoryWalk other(directory, incarnation_, walk.reached, walk.reached.next(),
                                      ignore);
            if (other.walk.reached == walk.reached && !(other.ours && other.gap_end)) continue;
            if (walk.fault.empty()) walk.fault = "it ends with revision " + text_of(walk.reached);
            walk.fault +=
                ", but " + directory +
                " has later revisions from before the node's data went back in time; name "
                "that directory as the archive to restore them";
            break;
        }
        return walk;
    }

    const std::string main_;
    const std::uint64_t incarnation_;
    const VisitLine& visit_;
    std::vector<std::string> others_;
    bool chosen_ = false;  // the main directory is one that was moved aside
};

}  // namespace walking
}  // namespace

ArchiveWalk walk_archive(const std::string& directory, std::uint64_t incarnation, LogIndex after,
                         LogIndex up_to, const VisitLine& visit) {
    return walking::Search(directory, incarnation, visit).run(after, up_to);
}

}  // namespace raftbus
