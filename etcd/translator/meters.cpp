// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/meters.hpp"

#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

Meters::Calls labels_of(const Method& method) {
    // These names are in the order of Shape.
    constexpr std::string_view kTypes[] = {"unary", "server_stream", "bidi_stream"};
    const std::string_view name = method.grpc_name.substr(1);
    const std::size_t slash = name.find('/');
    return {kTypes[static_cast<std::size_t>(method.shape)],
            name.substr(0, slash),
            name.substr(slash + 1),
            {}};
}

// Only one thread writes, so an addition needs no locked instruction.
void increase(std::atomic<std::uint64_t>& counter, std::uint64_t amount = 1) {
    counter.store(counter.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
}

}  // namespace

Meters::Row& Meters::row_of(const Method& method) {
    return rows_[static_cast<std::size_t>(&method - all_methods().data())];
}

void Meters::count_start(const Method& method) {
    increase(row_of(method).started);
}

void Meters::count_end(const Method& method, Code code, Duration took) {
    Row& row = row_of(method);
    increase(row.ended[static_cast<std::size_t>(code)]);
    increase(row.durations[TimeBuckets::bucket_of(TimeBuckets::us_of(took))]);
    increase(row.sum_us, TimeBuckets::us_of(took));
}

void Meters::count_received(const Method& method, std::uint64_t bytes) {
    if (!method.is_page()) increase(received_bytes_, bytes);
}

void Meters::count_sent(const Method& method, std::uint64_t bytes) {
    if (!method.is_page()) increase(sent_bytes_, bytes);
}

void Meters::count_unimplemented() {
    increase(rows_.back().started);
    increase(rows_.back().ended[static_cast<std::size_t>(Code::unimplemented)]);
}

std::vector<std::pair<Meters::Calls, const Meters::Row*>> Meters::labelled_rows() const {
    std::vector<std::pair<Calls, const Row*>> all;
    for (std::size_t row = 0; row < all_methods().size(); ++row)
        if (const Method& method = all_methods()[row]; !method.is_page())
            all.emplace_back(labels_of(method), &rows_[row]);
    all.emplace_back(Calls{"unary", "other", "other", {}}, &rows_.back());
    return all;
}

std::vector<Meters::Calls> Meters::calls() const {
    std::vector<Calls> all;
    for (auto [calls, row] : labelled_rows()) {
        for (std::size_t number = 0; number < kCodes; ++number) {
            const auto code = static_cast<Code>(number);
            calls.code = name_of(code);
            calls.count = row->ended[number];
            if (calls.count > 0 || code == Code::ok || code == Code::unavailable)
                all.push_back(calls);
        }
    }
    return all;
}

std::vector<Meters::MethodTotals> Meters::totals() const {
    std::vector<MethodTotals> all;
    for (auto [calls, row] : labelled_rows()) {
        calls.count = row->started;
        all.push_back({calls, {{row->durations.begin(), row->durations.end()}, row->sum_us}});
    }
    return all;
}

}  // namespace raftbus::etcd
