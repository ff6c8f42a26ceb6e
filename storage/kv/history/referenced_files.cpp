// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/referenced_files.hpp"

#include <algorithm>

namespace raftbus {
namespace {

constexpr std::uint64_t kFileBytesPerReferencedByte = 2;
// An old value is referenced if its file was written in the newest quarter of the history.
constexpr std::uint64_t kRecentOneIn = 4;

}  // namespace

void ReferencedFiles::add(NewSegment& segment, std::uint64_t first_page) {
    admit_files_of_new_values(segment);
    SegmentInfo& info = segment.info;
    const std::uint64_t recent = info.begin_page - (info.begin_page - first_page) / kRecentOneIn;
    for (const SharedPage& page : segment.pages) {
        std::vector<PageValue>& referenced = segment.values.emplace_back();
        for (const PageValue& value : page->values) {
            const auto file = files_.find(value.ref.place.file);
            if (file == files_.end() || file->second.written_in < std::max(recent, first_page + 1))
                continue;
            file->second.last_segment = info.end_page;
            info.referenced += value.ref.size;
            referenced.push_back(value);
        }
    }
    referenced_bytes_ += info.referenced;
}

// The log still has these files, because no flush has covered the pages yet.
void ReferencedFiles::admit_files_of_new_values(const NewSegment& segment) {
    std::map<FileNumber, std::uint64_t> written;
    for (const SharedPage& page : segment.pages)
        for (const PageValue& value : page->values)
            if (!value.replaced) written[value.ref.place.file] += value.ref.size;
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

void ReferencedFiles::load(const HistorySegmentHeader& header) {
    referenced_bytes_ += header.info.referenced;
    if (!source_) return;
    for (const FileNumber number : header.files) {
        if (!keeps(number)) {
            FilePin pin = pin_for_history(*source_, number);
            bytes_ += pin->bytes;
            files_.emplace(number, File{std::move(pin)});
        }
        std::uint64_t& last = files_.at(number).last_segment;
        last = std::max(last, header.info.end_page);
    }
}

void ReferencedFiles::drop(const SegmentInfo& segment) {
    if (segment.referenced == 0) return;
    referenced_bytes_ -= segment.referenced;
    std::erase_if(files_, [&](const auto& entry) {
        const File& file = entry.second;
        if (file.last_segment > segment.end_page) return false;
        bytes_ -= file.pin->bytes;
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
