// SPDX-License-Identifier: MPL-2.0
// key_writer: the one way by which commands change keys.
//
// Owns: that every change reaches all that keep track of keys: expiries, leases, quotas, deletions,
// the counts of runs, the history, and the listener. Must not know: why a key changes, where keys
// are stored.
#pragma once

#include <span>

#include "storage/kv/lookups/key_set.hpp"
#include "storage/kv/metadata/parts.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

// The keys and values that commands work on.
class CommandTarget {
public:
    // Nullopt if the key is not there. The view is valid until the next call of any member.
    virtual std::optional<KvFound> find(std::string_view key) = 0;
    // True: the next find() of the key has its value. False: not yet; ask again in a later turn.
    virtual bool fetch(std::string_view key) = 0;
    // This value will be needed soon. It may come along with one that fetch() has to wait for.
    virtual void fetch_along(std::string_view key) = 0;
    // Stores the value, whatever was there before. `crc` is the value's CRC32C. Returns false if
    // the key is known to have existed, which no look-up is made to find out.
    virtual bool set(std::string_view key, std::string_view value, std::uint32_t crc,
                     std::uint64_t revision, WallTime expires_at, KeyOrigin origin) = 0;
    // Returns the places of the key's value and of `value`, which may be about to replace it.
    virtual ChangePlaces places_of(std::string_view key, std::string_view value,
                                   std::uint32_t crc) = 0;
    // Removes the key, which must be there. With `range_start`, the current deletion has removed
    // every key from there to this one.
    virtual void erase(std::string_view key, std::optional<std::string_view> range_start) = 0;
    // Reads as far as the query allows, or the work reaches. In the latter case the answer says
    // `more`: ask for the rest. Nullopt: not done yet; ask again in a later turn.
    virtual std::optional<ScanAnswer> read(const ScanQuery& query, Work& work) = 0;
    // Reads like read(), but leaves large values alone. The items are meant for find_scanned().
    virtual std::optional<ScanAnswer> read_records(const ScanQuery& query, Work& work) = 0;
    // Returns what find() would, mostly without a look-up. The key must not have changed since
    // read_records() has returned the item, with its value and origin.
    virtual std::optional<KvFound> find_scanned(const Item& item) = 0;
    // These keys will be asked for next. Only makes them faster to find.
    virtual void expect(std::span<const std::string_view> keys) = 0;

protected:
    ~CommandTarget() = default;
};

// How long a key lives: until a time, as long as a lease, or, with neither, for ever.
struct Lifetime {
    WallTime expires_at;
    std::uint64_t lease = 0;
};

// What a key held when a long deletion removed it ahead of its turn.
struct TakenKey {
    KvRecord record;  // Its value is empty if the value is large.
    ChangeRecord::Leased leased;
    ChangePlaces places;
};

class KeyWriter {
public:
    KeyWriter(CommandTarget& on, KvParts& of) : target(on), parts(of) {}

    CommandTarget& target;
    KvParts& parts;

    // Null: to nobody.
    void tell_to(ChangeSink* changes) { changes_ = changes; }
    // The next changes are of this revision, and of a request with that trace context.
    void begin(std::uint64_t revision, std::string_view traceparent = {}) {
        revision_ = revision;
        traceparent_ = traceparent;
        clock_ = parts.progress.clock;
    }
    std::uint64_t revision() const { return revision_; }
    // Returns a writer for the rest of this revision, whose changes follow those of later commands.
    // `traceparent` must outlive it.
    KeyWriter late_writer(std::string_view traceparent) const;

    // `ttl_ms` from now; 0: never.
    WallTime expiry_after(std::uint64_t ttl_ms) const {
        const Duration ttl = std::chrono::milliseconds(ttl_ms);
        return ttl_ms ? WallTime(parts.progress.clock.value + ttl.count()) : WallTime();
    }

    // Call it before each change. False means that the change has to wait for its old value, or for
    // a long deletion; ask again in a later turn.
    bool ready(std::string_view key, Work& work) { return !looks_up(key) || prepare(key, work); }
    // The key will change soon, so its old value may be fetched along with the awaited one.
    void expect_change(std::string_view key) {
        if (needs_previous(key)) target.fetch_along(key);
    }
    // `crc` is the value's CRC32C. A key that nothing keeps track of is not looked up.
    // `found` is null, or the result of the target's last call, which was find() for this key.
    void set(std::string_view key, std::string_view value, std::uint32_t crc, Lifetime lifetime,
             const std::optional<KvFound>* found = nullptr);
    // The key is there.
    void erase(std::string_view key, KeyEvent event);
    // Erases a key of a range, all of which the caller adds to the deletions at once.
    // CommandTarget::erase() explains `range_start`, and find_scanned() explains `item`.
    void erase_in_range(const Item& item, std::optional<std::string_view> range_start);
    // These two methods split that erasure: take() changes the state, and report() records and
    // reports the change. take() returns null if the key is absent.
    std::unique_ptr<TakenKey> take(std::string_view key);
    void report(std::string_view key, const TakenKey& taken);
    // Reports a change that the caller has made to a lease, a quota or a setting.
    void tell(PartChange::Kind kind, std::span<const std::uint64_t> numbers,
              std::string_view name = {}) const {
        if (changes_) changes_->on_part({kind, revision_, numbers, name});
    }
    void tell_audited_command() const {
        if (changes_) changes_->on_audited_command(revision_);
    }
    void tell_large_deletion(const KeyInterval& keys) const {
        if (changes_ && changed_at_ != revision_) changes_->on_large_deletion(keys, revision_);
    }
    void tell_detached(const KeyInterval& keys) const {
        if (changes_) changes_->on_detached(keys, revision_);
    }

private:
    bool looks_up(std::string_view key) const { return parts.looks_up(key); }
    bool needs_previous(std::string_view key) const {
        return changes_ && !late_ && changes_->needs_previous(key);
    }
    bool prepare(std::string_view key, Work& work);
    void remove(std::string_view key, KeyEvent event, std::optional<std::string_view> range_start);
    void drop(std::string_view key, std::optional<std::string_view> range_start);
    void replace(Change& change, Quotas::Size size, std::uint32_t crc);
    ChangeRecord::Leased lease_of(std::string_view key, KvFound& found) const;
    void record(const Change& change, const ChangeRecord::Leased& leased, ChangePlaces places);
    void tell(const Change& change);

    ChangeSink* changes_ = nullptr;
    bool late_ = false;             // See late_writer().
    std::uint64_t changed_at_ = 0;  // The revision of the last change that was reported.
    std::uint64_t revision_ = 0;
    std::string_view traceparent_;
    WallTime clock_;
    std::optional<KvFound> before_;     // What the key of the current change holds.
    std::uint64_t recorded_bytes_ = 0;  // The next change pays for the history of the last one.
};

// A command that may take several turns. Until it is done, nobody else may change anything.
class CommandExecution {
public:
    virtual ~CommandExecution() = default;
    // Nullopt: not done yet.
    virtual std::optional<CommandOutcome> go_on(Work& work) = 0;
};

// Walks over the keys of a range, part by part, by default without their values.
class RangeWalk {
public:
    static constexpr std::uint64_t kPartKeys = 256, kPartValueBytes = 1 << 20;

    explicit RangeWalk(const KeyInterval& keys, bool reverse = false) : rest_(keys.query()) {
        rest_.reverse = reverse;
        rest_.keys_only = rest_.count_values = true;
    }
    // The items will have their origins and leases, and with `values` also their values.
    void read_details(bool values) {
        rest_.with_version = true;
        rest_.keys_only = !values;
        if (values) rest_.bytes_max = kPartValueBytes;
    }
    // The items will be those of CommandTarget::read_records().
    void read_records() {
        read_details(/*values=*/true);
        records_ = true;
    }
    bool done() const { return done_; }
    // The next keys, at most `most` of them. Nullopt: ask again in a later turn.
    std::optional<ScanAnswer> next(CommandTarget& target, Work& work,
                                   std::uint64_t most = kPartKeys) {
        if (!work.left()) return std::nullopt;
        rest_.limit = std::min(most, kPartKeys);
        std::optional<ScanAnswer> part =
            records_ ? target.read_records(rest_, work) : target.read(rest_, work);
        if (!part) return part;
        done_ = !part->more;
        if (!done_) move_past(rest_, part->items.at(part->items.size() - 1).key.view());
        return part;
    }

private:
    ScanQuery rest_;
    bool records_ = false;
    bool done_ = false;
};

}  // namespace raftbus
