// SPDX-License-Identifier: MPL-2.0
// budget: the memory that all clients of the etcd port share: partly received requests, native
// requests in flight, ranges that are being collected, and responses that are not sent yet.
#pragma once

#include <cstdint>
#include <utility>

namespace raftbus::etcd {

class Budget {
public:
    explicit Budget(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

    // New requests are refused while this is true.
    bool exhausted() const { return used_ >= bytes_max_; }
    std::uint64_t used() const { return used_; }
    std::uint64_t response_bytes_max() const { return bytes_max_ / 4; }
    std::uint64_t connection_bytes_max() const { return bytes_max_ / 2; }

private:
    friend class Charge;
    const std::uint64_t bytes_max_;
    std::uint64_t used_ = 0;
};

// Counts bytes against a budget, which must outlive the charge.
class Charge {
public:
    explicit Charge(Budget& budget, std::uint64_t bytes = 0) : budget_(&budget) { set(bytes); }
    Charge(Charge&& other) noexcept
        : budget_(other.budget_), bytes_(std::exchange(other.bytes_, 0)) {}
    ~Charge() { set(0); }

    std::uint64_t bytes() const { return bytes_; }
    void set(std::uint64_t bytes) { budget_->used_ += bytes - std::exchange(bytes_, bytes); }
    void add(std::uint64_t bytes) { set(bytes_ + bytes); }

private:
    Budget* budget_;
    std::uint64_t bytes_ = 0;
};

}  // namespace raftbus::etcd
