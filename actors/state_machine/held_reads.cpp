// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/held_reads.hpp"

#include "base/check.hpp"

namespace raftbus {

void HeldReads::add(HeldRead read, ReadWait wait, End end) {
    CHECK((wait == ReadWait::keys) == (read.keys != nullptr), "only a loading read has keys");
    ++additions_;
    const ReadNumber number = read.read.read;
    const Place place{wait == ReadWait::index ? read.read.at : LogIndex(),
                      end == End::back ? additions_ : -additions_};
    const bool is_new = entries_.emplace(number, Entry{std::move(read), wait, place}).second;
    CHECK(is_new, "the gateway gives each read a number of its own");
    queue_of(wait).emplace(place, number);
}

std::optional<HeldRead> HeldReads::take(ReadNumber number) {
    auto entry = entries_.extract(number);
    if (entry.empty()) return std::nullopt;
    const std::size_t erased = queue_of(entry.mapped().wait).erase(entry.mapped().place);
    CHECK(erased == 1, "a held read is in its queue");
    return std::move(entry.mapped().read);
}

HeldRead HeldReads::take_first(ReadWait wait) {
    CHECK(size(wait) > 0);
    return *take(queue_of(wait).begin()->second);
}

std::vector<HeldRead> HeldReads::take_all() {
    std::vector<HeldRead> reads;
    for (auto& [number, entry] : std::exchange(entries_, {}))
        reads.push_back(std::move(entry.read));
    queues_ = {};
    return reads;
}

const HeldRead* HeldReads::first(ReadWait wait) const {
    return first(wait, [](const HeldRead&) { return true; });
}

void HeldReads::forget_searches() {
    for (auto& [number, entry] : entries_) entry.read.searches.clear();
}

}  // namespace raftbus
