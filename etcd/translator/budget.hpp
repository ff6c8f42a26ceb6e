// SPDX-License-Identifier: MPL-2.0
// budget: the memory that all clients of the etcd port share.
//
// Lists and events each have a share. What they hold beyond it never counts against other calls,
// and the last part of the budget is reserved for small requests.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

namespace raftbus::etcd {

enum class Pool : std::uint8_t {
    calls,   // Requests, native requests in flight, and small responses.
    lists,   // Ranges that are being collected, and large responses that are not sent yet.
    events,  // The responses of streams that are not sent yet.
};

class Budget {
public:
    // A request or a response of at most this size is small.
    static constexpr std::uint64_t kSmallBytes = 64 << 10;

    explicit Budget(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

    std::uint64_t used(Pool pool) const { return used_[static_cast<std::size_t>(pool)]; }
    std::uint64_t used() const {
        return used(Pool::calls) + used(Pool::lists) + used(Pool::events);
    }
    // Returns the share of lists, and of events. It also limits one response that is held whole.
    std::uint64_t share() const { return bytes_max_ / 4; }
    // Returns how many bytes of small responses may wait for one connection.
    std::uint64_t connection_bytes_max() const { return bytes_max_ / 8; }

    bool admits(std::uint64_t request_bytes) const {
        const std::uint64_t counted = used(Pool::calls) + std::min(used(Pool::lists), share()) +
                                      std::min(used(Pool::events), share());
        return counted < (request_bytes > kSmallBytes ? bytes_max_ / 8 * 7 : bytes_max_);
    }
    bool full(Pool pool) const {
        return pool == Pool::calls ? !admits(kSmallBytes + 1) : used(pool) >= share();
    }

private:
    friend class Charge;
    const std::uint64_t bytes_max_;
    std::array<std::uint64_t, 3> used_{};
};

// Counts bytes against a pool of a budget, which must outlive the charge.
class Charge {
public:
    explicit Charge(Budget& budget, Pool pool = Pool::calls, std::uint64_t bytes = 0)
        : budget_(&budget), pool_(pool) {
        set(bytes);
    }
    Charge(Charge&& other) noexcept
        : budget_(other.budget_), pool_(other.pool_), bytes_(std::exchange(other.bytes_, 0)) {}
    ~Charge() { set(0); }

    Pool pool() const { return pool_; }
    std::uint64_t bytes() const { return bytes_; }
    void set(std::uint64_t bytes) {
        budget_->used_[static_cast<std::size_t>(pool_)] += bytes - std::exchange(bytes_, bytes);
    }
    void add(std::uint64_t bytes) { set(bytes_ + bytes); }
    void move_to(Pool pool) {
        const std::uint64_t bytes = bytes_;
        set(0);
        pool_ = pool;
        set(bytes);
    }

private:
    Budget* budget_;
    Pool pool_;
    std::uint64_t bytes_ = 0;
};

}  // namespace raftbus::etcd
