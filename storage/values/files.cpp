// SPDX-License-Identifier: MPL-2.0
#include "storage/values/files.hpp"

#include <algorithm>
#include <ranges>

#include "base/check.hpp"

namespace raftbus {

ValueFiles::ValueFiles(std::unique_ptr<ValueDisk> disk, std::uint64_t segment_bytes,
                       std::uint64_t threshold)
    : disk_(std::move(disk)), segment_bytes_(segment_bytes), threshold_(threshold) {
    for (const auto& [number, bytes] : disk_->list()) {
        add(number, bytes, /*in_log=*/false);
        next_own_ = std::max(next_own_.load(), number + 1);
    }
}

// A segment takes the place of a value file that an earlier log has left under its number.
ValueFiles::File ValueFiles::add(FileNumber number, std::uint64_t bytes, bool in_log) {
    File& file = files_[number];
    if (file) bytes_ -= file->bytes;
    if (!in_log) bytes_ += bytes;
    return file = File(new ValueFile{number, bytes, in_log});
}

void ValueFiles::add_segment(FileNumber segment, std::uint64_t bytes) {
    CHECK(segment < kFirstOwnFile);
    const std::lock_guard guard(mutex_);
    if (segment <= newest_segment_) return;
    newest_segment_ = segment;
    add(segment, bytes, /*in_log=*/true);
}

void ValueFiles::add_body(EntryId first, FileNumber segment, ValuePlace place,
                          std::uint64_t bytes) {
    if (threshold_ == 0 || bytes < threshold_) return;
    const std::lock_guard guard(mutex_);
    CHECK(files_.contains(place.file), "a file is added before its batches");
    while (!bodies_.empty() && bodies_.back().first.index >= first.index) bodies_.pop_back();
    bodies_.push_back({first, segment, place});
}

// All that is in the segment was applied, so no pin is added unless there is one already.
bool ValueFiles::retire(FileNumber segment) {
    File file;
    {
        const std::lock_guard guard(mutex_);
        while (!bodies_.empty() && bodies_.front().segment <= segment) bodies_.pop_front();
        const auto found = files_.find(segment);
        if (found == files_.end() || !found->second->in_log) return false;
        if (found->second.use_count() == 1) {
            files_.erase(found);
            return false;
        }
        file = found->second;
    }
    disk_->retire(segment);
    bytes_ += file->bytes;
    file->in_log = false;
    return true;
}

FilePin ValueFiles::sideload(std::string_view body) {
    const FileNumber number = next_own_++;
    if (!disk_->sideload(number, body)) return nullptr;
    const std::lock_guard guard(mutex_);
    return add(number, body.size(), /*in_log=*/false);
}

void ValueFiles::set_in_log(FileNumber sideloaded, bool in_log) {
    const std::lock_guard guard(mutex_);
    ValueFile& file = *files_.at(sideloaded);
    if (file.in_log.exchange(in_log) == in_log) return;
    if (in_log)
        bytes_ -= file.bytes;
    else
        bytes_ += file.bytes;
}

std::optional<ValuePlace> ValueFiles::body_of(EntryId first) const {
    const std::lock_guard guard(mutex_);
    const auto found = std::ranges::partition_point(
        bodies_, [&](const Body& body) { return body.first.index < first.index; });
    if (found == bodies_.end() || found->first != first) return std::nullopt;
    return found->place;
}

FileNumber ValueFiles::newest_segment() const {
    const std::lock_guard guard(mutex_);
    return newest_segment_;
}

FilePin ValueFiles::pin(FileNumber file) const {
    const std::lock_guard guard(mutex_);
    const auto found = files_.find(file);
    return found == files_.end() ? nullptr : found->second;
}

FilePins ValueFiles::pin_all() const {
    const std::lock_guard guard(mutex_);
    return std::ranges::to<FilePins>(files_);
}

void ValueFiles::read(std::vector<ValueRead> reads) const {
    std::ranges::sort(reads, {}, [](const ValueRead& read) { return read.ref.place; });
    // A sync of the log may have to wait for all reads that the disk has been given.
    constexpr std::uint64_t kBytesAtOnce = 1 << 20;
    for (auto next = reads.begin(); next != reads.end();) {
        const auto first = next;
        for (std::uint64_t bytes = 0; next != reads.end() && bytes < kBytesAtOnce; ++next)
            bytes += next->ref.size;
        const std::span group(first, next);
        disk_->read(group);
        for (const ValueRead& read : group) verify_value(read.ref, {read.into, read.got});
    }
}

FilePin ValueFiles::write(std::string_view bytes, std::uint64_t besides) {
    CHECK(!bytes.empty());
    CHECK(bytes.size() <= UINT32_MAX, "offsets have 32 bits");
    const FileNumber number = next_own_++;
    if (!disk_->write(number, bytes, besides)) return nullptr;
    const std::lock_guard guard(mutex_);
    return add(number, bytes.size(), /*in_log=*/false);
}

FilePin ValueFiles::adopt(const std::string& path, std::string_view bytes) {
    CHECK(!bytes.empty());
    CHECK(bytes.size() <= UINT32_MAX, "offsets have 32 bits");
    const FileNumber number = next_own_++;
    if (!disk_->adopt(number, path, bytes)) return nullptr;
    const std::lock_guard guard(mutex_);
    return add(number, bytes.size(), /*in_log=*/false);
}

void ValueFiles::sweep() {
    std::vector<File> gone;
    {
        const std::lock_guard guard(mutex_);
        for (const auto& [number, file] : files_)
            if (unneeded(file)) gone.push_back(file);
        for (const File& file : gone) files_.erase(file->number);
    }
    for (const File& file : gone) {
        const bool fits = file->number < newest_segment() && file->bytes == segment_bytes_;
        disk_->remove(file->number, fits ? OldFile::recycled : OldFile::removed);
        bytes_ -= file->bytes;
    }
}

bool ValueFiles::in_use() const {
    const std::lock_guard guard(mutex_);
    return bytes_ > 0 || (!files_.empty() && files_.rbegin()->first >= kFirstOwnFile);
}

std::uint64_t ValueFiles::unpinned_bytes() const {
    const std::lock_guard guard(mutex_);
    std::uint64_t bytes = 0;
    for (const auto& [number, file] : files_)
        if (unneeded(file)) bytes += file->bytes;
    return bytes;
}

std::uint64_t ValueFiles::log_bytes() const {
    const std::lock_guard guard(mutex_);
    std::uint64_t bytes = 0;
    for (const auto& [number, file] : files_)
        if (file->in_log) bytes += file->bytes;
    return bytes;
}

}  // namespace raftbus
