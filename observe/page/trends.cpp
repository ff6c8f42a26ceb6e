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
    if (figures.sum("live") == 0) return measures;
    put("memory", figures.sum("process_resident_memory_bytes"));
    put("data",
        figures.sum("log_bytes") + figures.sum("state_bytes") + figures.sum("value_file_bytes"));

    const Figures growth = node.load_since(before ? before->find(node.node) : nullptr);
    if (!before || growth.empty() || now.at <= before->at) return measures;
    const double seconds = std::chrono::duration<double>(now.at - before->at).count();
    const double requests = growth.sum("request_duration_seconds_count");
    put("rate", requests / seconds);
    put("cpu", 100 * growth.sum("process_cpu_seconds_total") / seconds);
    if (requests > 0) put("p99_ms", 1e3 * growth.quantile("request_duration_seconds", 0.99));
    if (growth.sum("log_sync_duration_seconds_count") > 0)
        put("sync_ms", 1e3 * growth.quantile("log_sync_duration_seconds", 0.99));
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
