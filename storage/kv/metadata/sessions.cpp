// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/sessions.hpp"

#include <algorithm>
#include <bit>
#include <functional>

#include "messages/msgpack/reader.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/commands/packer.hpp"
#include "storage/kv/metadata/outcome_codec.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

// Roughly what a session, and each outcome in it, takes besides its bytes.
constexpr std::uint64_t kSessionCost = 256;
constexpr std::uint64_t kOutcomeCost = 64;
// A session with more bytes of outcomes than this loses its outcomes before others do.
constexpr std::uint64_t kHeavyBytes = 64 << 10;

}  // namespace

void Sessions::set_rules(const OldRules& old) {
    const bool reorders = old_.renews_in_request_order && !old.renews_in_request_order;
    old_ = old;
    if (reorders) sort_by_use();
}

// The stored form determines this order. Under the old rules, a running node kept the sessions of
// one renewal in the order of the request.
void Sessions::sort_by_use() {
    for (auto& [owner, share] : shares_)
        share.by_use.sort([](const Session& a, const Session& b) {
            return std::pair(a.used_at, a.id) < std::pair(b.used_at, b.id);
        });
}

// ---- lifetime

// Within one incarnation each step maps the numbers below 2^53 one to one, so two commands get the
// same id only if one of them opened a session before there were incarnations.
std::uint64_t Sessions::fresh_id(std::uint64_t incarnation, std::uint64_t index) const {
    constexpr std::uint64_t mask = kIndexEnd - 1;
    static_assert(std::has_single_bit(kIndexEnd), "the mask keeps all numbers below it");
    std::uint64_t id = index & mask;
    if (incarnation) {
        id = ((id ^ incarnation) * 0x9e3779b97f4a7c15U) & mask;
        id ^= id >> 27;
        id = (id * 0xbf58476d1ce4e5b9U) & mask;
    }
    while (id == 0 || by_id_.contains(id)) id = (id + 1) & mask;
    return id;
}

template <class Measure>
Sessions::Place Sessions::oldest_of_largest_share(Measure measure) {
    const auto size = [&](const auto& share) { return std::invoke(measure, share.second); };
    return std::ranges::max_element(shares_, {}, size)->second.by_use.begin();
}

Sessions::Ended Sessions::open(std::uint64_t id, std::uint64_t index, Duration life, WallTime clock,
                               std::uint32_t owner, std::uint64_t forgotten) {
    CHECK(id != 0, "0 is no session's id");
    CHECK(!by_id_.contains(id), "the id is a fresh one");
    Ended gone;
    if (by_id_.size() >= limits_.sessions_max)
        gone.push_back(erase(oldest_of_largest_share(&Share::size)));
    changing(id);
    std::list<Session>& by_use = shares_[owner].by_use;
    Session& session = by_use.emplace_back();
    session.id = id;
    session.owner = owner;
    session.life = life;
    session.used = clock;
    session.used_at = index;
    session.newest = session.forgotten = forgotten;
    by_id_.emplace(id, std::prev(by_use.end()));
    schedule(session);
    count(session);
    const Ended more = forget_beyond_all(id);
    gone.append_range(more);
    return gone;
}

void Sessions::schedule(Session& session) {
    due_.erase({session.scheduled, session.id});
    session.scheduled = session.due();
    due_.insert({session.scheduled, session.id});
}

// An entry that is too early moves to where it belongs by now, even if the session is due at that
// time, too: the order must not depend on when this node was started.
bool Sessions::expire(WallTime clock, std::size_t most, Work& work, Ended& gone) {
    while (gone.size() < most && !due_.empty() && due_.begin()->first <= clock) {
        if (!work.left()) return false;
        work.spend(Work::kCommand);
        const auto session = by_id_.at(due_.begin()->second);
        if (session->due() > session->scheduled)
            schedule(*session);
        else
            gone.push_back(erase(session));
    }
    return true;
}

void Sessions::clear() {
    while (!by_id_.empty()) erase(by_id_.begin()->second);
    CHECK(bytes_ == 0, "only what sessions hold is counted");
}

Sessions::Last Sessions::erase(Place session) {
    const Last last{session->id, session->newest};
    changing(session->id);
    due_.erase({session->scheduled, session->id});
    heavy_.erase({session->used_at, session->id});
    CHECK(bytes_ >= session->counted, "every session is counted");
    bytes_ -= session->counted;
    const std::size_t erased = by_id_.erase(session->id);
    CHECK(erased == 1, "every session is found by its id");
    const auto share = shares_.find(session->owner);
    share->second.bytes -= session->counted;
    share->second.by_use.erase(session);
    if (share->second.by_use.empty()) shares_.erase(share);
    return last;
}

void Sessions::touch(Place session, std::uint64_t index, WallTime clock) {
    changing(session->id);
    session->used = clock;
    if (session->heavy) {
        heavy_.erase({session->used_at, session->id});
        heavy_.insert({index, session->id});
    }
    session->used_at = index;
    std::list<Session>& by_use = shares_.at(session->owner).by_use;
    by_use.splice(by_use.end(), by_use, session);
}

// ---- numbers

Sessions::Verdict Sessions::use(std::uint64_t id, std::uint64_t seq, std::uint64_t index,
                                WallTime clock) {
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) return Unknown{};
    Session& session = *found->second;
    touch(found->second, index, clock);
    if (seq > session.newest) return Fresh{};
    if (seq <= session.forgotten || seq + limits_.numbers_max <= session.newest)
        return OutcomeForgotten{session.newest};
    const std::string* const outcome = session.outcomes.find(seq);
    if (outcome == nullptr) return Fresh{};
    if (outcome->empty()) return OutcomeForgotten{.newest = session.newest, .executed = true};
    const std::optional<CommandOutcome> remembered = decode_outcome(*outcome);
    CHECK(remembered.has_value(), "what was remembered can be read");
    return *remembered;
}

Sessions::Ended Sessions::remember(std::uint64_t id, std::uint64_t seq,
                                   const CommandOutcome& outcome) {
    Session& session = *by_id_.at(id);
    std::string bytes = encode_outcome(outcome, old_);
    session.bytes += bytes.size();
    session.newest = std::max(session.newest, seq);
    const bool fresh = session.outcomes.add(seq, std::move(bytes));
    CHECK(fresh, "a number is executed once");
    forget_beyond_limits(session);
    count(session);
    return forget_beyond_all(id);
}

void Sessions::amend(std::uint64_t id, std::uint64_t seq, const CommandOutcome& outcome) {
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) return;
    for (auto& [number, remembered] : found->second->outcomes) {
        if (number != seq || remembered.empty()) continue;
        changing(id);
        std::string bytes = encode_outcome(outcome, old_);
        CHECK(bytes.size() == remembered.size(), "the limits have counted the old size");
        remembered = std::move(bytes);
    }
}

// Call it when what the session holds has changed.
void Sessions::count(Session& session) {
    CHECK(bytes_ >= session.counted, "what it held before is counted");
    bytes_ -= session.counted;
    Share& share = shares_.at(session.owner);
    share.bytes -= session.counted;
    session.counted = kSessionCost + session.outcomes.size() * kOutcomeCost + session.bytes;
    bytes_ += session.counted;
    share.bytes += session.counted;
    const bool heavy = session.bytes > kHeavyBytes;
    if (std::exchange(session.heavy, heavy) == heavy) return;
    if (heavy)
        heavy_.insert({session.used_at, session.id});
    else
        heavy_.erase({session.used_at, session.id});
}

// Spares what was remembered last. That the numbers were executed is not forgotten.
Sessions::Ended Sessions::forget_beyond_all(std::uint64_t kept) {
    Ended gone;
    while (!old_.unbounded_sessions && bytes_ > limits_.bytes_max) {
        CHECK(!shares_.empty(), "only what sessions hold is counted");
        if (!heavy_.empty() && heavy_.begin()->second != kept) {
            Session& session = *by_id_.at(heavy_.begin()->second);
            changing(session.id);
            for (auto& [seq, outcome] : session.outcomes) std::string().swap(outcome);
            session.bytes = 0;
            count(session);
        } else if (const auto oldest = oldest_of_largest_share(&Share::bytes); oldest->id != kept) {
            gone.push_back(erase(oldest));
        } else {
            break;
        }
    }
    return gone;
}

void Sessions::forget_beyond_limits(Session& session) {
    auto& outcomes = session.outcomes;
    while (outcomes.begin()->first + limits_.numbers_max <= session.newest) {
        session.bytes -= outcomes.begin()->second.size();
        outcomes.drop_first();
    }
    if (session.bytes <= limits_.outcome_bytes_max) return;
    // That the others were executed is not forgotten, so they never are again.
    for (auto at = outcomes.begin();
         session.bytes > limits_.outcome_bytes_max && at->first != session.newest; ++at) {
        session.bytes -= at->second.size();
        at->second.clear();
        at->second.shrink_to_fit();
    }
}

// ---- the layer beneath

std::string Sessions::content_of(const Session& session) {
    constexpr std::size_t kFieldsBytesMax = 64, kOutcomeHeadBytesMax = 14;
    // A flush may hold a copy of every session, so the string must not grow by doubling.
    std::string content;
    content.reserve(kFieldsBytesMax + session.outcomes.size() * kOutcomeHeadBytesMax +
                    session.bytes);
    Sink sink{content};
    Packer packer(sink);
    const std::uint32_t fields = session.forgotten ? 7 : session.owner ? 6 : 5;
    packer.pack_array(fields);
    packer.pack_uint64(static_cast<std::uint64_t>(session.life.count()));
    packer.pack_int64(session.used.value).pack_uint64(session.used_at).pack_uint64(session.newest);
    packer.pack_map(static_cast<std::uint32_t>(session.outcomes.size()));
    for (const auto& [seq, outcome] : session.outcomes) {
        packer.pack_uint64(seq);
        pack_bytes(packer, outcome);
    }
    if (fields > 5) packer.pack_uint32(session.owner);
    if (fields > 6) packer.pack_uint64(session.forgotten);
    return content;
}

void Sessions::freeze() {
    CHECK(frozen_.empty(), "what was frozen before is noted");
    CHECK(notes_.empty(), "what was noted before is in a table");
    frozen_ = std::exchange(changed_, {});
    changed_last_ = 0;
}

// Call it before the session changes: a frozen one is noted as it was.
void Sessions::changing(std::uint64_t id) {
    if (std::exchange(changed_last_, id) == id) return;
    if (frozen_.erase(id)) note(id);
    changed_.insert(id);
}

void Sessions::note(std::uint64_t id) {
    std::string name(1, kSpace);
    append_big_endian(name, id);
    cost_ += Work::kCommand;
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) {
        notes_.emplace_back(std::move(name), std::nullopt);
        return;
    }
    const Session& session = *found->second;
    notes_.emplace_back(std::move(name), content_of(session));
    cost_ += session.outcomes.size() + session.bytes / Work::kBytes;
}

bool Sessions::note_some(KvTable& table, Work& work) {
    for (; !frozen_.empty() && work.left(); work.spend(take_cost())) {
        note(*frozen_.begin());
        frozen_.erase(frozen_.begin());
    }
    for (; !notes_.empty() && work.left(); notes_.pop_back()) {
        work.spend(Work::kCommand);
        table.note(std::move(notes_.back().first), std::move(notes_.back().second));
    }
    return frozen_.empty() && notes_.empty();
}

bool Sessions::load(std::string_view name, std::string_view content) {
    CHECK(by_id_.empty(), "all are loaded before any is used");
    if (name.size() != 1 + kBigEndianBytes || name[0] != kSpace) return false;
    MsgpackReader in(content);
    MsgpackValue array, life, used, used_at, newest, outcomes, owner, forgotten;
    if (!in.enter(array) || array.kind != MsgpackKind::array) return false;
    if (array.number < 5 || array.number > 7) return false;
    if (!in.read(life) || !in.read(used) || !in.read(used_at) || !in.read(newest)) return false;
    if (!in.enter(outcomes) || outcomes.kind != MsgpackKind::map) return false;
    Session session;
    session.id = big_endian_at(name.substr(1));
    session.life = Duration(static_cast<Duration::rep>(life.number));
    session.used = WallTime(static_cast<WallTime::rep>(used.number));
    session.used_at = used_at.number;
    session.newest = newest.number;
    for (std::uint64_t i = 0; i < outcomes.number; ++i) {
        MsgpackValue seq, outcome;
        if (!in.read(seq) || !in.read(outcome)) return false;
        if (!outcome.bytes.empty() && !decode_outcome(outcome.bytes)) return false;
        session.bytes += outcome.bytes.size();
        session.outcomes.add(seq.number, std::string(outcome.bytes));
    }
    if (array.number > 5 && !in.read(owner)) return false;
    if (array.number > 6 && !in.read(forgotten)) return false;
    session.forgotten = forgotten.number;
    session.owner = static_cast<std::uint32_t>(owner.number);
    Share& share = shares_[session.owner];
    share.by_use.push_back(std::move(session));
    return true;
}

void Sessions::loaded() {
    sort_by_use();
    for (auto& [owner, share] : shares_) {
        for (auto session = share.by_use.begin(); session != share.by_use.end(); ++session) {
            by_id_.emplace(session->id, session);
            schedule(*session);
            count(*session);
        }
    }
}

}  // namespace raftbus
