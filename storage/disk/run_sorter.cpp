// SPDX-License-Identifier: MPL-2.0
#include "storage/disk/run_sorter.hpp"

#include <endian.h>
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
                posix::fail("cannot read a temporary file in", sorter_.space_.directory,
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
    if (entries_.size() + sizes.all() + slots_.size() * sizeof(Slot) > memory_bytes_) write_run();
    if (slots_.empty()) entries_.reserve(memory_bytes_);
    std::uint64_t head = 0;
    key.copy(reinterpret_cast<char*>(&head), sizeof head);
    slots_.push_back({be64toh(head), entries_.size()});
    entries_.append(reinterpret_cast<const char*>(&sizes), sizeof sizes).append(key).append(value);
}

std::size_t RunSorter::memory_bytes() const {
    if (run_ends_.empty()) return entries_.size() + slots_.size() * sizeof(Slot);
    return std::min(memory_bytes_, run_ends_.size() * kSortPieceBytesMax);
}

// Leaves the slot of each key's kept entry.
void RunSorter::sort_entries() {
    const auto key_of = [this](const Slot& slot) { return sorted_key_at(&entries_[slot.offset]); };
    const auto precedes = [&](const Slot& left, const Slot& right) {
        if (left.head != right.head) return left.head < right.head;
        if (const int order = key_of(left).compare(key_of(right)); order != 0) return order < 0;
        return keep_ == Keep::last ? left.offset > right.offset : left.offset < right.offset;
    };
    if (!std::is_sorted(slots_.begin(), slots_.end(), precedes))
        std::sort(slots_.begin(), slots_.end(), precedes);
    const auto same_key = [&](const Slot& left, const Slot& right) {
        return left.head == right.head && key_of(left) == key_of(right);
    };
    slots_.erase(std::unique(slots_.begin(), slots_.end(), same_key), slots_.end());
}

void RunSorter::write_run() {
    if (slots_.empty()) return;
    sort_entries();
    std::uint64_t end = bytes();
    std::string piece;
    for (const Slot& slot : slots_) {
        piece.append(entries_, slot.offset, SortedSizes::at(&entries_[slot.offset]).all());
        if (piece.size() < kSortPieceBytesMax && &slot != &slots_.back()) continue;
        write(piece, end);
        end += piece.size();
        piece.clear();
    }
    run_ends_.push_back(end);
    entries_.clear();
    slots_.clear();
}

void RunSorter::write(std::string_view bytes, std::uint64_t offset) {
    if (!space_.has_room(bytes.size()))
        posix::fail("cannot write a temporary file in", space_.directory, ENOSPC);
    if (!file_) {
        std::string path = space_.directory + "/raftbus-sort-XXXXXX";
        file_ = posix::Fd(::mkostemp(path.data(), O_CLOEXEC));
        if (!file_) posix::fail("cannot create a temporary file in", space_.directory, errno);
        ::unlink(path.c_str());
    }
    if (const int error = posix::write_all(file_.get(), offset, {posix::to_iovec(bytes)}))
        posix::fail("cannot write a temporary file in", space_.directory, error);
}

RunSorter::Cursor::Cursor(RunSorter& sorter) : sorter_(sorter) {
    if (sorter.run_ends_.empty()) {
        sorter.sort_entries();
    } else {
        sorter.write_run();
        sorter.entries_.shrink_to_fit();
        sorter.slots_.shrink_to_fit();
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
    // The entries lie in the order of add(), so each one would miss the CPU's cache.
    constexpr std::size_t kSlotsAhead = 8;
    if (position_ + kSlotsAhead < sorter_.slots_.size())
        __builtin_prefetch(&sorter_.entries_[sorter_.slots_[position_ + kSlotsAhead].offset]);
    if (position_ < sorter_.slots_.size())
        entry_ = &sorter_.entries_[sorter_.slots_[position_].offset];
    else
        entry_ = heap_.empty() ? nullptr : heap_.front()->entry();
}

}  // namespace raftbus
