// SPDX-License-Identifier: MPL-2.0
// usage_notes: notes in the journal what `raftbus trace why` must know about successful requests
// and failed conditions: hot keys and large scans.
#pragma once

#include <string>

#include "actors/gateway/requests/request_marks.hpp"

namespace raftbus {

// Counts for only one key and one client at a time. The first failed condition, or the first large
// reply to a scan, chooses that subject for kWindow, so a subject is chosen as often as it occurs.
//
// Invariants: a window causes at most one note. The class influences no message, so no picture has
// it.
class UsageNotes {
public:
    static constexpr Duration kWindow = std::chrono::seconds(2);
    static constexpr std::uint64_t kHotKeyFailures = 40;
    static constexpr std::uint64_t kLargeScansBytes = 8 << 20;

    UsageNotes(Context& context, const RequestMarks& marks) : context_(context), marks_(marks) {}

    void add_failed_condition(const InFlightRequest& request, const KeySummary& keys);
    void add_successful_write(const KeySummary& keys) {
        if (!key_.name.empty()) count_success(keys);
    }
    void add_scan(const InFlightRequest& request, const KeySummary& keys, std::size_t reply_bytes);

private:
    struct ContendedKey {
        std::string name = {};  // It is empty while no key is chosen.
        Moment until = {};
        std::uint64_t failed = 0, succeeded = 0;
    };
    struct ScanningClient {
        std::string route = {};
        Moment until = {};
        std::uint64_t bytes = 0;
    };

    void count_success(const KeySummary& keys);

    Context& context_;
    const RequestMarks& marks_;
    ContendedKey key_;
    ScanningClient scanner_;
};

}  // namespace raftbus
