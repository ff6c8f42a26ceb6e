// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/queries.hpp"

#include "storage/disk/disk.hpp"
#include "storage/kv/apply/long_deletion.hpp"
#include "storage/kv/apply/permission.hpp"
#include "storage/kv/lookups/key_lookups.hpp"
#include "storage/kv/metadata/key_ttl.hpp"
#include "storage/kv/past_reads.hpp"
#include "storage/values/large_values.hpp"

namespace raftbus {
namespace {

// After a page that is not the last, its revision stays readable for this long.
constexpr Duration kPinnedFor = std::chrono::seconds(30);
constexpr Duration kLookAtPinsEvery = std::chrono::seconds(2);
constexpr std::size_t kUnfinishedSearchesMax = 4;

std::string name_of_owner(std::uint32_t owner, const auth::Keyring& keyring) {
    return owner > 0 && owner <= keyring.holders().size() ? keyring.holder({owner}).name : "";
}

// Like etcd's users, an account needs permission to write the keys of a lease that it renews, and
// to read the keys of all leases that it lists. It needs none to ask for the time of one lease.
bool permits_lease(const LeaseQuery& query, const Leases::Lease& lease, const KvParts& parts,
                   Work& work) {
    const bool renews = query.form != LeaseForm::list;
    const bool checked = renews || query.leases.empty();
    if (query.account == 0 || !checked) return true;
    return query.account <= parts.keyring.holders().size() &&
           permits_keys(lease, renews ? auth::Access::write : auth::Access::read, {query.account},
                        parts.keyring, work);
}

// Adds one page of the lease's keys to the answer.
void list_keys(const Leases::Lease& lease, const ScanQuery& query, LeaseAnswer& answer,
               Work& work) {
    const KeyInterval range = KeyInterval::of(query);
    std::vector<SharedBytes>& keys = answer.keys.emplace();
    std::uint64_t bytes = 0;
    for (auto key = lease.keys.lower_bound(range.start);
         key != lease.keys.end() && range.contains(*key); ++key) {
        answer.more = keys.size() >= query.limit || bytes >= query.bytes_max;
        if (answer.more) return;
        bytes += keys.emplace_back(SharedBytes::copy(*key)).size();
        work.spend(Work::kItem);
    }
}

// Converts the result of a function of past_reads.hpp.
QueryResult answer_or_wait(std::optional<Answer> answer, const SharedSearch& search) {
    if (answer) return *std::move(answer);
    return search && search->pending ? ReadWait::history : ReadWait::turn;
}

}  // namespace

QueryResult Queries::answer(const Query& query, SharedSearch& search, bool may_fetch, Work& work) {
    if (state_.parts().deletion && awaits_deletion(query)) return ReadWait::deletion;
    if (!may_fetch && may_need_large_value(query)) return ReadWait::value_reader;
    try {
        return evaluate_in_memory(query, search, work);
    } catch (const StateDamaged& damaged) {
        return QueryDamage{damaged.what()};
    }
}

// The state does not wait for the disk: it reports a missed key as absent, and returns unfilled
// memory for a large value. A missed key voids the whole result, including such values.
QueryResult Queries::evaluate_in_memory(const Query& query, SharedSearch& search, Work& work) {
    const std::size_t wanted = values_.wanted();
    QueryResult result = evaluate(query, search, work);
    if (lookups_.take_miss())
        result = ReadWait::keys;
    else if (values_.wanted() > wanted && std::holds_alternative<Answer>(result))
        result = UnfetchedAnswer{std::get<Answer>(std::move(result))};
    return result;
}

bool Queries::may_need_large_value(const Query& query) const {
    if (const auto* get = std::get_if<GetQuery>(&query))
        return values_.on_disk_only(get->key.view());
    if (const auto* key = std::get_if<TtlQuery>(&query))
        return values_.on_disk_only(key->key.view());
    if (const auto* key = std::get_if<HistoryQuery>(&query))
        return values_.on_disk_only(key->key.view());
    if (const auto* many = std::get_if<KeysQuery>(&query))
        return std::ranges::any_of(many->keys, [this](const SharedBytes& key) {
            return values_.on_disk_only(key.view());
        });
    const auto* range = std::get_if<RangeQuery>(&query);
    const ScanQuery* scan = range ? &range->scan : std::get_if<ScanQuery>(&query);
    return scan && !scan->keys_only;
}

bool Queries::awaits_deletion(const Query& query) const {
    const KeyInterval& deleted = state_.parts().deletion->range();
    if (const auto* get = std::get_if<GetQuery>(&query)) return deleted.contains(get->key.view());
    if (const auto* key = std::get_if<TtlQuery>(&query)) return deleted.contains(key->key.view());
    if (const auto* key = std::get_if<HistoryQuery>(&query))
        return deleted.contains(key->key.view());
    if (const auto* plain = std::get_if<ScanQuery>(&query))
        return deleted.overlaps(KeyInterval::of(*plain));
    if (const auto* keys = std::get_if<RangeQuery>(&query))
        return deleted.overlaps(KeyInterval::of(keys->scan));
    if (const auto* many = std::get_if<KeysQuery>(&query))
        return std::ranges::any_of(
            many->keys, [&](const SharedBytes& key) { return deleted.contains(key.view()); });
    if (std::holds_alternative<MachineQuery>(query)) return false;
    const auto* leases = std::get_if<LeaseQuery>(&query);
    return !leases || leases->form == LeaseForm::list;
}

QueryResult Queries::evaluate(const Query& query, SharedSearch& search, Work& work) {
    if (const auto* get = std::get_if<GetQuery>(&query)) {
        if (get->pin) pin_revision(get->as_of);
        if (get->as_of) return answer_or_wait(get_as_of(state_, *get, search, work), search);
        GetAnswer answer{state_.get_some(get->key.view(), work), {}, get->with_version};
        work.spend_find(answer.item ? answer.item->value.size() : 0);
        return answer;
    }
    if (const auto* plain = std::get_if<ScanQuery>(&query)) return scan(*plain, work);
    if (const auto* keys = std::get_if<RangeQuery>(&query)) return range(*keys, search, work);
    if (const auto* key = std::get_if<HistoryQuery>(&query))
        return answer_or_wait(history_of(state_, *key, search, work), search);
    if (const auto* many = std::get_if<KeysQuery>(&query)) {
        if (many->pin) pin_revision(many->as_of);
        return answer_or_wait(get_many(state_, *many, search, work), search);
    }
    if (const auto* wanted = std::get_if<LeaseQuery>(&query)) return leases(*wanted, work);
    if (const auto* key = std::get_if<TtlQuery>(&query)) return with_ttl(key->key.view(), work);
    if (const auto* asked = std::get_if<MachineQuery>(&query)) {
        MachineAnswer answer = state_.parts().machine.query(asked->question.view());
        work.spend_find(answer.value.size());
        return answer;
    }
    CHECK(std::holds_alternative<QuotaQuery>(query), "there are no other queries");
    Quotas shown = state_.parts().quotas;
    shown.convert_mark({});  // Clients see no mark, even while the state still has one.
    return QuotaAnswer{shown.all()};
}

QueryResult Queries::scan(const ScanQuery& query, Work& work) {
    std::optional<ScanAnswer> answer = state_.scan_some(query, work);
    if (!answer) return ReadWait::turn;
    if (answer->more) pin(KeyInterval::of(query), state_.applied().index);
    return std::move(*answer);
}

QueryResult Queries::range(const RangeQuery& asked, SharedSearch& search, Work& work) {
    RangeQuery query = asked;  // read_range() reduces it to what is left.
    const KeyInterval keys = KeyInterval::of(query.scan);
    if (query.pin) pin_revision(query.as_of);
    for (auto kept = unfinished_.begin(); !search && kept != unfinished_.end(); ++kept)
        if (continues(**kept, query)) {
            search = std::move(*kept);
            unfinished_.erase(kept);
            break;
        }
    std::optional<Answer> answer = read_range(state_, query, search, work);
    const auto* page = answer ? std::get_if<ScanAnswer>(&*answer) : nullptr;
    if (search && !search->pending &&
        (!answer ||
         (page && page->more && !query.sorted && serves_next_page(*search, query, *page)))) {
        if (unfinished_.size() == kUnfinishedSearchesMax) unfinished_.erase(unfinished_.begin());
        unfinished_.push_back(std::exchange(search, nullptr));
    }
    if (!answer || (page && page->more)) pin(keys, query.as_of);
    if (answer) return *std::move(answer);
    if (search && search->pending) return ReadWait::history;
    query.pin = true;  // A compaction must not end a read that has begun.
    if (query.scan != asked.scan) query.on_trial = false;
    if (query == asked) return ReadWait::turn;
    // The gateway decides whether a read that has made progress gets another turn.
    return Unfinished{std::move(query)};
}

// The state's clock does not advance between entries, so this node's clock measures the time since.
WallTime Queries::now() const {
    const Duration passed = clock_ == state_.clock() ? context_.now() - clock_since_ : Duration();
    return WallTime(state_.clock().value + passed.count());
}

TtlAnswer Queries::with_ttl(std::string_view key, Work& work) {
    const KeyTtl ttl = key_ttl(key, state_.expiry_of(key, work), state_.parts().leases, now());
    GetAnswer answer{state_.get_some(key, work)};
    work.spend_find(answer.item ? answer.item->value.size() : 0);
    return {std::move(answer), ttl};
}

LeaseAnswer Queries::leases(const LeaseQuery& query, Work& work) const {
    const Leases& leases = state_.parts().leases;
    const WallTime time = now();
    LeaseAnswer answer{.form = query.form, .with_version = query.with_version};
    const auto add = [&](std::uint64_t id, const Leases::Lease* lease) {
        work.spend(Work::kItem);
        if (lease && lease->usable_by(query.owner) && lease->expires_at > state_.clock()) {
            answer.denied = answer.denied || !permits_lease(query, *lease, state_.parts(), work);
            const std::int64_t left_us = lease->expires_at.value - time.value;
            const auto left_ms =
                static_cast<std::uint64_t>(std::max<std::int64_t>(left_us, 0) / 1'000);
            answer.leases.push_back({id, lease->ttl_ms, std::min(left_ms, lease->ttl_ms),
                                     lease->keys.size(),
                                     name_of_owner(lease->owner, state_.keyring())});
        } else if (query.form != LeaseForm::list) {
            answer.leases.push_back({id});
        }
    };
    for (const std::uint64_t id : query.leases) add(id, leases.find(id));
    if (query.keys && !answer.leases.empty())
        list_keys(*leases.find(answer.leases[0].lease), *query.keys, answer, work);
    if (!query.leases.empty()) return answer;
    auto next = leases.ids().upper_bound(query.after);
    const auto listed = [&] {
        return next != leases.ids().end() && (query.all_ids || *next < kIndexEnd);
    };
    // A page ends early if the checks of permissions have used up the turn.
    const auto has_room = [&] {
        return answer.leases.size() < query.limit && !answer.denied &&
               (query.account == 0 || answer.leases.empty() || work.left());
    };
    for (; listed() && has_room(); ++next) add(*next, leases.find(*next));
    answer.more = listed();
    return answer;
}

void Queries::applied() {
    if (std::exchange(clock_, state_.clock()) != state_.clock()) clock_since_ = context_.now();
}

// ---- pins

Moment Queries::pin_end() const {
    return context_.now() + kPinnedFor;
}

void Queries::pin(const KeyInterval& keys, LogIndex as_of) {
    state_.history().pin(keys, as_of, pin_end());
}

// Without a configured history, a pin on all keys would slow down every write.
void Queries::pin_revision(LogIndex as_of) {
    const KvHistory& history = state_.history();
    const LogIndex applied = state_.applied().index, revision = as_of ? as_of : applied;
    if (history.enabled() && history.first(applied) <= revision && revision <= applied)
        pin(KeyInterval(), revision);
}

void Queries::pin_from(const KeyInterval& keys, LogIndex from) {
    const LogIndex applied = state_.applied().index;
    const LogIndex wanted = from ? std::min(from.previous(), applied) : applied;
    pin(keys, std::max(wanted, state_.history().first(applied, keys)));
}

void Queries::schedule_release() {
    if (!tick_.running() && state_.history().ages()) tick_.start(kLookAtPinsEvery);
}

// An idle cluster writes no entries, so the history cannot wait for the state's clock.
void Queries::release_pins() {
    KvHistory& history = state_.history();
    history.release(context_.now());
    history.trim(state_.applied().index, now());
    if (!history.held()) forget_searches();
}

}  // namespace raftbus
