// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <fstream>
#include <map>

#include "base/crc32c.hpp"
#include "messages/protocol/protocol.hpp"
#include "storage/audit/page.hpp"

namespace raftbus {
namespace {
namespace audit {

using Path = std::filesystem::path;

constexpr std::string_view kMark = kThroughMark;
constexpr std::size_t kDigits = 16;
constexpr std::uint64_t kFileBytes = 2 << 20;
constexpr std::uint64_t kFilesMin = 8;  // so that the removal of one leaves most of the audit

Error failed(const Path& path, int error = errno) {
    return {"cannot use " + path.string() + ": " + posix::error_text(error)};
}

std::uint64_t number_at(std::string_view text, int base = 10) {
    std::uint64_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number, base);
    return number;
}

AuditRecord record_in(std::string_view line) {
    AuditRecord record;
    record.revision = LogIndex(number_at(take_field('\t', line)));
    record.time = WallTime(static_cast<std::int64_t>(number_at(take_field('\t', line)) * 1000));
    record.by = client::printable(take_field('\t', line));
    record.what = client::printable(take_field('\t', line));
    record.subject = SharedBytes::own(from_printable(line));
    return record;
}

// By the first revision of each.
Result<std::map<LogIndex, Path>> files_in(const Path& directory, std::string_view kind) {
    const std::string prefix = std::string(kind) + "-";
    std::map<LogIndex, Path> files;
    std::error_code error;
    for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
         at.increment(error)) {
        const std::string name = at->path().filename();
        if (!name.starts_with(prefix) || !name.ends_with(".tsv")) continue;
        if (const LogIndex first{number_at(name.substr(prefix.size()))}) files[first] = at->path();
    }
    if (error) return failed(directory, error.value());
    return files;
}

// The part of a file that holds finished writes.
struct Finished {
    std::uint64_t bytes = 0;
    LogIndex through;
};

// Returns the end of the last write that begins its closing line after `from`, or 0.
std::size_t end_of_last_write(std::string_view text, std::size_t from) {
    text = text.substr(0, text.rfind('\n') + 1);
    if (text.size() <= from) return 0;
    const std::size_t mark = text.substr(from).rfind("\n" + std::string(kThroughMark));
    return mark == std::string_view::npos ? 0 : text.find('\n', from + mark + 1) + 1;
}

bool has_zeros(std::string_view line) {
    return line.contains('\0');
}

// Finds the finished writes in the file that begins at `first`. A power cut may leave zeros in the
// last write, which is then unfinished. Zeros in an earlier write are damage, and hide nothing
// after it. One write can exceed the memory, so the file is read line by line.
Result<Finished> finished_in(const Path& path, LogIndex first) {
    std::ifstream file(path);
    if (!file) return failed(path);
    Finished finished{0, first.previous()};
    Finished latest = finished;  // up to the last readable mark
    bool zeros = false;          // since the last mark
    std::uint64_t bytes = 0;
    for (std::string line; std::getline(file, line);) {
        bytes += line.size() + 1;
        zeros |= has_zeros(line);
        if (!line.starts_with(kMark)) continue;
        finished = latest;
        if (!file.eof() && !has_zeros(line))
            latest = {bytes, LogIndex(number_at(std::string_view(line).substr(kMark.size())))};
        if (!std::exchange(zeros, false)) finished = latest;
    }
    if (file.bad()) return failed(path);
    return finished;
}

Result<AuditRead> page_of(const Path& path, const Finished& finished, const ReadAudit& query) {
    std::ifstream file(path);
    AuditPage page(query);
    LogIndex whole = query.from.previous();  // no record up to this revision is missing
    bool damaged = false;                    // the current write has zeros
    std::string line;
    for (std::uint64_t bytes = 0; bytes < finished.bytes && !page.full();
         bytes += line.size() + 1) {
        if (!std::getline(file, line)) return failed(path, file.eof() ? EIO : errno);
        if (has_zeros(line)) {
            damaged = true;
        } else if (line.starts_with(kMark)) {
            const LogIndex end(number_at(std::string_view(line).substr(kMark.size())));
            if (std::exchange(damaged, false) && end > whole)
                page.add(audit_gap(whole.next(), end));
            whole = std::max(whole, end);
        } else if (!damaged && LogIndex(number_at(line)) >= query.from) {
            page.add(record_in(line));
        }
    }
    return std::move(page).finish(finished.through.next());
}

}  // namespace audit
}  // namespace

std::string_view take_field(char end, std::string_view& text) {
    const std::string_view taken = text.substr(0, text.find(end));
    text.remove_prefix(std::min(taken.size() + 1, text.size()));
    return taken;
}

std::string from_printable(std::string_view text) {
    std::string bytes(take_field('\\', text));
    while (text.size() >= 3) {  // "xNN"
        bytes += static_cast<char>(audit::number_at(text.substr(1, 2), 16));
        text.remove_prefix(3);
        bytes += take_field('\\', text);
    }
    return bytes;
}

Status each_file(const std::string& directory, std::string_view name, LogIndex from,
                 const std::function<bool(LogIndex first, std::string_view text)>& use) {
    const auto files = audit::files_in(directory, name);
    if (!files) return files.error();
    auto at = files->upper_bound(from);
    if (at != files->begin()) --at;
    for (; at != files->end(); ++at) {
        std::ifstream file(at->second);
        if (!file) return audit::failed(at->second);
        for (std::string text; file;) {
            constexpr std::size_t kReadBytes = 1 << 20;
            const std::size_t kept = text.size();
            text.resize(kept + kReadBytes);
            file.read(text.data() + kept, kReadBytes);
            if (file.bad()) return audit::failed(at->second);
            text.resize(kept + static_cast<std::size_t>(file.gcount()));
            const std::size_t whole = file ? audit::end_of_last_write(text, kept) : text.size();
            if (whole > 0 && !use(at->first, std::string_view(text).substr(0, whole)))
                return Done{};
            text.erase(0, whole);
        }
    }
    return Done{};
}

void append_line(std::string& lines, const AuditRecord& record) {
    lines.append(std::to_string(record.revision.value)) += '\t';
    lines.append(std::to_string(record.time.value / 1000)) += '\t';
    lines.append(client::printable(record.by)) += '\t';
    lines.append(record.what) += '\t';
    lines.append(client::printable(record.subject.view(), SIZE_MAX)) += '\n';
}

Result<AuditRead> read_audit_files(const std::string& directory, const ReadAudit& query) {
    CHECK(bool(query.from), "revisions begin at 1");
    const auto files = audit::files_in(directory, AuditOptions().name);
    if (!files) return files.error();
    const auto later = files->upper_bound(query.from);
    if (later != files->begin()) {
        const auto& [first, path] = *std::prev(later);
        const auto finished = audit::finished_in(path, first);
        if (!finished) return finished.error();
        if (finished->through >= query.from) return audit::page_of(path, *finished, query);
    }
    if (later == files->end()) return AuditRead{.ask = query.ask, .next = query.from};
    return AuditRead{query.ask, {audit_gap(query.from, later->first.previous())}, later->first};
}

Result<AuditFiles> AuditFiles::open(const AuditOptions& options, const std::string& owner) {
    AuditFiles opened(options);
    if (const Status claimed = opened.claim(owner); !claimed) return claimed.error();
    const auto files = audit::files_in(options.directory, options.name);
    if (!files) return files.error();
    if (files->empty()) return opened;
    const auto newest = audit::finished_in(files->rbegin()->second, files->rbegin()->first);
    if (!newest) return newest.error();
    opened.through_ = newest->through;
    std::error_code error;
    std::filesystem::resize_file(files->rbegin()->second, newest->bytes, error);
    for (auto at = files->begin(); at != files->end() && !error; ++at) {
        opened.files_.push_back({at->second, std::filesystem::file_size(at->second, error)});
        opened.bytes_ += opened.files_.back().bytes;
    }
    if (error) return audit::failed(options.directory, error.value());
    return opened;
}

Status AuditFiles::claim(const std::string& owner) {
    if (::mkdir(directory().c_str(), S_IRWXU) != 0 && errno != EEXIST)
        return audit::failed(directory());
    directory_ = posix::Fd(::open(directory().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory_) return audit::failed(directory());
    std::string known;
    std::getline(std::ifstream(directory() + "/owner"), known);
    if (::flock(directory_.get(), LOCK_EX | LOCK_NB) != 0 || (!known.empty() && known != owner))
        return Error{directory() + " is in use by " + (known.empty() ? "a node" : known) +
                     ": give each node a directory of its own for --" + name()};
    if (known.empty() && !(std::ofstream(directory() + "/owner") << owner << '\n' << std::flush))
        return audit::failed(directory());
    return Done{};
}

Result<std::string> AuditFiles::set_aside_beyond(LogIndex end) {
    if (through_ <= end) return std::string();
    std::string aside = directory() + "/" + std::string(kAsidePrefix) + "XXXXXX";
    if (::mkdtemp(aside.data()) == nullptr) return audit::failed(directory());
    for (; !files_.empty() && through_ > end; files_.pop_back()) {
        const File& file = files_.back();
        const std::string name = file.path.filename();
        if (::rename(file.path.c_str(), (audit::Path(aside) / name).c_str()) != 0)
            return audit::failed(file.path);
        through_ = LogIndex(audit::number_at(name.substr(options_.name.size() + 1))).previous();
        bytes_ -= file.bytes;
    }
    through_ = std::min(through_, end);
    return aside;
}

Status AuditFiles::append(const TrailPiece& piece, WallTime now) {
    CHECK(piece.first > through_, "no revision is recorded twice");
    Unfinished written = std::exchange(unfinished_, {});
    std::string gap, mark;
    if (piece.offset == 0) {
        written = {};
        choose_file(piece, now);
        if (piece.first > through_.next())
            append_line(gap, audit_gap(through_.next(), piece.first.previous()));
    } else if (piece.offset != written.line_bytes) {
        return Error{"an earlier part of a large write to " + directory() + " has failed"};
    }
    if (options_.checksums) written.crc = crc32c(piece.lines, crc32c(gap, written.crc));
    if (!piece.more) {
        mark.append(audit::kMark).append(std::to_string(piece.last.value));
        if (options_.checksums) {
            mark += "\t" + std::to_string(through_.next().value);
            mark += "\t" + std::to_string(now.value / 1'000);
            mark += "\t" + std::to_string(crc32c(mark, written.crc));
        }
        mark += '\n';
    }
    const Status done =
        write({posix::to_iovec(gap), posix::to_iovec(piece.lines), posix::to_iovec(mark)},
              written.file_bytes);
    if (!done) return done;
    written.line_bytes += piece.lines.size();
    written.file_bytes += gap.size() + piece.lines.size() + mark.size();
    if (piece.more) {
        unfinished_ = written;
        return Done{};
    }
    files_.back().bytes += written.file_bytes;
    bytes_ += written.file_bytes;
    through_ = piece.last;
    return Done{};
}

// A write never spans two files.
void AuditFiles::choose_file(const TrailPiece& piece, WallTime now) {
    const std::uint64_t full = std::min(audit::kFileBytes, options_.bytes_max / audit::kFilesMin);
    if (files_.empty() || (files_.back().bytes > full && piece.first <= piece.last)) {
        std::string name = std::to_string(through_.next().value);
        name.insert(0, audit::kDigits - std::min(audit::kDigits, name.size()), '0');
        files_.push_back({directory() + "/" + options_.name + "-" + name + ".tsv"});
    }
    remove_old(now);
}

// Replaces whatever the newest file holds from `offset` bytes after its finished writes.
Status AuditFiles::write(std::vector<iovec> parts, std::uint64_t offset) {
    File& file = files_.back();
    const posix::Fd fd(
        ::open(file.path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
    if (!fd) return audit::failed(file.path);
    if (::lseek(fd.get(), 0, SEEK_END) == 0) {  // The file is new, or was moved away.
        bytes_ -= std::exchange(file.bytes, 0);
        if (offset > 0) return audit::failed(file.path, ENOENT);
    }
    const std::uint64_t position = file.bytes + offset;
    if (::ftruncate(fd.get(), static_cast<off_t>(position)) != 0) return audit::failed(file.path);
    if (const int error = posix::write_all(fd.get(), position, std::move(parts)))
        return audit::failed(file.path, error);
    if (::fdatasync(fd.get()) != 0 || (position == 0 && ::fsync(directory_.get()) != 0))
        return audit::failed(file.path);
    return Done{};
}

void AuditFiles::remove_old(WallTime now) {
    const auto too_old = [&](const File& file) {
        struct stat status = {};
        return options_.keep > Duration(0) && ::stat(file.path.c_str(), &status) == 0 &&
               Duration(now.value) - std::chrono::seconds(status.st_mtime) > options_.keep;
    };
    for (; files_.size() > 1 && (bytes_ > options_.bytes_max || too_old(files_.front()));
         files_.pop_front()) {
        ::unlink(files_.front().path.c_str());
        bytes_ -= files_.front().bytes;
    }
}

}  // namespace raftbus
