// SPDX-License-Identifier: MPL-2.0
// liars_states: states that apply or flush something else than they say.
#include <map>
#include <utility>

#include "sim/sim_base.hpp"
#include "storage/commands/command.hpp"
#include "storage/kv/forwarding.hpp"
#include "storage/kv/layers.hpp"
#include "tests/planted/bug.hpp"
#include "tests/planted/liar.hpp"

namespace raftbus::planted {
namespace {

// A durable layer under the layers of production, which writes something else than it is told.
class LyingBase : public KvBase {
public:
    std::optional<KvFound> find(std::string_view key) override { return base_.find(key); }
    std::unique_ptr<KvCursor> cursor(const ScanQuery& query, std::uint64_t hidden_max) override {
        return base_.cursor(query, hidden_max);
    }

    std::uint64_t keys(std::uint64_t references) override { return base_.keys(references); }
    void each_note(char space, const UseNote& use) override { base_.each_note(space, use); }
    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override {
        return base_.read_block(segment, block);
    }
    bool has_space_for_history(std::uint64_t, std::uint64_t) override { return true; }
    bool write_segment(std::uint64_t segment, std::span<const std::string_view> blocks) override {
        return base_.write_segment(segment, blocks);
    }
    bool remove_segments(std::uint64_t first, std::uint64_t last) override {
        return base_.remove_segments(first, last);
    }
    KvProgress progress() override { return base_.progress(); }
    OpenCheckpoint checkpoint() override { return base_.checkpoint(); }
    std::shared_ptr<Snapshot> snapshot(std::shared_ptr<Attachments> attachments,
                                       const SnapshotOptions& options) override {
        return base_.snapshot(std::move(attachments), options);
    }
    std::unique_ptr<IncomingSnapshot> receive() override { return base_.receive(); }
    Status install(IncomingSnapshot& snapshot, EntryId last, std::optional<std::uint64_t> digest,
                   const Adopt& adopt) override {
        return base_.install(snapshot, last, digest, adopt);
    }
    bool installed() const override { return base_.installed(); }

protected:
    sim::SimBase base_;
};

template <class Base>
class FlushLiar : public sim::Tamper {
    using Tamper::wrap;
    std::unique_ptr<KvState> wrap(NodeId node, std::unique_ptr<KvState>) override {
        std::shared_ptr<Base>& base = bases_[node];
        if (!base) base = std::make_shared<Base>();
        return std::make_unique<KvLayers>(
            base, KvLayersOptions{.flush_bytes = 1 << 20, .replay_bytes = 4'000});
    }
    std::map<NodeId, std::shared_ptr<Base>> bases_;  // they outlive processes
};

// The keys are flushed, and how far they are applied is not.
class FlushWithoutIndex : public LyingBase {
    bool write(const KvTable& table, const KvProgress& progress) override {
        return base_.write(table, std::exchange(before_, progress));
    }
    KvProgress before_;  // of the flush before
};

// How far the keys are applied is flushed, and they are not.
class IndexWithoutFlush : public LyingBase {
    bool write(const KvTable&, const KvProgress& progress) override {
        return base_.write(KvTable(), progress);
    }
};

// A flush writes the first half of the keys.
class HalfAFlush : public LyingBase {
    bool write(const KvTable& table, const KvProgress& progress) override {
        KvTable half;
        std::size_t left = table.entries().size() / 2;
        for (const auto& [key, entry] : table.entries()) {
            if (left-- == 0) break;
            if (const KvTable::Record* record = entry->record)
                half.set(key.view(), record->value(), record->revision);
            else
                half.erase(key.view());
        }
        return base_.write(half, progress);
    }
};

// The batch, with its commands from number `from` on replaced by some that do nothing.
Batch with_no_ops(const Batch& batch, std::uint32_t from) {
    if (batch.header.kind != BatchKind::commands) return batch;
    std::string body;
    CommandReader reader(batch.body.view());
    for (std::uint32_t i = 0; i < batch.header.count; ++i) {
        const Result<Command> command = reader.next();
        append_command(body, i < from ? command.value() : Command{});
    }
    return {batch.header, SharedBytes::own(std::move(body))};
}

// All nodes execute only the first half of every batch.
class HalfApplied : public KvForwarding {
public:
    using KvForwarding::KvForwarding;
    bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes,
                    Work& work) override {
        return KvForwarding::apply_some(with_no_ops(batch, (batch.header.count + 1) / 2), outcomes,
                                        work);
    }
};

// The first batch after a start is counted, and not executed.
class SkippedAfterStart : public KvForwarding {
public:
    using KvForwarding::KvForwarding;
    bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes,
                    Work& work) override {
        const bool skipped = !started_ && batch.header.kind == BatchKind::commands;
        started_ = started_ || skipped;
        return KvForwarding::apply_some(skipped ? with_no_ops(batch, 0) : batch, outcomes, work);
    }

private:
    bool started_ = false;
};

template <class S>
class StateLiar : public sim::Tamper {
    using Tamper::wrap;
    std::unique_ptr<KvState> wrap(NodeId, std::unique_ptr<KvState> state) override {
        return std::make_unique<S>(std::move(state));
    }
};

}  // namespace

std::vector<Bug> liars_of_states() {
    return {
        {"half_applied",
         "all nodes execute only the first half of a batch",
         "state",
         50,
         {},
         make<StateLiar<HalfApplied>>},
        {"skipped_after_start",
         "the first batch after a start is not executed",
         "state",
         50,
         {},
         make<StateLiar<SkippedAfterStart>>},
        {"flush_without_index",
         "a flush does not say how far it goes: commands run twice",
         "state",
         50,
         {},
         make<FlushLiar<FlushWithoutIndex>>},
        {"index_without_flush",
         "the applied index is flushed and the keys are not",
         "state",
         50,
         {},
         make<FlushLiar<IndexWithoutFlush>>},
        {"half_a_flush",
         "a flush is not atomic: a crash leaves half of it",
         "state",
         50,
         {},
         make<FlushLiar<HalfAFlush>>},
    };
}

}  // namespace raftbus::planted
