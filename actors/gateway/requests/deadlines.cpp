// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/deadlines.hpp"

#include "base/check.hpp"

namespace raftbus {

void Deadlines::add(Thing thing, Moment deadline) {
    CHECK(thing != kNone);
    if (thing >= links_.size()) links_.resize(thing + 1);
    const Duration since = deadline.time_since_epoch();
    const Moment at(since - since % kGrain);
    List& due = list(at);
    CHECK((due.first == kNone) == (due.last == kNone));
    CHECK(due.last != thing, "a thing is added once");
    links_[thing] = {at, due.last, kNone};
    (due.last == kNone ? due.first : links_[due.last].behind) = thing;
    due.last = thing;
    ++size_;
}

// Most new deadlines are the latest so far.
Deadlines::List& Deadlines::list(Moment at) {
    if (!lists_.empty())
        if (const auto latest = std::prev(lists_.end()); latest->first == at) return latest->second;
    return lists_[at];
}

void Deadlines::remove(Thing thing) {
    CHECK(size_ > 0);
    CHECK(thing < links_.size(), "only what was added is removed");
    --size_;
    const Link link = links_[thing];
    if (link.before != kNone) links_[link.before].behind = link.behind;
    if (link.behind != kNone) links_[link.behind].before = link.before;
    if (link.before != kNone && link.behind != kNone) return;
    const auto found = lists_.find(link.at);
    CHECK(found != lists_.end());
    List& due = found->second;
    CHECK(link.before != kNone || due.first == thing);
    CHECK(link.behind != kNone || due.last == thing);
    if (link.before == kNone) due.first = link.behind;
    if (link.behind == kNone) due.last = link.before;
    if (due.first == kNone) lists_.erase(found);
}

std::optional<Moment> Deadlines::next() const {
    if (lists_.empty()) return std::nullopt;
    return lists_.begin()->first;
}

std::vector<Deadlines::Thing> Deadlines::due(Moment now, std::size_t most) const {
    std::vector<Thing> found;
    for (const auto& [at, due] : lists_) {
        if (at > now || found.size() >= most) break;
        for (Thing thing = due.first; thing != kNone && found.size() < most;
             thing = links_[thing].behind)
            found.push_back(thing);
    }
    return found;
}

}  // namespace raftbus
