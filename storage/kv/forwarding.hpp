// SPDX-License-Identifier: MPL-2.0
// forwarding: the base class for fault injection. It passes every call to another state, and
// finishes each operation at once, so that a subclass sees every batch and query exactly once.
#pragma once

#include <memory>
#include <utility>

#include "storage/kv/state.hpp"

namespace raftbus {

class KvForwarding : public KvState {
public:
    explicit KvForwarding(std::unique_ptr<KvState> state) : state_(std::move(state)) {}

    const KvParts& parts() const override { return state_->parts(); }
    EntryId flushed() const override { return state_->flushed(); }
    std::uint64_t keys() const override { return state_->keys(); }
    const std::string& damage() const override { return state_->damage(); }
    LargeValues& values() override { return state_->values(); }
    KeyLookups& lookups() override { return state_->lookups(); }
    KvHistory& history() override { return state_->history(); }
    std::shared_ptr<SegmentStore> segments() override { return state_->segments(); }
    std::optional<Item> get_some(std::string_view key, Work&) override { return state_->get(key); }
    std::optional<ScanAnswer> scan_some(const ScanQuery& query, Work&) override {
        return state_->scan(query);
    }
    WallTime expiry_of(std::string_view key, Work& work) override {
        return state_->expiry_of(key, work);
    }
    std::uint64_t revision_of(std::string_view key, Work& work) override {
        return state_->revision_of(key, work);
    }
    void expect_reads(std::span<const std::string_view> keys) override {
        state_->expect_reads(keys);
    }
    KeyRuns& key_runs() override { return state_->key_runs(); }

    bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes, Work&) override {
        state_->apply(batch, outcomes);
        return true;
    }
    void detach_deletions() override {}
    std::optional<Transacted> delete_some(Work&) override { return std::nullopt; }
    void tell_changes_to(ChangeSink* sink) override { state_->tell_changes_to(sink); }
    void log_begins_at(LogIndex first) override { state_->log_begins_at(first); }
    std::function<void()> begin_skip_tombstones() override { return {}; }
    bool reads_ahead() const override { return false; }
    void end_skip_tombstones() override {}
    std::uint64_t unflushed_bytes() const override { return state_->unflushed_bytes(); }
    bool wants_flush() const override { return state_->wants_flush(); }
    void lower_flush_limits(std::uint64_t per_mille) override {
        state_->lower_flush_limits(per_mille);
    }
    bool flush_frees_space() const override { return state_->flush_frees_space(); }
    bool merges_behind() const override { return state_->merges_behind(); }
    std::function<void()> begin_flush_some(Work&) override { return state_->begin_flush(); }
    MachineState& machine() override { return state_->machine(); }
    bool end_flush() override { return state_->end_flush(); }
    std::function<void()> leftovers() override { return state_->leftovers(); }
    std::function<void()> begin_recount() override { return state_->begin_recount(); }
    void end_recount() override { state_->end_recount(); }
    std::function<SnapshotJob()> begin_snapshot(const SnapshotOptions& options) override {
        return state_->begin_snapshot(options);
    }
    std::function<ViewJob()> begin_view(const ViewOptions& options) override {
        return state_->begin_view(options);
    }
    std::uint64_t sort_bytes() const override { return state_->sort_bytes(); }
    std::unique_ptr<IncomingSnapshot> receive_snapshot() override {
        return state_->receive_snapshot();
    }
    InstallJob begin_install(std::unique_ptr<IncomingSnapshot> snapshot, EntryId last,
                             std::optional<std::uint64_t> digest) override {
        return state_->begin_install(std::move(snapshot), last, digest);
    }
    void end_install(bool installed) override { state_->end_install(installed); }
    bool installed() const override { return state_->installed(); }

private:
    const std::unique_ptr<KvState> state_;
};

}  // namespace raftbus
