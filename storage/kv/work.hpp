// SPDX-License-Identifier: MPL-2.0
// work: what one turn does, in units that are the same on every machine: about a tenth of a
// microsecond each on an idle machine, a quarter on a busy one. Code that works in parts spends
// units, stops when they are used up, and goes on in a later turn. A value. Must not know: time.
#pragma once

#include <cstdint>

namespace raftbus {

class Work {
public:
    explicit Work(std::uint64_t budget = UINT64_MAX) : budget_(budget) {}

    void spend(std::uint64_t units) { spent_ += units; }
    // One look-up that may reach the disk, and the bytes that it found.
    void spend_find(std::uint64_t bytes) { spend(kFind + bytes / kBytes); }
    bool left() const { return spent_ < budget_; }
    // Next to nothing was spent: what cannot be divided may begin.
    bool fresh() const { return spent_ <= budget_ / 8; }
    std::uint64_t spent() const { return spent_; }

    static constexpr std::uint64_t kCommand = 12;  // a small write
    static constexpr std::uint64_t kFind = 40;     // the look-up of a key, which may be in a file
    static constexpr std::uint64_t kItem = 5;      // an item of a scan
    static constexpr std::uint64_t kPassed = 2;    // a deleted key that a scan passes over
    static constexpr std::uint64_t kBytes = 32;    // bytes that cost one unit

private:
    std::uint64_t budget_;
    std::uint64_t spent_ = 0;
};

}  // namespace raftbus
