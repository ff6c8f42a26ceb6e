// SPDX-License-Identifier: MPL-2.0
// exposition: the text of a page of metrics.
#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>

#include "base/time_buckets.hpp"

namespace raftbus::node {

inline double seconds_of(Duration duration) {
    return std::chrono::duration<double>(duration).count();
}

// Writes Prometheus's text format, version 0.0.4. Label values come from this program and never
// from a client, so nothing needs escaping.
class Exposition {
public:
    // The names of etcd's metrics get no prefix.
    explicit Exposition(bool is_of_etcd = false) : is_of_etcd_(is_of_etcd) {}

    // Begins a family, to which the next samples belong. By default, its name tells its type.
    Exposition& family(std::string_view name, std::string_view help, const char* type = nullptr) {
        if (type == nullptr)
            type = name.ends_with("_total")              ? "counter"
                   : name.ends_with("_duration_seconds") ? "histogram"
                                                         : "gauge";
        const bool is_standard =
            name.starts_with("process_") || name.starts_with("grpc_") || is_of_etcd_;
        name_ = fmt::format("{}{}", is_standard ? "" : "raftbus_", name);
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

    const bool is_of_etcd_;
    std::string name_;
};

}  // namespace raftbus::node
