// SPDX-License-Identifier: MPL-2.0
// witnessed_base: the durable layer of the state, with its cursors and snapshots, as the layers
// above see it while the state machine is recorded or replayed. So a recording has those parts of
// the checkpoint that were read, and no others.
#include "node/recording/data/witness.hpp"
#include "storage/kv/history/segment.hpp"
#include "storage/kv/view/view_source.hpp"

namespace raftbus::recording {
namespace {

// Notes each call by itself: a cursor may find damage only when it is asked for the value.
class WitnessedCursor final : public KvCursor {
public:
    WitnessedCursor(Witness witness, std::unique_ptr<KvCursor> real)
        : witness_(witness), real_(std::move(real)) {}

    void next() override {
        witness_.tell("cursor.next", [&] { real_->next(); });
        shown_.clear();
    }
    void seek(std::string_view key) override {
        witness_.tell("cursor.seek", [&] { real_->seek(key); }, key);
    }
    bool valid() const override { return get("cursor.valid", &KvCursor::valid); }
    bool lost() const override { return get("cursor.lost", &KvCursor::lost); }
    bool cold() const override { return get("cursor.cold", &KvCursor::cold); }
    std::string lost_at() const override { return get("cursor.lost_at", &KvCursor::lost_at); }
    bool erased() const override { return get("cursor.erased", &KvCursor::erased); }
    std::uint64_t hidden() const override { return get("cursor.hidden", &KvCursor::hidden); }
    std::uint64_t revision() const override { return get("cursor.revision", &KvCursor::revision); }
    KeyOrigin origin() const override { return get("cursor.origin", &KvCursor::origin); }
    WallTime expires_at() const override { return get("cursor.expires_at", &KvCursor::expires_at); }
    std::string_view key() const override { return show("cursor.key", &KvCursor::key); }
    std::string_view value() const override { return show("cursor.value", &KvCursor::value); }

private:
    template <class T>
    T get(std::string_view call, T (KvCursor::*member)() const) const {
        return witness_.ask(call, [&] { return (*real_.*member)(); });
    }
    std::string_view show(std::string_view call,
                          std::string_view (KvCursor::*member)() const) const {
        return shown_.emplace_back(
            witness_.ask(call, [&] { return std::string((*real_.*member)()); }));
    }

    const Witness witness_;
    const std::unique_ptr<KvCursor> real_;
    mutable std::deque<std::string> shown_;  // what the views point to
};

class WitnessedSnapshot final : public Snapshot {
public:
    WitnessedSnapshot(Witness witness, std::shared_ptr<Snapshot> real)
        : witness_(witness), real_(std::move(real)) {}

    EntryId last() const override {
        return witness_.ask("snapshot.last", [&] { return real_->last(); });
    }
    std::uint64_t size() const override {
        return witness_.ask("snapshot.size", [&] { return real_->size(); });
    }
    std::string read(std::uint64_t from, std::size_t count) override {
        return witness_.ask("snapshot.read", [&] { return real_->read(from, count); }, from, count);
    }

private:
    const Witness witness_;
    const std::shared_ptr<Snapshot> real_;
};

class WitnessedView final : public FrozenView {
public:
    WitnessedView(Witness witness, std::shared_ptr<FrozenView> real)
        : witness_(witness), real_(std::move(real)) {}

    void rewind() override {
        witness_.tell("view.rewind", [&] { real_->rewind(); });
    }
    ViewPart read(std::uint64_t bytes_max, bool keys_only) override {
        return witness_.ask(
            "view.read", [&] { return real_->read(bytes_max, keys_only); }, bytes_max, keys_only);
    }

private:
    const Witness witness_;
    const std::shared_ptr<FrozenView> real_;
};

struct WitnessedIncoming final : IncomingSnapshot {
    explicit WitnessedIncoming(Witness by) : witness(by) {}
    bool expect(std::uint64_t bytes) override {
        return witness.ask("incoming.expect", [&] { return real->expect(bytes); }, bytes);
    }
    bool append(std::string_view bytes) override {
        return witness.ask("incoming.append", [&] { return real->append(bytes); }, bytes);
    }

    const Witness witness;
    std::unique_ptr<IncomingSnapshot> real;
};

class WitnessedAttachments final : public ReceivedAttachments {
public:
    WitnessedAttachments(Witness witness, ReceivedAttachments* real)
        : witness_(witness), real_(real) {}

    std::vector<std::uint64_t> sizes() const override {
        return witness_.ask("attachments.sizes", [&] { return real_->sizes(); });
    }
    std::string read(std::size_t which) const override {
        return witness_.ask("attachments.read", [&] { return real_->read(which); }, which);
    }
    std::string path(std::size_t which) const override {
        return witness_.ask("attachments.path", [&] { return real_->path(which); }, which);
    }
    std::string take(std::size_t which) override {
        return witness_.ask("attachments.take", [&] { return real_->take(which); }, which);
    }

private:
    const Witness witness_;
    ReceivedAttachments* const real_;
};

class WitnessedBase final : public KvBase {
public:
    WitnessedBase(Witness witness, std::shared_ptr<KvBase> real)
        : witness_(witness), real_(std::move(real)) {}

    std::optional<KvFound> find(std::string_view key) override {
        found_ = witness_.ask("base.find", [&] { return record_of(real_->find(key)); }, key);
        return shown();
    }
    bool find_cached(std::string_view key, std::optional<KvFound>& found) override {
        const auto real = [&] {
            const bool cached = real_->find_cached(key, found);
            return std::pair(cached, cached ? record_of(found) : std::nullopt);
        };
        auto [cached, record] = witness_.ask("base.find_cached", real, key);
        found_ = std::move(record);
        found = shown();
        return cached;
    }
    MaybeRecord load(std::string_view key) override {
        return witness_.ask("base.load", [&] { return real_->load(key); }, key);
    }
    std::uint64_t find_cost() const override {
        return witness_.ask("base.find_cost", [&] { return real_->find_cost(); });
    }
    std::unique_ptr<KvCursor> cursor(const ScanQuery& query, std::uint64_t hidden_max) override {
        std::unique_ptr<KvCursor> made;
        witness_.tell("base.cursor", [&] { made = real_->cursor(query, hidden_max); }, query);
        return std::make_unique<WitnessedCursor>(witness_, std::move(made));
    }
    std::unique_ptr<KvCursor> cached_cursor(const ScanQuery& query,
                                            std::uint64_t hidden_max) override {
        std::unique_ptr<KvCursor> made;
        witness_.tell(
            "base.cached_cursor", [&] { made = real_->cached_cursor(query, hidden_max); }, query);
        return std::make_unique<WitnessedCursor>(witness_, std::move(made));
    }

    std::uint64_t keys(std::uint64_t references) override {
        return witness_.ask("base.keys", [&] { return real_->keys(references); }, references);
    }
    BaseDemands demands() override {
        const auto [index_bytes, merges_behind] = witness_.ask("base.demands", [&] {
            const BaseDemands real = real_->demands();
            return std::pair(real.index_bytes, real.merges_behind);
        });
        return {index_bytes, merges_behind};
    }
    void each_note(char space, const UseNote& use) override;
    bool write(const KvTable& table, const KvProgress& progress) override {
        return witness_.ask("base.write", [&] { return real_->write(table, progress); }, progress);
    }
    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override {
        return witness_.ask(
            "base.read_block", [&] { return real_->read_block(segment, block); }, segment, block);
    }
    bool has_space_for_history(std::uint64_t bytes, std::uint64_t freed_soon) override {
        return witness_.ask(
            "base.has_space_for_history",
            [&] { return real_->has_space_for_history(bytes, freed_soon); }, bytes, freed_soon);
    }
    bool write_segment(std::uint64_t segment, std::span<const std::string_view> blocks) override {
        return witness_.ask(
            "base.write_segment", [&] { return real_->write_segment(segment, blocks); }, segment);
    }
    bool remove_segments(std::uint64_t first, std::uint64_t last) override {
        return witness_.ask(
            "base.remove_segments", [&] { return real_->remove_segments(first, last); }, first,
            last);
    }
    OpenCheckpoint checkpoint() override {
        OpenCheckpoint open;
        const auto real = [&] {
            open = real_->checkpoint();
            return open != nullptr;
        };
        if (!witness_.ask("base.checkpoint", real)) return {};
        return [witness = witness_, open] {
            std::shared_ptr<KvBase> copy;
            witness.tell("checkpoint.open", [&] { copy = open(); });
            return std::make_shared<WitnessedBase>(witness, std::move(copy));
        };
    }
    std::shared_ptr<Snapshot> snapshot(std::shared_ptr<Attachments> attachments,
                                       const SnapshotOptions& options) override {
        std::shared_ptr<Snapshot> made;
        const auto real = [&] { return (made = real_->snapshot(attachments, options)) != nullptr; };
        if (!witness_.ask("base.snapshot", real)) return nullptr;
        return std::make_shared<WitnessedSnapshot>(witness_, std::move(made));
    }
    // The view reads the real checkpoint, so the recording has only the view's answers.
    std::shared_ptr<FrozenView> frozen_view(ViewSource source) override {
        std::shared_ptr<FrozenView> made;
        source.checkpoint = real_;
        witness_.tell("base.frozen_view", [&] { made = real_->frozen_view(std::move(source)); });
        return std::make_shared<WitnessedView>(witness_, std::move(made));
    }
    std::unique_ptr<IncomingSnapshot> receive() override {
        auto incoming = std::make_unique<WitnessedIncoming>(witness_);
        witness_.tell("base.receive", [&] { incoming->real = real_->receive(); });
        return incoming;
    }
    Status install(IncomingSnapshot& snapshot, EntryId last, std::optional<std::uint64_t> digest,
                   const Adopt& adopt) override;
    bool installed() const override {
        return witness_.ask("base.installed", [&] { return real_->installed(); });
    }
    KvProgress progress() override {
        return witness_.ask("base.progress", [&] { return real_->progress(); });
    }

private:
    std::optional<KvFound> shown() const {
        return found_ ? std::optional(found_->view()) : std::nullopt;
    }

    struct Notes {
        std::vector<std::pair<std::string, std::string>> all;
        std::string damage;  // that ended them; empty: none
        RAFTBUS_STATE(all, damage);
    };

    const Witness witness_;
    const std::shared_ptr<KvBase> real_;
    MaybeRecord found_;  // what the last view points to
};

// `use` asks questions of its own, so it is called afterwards.
void WitnessedBase::each_note(char space, const UseNote& use) {
    const auto real = [&] {
        Notes notes;
        notes.damage = damage_in([&] {
            real_->each_note(space, [&](std::string_view name, std::string_view content) {
                notes.all.emplace_back(name, content);
            });
        });
        return notes;
    };
    const Notes notes = witness_.ask("base.each_note", real, static_cast<std::uint8_t>(space));
    for (const auto& [name, content] : notes.all) use(name, content);
    if (!notes.damage.empty()) throw StateDamaged(notes.damage);
}

// The base may call `adopt`, which belongs to the state machine. So the tape says whether it did,
// then has the questions of `adopt`, and then the result.
Status WitnessedBase::install(IncomingSnapshot& snapshot, EntryId last,
                              std::optional<std::uint64_t> digest, const Adopt& adopt) {
    constexpr std::string_view kAdopts = "base.adopts";
    Tape& tape = witness_.tape();
    const Tape::Listener* const listener = tape.listener();
    const auto adopt_heard = [&](KvBase* incoming, ReceivedAttachments* attachments) {
        const Listening again(tape, listener);
        witness_.tell(kAdopts, [] {});
        WitnessedBase base(witness_, {std::shared_ptr<void>(), incoming});
        WitnessedAttachments received(witness_, attachments);
        return adopt(base, received);
    };
    if (const auto next = tape.next_asked(); next && next->call == kAdopts)
        damage_in([&] { std::ignore = adopt_heard(nullptr, nullptr); });
    const auto real = [&] {
        return real_->install(*static_cast<WitnessedIncoming&>(snapshot).real, last, digest,
                              [&](KvBase& incoming, ReceivedAttachments& attachments) {
                                  return adopt_heard(&incoming, &attachments);
                              });
    };
    return witness_.attempt("base.install", real, last, digest);
}

}  // namespace

std::shared_ptr<KvBase> witnessed_base(Tape& tape, std::shared_ptr<KvBase> real) {
    return std::make_shared<WitnessedBase>(Witness(tape), std::move(real));
}

}  // namespace raftbus::recording
