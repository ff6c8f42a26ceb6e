// SPDX-License-Identifier: MPL-2.0
// load_meter: the key prefixes and the clients that have loaded this node in the last seconds.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "base/types.hpp"
#include "bus/metrics/client_sockets.hpp"
#include "messages/load_sample.hpp"
#include "messages/mark_facts.hpp"

namespace raftbus {

struct Load {
    double requests = 0, bytes = 0;

    Load& operator+=(const Load& other) {
        requests += other.requests;
        bytes += other.bytes;
        return *this;
    }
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

// A name that ends in `*` includes the load of all names that begin like it.
struct LoadReport {
    Duration covered{};
    Load total;
    LoadTable prefixes;  // "user/*", "user/42"
    LoadTable clients;   // The protocol, the user, and "HOST:*" or "HOST:PORT", with tabs between.
};

// Adds up the samples of the current and the previous period. It is thread-safe.
class LoadMeter {
public:
    static constexpr Duration kPeriod = std::chrono::seconds(5);

    explicit LoadMeter(Moment now) : began_(now) {}

    // The client port notes its routes in the first table, and local clients in the second.
    ClientSockets& native_sockets() { return native_; }
    ClientSockets& local_sockets() { return local_; }
    // The result has no user.
    RequestSender sender_of(std::string_view route) const;

    void add(const LoadSample& sample, Moment now);
    // The tables of the result have only the largest names.
    LoadReport report(Moment now);

private:
    std::string client_name(const LoadSample& sample) const;
    void advance_to(Moment now);

    ClientSockets native_, local_;
    std::mutex mutex_;  // It guards the remaining members.
    Moment began_;      // The start of the current period.
    LoadReport current_, previous_;
};

}  // namespace raftbus
