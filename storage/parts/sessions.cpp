// SPDX-License-Identifier: MPL-2.0
#include "storage/parts/sessions.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <functional>

#include "messages/msgpack/reader.hpp"
#include "storage/commands/packer.hpp"
#include "storage/kv/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

// ---- outcomes: an array of the kind and its fields. A Written fits into a string without an
// allocation.

// Roughly what a session, and each outcome in it, takes besides its bytes.
constexpr std::uint64_t kSessionCost = 256;
constexpr std::uint64_t kOutcomeCost = 64;
// A session with more bytes of outcomes than this loses its outcomes before others do.
constexpr std::uint64_t kHeavyBytes = 64 << 10;

enum OutcomeKind : std::uint8_t {
    kWritten,
    kConditionFailed,
    kTransacted,
    kAnswerTooLarge,
    kObstructed
};

// Nearly all are these, so they are packed without a call for each piece.
std::string encode(const Written& written) {
    struct {
        void write(const char* data, std::size_t count) {
            std::memcpy(bytes + size, data, count), size += count;
        }
        char bytes[16];
        std::size_t size = 0;
    } sink;
    msgpack::packer packer(sink);
    packer.pack_array(3).pack_uint8(kWritten).pack_uint64(written.revision);
    written.found ? packer.pack_true() : packer.pack_false();
    return {sink.bytes, sink.size};
}

std::string encode(const CommandOutcome& outcome) {
    if (const auto* written = std::get_if<Written>(&outcome)) return encode(*written);
    std::string bytes;
    Sink sink{bytes};
    Packer packer(sink);
    const auto begin = [&](OutcomeKind kind, std::uint32_t fields) {
        packer.pack_array(fields + 1);
        packer.pack_uint8(kind);
    };
    if (const auto* failed = std::get_if<ConditionFailed>(&outcome)) {
        begin(kConditionFailed, 2);
        packer.pack_uint64(failed->revision);
        pack_bool(packer, failed->found);
    } else if (const auto* transacted = std::get_if<Transacted>(&outcome)) {
        begin(kTransacted, 1);
        pack_bytes(packer, transacted->reply.view());
    } else if (const auto* large = std::get_if<AnswerTooLarge>(&outcome)) {
        begin(kAnswerTooLarge, 2);
        packer.pack_uint64(large->bytes).pack_uint64(large->limit);
    } else if (const auto* obstructed = std::get_if<Obstructed>(&outcome)) {
        begin(kObstructed, 2);
        packer.pack_uint8(static_cast<std::uint8_t>(obstructed->by));
        pack_bytes(packer, obstructed->why.view());
    } else {
        CHECK(false, "what was not executed is not remembered");
    }
    return bytes;
}

// Nullopt if the bytes are not an outcome.
std::optional<CommandOutcome> decode(std::string_view bytes) {
    MsgpackReader in(bytes);
    MsgpackValue array, kind, first, second;
    if (!in.enter(array) || array.kind != MsgpackKind::array || array.number < 2) return {};
    if (!in.read(kind) || !in.read(first)) return {};
    if (array.number > 2 && !in.read(second)) return {};
    switch (kind.number) {
        case kWritten:
            return Written{first.number, second.boolean};
        case kConditionFailed:
            return ConditionFailed{second.boolean, first.number};
        case kTransacted:
            return Transacted{SharedBytes::copy(first.bytes)};
        case kAnswerTooLarge:
            return AnswerTooLarge{first.number, second.number};
        case kObstructed:
            return Obstructed{static_cast<Obstacle>(first.number), SharedBytes::copy(second.bytes)};
        default:
            return {};
    }
}

}  // namespace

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

std::vector<std::uint64_t> Sessions::open(std::uint64_t id, std::uint64_t index, Duration life,
                                          WallTime clock, std::uint32_t owner) {
    CHECK(id != 0, "0 is no session's id");
    CHECK(!by_id_.contains(id), "the id is a fresh one");
    std::vector<std::uint64_t> gone;
    if (by_id_.size() >= limits_.sessions_max) {
        const auto oldest = oldest_of_largest_share(&Share::size);
        gone.push_back(oldest->id);
        erase(oldest);
    }
    changing(id);
    std::list<Session>& by_use = shares_[owner].by_use;
    Session& session = by_use.emplace_back();
    session.id = id;
    session.owner = owner;
    session.life = life;
    session.used = clock;
    session.used_at = index;
    by_id_.emplace(id, std::prev(by_use.end()));
    due_.insert({session.due(), id});
    count(session);
    const std::vector<std::uint64_t> more = forget_beyond_all(id);
    gone.insert(gone.end(), more.begin(), more.end());
    return gone;
}

// An entry that is too early moves to where it belongs by now, even if the session is due at that
// time, too: the order must not depend on when this node was started.
bool Sessions::expire(WallTime clock, std::size_t most, Work& work,
                      std::vector<std::uint64_t>& gone) {
    while (gone.size() < most && !due_.empty() && due_.begin()->first <= clock) {
        if (!work.left()) return false;
        work.spend(Work::kCommand);
        const auto [at, id] = *due_.begin();
        due_.erase(due_.begin());
        const auto found = by_id_.find(id);
        if (found == by_id_.end()) continue;  // it was dropped before
        const WallTime due = found->second->due();
        if (due > at) {
            due_.insert({due, id});
            continue;
        }
        erase(found->second);
        gone.push_back(id);
    }
    return true;
}

void Sessions::clear() {
    while (!by_id_.empty()) erase(by_id_.begin()->second);
    CHECK(bytes_ == 0, "only what sessions hold is counted");
    due_.clear();
}

void Sessions::erase(Place session) {
    changing(session->id);
    heavy_.erase({session->used_at, session->id});
    CHECK(bytes_ >= session->counted, "every session is counted");
    bytes_ -= session->counted;
    const std::size_t erased = by_id_.erase(session->id);
    CHECK(erased == 1, "every session is found by its id");
    const auto share = shares_.find(session->owner);
    share->second.bytes -= session->counted;
    share->second.by_use.erase(session);
    if (share->second.by_use.empty()) shares_.erase(share);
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
    if (seq + limits_.numbers_max <= session.newest) return OutcomeForgotten{session.newest};
    const std::string* const outcome = session.outcomes.find(seq);
    if (outcome == nullptr) return Fresh{};
    if (outcome->empty()) return OutcomeForgotten{session.newest};
    const std::optional<CommandOutcome> remembered = decode(*outcome);
    CHECK(remembered.has_value(), "what was remembered can be read");
    return *remembered;
}

std::vector<std::uint64_t> Sessions::remember(std::uint64_t id, std::uint64_t seq,
                                              const CommandOutcome& outcome) {
    Session& session = *by_id_.at(id);
    std::string bytes = encode(outcome);
    session.bytes += bytes.size();
    session.newest = std::max(session.newest, seq);
    const bool fresh = session.outcomes.add(seq, std::move(bytes));
    CHECK(fresh, "a number is executed once");
    forget_beyond_limits(session);
    count(session);
    return forget_beyond_all(id);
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
std::vector<std::uint64_t> Sessions::forget_beyond_all(std::uint64_t kept) {
    std::vector<std::uint64_t> gone;
    while (bounded_ && bytes_ > limits_.bytes_max) {
        CHECK(!shares_.empty(), "only what sessions hold is counted");
        if (!heavy_.empty() && heavy_.begin()->second != kept) {
            Session& session = *by_id_.at(heavy_.begin()->second);
            changing(session.id);
            for (auto& [seq, outcome] : session.outcomes) std::string().swap(outcome);
            session.bytes = 0;
            count(session);
        } else if (const auto oldest = oldest_of_largest_share(&Share::bytes); oldest->id != kept) {
            gone.push_back(oldest->id);
            erase(oldest);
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
    std::string content;
    Sink sink{content};
    Packer packer(sink);
    packer.pack_array(session.owner ? 6 : 5);
    packer.pack_uint64(static_cast<std::uint64_t>(session.life.count()));
    packer.pack_int64(session.used.value).pack_uint64(session.used_at).pack_uint64(session.newest);
    packer.pack_map(static_cast<std::uint32_t>(session.outcomes.size()));
    for (const auto& [seq, outcome] : session.outcomes) {
        packer.pack_uint64(seq);
        pack_bytes(packer, outcome);
    }
    if (session.owner) packer.pack_uint32(session.owner);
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
    MsgpackValue array, life, used, used_at, newest, outcomes, owner;
    if (!in.enter(array) || array.kind != MsgpackKind::array) return false;
    if (array.number != 5 && array.number != 6) return false;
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
        if (!outcome.bytes.empty() && !decode(outcome.bytes)) return false;
        session.bytes += outcome.bytes.size();
        session.outcomes.add(seq.number, std::string(outcome.bytes));
    }
    if (array.number == 6 && !in.read(owner)) return false;
    session.owner = static_cast<std::uint32_t>(owner.number);
    Share& share = shares_[session.owner];
    share.by_use.push_back(std::move(session));
    return true;
}

void Sessions::loaded() {
    for (auto& [owner, share] : shares_) {
        share.by_use.sort([](const Session& a, const Session& b) { return a.used_at < b.used_at; });
        for (auto session = share.by_use.begin(); session != share.by_use.end(); ++session) {
            by_id_.emplace(session->id, session);
            due_.insert({session->due(), session->id});
            count(*session);
        }
    }
}

}  // namespace raftbus
