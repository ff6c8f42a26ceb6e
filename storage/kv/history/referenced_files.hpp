// SPDX-License-Identifier: MPL-2.0
// referenced_files: the value files to which the segments of the history refer.
//
// One reference keeps a whole file. A segment therefore copies a value instead if the files would
// be much larger than the values, or if the change that wrote the value is so old that its file
// should leave the history soon. A long deletion that removes most values of a file keeps the file,
// because a copy would free little.
//
// Owns: that choice, and the pins. Must not know: how a reference is stored.
#pragma once

#include <deque>
#include <map>

#include "storage/kv/history/segment.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

// Throws StateDamaged if the file is missing.
FilePin pin_for_history(const ValueFiles& files, FileNumber file);

class ReferencedFiles {
public:
    // Without `files` nothing is pinned, and every value is copied.
    explicit ReferencedFiles(const ValueFiles* files = nullptr) : source_(files) {}
    // The files may exceed twice the size of the referenced values by this many bytes.
    void allow_slack(std::uint64_t bytes) { slack_bytes_ = bytes; }

    // Chooses the values of a new segment that stay in their files, and sets `segment.files` and
    // `referenced` of its header. Values that were written before `first_page` are copied.
    void add(NewSegment& segment, std::uint64_t first_page);
    // Pins the files of a stored segment. If a file is missing, it throws StateDamaged and changes
    // nothing.
    void load(const HistorySegmentHeader& header);
    // The oldest segment has left the history. Its files stay pinned until it has left the disk.
    void drop(const SegmentInfo& segment);
    void removed_through(std::uint64_t segment);

    // Returns the size of the files that the history keeps.
    std::uint64_t bytes() const { return bytes_; }
    // Returns the part of that size which it has taken over from long deletions since the start.
    std::uint64_t vacated_bytes() const { return vacated_bytes_; }
    bool keeps(FileNumber file) const { return files_.contains(file); }
    // Returns, by the number of a segment, the size of the files that no later segment needs.
    std::map<std::uint64_t, std::uint64_t> bytes_by_last_segment() const;
    // Returns the size of the value files that nothing needs, and that are still on disk.
    std::uint64_t unneeded_bytes() const { return source_ ? source_->unpinned_bytes() : 0; }

private:
    struct File {
        FilePin pin;
        std::uint64_t last_segment = 0;  // The newest segment that refers to the file.
        std::uint64_t written_in = 0;    // The newest one with a claim on the file.
        bool vacated = false;            // The file counts towards vacated_bytes().
    };
    void admit_vacated_files(const NewSegment& segment);
    void admit_files_of_new_values(const NewSegment& segment);

    const ValueFiles* source_;
    std::uint64_t slack_bytes_ = 0;
    std::map<FileNumber, File> files_;
    std::uint64_t bytes_ = 0, referenced_bytes_ = 0, vacated_bytes_ = 0;
    std::deque<File> dropped_;  // These are in the order of `last_segment`.
};

}  // namespace raftbus
