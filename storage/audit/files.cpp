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
#include <sstream>

#include "messages/client/protocol.hpp"
#include "messages/crc32c.hpp"
#include "storage/audit/records.hpp"

namespace raftbus {
namespace {
namespace audit {

using Path = std::filesystem::path;

constexpr std::string_view kMark = kThroughMark;
constexpr std::size_t kDigits = 16;
constexpr std::uint64_t kFileBytes = 2 << 20;
constexpr std::uint64_t kFilesMin = 8;  // so that the removal of one leaves most of the audit
constexpr std::size_t kPageBytes = 256 << 10;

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

struct Finished {
    std::string lines;
    LogIndex through;
};

Result<std::string> content_of(const Path& path) {
    const std::ifstream file(path);
    if (!file) return failed(path);
    return (std::ostringstream() << file.rdbuf()).str();
}

// Where the first mark at or after `from` begins, including the line break before it.
std::size_t next_mark(std::string_view text, std::size_t from) {
    return text.find("\n" + std::string(kMark), from);
}

// The finished writes in the file that begins at `first`. A power cut may leave zeros in the last
// write, which is then unfinished. Zeros in an earlier write are damage, and hide nothing after it.
Result<Finished> finished_in(const Path& path, LogIndex first) {
    Result<std::string> content = content_of(path);
    if (!content) return content.error();
    std::string text = std::move(*content);
    const std::size_t last = text.rfind("\n" + std::string(kMark));
    const bool several = last != std::string::npos && next_mark(text, 0) < last;
    const std::size_t last_write = several ? text.rfind("\n" + std::string(kMark), last - 1) : 0;
    text.resize(std::min(text.size(), text.find('\0', last_write)));
    text.resize(text.rfind('\n') + 1);
    const std::size_t mark = text.rfind("\n" + std::string(kMark)) + 1;
    if (text.compare(mark, kMark.size(), kMark) != 0) return Finished{{}, first.previous()};
    text.resize(text.find('\n', mark) + 1);
    const LogIndex through(number_at(text.substr(mark + kMark.size())));
    return Finished{std::move(text), through};
}

// A page ends between two revisions.
void fill(AuditRead& page, const Finished& file, const ReadAudit& query) {
    page.next = file.through.next();
    std::size_t bytes = 0;
    LogIndex whole = query.from.previous();  // no record up to this revision is missing
    for (std::string_view rest = file.lines; !rest.empty();) {
        if (rest.substr(0, rest.find('\n')).find('\0') != std::string_view::npos) {
            rest.remove_prefix(std::min(next_mark(rest, 0), rest.size() - 1) + 1);
            const LogIndex end =
                rest.empty() ? file.through : LogIndex(number_at(rest.substr(kMark.size())));
            if (end > whole) page.records.push_back(audit_gap(whole.next(), end));
            continue;
        }
        const std::string_view line = take_field('\n', rest);
        if (line.starts_with(kMark))
            whole = std::max(whole, LogIndex(number_at(line.substr(kMark.size()))));
        const LogIndex revision(number_at(line));
        if (revision < query.from) continue;
        if (bytes >= kPageBytes && revision > page.records.back().revision) {
            page.next = revision;
            return;
        }
        AuditRecord record = record_in(line);
        if (!matches(record, query)) continue;
        page.records.push_back(std::move(record));
        bytes += line.size();
    }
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
        const auto text = audit::content_of(at->second);
        if (!text) return text.error();
        if (!use(at->first, *text)) break;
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
    AuditRead page{.ask = query.ask, .next = query.from};
    const auto later = files->upper_bound(query.from);
    if (later != files->begin()) {
        const auto file = audit::finished_in(std::prev(later)->second, std::prev(later)->first);
        if (!file) return file.error();
        if (file->through >= query.from) audit::fill(page, *file, query);
    }
    if (page.next == query.from && later != files->end()) {
        page.next = later->first;
        page.records = {audit_gap(query.from, page.next.previous())};
    }
    return page;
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
    std::filesystem::resize_file(files->rbegin()->second, newest->lines.size(), error);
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

Status AuditFiles::append(LogIndex first, LogIndex last, std::string_view lines, WallTime now) {
    CHECK(first > through_, "no revision is recorded twice");
    const std::uint64_t full = std::min(audit::kFileBytes, options_.bytes_max / audit::kFilesMin);
    if (files_.empty() || (files_.back().bytes > full && first <= last)) {
        std::string name = std::to_string(through_.next().value);
        name.insert(0, audit::kDigits - std::min(audit::kDigits, name.size()), '0');
        files_.push_back({directory() + "/" + options_.name + "-" + name + ".tsv"});
    }
    remove_old(now);
    std::string text;
    if (first > through_.next()) append_line(text, audit_gap(through_.next(), first.previous()));
    text.append(lines).append(audit::kMark).append(std::to_string(last.value));
    if (options_.checksums) {
        text += "\t" + std::to_string(through_.next().value);
        text += "\t" + std::to_string(now.value / 1'000);
        text += "\t" + std::to_string(crc32c(text));
    }
    text += '\n';

    File& file = files_.back();
    const posix::Fd fd(
        ::open(file.path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
    if (!fd) return audit::failed(file.path);
    if (::lseek(fd.get(), 0, SEEK_END) == 0) bytes_ -= std::exchange(file.bytes, 0);  // moved away
    if (::ftruncate(fd.get(), static_cast<off_t>(file.bytes)) != 0) return audit::failed(file.path);
    if (const int error = posix::write_all(fd.get(), file.bytes, {posix::to_iovec(text)}))
        return audit::failed(file.path, error);
    if (::fdatasync(fd.get()) != 0 || (file.bytes == 0 && ::fsync(directory_.get()) != 0))
        return audit::failed(file.path);
    file.bytes += text.size();
    bytes_ += text.size();
    through_ = last;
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
