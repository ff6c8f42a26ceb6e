// SPDX-License-Identifier: MPL-2.0
// trends: the samples behind the web UI's charts. Thread-safe.
//
// Owns: what is measured, how often, and how long a sample is kept. Must not know: who asks the
// nodes, or how a chart is drawn.
#pragma once

#include <mutex>

#include "observe/health/look.hpp"

namespace raftbus::observe::page {

inline constexpr Duration kSampleEvery = std::chrono::seconds(10);
inline constexpr Duration kSamplesKept = std::chrono::hours(3);

// Returns the chart values of `node`, which is part of `now`. Rates and percentiles cover the time
// since `before`, which may be null. A value that is unknown is left out.
Value::Map measures_of(const NodeLook& node, const Look& now, const Look* before);

class Trends {
public:
    // `earlier` may be null, and must outlive this object. Its samples precede this object's own,
    // but only once a look shows that the credential may read metrics.
    explicit Trends(const Trends* earlier = nullptr) : earlier_(earlier) {}

    // Keeps a sample of the look, unless the previous sample is younger than kSampleEvery.
    void add(WallTime at, const Look& look);
    // Returns a JSON array of the samples whose Look::at is later than `time`, oldest first.
    std::string after(Duration time) const;

private:
    void adopt_earlier(const Look& look);

    mutable std::mutex mutex_;
    const Trends* earlier_;                    // Null once its samples are adopted.
    std::optional<Look> previous_;             // The look of the newest sample.
    std::map<Duration, std::string> samples_;  // JSON objects, by Look::at.
};

}  // namespace raftbus::observe::page
