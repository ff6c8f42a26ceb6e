// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/state.hpp"

#include "storage/kv/metadata/parts.hpp"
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

EntryId KvView::applied() const {
    return parts().progress.applied;
}

std::uint64_t KvView::digest() const {
    return parts().progress.digest;
}

WallTime KvView::clock() const {
    return parts().progress.clock;
}

const StoredConfiguration& KvView::configuration() const {
    return parts().progress.configuration;
}

const auth::Keyring& KvView::keyring() const {
    return parts().keyring;
}

const OutcomeNotes& KvView::outcome_notes() const {
    return parts().outcome_notes;
}

std::optional<WallTime> KvView::due() const {
    return parts().due();
}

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

std::shared_ptr<Snapshot> KvState::make_snapshot(const SnapshotOptions& options) {
    const SnapshotJob complete = begin_snapshot(options)();
    return complete ? complete() : nullptr;
}

}  // namespace raftbus
