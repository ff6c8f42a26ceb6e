// SPDX-License-Identifier: MPL-2.0
#include "storage/values/collection.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {
namespace {

// Of one round, so that choosing and finishing take a few milliseconds.
constexpr std::size_t kMovesMax = 4'096;
constexpr std::uint64_t kMovedKeyBytesMax = 1 << 20;
// Files of less than this part of a round are taken along, so that they do not pile up.
constexpr std::uint64_t kTinyPart = 32;

bool has_more_garbage(const ValueIndex::File* a, const ValueIndex::File* b) {
    return a->live * b->pin->bytes < b->live * a->pin->bytes;
}

}  // namespace

Collection::Collection(const ValueIndex& index, std::shared_ptr<ValueFiles> files,
                       const Terms& terms, const std::set<FileNumber>& spared)
    : files_(std::move(files)), terms_(terms) {
    std::vector<const ValueIndex::File*> victims, tiny;
    for (const auto& [number, file] : index.files()) {
        if (files_->in_log(*file.pin) || spared.contains(number)) continue;
        if (file.live <= terms.price_max * file.garbage())
            victims.push_back(&file);
        else if (file.pin->bytes < terms.bytes_max / kTinyPart)
            tiny.push_back(&file);
    }
    if (victims.empty()) return;
    for (auto* list : {&victims, &tiny})
        std::ranges::sort(*list, {},
                          [](const ValueIndex::File* file) { return file->pin->number; });
    std::ranges::stable_sort(victims, has_more_garbage);
    for (const ValueIndex::File* file : tiny) victims.push_back(file);
    for (auto file = victims.begin(); file != victims.end() && !full(); ++file) take(**file);
}

bool Collection::full() const {
    return bytes_ >= terms_.bytes_max || moves_.size() >= kMovesMax ||
           key_bytes_ >= kMovedKeyBytesMax;
}

// What is left of the file has even more garbage, so the next round continues with it.
void Collection::take(const ValueIndex::File& file) {
    sources_.push_back(file.pin);
    for (const ValueIndex::Entry* value : file.values) {
        if (!value) continue;
        if (full()) return;
        moves_.push_back({std::string(value->key.view()), value->ref});
        bytes_ += value->ref.size;
        key_bytes_ += moves_.back().key.size();
    }
}

void Collection::copy() {
    CHECK(!copy_, "a round copies once");
    const auto memory = std::make_unique_for_overwrite<char[]>(bytes_);
    char* into = memory.get();
    for (auto move = moves_.begin(); move != moves_.end();) {
        damaged_ = move->from.place.file;  // if the read throws
        std::vector<ValueRead> reads;
        for (; move != moves_.end() && move->from.place.file == damaged_; ++move) {
            reads.push_back({move->from, into});
            into += move->from.size;
        }
        files_->read(std::move(reads));
    }
    damaged_.reset();
    const std::uint64_t notes = key_bytes_ + moves_.size() * 2 * sizeof(ValueRef);
    copy_ = files_->write({memory.get(), bytes_}, terms_.flush_bytes + notes);
}

bool Collection::finish(ValueIndex& index, const OnMoved& on_moved) {
    sources_.clear();
    const FilePin copy = std::exchange(copy_, nullptr);
    if (!copy) return false;
    ValuePlace place{copy->number, 0};
    for (const Move& move : moves_) {
        const ValueRef* now = index.find(move.key);
        ValueRef moved = move.from;
        moved.place = place;
        if (now && *now == move.from) {
            index.set(move.key, moved, copy);
            on_moved(move.from.place, place);
        }
        place.offset += moved.size;
    }
    CHECK(place.offset == copy->bytes, "the copy holds these values and nothing else");
    return true;
}

}  // namespace raftbus
