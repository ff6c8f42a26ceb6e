// SPDX-License-Identifier: MPL-2.0
// journal: a node's last incidents, always kept, whatever its log level is. Thread-safe.
//
// Each kind has a bound of its own, so that a flood of refusals does not push out an election. Must
// not know: what the kinds mean.
#pragma once

#include <array>
#include <deque>
#include <mutex>
#include <string>
#include <vector>

#include "messages/incident.hpp"

namespace raftbus {

class Journal {
public:
    static constexpr std::size_t kOfEachKindMax = 128;

    struct Entry {
        Moment when;
        Incident incident;
        std::string text;
    };

    void add(Moment when, const Incident& incident, std::string_view text) {
        const std::scoped_lock lock(mutex_);
        std::deque<Entry>& entries = by_kind_[incident.kind];
        if (entries.size() == kOfEachKindMax) entries.pop_front();
        entries.push_back({when, incident, std::string(text)});
    }
    // Kind by kind, the oldest first.
    std::vector<Entry> all() const {
        const std::scoped_lock lock(mutex_);
        std::vector<Entry> all;
        for (const auto& entries : by_kind_) all.append_range(entries);
        return all;
    }

private:
    mutable std::mutex mutex_;
    std::array<std::deque<Entry>, std::size(kIncidentNames)> by_kind_;
};

}  // namespace raftbus
