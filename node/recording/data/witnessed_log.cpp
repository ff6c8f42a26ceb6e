// SPDX-License-Identifier: MPL-2.0
// witnessed_log: the log as the storage actor sees it while it is recorded or replayed.
#include "node/recording/data/witness.hpp"

namespace raftbus::recording {
namespace {

class WitnessedLog final : public Log {
public:
    WitnessedLog(Tape& tape, Log* real, EntryId last) : witness_(tape), real_(real), last_(last) {}

    bool stage(const HardState& state) override {
        return witness_.ask("log.stage", [&] { return real_->stage(state); }, state);
    }
    bool stage(LogIndex from, const std::vector<Batch>& batches, bool essential) override {
        return witness_.ask<Form::sizes>(
            "log.stage", [&] { return real_->stage(from, batches, essential); }, from, batches);
    }
    // The actor only carries the result to offer().
    SideloadedBody sideload(SharedBytes body) const override {
        SideloadedBody made{body, nullptr};
        witness_.tell("log.sideload", [&] { made = real_->sideload(body); }, body.size());
        return made;
    }
    void offer(SideloadedBody made) override {
        witness_.tell("log.offer", [&] { real_->offer(std::move(made)); });
    }
    // Also notes the log's end, for describe(), which is called between turns.
    void sync() override {
        last_ = witness_.ask("log.sync", [&] { return real_->sync(), real_->last(); });
    }
    void seal() override {
        witness_.tell("log.seal", [&] { real_->seal(); });
    }
    Duration store_promise(Duration length) override {
        return witness_.ask(
            "log.store_promise", [&] { return real_->store_promise(length); }, length);
    }
    std::optional<Divergence> stored_divergence() override {
        return witness_.ask("log.stored_divergence", [&] { return real_->stored_divergence(); });
    }
    bool store_divergence(const std::optional<Divergence>& diverged) override {
        return witness_.ask("log.store_divergence",
                            [&] { return real_->store_divergence(diverged); });
    }
    void compact(LogIndex flushed, Keep keep) override {
        witness_.tell("log.compact", [&] { real_->compact(flushed, keep); }, flushed, keep);
    }
    LogRoom room() override {
        return witness_.ask("log.room", [&] { return real_->room(); });
    }
    bool has_surplus() override {
        return witness_.ask("log.has_surplus", [&] { return real_->has_surplus(); });
    }
    void trim() override {
        witness_.tell("log.trim", [&] { real_->trim(); });
    }
    bool restart_after(EntryId entry) override {
        return witness_.ask(
            "log.restart_after", [&] { return real_->restart_after(entry); }, entry);
    }
    std::vector<Batch> read(LogIndex from, std::uint64_t most) override {
        return witness_.ask<Form::sizes>(
            "log.read", [&] { return real_->read(from, most); }, from, most);
    }
    EntryId before_first() const override {
        return witness_.ask("log.before_first", [&] { return real_->before_first(); });
    }
    LogIndex first() const override {
        return witness_.ask("log.first", [&] { return real_->first(); });
    }
    EntryId last() const override {
        if (!real_ && !witness_.tape().listener()) return last_;
        return last_ = witness_.ask("log.last", [&] { return real_->last(); });
    }

    // For the process, before and after the actor runs.
    const RecoveredLog& recovered() const override { return real_->recovered(); }
    void note_applied(EntryId applied) override { real_->note_applied(applied); }

private:
    const Witness witness_;
    Log* const real_;
    mutable EntryId last_;
};

}  // namespace

std::unique_ptr<Log> witnessed_log(Tape& tape, Log* real, EntryId last) {
    return std::make_unique<WitnessedLog>(tape, real, last);
}

}  // namespace raftbus::recording
