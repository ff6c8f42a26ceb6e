// SPDX-License-Identifier: MPL-2.0
#include "storage/disk/run_sorter.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <utility>

#include "base/check.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kSortPieceBytesMin = 16 << 10, kSortPieceBytesMax = 1 << 20;

// An entry consists of this header, its key and its value.
struct SortedSizes {
    std::uint32_t key = 0, value = 0;

    static SortedSizes at(const char* entry) {
        SortedSizes sizes;
        std::memcpy(&sizes, entry, sizeof sizes);
        return sizes;
    }
    std::size_t all() const { return sizeof(SortedSizes) + std::size_t{key} + value; }
};

std::string_view sorted_key_at(const char* entry) {
    return {entry + sizeof(SortedSizes), SortedSizes::at(entry).key};
}
std::string_view sorted_value_at(const char* entry) {
    const SortedSizes sizes = SortedSizes::at(entry);
    return {entry + sizeof sizes + sizes.key, sizes.value};
}

}  // namespace

class RunSorter::RunReader {
public:
    RunReader(const RunSorter& sorter, std::uint64_t start, std::uint64_t end,
              std::size_t piece_bytes)
        : sorter_(sorter), start_(start), next_(start), end_(end), piece_bytes_(piece_bytes) {}

    // Moves to the next entry, or to the first one. Returns false at the end of the run.
    bool advance() {
        position_ += std::exchange(entry_bytes_, 0);
        if (position_ == buffer_.size() && next_ == end_) return false;
        load(sizeof(SortedSizes));
        entry_bytes_ = SortedSizes::at(entry()).all();
        load(entry_bytes_);
        return true;
    }
    const char* entry() const { return buffer_.data() + position_; }
    std::uint64_t start() const { return start_; }

private:
    void load(std::size_t bytes) {
        if (buffer_.size() - position_ >= bytes) return;
        buffer_.erase(0, std::exchange(position_, 0));
        std::size_t filled = buffer_.size();
        buffer_.resize(
            std::min<std::uint64_t>(std::max(bytes, piece_bytes_), filled + end_ - next_));
        CHECK(buffer_.size() >= bytes, "a run consists of whole entries");
        while (filled < buffer_.size()) {
            const ssize_t count = ::pread(sorter_.file_.get(), &buffer_[filled],
                                          buffer_.size() - filled, static_cast<off_t>(next_));
            if (count < 0 && errno == EINTR) continue;
            if (count <= 0)
                posix::fail("cannot read a temporary file in", sorter_.directory_,
                            count < 0 ? errno : EIO);
            filled += count;
            next_ += count;
        }
    }

    const RunSorter& sorter_;
    const std::uint64_t start_;
    std::uint64_t next_;  // The offset in the file that follows the buffer.
    const std::uint64_t end_;
    const std::size_t piece_bytes_;
    std::string buffer_;
    std::size_t position_ = 0, entry_bytes_ = 0;  // The current entry in the buffer.
};

void RunSorter::add(std::string_view key, std::string_view value) {
    CHECK(key.size() <= UINT32_MAX && value.size() <= UINT32_MAX, "sizes have 32 bits");
    const SortedSizes sizes{static_cast<std::uint32_t>(key.size()),
                            static_cast<std::uint32_t>(value.size())};
    if (entries_.size() + sizes.all() + offsets_.size() * sizeof(std::size_t) > memory_bytes_)
        write_run();
    if (offsets_.empty()) entries_.reserve(memory_bytes_);
    offsets_.push_back(entries_.size());
    entries_.append(reinterpret_cast<const char*>(&sizes), sizeof sizes).append(key).append(value);
}

// Leaves the offset of each key's kept entry.
void RunSorter::sort_entries() {
    const auto key_at = [this](std::size_t offset) { return sorted_key_at(&entries_[offset]); };
    std::sort(offsets_.begin(), offsets_.end(), [&](std::size_t left, std::size_t right) {
        const int order = key_at(left).compare(key_at(right));
        return order != 0 ? order < 0 : keep_ == Keep::last ? left > right : left < right;
    });
    const auto same_key = [&](std::size_t left, std::size_t right) {
        return key_at(left) == key_at(right);
    };
    offsets_.erase(std::unique(offsets_.begin(), offsets_.end(), same_key), offsets_.end());
}

void RunSorter::write_run() {
    if (offsets_.empty()) return;
    sort_entries();
    std::uint64_t end = bytes();
    std::string piece;
    for (const std::size_t offset : offsets_) {
        piece.append(entries_, offset, SortedSizes::at(&entries_[offset]).all());
        if (piece.size() < kSortPieceBytesMax && offset != offsets_.back()) continue;
        write(piece, end);
        end += piece.size();
        piece.clear();
    }
    run_ends_.push_back(end);
    entries_.clear();
    offsets_.clear();
}

void RunSorter::write(std::string_view bytes, std::uint64_t offset) {
    if (!file_) {
        std::string path = directory_ + "/raftbus-sort-XXXXXX";
        file_ = posix::Fd(::mkostemp(path.data(), O_CLOEXEC));
        if (!file_) posix::fail("cannot create a temporary file in", directory_, errno);
        ::unlink(path.c_str());
    }
    if (const int error = posix::write_all(file_.get(), offset, {posix::to_iovec(bytes)}))
        posix::fail("cannot write a temporary file in", directory_, error);
}

RunSorter::Cursor::Cursor(RunSorter& sorter) : sorter_(sorter) {
    if (sorter.run_ends_.empty()) {
        sorter.sort_entries();
    } else {
        sorter.write_run();
        sorter.entries_.shrink_to_fit();
        sorter.offsets_.shrink_to_fit();
    }
    for (std::uint64_t start = 0; const std::uint64_t end : sorter.run_ends_) {
        const std::size_t piece_bytes = std::clamp(sorter.memory_bytes_ / sorter.run_ends_.size(),
                                                   kSortPieceBytesMin, kSortPieceBytesMax);
        runs_.push_back(
            std::make_unique<RunReader>(sorter, std::exchange(start, end), end, piece_bytes));
        if (runs_.back()->advance()) heap_.push_back(runs_.back().get());
    }
    std::make_heap(heap_.begin(), heap_.end(), std::bind_front(&Cursor::comes_later, this));
    find_entry();
}

RunSorter::Cursor::~Cursor() = default;

std::string_view RunSorter::Cursor::key() const {
    return sorted_key_at(entry_);
}

std::string_view RunSorter::Cursor::value() const {
    return sorted_value_at(entry_);
}

void RunSorter::Cursor::next() {
    CHECK(valid(), "a cursor does not move past its end");
    ++position_;
    if (!heap_.empty()) passed_ = key();
    const auto order = std::bind_front(&Cursor::comes_later, this);
    while (!heap_.empty() && sorted_key_at(heap_.front()->entry()) == passed_) {
        bytes_passed_ += SortedSizes::at(heap_.front()->entry()).all();
        std::pop_heap(heap_.begin(), heap_.end(), order);
        if (heap_.back()->advance())
            std::push_heap(heap_.begin(), heap_.end(), order);
        else
            heap_.pop_back();
    }
    find_entry();
}

// The top of the heap is the least key, in the run whose value is kept.
bool RunSorter::Cursor::comes_later(const RunReader* left, const RunReader* right) const {
    const int order = sorted_key_at(left->entry()).compare(sorted_key_at(right->entry()));
    if (order != 0) return order > 0;
    return sorter_.keep_ == Keep::last ? left->start() < right->start()
                                       : left->start() > right->start();
}

void RunSorter::Cursor::find_entry() {
    if (position_ < sorter_.offsets_.size())
        entry_ = &sorter_.entries_[sorter_.offsets_[position_]];
    else
        entry_ = heap_.empty() ? nullptr : heap_.front()->entry();
}

}  // namespace raftbus
