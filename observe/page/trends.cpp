// SPDX-License-Identifier: MPL-2.0
#include "observe/page/trends.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/program/json.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::observe::page {

Value::Map measures_of(const NodeLook& node, const Look& now, const Look* before) {
    Value::Map measures;
    if (!node.status) return measures;
    const auto put = [&](const char* name, double value) {
        measures.emplace_back(name, std::round(value * 100) / 100);
    };
    measures.emplace_back("clients", node[Field::clients]);
    measures.emplace_back("keys", node[Field::keys]);
    std::uint64_t commit = node[Field::applied].number();
    for (const NodeLook& each : now.nodes) commit = std::max(commit, each[Field::commit].number());
    measures.emplace_back("lag", commit - node[Field::applied].number());

    const Figures& figures = node.figures;
    if (!figures.live) return measures;
    measures.emplace_back("memory", figures.resident_bytes);
    measures.emplace_back("data", node[Field::log_bytes].number() + figures.state_bytes +
                                      node[Field::value_file_bytes].number());

    const Counters growth = node.since(before ? before->find(node.node) : nullptr);
    if (growth.empty()) return measures;
    const double seconds = seconds_in(growth.time);
    const TimeBuckets requests = requests_without_polls(growth);
    put("rate", static_cast<double>(count_of(requests)) / seconds);
    put("cpu", 100 * seconds_in(growth.cpu_time) / seconds);
    if (count_of(requests) > 0) put("p99_ms", 1e3 * seconds_in(quantile_of(requests, 0.99)));
    if (count_of(growth.syncs) > 0)
        put("sync_ms", 1e3 * seconds_in(quantile_of(growth.syncs, 0.99)));
    return measures;
}

void Trends::add(WallTime at, const Look& look) {
    const std::scoped_lock lock(mutex_);
    adopt_earlier(look);
    if (previous_ && look.at - previous_->at < kSampleEvery) return;
    Value::List nodes;
    for (const NodeLook& node : look.nodes) {
        Value::Map record = measures_of(node, look, previous_ ? &*previous_ : nullptr);
        record.emplace_back("node", node.node);
        nodes.emplace_back(std::move(record));
    }
    samples_[look.at] = to_json(Value::Map{{"at", at.value}, {"nodes", nodes}});
    samples_.erase(samples_.begin(), samples_.lower_bound(look.at - kSamplesKept));
    previous_ = look;
}

void Trends::adopt_earlier(const Look& look) {
    if (!earlier_ || std::ranges::all_of(look.nodes, &Figures::empty, &NodeLook::figures)) return;
    const Trends& earlier = *std::exchange(earlier_, nullptr);
    const std::scoped_lock lock(earlier.mutex_);
    samples_.insert(
        earlier.samples_.begin(),
        earlier.samples_.lower_bound(samples_.empty() ? look.at : samples_.begin()->first));
}

std::string Trends::after(Duration time) const {
    const std::scoped_lock lock(mutex_);
    std::string json = "[";
    for (auto sample = samples_.upper_bound(time); sample != samples_.end(); ++sample)
        json.append(json.size() > 1 ? "," : "").append(sample->second);
    return json + "]";
}

}  // namespace raftbus::observe::page
