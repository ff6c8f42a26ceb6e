// SPDX-License-Identifier: MPL-2.0
// usage_notes: notes in the journal what `raftbus trace why` must know about successful requests
// and failed conditions: hot keys, large scans, and the writes to locks.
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
    // False if add_write() would ignore the write. Every write pays for this check.
    bool wants_write(const KeySummary& keys) const { return !key_.name.empty() || is_lock(keys); }
    // Takes a write that has succeeded, with its encoded reply.
    void add_write(const InFlightRequest& request, const KeySummary& keys, std::string_view reply);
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

    static bool is_lock(const KeySummary& keys) {
        return keys.first().value_or(std::string_view()).starts_with("lock/");
    }
    Incident incident_of_first_key(Incident::Kind kind, const InFlightRequest& request,
                                   const KeySummary& keys) const;

    Context& context_;
    const RequestMarks& marks_;
    ContendedKey key_;
    ScanningClient scanner_;
};

}  // namespace raftbus
