// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/state.hpp"

#include "storage/values/large_values.hpp"

namespace raftbus {
namespace {

void skip_tombstones_now(KvSkipping& state) {
    if (const auto job = state.begin_skip_tombstones()) {
        job();
        state.end_skip_tombstones();
    }
}

}  // namespace

void KvState::apply(const Batch& batch, std::vector<CommandOutcome>* outcomes) {
    for (Work unlimited; !apply_some(batch, outcomes, unlimited); skip_tombstones_now(*this))
        values().fetch_now();
}

std::optional<Item> KvState::get(std::string_view key) {
    Work unlimited;
    std::optional<Item> item = get_some(key, unlimited);
    values().fetch_now();
    return item;
}

ScanAnswer KvState::scan(const ScanQuery& query) {
    for (;; skip_tombstones_now(*this)) {
        Work unlimited;
        if (auto answer = scan_some(query, unlimited)) {
            values().fetch_now();
            return std::move(*answer);
        }
    }
}

std::function<void()> KvState::begin_flush() {
    Work unlimited;
    return begin_flush_some(unlimited);
}

}  // namespace raftbus
