// SPDX-License-Identifier: MPL-2.0
// load_meter: the key prefixes and the clients that have loaded this node in the last seconds,
// and the locks that those clients hold.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "base/types.hpp"
#include "bus/client_port/local_route.hpp"
#include "bus/metrics/client_sockets.hpp"
#include "bus/metrics/lock_holders.hpp"
#include "messages/load_sample.hpp"
#include "messages/mark_facts.hpp"

namespace raftbus {

struct Load {
    double requests = 0, bytes = 0;
    double failed_conditions = 0, errors = 0;  // These are two disjoint parts of `requests`.
    // The requests of each operation; only for clients. The names point into kOperations.
    std::vector<std::pair<std::string_view, double>> operations = {};

    Load& operator+=(const Load& other);
};

// The loads of at most kNamesMax names. A full table forgets the half with the smallest shares, so
// a load can only be underestimated, and a name with a steady share of some percent stays.
class LoadTable {
public:
    static constexpr std::size_t kNamesMax = 512;
    using Names = std::map<std::string, Load, std::less<>>;

    // `total` is the load of all samples so far, by which shares are judged.
    void add(std::string_view name, const Load& load, const Load& total);
    void add_all(const LoadTable& other);
    // Keeps the `count` names with the largest share of the requests or of the bytes.
    void keep_largest(std::size_t count, const Load& total);
    const Names& names() const { return names_; }

private:
    Names names_;
};

struct LoadReport {
    Duration covered{};
    Load total;
    // "user/*", "user/42". A name that ends in `*` includes all names that begin like it.
    LoadTable prefixes;
    // The names are those of row_name_of(). The address "HOST:*" includes all connections of one
    // program and user on that host.
    LoadTable clients;
};

// Adds up the samples of the current and the previous period. It is thread-safe.
class LoadMeter {
public:
    static constexpr Duration kPeriod = std::chrono::seconds(5);

    explicit LoadMeter(Moment now) : began_(now) {}

    // The client port notes its routes in this table.
    ClientSockets& native_sockets() { return native_; }
    void note_local(std::string_view packed, const LocalRoute& route, std::string_view protocol) {
        local_.note(packed, route.socket, nullptr,
                    route.program ? *route.program : std::string_view(),
                    route.socket < 0 ? "internal" : protocol);
    }
    // The result has no user.
    RequestSender sender_of(std::string_view route) const;

    void add(const LoadSample& sample, Moment now);
    // The tables of the result have only the largest names.
    LoadReport report(Moment now);

    void add_lock_write(const LockWrite& write, Moment now);
    // Returns the last write to each lock, and the renewals that have lapsed before it.
    std::vector<std::pair<std::string, LockHolders::Entry>> locks(Moment now);
    Moment locks_complete_since();

private:
    void advance_to(Moment now);

    ClientSockets native_, local_;
    std::mutex mutex_;  // It guards the remaining members.
    Moment began_;      // The start of the current period.
    LoadReport current_, previous_;
    LockHolders locks_;
};

}  // namespace raftbus
