// SPDX-License-Identifier: MPL-2.0
// client: one cluster, for all threads of a program. docs/clients/cpp.md has examples.
//
// Owns: a thread, and a connection to each member. Must not know: sockets, retries.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "raftbus/call.hpp"
#include "raftbus/data.hpp"
#include "raftbus/key_range.hpp"
#include "raftbus/lease.hpp"
#include "raftbus/lock.hpp"
#include "raftbus/stream.hpp"
#include "raftbus/txn.hpp"

namespace raftbus {
inline namespace v1 {

namespace detail {
class Engine;
}

struct Settings {
    // One node or more, "host:port,…". Empty: $RAFTBUS_ENDPOINTS, or "127.0.0.1:7238,7248,7258".
    std::string endpoints = {};
    // The path of a key file, or "none". Empty: $RAFTBUS_KEY, or ~/.config/raftbus/key.
    std::string key_file = {};
    // For a call with all its attempts, unless it names another. This default value, and no other,
    // is extended if the nodes report that a failover can take longer.
    Milliseconds timeout{10'000};
    bool discover = true;  // also use the members that the nodes name; not behind a proxy
};

// The time for a call with all its attempts. nullopt: that of the Settings.
using Timeout = std::optional<Milliseconds>;

enum class Consistency { linearizable, lease, local };  // docs/reference/protocol.md, "Consistency"

struct ReadOptions {
    Consistency consistency = Consistency::linearizable;
    Timeout timeout = {};
    Revision at = 0;  // read as of it, or fail with Code::compacted; 0: the newest
};

// The operand of a write's condition. It cannot be given as a std::optional, because an empty one
// would silently drop the condition.
template <class T>
struct Expected : std::optional<T> {
    Expected() = default;
    Expected(T value) : std::optional<T>(value) {}
    template <class Text>
        requires std::is_class_v<T> && std::is_convertible_v<const Text&, T>
    Expected(const Text& text) : std::optional<T>(text) {}
};

// If a condition does not hold, the write fails with Code::condition_failed.
struct WriteOptions {
    Expected<Revision> if_revision = {};       // of the key's last write; 0: the key is absent
    Expected<std::string_view> if_value = {};  // the key exists with this value
    std::optional<Milliseconds> ttl = {};      // the key that is set expires after it
    Timeout timeout = {};
    LeaseId lease = 0;  // instead of `ttl`: the key ends with this lease
};

struct ScanOptions {
    std::uint64_t page_size = 1000;  // items
    bool keys_only = false;
    Consistency consistency = Consistency::linearizable;
    Timeout timeout = {};  // for each page
    bool reverse = false;
    Revision at = 0;  // as in ReadOptions
    // All pages are as of the first one's revision; the scan fails with Code::compacted if that is
    // gone. Without it each page is of its own moment, and the reader may be slow.
    bool one_revision = true;
};

struct SortOptions {
    enum class By { revision, created, version };

    By by = By::revision;        // The other two orders need the setting key-versions.
    bool reverse = false;        // Keys that compare equal stay in ascending byte order.
    std::uint64_t limit = 1000;  // A node returns at most 1,000 keys and 128 KiB.
    bool with_version = false;   // Adds the key versions to By::revision; the others have them.
    ReadOptions read = {};
};

struct HistoryOptions {
    std::uint64_t limit = 1000;
    // The number of the newest changes to skip. With an offset, a page can end within a revision.
    std::optional<std::uint64_t> offset = {};
    ReadOptions read = {};  // Its field `at` excludes later changes.
};

// A lease as a backup records it.
struct SavedLease {
    LeaseId lease = 0;
    Milliseconds ttl{};
    Milliseconds left{};      // The time until the lease expires.
    std::uint64_t owner = 0;  // The user's position in the `names` of KEYS, from 1; 0: no owner.
};

struct WatchOptions {
    enum class Only { all, set, erase };

    std::optional<Revision> after = {};  // report what comes after it; nullopt: from now on
    std::uint64_t incarnation = 0;       // that `after` belongs to; 0: not said
    Timeout timeout = {};                // until a node has begun; then it outlasts any outage
    bool previous = false;               // changes tell what the key held before
    Only only = Only::all;               // Only::erase includes keys that expire
};

struct LockOptions {
    // The lock outlasts a dead holder by this time. 0: ten seconds, or more for a slow failover.
    Milliseconds ttl{0};
    std::optional<Milliseconds> wait = {};  // for another holder; nullopt: without a limit
};

struct RequestOptions {
    std::string_view at = {};  // ask only the member at this endpoint; empty: any
    Timeout timeout = {};
};

// Calls that run at the same time are executed in any order, and each write at most once. Make one
// client for the whole program, and after a fork a new one. A client that was moved from can only
// be destroyed.
class RAFTBUS_EXPORT Client {
public:
    // Begins to connect, and does not wait for a node. Code::bad_call: a setting is wrong.
    static Outcome<Client> open(const Settings& settings = {});
    // As open(), but traces and `raftbus top` show this name instead of the program's.
    static Outcome<Client> open_as(std::string_view name, const Settings& settings = {});

    Client(Client&&) noexcept = default;
    Client& operator=(Client&& other) noexcept;
    ~Client();

    // Closes all connections. Calls and watches fail with Code::closed, and leases and locks are
    // left to expire. Their callbacks have run when it returns, unless it is called from one. The
    // destructor calls it.
    void close() const;

    // Reads a key; nullopt if it is absent.
    Call<std::optional<KeyValue>> get(std::string_view key, const ReadOptions& options = {}) const;
    // As get(), with the key's create revision, version and lease. The setting key-versions must be
    // on.
    Call<std::optional<VersionedKey>> get_versioned(std::string_view key,
                                                    const ReadOptions& options = {}) const;
    // Reads the remaining time and the lease of a key; nullopt if the key is absent.
    Call<std::optional<Lifetime>> ttl(std::string_view key, const ReadOptions& options = {}) const;
    // The changes of a key that the cluster still knows.
    Call<History> history(std::string_view key, std::uint64_t limit = 1000,
                          Timeout timeout = {}) const;
    // As history(), with paging and with the TTL and lease that each change replaced.
    Call<HistoryPage> history_page(std::string_view key, const HistoryOptions& options = {}) const;
    // Writes a key, and gives the revision.
    Call<Revision> set(std::string_view key, std::string_view value,
                       const WriteOptions& options = {}) const;
    // As set(), but the key keeps its TTL or lease. The options must have neither.
    Call<Revision> set_keep_ttl(std::string_view key, std::string_view value,
                                const WriteOptions& options = {}) const;
    // As set(), and tells what the key held.
    Call<Written> swap(std::string_view key, std::string_view value,
                       const WriteOptions& options = {}) const;
    // As swap(), with the versions of the previous value. The setting key-versions must be on.
    Call<VersionedWritten> swap_versioned(std::string_view key, std::string_view value,
                                          const WriteOptions& options = {}) const;
    // As set(), but an existing key fails with Code::condition_failed. It takes no other condition.
    Call<Revision> set_if_absent(std::string_view key, std::string_view value,
                                 const WriteOptions& options = {}) const;
    // As set(), but an absent key fails with Code::condition_failed.
    Call<Revision> set_existing(std::string_view key, std::string_view value,
                                const WriteOptions& options = {}) const;
    // As set_existing(), but the key keeps its value. The options replace its TTL or lease; without
    // either, the key becomes permanent.
    Call<Revision> set_keep_value(std::string_view key, const WriteOptions& options = {}) const;
    // Writes a new key: `prefix`, and the revision in 16 digits. It takes no condition.
    Call<Written> set_sequential(std::string_view prefix, std::string_view value,
                                 const WriteOptions& options = {}) const;
    // Adds to a decimal number. An absent key counts as 0.
    Call<Incremented> increment(std::string_view key, std::int64_t by = 1,
                                Timeout timeout = {}) const;
    // Adds bytes at the end of a value. An absent key counts as empty.
    Call<Appended> append(std::string_view key, std::string_view value, Timeout timeout = {}) const;
    // Sends a command to the user's state machine, which executes it at most once.
    Call<MachineResult> apply(std::string_view command, Timeout timeout = {}) const;
    // Asks the user's state machine a question. The options must have no `at`.
    Call<MachineResult> query(std::string_view question, const ReadOptions& options = {}) const;
    // Deletes a key. It succeeds if the key is absent, too.
    Call<Deleted> erase(std::string_view key, const WriteOptions& options = {}) const;
    // As erase(), and tells what the key held.
    Call<Written> take(std::string_view key, const WriteOptions& options = {}) const;
    // As take(), with the versions of the previous value. The setting key-versions must be on.
    Call<VersionedWritten> take_versioned(std::string_view key,
                                          const WriteOptions& options = {}) const;
    // Commits an entry that changes nothing, and gives its revision.
    Call<Revision> noop(Timeout timeout = {}) const;
    // Discards the history before `revision`, and gives the revision of this request.
    Call<Revision> compact(Revision revision, Timeout timeout = {}) const;
    // Carries out a transaction.
    Call<TxnResult> txn(const Txn& txn, Timeout timeout = {}) const;
    // As txn(), but also returns the results of Op::txn(), Op::ttl() and Op::with_version().
    Call<ExtendedTxnResult> txn_extended(const Txn& txn, Timeout timeout = {}) const;

    // The keys with a prefix, or from `start` to before `end`, in order. Page by page.
    Stream<KeyValue> scan(std::string_view prefix, const ScanOptions& options = {}) const;
    Stream<KeyValue> scan_range(std::string_view start, std::string_view end,
                                const ScanOptions& options = {}) const;
    // The same as one page or more, which say at which revision they were read.
    Stream<Page> pages(std::string_view prefix, const ScanOptions& options = {}) const;
    Stream<Page> pages_range(std::string_view start, std::string_view end,
                             const ScanOptions& options = {}) const;
    // Count such keys.
    Call<Counted> count(std::string_view prefix, const ReadOptions& options = {}) const;
    Call<Counted> count_range(std::string_view start, std::string_view end,
                              const ReadOptions& options = {}) const;
    // Delete such keys, at one revision. An empty prefix is refused, also in a transaction:
    // KeyRange::from("") deletes every key.
    Call<DeletedKeys> erase_prefix(std::string_view prefix, Timeout timeout = {}) const;
    Call<DeletedKeys> erase_range(std::string_view start, std::string_view end,
                                  Timeout timeout = {}) const;

    // These four accept any range, including one without an end.
    Stream<KeyValue> scan_range(const KeyRange& keys, const ScanOptions& options = {}) const;
    Stream<Page> pages_range(const KeyRange& keys, const ScanOptions& options = {}) const;
    Call<Counted> count_range(const KeyRange& keys, const ReadOptions& options = {}) const;
    Call<DeletedKeys> erase_range(const KeyRange& keys, Timeout timeout = {}) const;
    // As scan_range(), but it ends after `limit` keys.
    Stream<KeyValue> scan_first(const KeyRange& keys, std::uint64_t limit,
                                const ScanOptions& options = {}) const;
    // As scan_range() and pages_range(), with key versions. The setting key-versions must be on.
    Stream<VersionedKey> scan_versioned(const KeyRange& keys,
                                        const ScanOptions& options = {}) const;
    Stream<VersionedPage> pages_versioned(const KeyRange& keys,
                                          const ScanOptions& options = {}) const;
    // Returns the first keys of the range in the chosen order, without values. The page's `more`
    // reports that keys were left out; there is no next page.
    Call<VersionedPage> sorted_keys(const KeyRange& keys, const SortOptions& options = {}) const;

    // Every change of a key, or of the keys with a prefix, once and in order. The call ends when
    // the watch has begun. Code::compacted or Code::bad_revision, then or later: the changes are
    // gone.
    Call<Stream<Change>> watch(std::string_view key, const WatchOptions& options = {}) const;
    Call<Stream<Change>> watch_prefix(std::string_view prefix,
                                      const WatchOptions& options = {}) const;
    // As watch(), for the keys from `start` to before `end`.
    Call<Stream<Change>> watch_range(std::string_view start, std::string_view end,
                                     const WatchOptions& options = {}) const;
    Call<Stream<Change>> watch_range(const KeyRange& keys, const WatchOptions& options = {}) const;
    // As watch_range(), with key versions. The setting key-versions must be on, and
    // WatchOptions::after must be within the history.
    Call<Stream<VersionedChange>> watch_versioned(const KeyRange& keys,
                                                  const WatchOptions& options = {}) const;

    // A new lease that is kept alive. It outlasts a dead program by `ttl`.
    Call<Lease> lease(Milliseconds ttl = Milliseconds(10'000)) const;
    // A new lease, which expires unless it is renewed within `ttl`.
    Call<LeaseId> grant_lease(Milliseconds ttl, Timeout timeout = {}) const;
    // As grant_lease(), with a chosen id. Code::condition_failed: the id is in use.
    Call<LeaseId> grant_lease_with_id(LeaseId id, Milliseconds ttl, Timeout timeout = {}) const;
    // Gives a lease its whole time again, and tells that. Code::lease_expired: it is gone.
    Call<Milliseconds> renew_lease(LeaseId lease, Timeout timeout = {}) const;
    // Renews many leases with one request, and gives those that are gone.
    Call<std::vector<LeaseId>> renew_leases(const std::vector<LeaseId>& leases,
                                            Timeout timeout = {}) const;
    // Ends a lease, and deletes its keys at one revision.
    Call<DeletedKeys> revoke_lease(LeaseId lease, Timeout timeout = {}) const;
    // The leases that are alive, and whose ids are above `after`.
    Call<LeaseList> leases(LeaseId after = 0, Timeout timeout = {}) const;
    // Returns all keys of a lease within a range, in byte order. A lease that has ended has no
    // keys. A long list takes several requests, which have `timeout` each and read different
    // revisions.
    Call<std::vector<std::string>> lease_keys(LeaseId lease,
                                              const KeyRange& keys = KeyRange::prefix(""),
                                              Timeout timeout = {}) const;
    // Recreates a lease, or replaces the times of an existing one. This needs the admin role.
    Call<LeaseId> restore_lease(const SavedLease& saved, Timeout timeout = {}) const;

    // Changes a setting such as "key-versions" on all nodes, and returns the revision. The value is
    // a count, bytes, milliseconds, or 1 for on. Without a value, nodes revert to their options.
    Call<Revision> configure(std::string_view name, std::optional<std::uint64_t> value,
                             Timeout timeout = {}) const;
    // Makes all later revisions greater than `above`, and returns the cluster's revision. Sessions
    // and watches continue. This needs the admin role.
    Call<Revision> skip_revisions(Revision above, Timeout timeout = {}) const;

    // Takes a lock. Code::lock_held: another holder has kept it for LockOptions::wait.
    Call<Lock> lock(std::string_view name, const LockOptions& options = {}) const;
    // As lock(), but any number of these readers hold the lock together. They exclude lock().
    Call<Lock> shared_lock(std::string_view name, const LockOptions& options = {}) const;
    // As lock(), but up to `limit` clients hold the lock together, and waiters are served in order.
    // Code::bad_request: the present holders have another limit.
    Call<Lock> semaphore(std::string_view name, std::int64_t limit,
                         const LockOptions& options = {}) const;

    // Any op of docs/reference/protocol.md but WATCH, with its fields ("op" among them); gives the
    // whole reply.
    Call<Value> request(Value::Map fields, const RequestOptions& options = {}) const;

private:
    explicit Client(std::shared_ptr<detail::Engine> engine);

    std::shared_ptr<detail::Engine> engine_;
};

}  // namespace v1
}  // namespace raftbus
