// SPDX-License-Identifier: MPL-2.0
// exposition: Prometheus's text format, version 0.0.4. Must not know: which metrics there are.
//
// Values of labels are words of this program, never of a client, so nothing needs escaping.
#pragma once

#include <fmt/format.h>

#include "messages/time_buckets.hpp"

namespace raftbus::cli::http {

inline double seconds_of(Duration duration) {
    return std::chrono::duration<double>(duration).count();
}

class Exposition {
public:
    // Begins a family, to which the next samples belong. Its name tells its type.
    Exposition& family(std::string_view name, std::string_view help) {
        const char* const type = name.ends_with("_total")              ? "counter"
                                 : name.ends_with("_duration_seconds") ? "histogram"
                                                                       : "gauge";
        name_ = fmt::format("{}{}", name.starts_with("process_") ? "" : "raftbus_", name);
        text += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name_, help, type);
        return *this;
    }

    // `labels`: actor="bus",type="Stop"
    template <class Number>
    void sample(Number value, const std::string& labels = {}) {
        line("", labels, static_cast<double>(value));
    }

    void sample(const TimeBuckets& times, const std::string& labels = {}) {
        double count = 0;
        for (std::size_t bucket = 0; bucket < times.counts.size(); ++bucket) {
            count += static_cast<double>(times.counts[bucket]);
            const std::string bound =
                bucket + 1 == TimeBuckets::kBuckets
                    ? "+Inf"
                    : fmt::format("{}", seconds_of(TimeBuckets::upper_bound(bucket)));
            line("_bucket", fmt::format(R"({}{}le="{}")", labels, labels.empty() ? "" : ",", bound),
                 count);
        }
        line("_sum", labels, seconds_of(Duration(times.sum_us)));
        line("_count", labels, count);
    }

    std::string text;

private:
    void line(std::string_view suffix, const std::string& labels, double value) {
        text += fmt::format("{}{}{} {}\n", name_, suffix, labels.empty() ? "" : "{" + labels + "}",
                            value);
    }

    std::string name_;
};

}  // namespace raftbus::cli::http
