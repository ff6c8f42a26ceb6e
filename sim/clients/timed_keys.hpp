// SPDX-License-Identifier: MPL-2.0
// timed_keys: keys that are set once with a time to live, and renewed keys, which one client sets
// and deletes repeatedly, with or without a time to live.
//
// Owns: what each key must be after the last answer. They are other keys than those whose histories
// are judged. Must not know: how requests are sent.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "base/types.hpp"

namespace raftbus::sim {

class TimedKeys {
public:
    // `fastest`: the microseconds that pass on the fastest node's clock in a million true ones.
    explicit TimedKeys(std::int64_t fastest) : fastest_(fastest) {}

    static constexpr std::uint64_t kTtlMinMs = 100, kRenewedTtlMaxMs = 3'000, kTtlMaxMs = 5'000;

    struct Plan {
        std::string name;
        bool erases = false;
        std::uint64_t ttl_ms = 0;  // 0: it stays
    };
    // Plans the only write of a new key, which is requested from `now` on.
    Plan once(Random& random, const std::string& value, Moment now);
    // Plans the next write of the client's renewed key. The client sends one request at a time.
    Plan next(std::size_t client, Random& random, const std::string& value, Moment now);
    // The client was told that it is done, and, of a DELETE, whether the key was there. Returns
    // what is wrong with that, if anything.
    std::optional<std::string> answered(const std::string& name, bool found, Moment now);
    // It was certainly not executed.
    void refused(const std::string& name);
    // Its outcome is unknown: the client uses another key from now on.
    void lost(const std::string& name);

    // Draws one of the newest keys whose only write was acknowledged; nullopt if there is none.
    std::optional<std::string> some_set_once(Random& random) const;
    // Draws a renewed key whose content is known; nullopt if there is none.
    std::optional<std::string> some_renewed(Random& random) const;
    // Names what is known of the key now; 0: nothing is.
    std::uint64_t version(const std::string& name) const;
    // A linearizable read that began at `version` says what the key holds; nullopt: it is absent.
    // Returns what is wrong with that, if anything.
    std::optional<std::string> read(const std::string& name, std::uint64_t version,
                                    const std::optional<std::string>& value, Moment begin,
                                    Moment now);
    // All keys with a time have expired. Returns a key that is there, or is not, contrary to what
    // was answered.
    std::optional<std::string> outlasted(
        const std::function<bool(const std::string& name)>& there) const;
    // Returns the number of keys that a client has found expired since their last write.
    std::size_t seen_gone() const;

private:
    enum class Is : std::uint8_t { unknown, absent, timed, kept };
    struct Content {
        Is is = Is::absent;
        std::string value;
        std::uint64_t ttl_ms = 0;
        Moment asked;  // when its time began at the earliest
    };
    struct Key {
        Content content;
        std::optional<Content> wanted;  // by what is under way
        std::uint64_t version = 1;
        std::optional<Moment> gone;  // since the last change a read or a DELETE had said so
    };
    std::optional<std::string> absent(const std::string& name, Key& key, Moment now) const;

    const std::int64_t fastest_;
    std::map<std::string, Key> keys_;
    std::map<std::size_t, std::string> of_client_;  // Each client renews this key now.
    std::size_t set_once_ = 0;                      // The number of keys_ that are not renewed.
    std::vector<std::string> acknowledged_;         // The keys that were set once, oldest first.
};

}  // namespace raftbus::sim
