// SPDX-License-Identifier: MPL-2.0
// client: one cluster, for all threads of a program. docs/clients/cpp.md has examples.
//
// Owns: a thread, and a connection to each member. Must not know: sockets, retries.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "raftbus/call.hpp"
#include "raftbus/data.hpp"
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
    Milliseconds timeout{10'000};  // for a call with all its attempts, unless it names another
    bool discover = true;          // also use the members that the nodes name; not behind a proxy
};

// The time for a call with all its attempts. nullopt: that of the Settings.
using Timeout = std::optional<Milliseconds>;

enum class Consistency { linearizable, lease, local };  // docs/protocol.md, "Consistency"

struct ReadOptions {
    Consistency consistency = Consistency::linearizable;
    Timeout timeout = {};
};

// If a condition does not hold, the write fails with Code::condition_failed.
struct WriteOptions {
    std::optional<Revision> if_revision = {};       // of the key's last write; 0: the key is absent
    std::optional<std::string_view> if_value = {};  // the key exists with this value
    std::optional<Milliseconds> ttl = {};           // set() only: the key expires after it
    Timeout timeout = {};
};

struct ScanOptions {
    std::uint64_t page_size = 1000;  // items; each page is of one moment
    bool keys_only = false;
    Consistency consistency = Consistency::linearizable;
    Timeout timeout = {};  // for each page
};

struct WatchOptions {
    std::optional<Revision> after = {};  // report what comes after it; nullopt: from now on
    std::uint64_t incarnation = 0;       // that `after` belongs to; 0: not said
    Timeout timeout = {};                // until a node has begun; then it outlasts any outage
};

struct LockOptions {
    Milliseconds ttl{10'000};               // the lock outlasts a dead holder by this time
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

    Client(Client&&) noexcept = default;
    Client& operator=(Client&& other) noexcept;
    ~Client();

    // Closes all connections. Calls and watches fail with Code::closed, and locks are left to
    // expire. Their callbacks have run when it returns, unless it is called from one. The
    // destructor calls it.
    void close() const;

    // Reads a key; nullopt if it is absent.
    Call<std::optional<KeyValue>> get(std::string_view key, const ReadOptions& options = {}) const;
    // Writes a key, and gives the revision.
    Call<Revision> set(std::string_view key, std::string_view value,
                       const WriteOptions& options = {}) const;
    // Deletes a key. It succeeds if the key is absent, too.
    Call<Deleted> erase(std::string_view key, const WriteOptions& options = {}) const;
    // Commits an entry that changes nothing, and gives its revision.
    Call<Revision> noop(Timeout timeout = {}) const;
    // Carries out a transaction.
    Call<TxnResult> txn(const Txn& txn, Timeout timeout = {}) const;

    // The keys with a prefix, or from `start` to before `end`, in order. Page by page.
    Stream<KeyValue> scan(std::string_view prefix, const ScanOptions& options = {}) const;
    Stream<KeyValue> scan_range(std::string_view start, std::string_view end,
                                const ScanOptions& options = {}) const;

    // Every change of a key, or of the keys with a prefix, once and in order. The call ends when
    // the watch has begun. Code::compacted or Code::bad_revision, then or later: the changes are
    // gone.
    Call<Stream<Change>> watch(std::string_view key, const WatchOptions& options = {}) const;
    Call<Stream<Change>> watch_prefix(std::string_view prefix,
                                      const WatchOptions& options = {}) const;

    // Takes a lock. Code::lock_held: another holder has kept it for LockOptions::wait.
    Call<Lock> lock(std::string_view name, const LockOptions& options = {}) const;

    // Any op of docs/protocol.md but WATCH, with its fields ("op" among them); gives the whole
    // reply.
    Call<Value> request(Value::Map fields, const RequestOptions& options = {}) const;

private:
    explicit Client(std::shared_ptr<detail::Engine> engine);

    std::shared_ptr<detail::Engine> engine_;
};

}  // namespace v1
}  // namespace raftbus
