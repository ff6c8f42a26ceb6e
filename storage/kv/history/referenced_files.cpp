// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/referenced_files.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kFileBytesPerReferencedByte = 2;

}  // namespace

FilePin pin_for_history(const ValueFiles& files, FileNumber file) {
    if (FilePin pin = files.pin(file)) return pin;
    throw StateDamaged("the history needs " + value_file_name(file) + ", which is missing");
}

void ReferencedFiles::add(NewSegment& segment, std::uint64_t first_page) {
    admit_files_of_new_values(segment);
    admit_vacated_files(segment);
    SegmentInfo& info = segment.info;
    for (const SharedPage& page : segment.pages) {
        for (const PageValue& value : page->values) {
            const auto file = files_.find(value.ref.place.file);
            if (file == files_.end() || file->second.written_in <= first_page) continue;
            file->second.last_segment = info.end_page;
            info.referenced += value.ref.size;
            segment.files.insert(file->first);
        }
    }
    referenced_bytes_ += info.referenced;
}

// The log still has these files, because no flush has covered the pages yet.
void ReferencedFiles::admit_files_of_new_values(const NewSegment& segment) {
    std::map<FileNumber, std::uint64_t> written;
    for (const SharedPage& page : segment.pages)
        for (const PageValue& value : page->values)
            if (value.claim == FileClaim::written) written[value.ref.place.file] += value.ref.size;
    std::uint64_t referenced = referenced_bytes_;
    for (const auto& [number, bytes] : written) {
        if (!keeps(number)) {
            FilePin pin = source_ ? source_->pin(number) : nullptr;
            const std::uint64_t allowed = kFileBytesPerReferencedByte * (referenced + bytes);
            if (!pin || bytes_ + pin->bytes > allowed + slack_bytes_) continue;
            bytes_ += pin->bytes;
            files_.emplace(number, File{std::move(pin)});
        }
        files_.at(number).written_in = segment.info.end_page;
        referenced += bytes;
    }
}

// The pages have pinned these files since the index released their values.
void ReferencedFiles::admit_vacated_files(const NewSegment& segment) {
    for (const SharedPage& page : segment.pages) {
        for (const PageValue& value : page->values) {
            if (value.claim != FileClaim::vacated) continue;
            CHECK(value.pin, "a page in memory pins its values");
            File& file = files_[value.ref.place.file];
            if (!file.pin) {
                file = {.pin = value.pin, .vacated = true};
                bytes_ += file.pin->bytes;
                vacated_bytes_ += file.pin->bytes;
            }
            file.written_in = segment.info.end_page;
        }
    }
}

// Segments are loaded from the newest to the oldest, and the oldest one that refers to a file is
// taken for the one that wrote it.
void ReferencedFiles::load(const HistorySegmentHeader& header) {
    FilePins pins;
    if (source_)
        for (const FileNumber number : header.files)
            pins[number] = keeps(number) ? nullptr : pin_for_history(*source_, number);
    referenced_bytes_ += header.info.referenced;
    for (auto& [number, pin] : pins) {
        if (pin) {
            bytes_ += pin->bytes;
            files_.emplace(number, File{std::move(pin)});
        }
        File& file = files_.at(number);
        file.last_segment = std::max(file.last_segment, header.info.end_page);
        file.written_in = header.info.end_page;
    }
}

void ReferencedFiles::drop(const SegmentInfo& segment) {
    if (segment.referenced == 0) return;
    referenced_bytes_ -= segment.referenced;
    std::erase_if(files_, [&](const auto& entry) {
        const File& file = entry.second;
        if (file.last_segment > segment.end_page) return false;
        bytes_ -= file.pin->bytes;
        if (file.vacated) vacated_bytes_ -= file.pin->bytes;
        dropped_.push_back(file);
        return true;
    });
}

void ReferencedFiles::removed_through(std::uint64_t segment) {
    while (!dropped_.empty() && dropped_.front().last_segment <= segment) dropped_.pop_front();
}

std::map<std::uint64_t, std::uint64_t> ReferencedFiles::bytes_by_last_segment() const {
    std::map<std::uint64_t, std::uint64_t> bytes;
    for (const auto& [number, file] : files_) bytes[file.last_segment] += file.pin->bytes;
    return bytes;
}

}  // namespace raftbus
