// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/snapshot.hpp"

#include <absl/container/btree_map.h>

#include <algorithm>
#include <vector>

#include "etcd/database/accounts.hpp"
#include "etcd/database/database_writer.hpp"
#include "etcd/database/sha256.hpp"
#include "etcd/services/auth.hpp"
#include "etcd/services/keys.hpp"
#include "etcd/services/revision_pin.hpp"
#include "etcd/services/revision_window.hpp"
#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

struct SnapshotResponse {
    ResponseHeader header = {};
    std::uint64_t remaining_bytes = 0;
    std::string_view blob = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "remaining_bytes", self.remaining_bytes);
        use(3, "blob", self.blob);
    }
};

// The start of the file depends on its end, so the stream makes two passes: the first one measures
// the file, and the second one sends it. A pass scans the keys without their values into a window,
// which sorts them; if they exceed the port's budget, it scans them again for each further window.
// Only the second pass reads values, and it reuses a window that has all keys. Each step handles
// one page of keys or leases, and waits for the reader and for that budget. The waiting functions
// keep the stream alive.
class SnapshotStream : public std::enable_shared_from_this<SnapshotStream> {
public:
    explicit SnapshotStream(Exchange& exchange)
        : exchange_(exchange),
          memory_(exchange.translator().budget()),
          window_memory_(exchange.translator().budget()) {}

    // Only root may list the users, so this request also authorizes the call.
    void start() {
        exchange_.ask(client::Keys{}, [self = shared_from_this()](const ValueView&) {
            self->choose_revision(self->is_leaderless());
        });
    }

private:
    static constexpr std::uint64_t kPageItems = 4'096;
    // A page waits in memory until its reader takes it, so pages of large values have fewer keys.
    static constexpr std::uint64_t kPageBytes = 1 << 20;
    static constexpr std::uint64_t kWindowBytesMin = 1 << 20;
    static constexpr std::size_t kBlobBytes = 32 << 10;
    // The file is hashed and sent in parts that are still in the CPU's cache.
    static constexpr std::size_t kSendBytes = 4 * kBlobBytes;
    static constexpr std::uint64_t kLeaseBytes = 32;  // The memory of one lease.
    static constexpr std::int64_t kTtlOfEndedLease = 1;
    static constexpr Duration kLeaderPoll = std::chrono::milliseconds(100);

    using Step = void (SnapshotStream::*)();
    using Handler = void (SnapshotStream::*)(const ValueView&);

    // A scan of all keys that returns one of them, and thereby pins the others.
    static client::Scan pinning_scan(bool local) {
        return {.keys = client::Prefix{},
                .limit = 1,
                .keys_only = true,
                .consistency = local_if(local),
                .with_version = true,
                .pin = true};
    }

    bool is_leaderless() const {
        return exchange_.translator().view().leaderless_for().has_value();
    }

    // Without a leader, the node's own revision is chosen.
    void choose_revision(bool local) {
        awaits_quorum_ = !local;
        exchange_.try_to(pinning_scan(local),
                         [self = shared_from_this(), local](const ValueView& reply) {
                             if (!local && !std::exchange(self->awaits_quorum_, false)) return;
                             if (succeeded(reply))
                                 return self->on_revision(revision_in(reply, Field::at).value);
                             const bool no_quorum = failed_with(reply, ErrorCode::no_leader) ||
                                                    failed_with(reply, ErrorCode::timeout);
                             if (no_quorum && !local) return self->choose_revision(/*local=*/true);
                             self->exchange_.finish(status_of(reply));
                         });
        if (!local) watch_leader();
    }

    // A node may notice only now that it has lost its quorum. The linearizable scan would then use
    // up the whole deadline of the call.
    void watch_leader() {
        exchange_.run_after(kLeaderPoll, [weak = weak_from_this()] {
            const auto self = weak.lock();
            if (!self || !self->awaits_quorum_) return;
            if (self->is_leaderless()) return self->choose_revision(/*local=*/true);
            self->watch_leader();
        });
    }

    void on_revision(std::uint64_t revision) {
        revision_ = revision;
        exchange_.allow_long_work();
        const Bytes zero(1, '\0');
        pin_ = RevisionPin::start(exchange_, {static_cast<std::int64_t>(revision), zero, zero});
        exchange_.ask(client::Keys{}, [self = shared_from_this()](const ValueView& reply) {
            self->auth_ = database::records_of(accounts_in(reply));
            self->ask_leases();
        });
    }

    void ask(NativeRequest request, Handler handler) {
        exchange_.try_to(std::move(request),
                         [self = shared_from_this(), handler](const ValueView& reply) {
                             if (succeeded(reply)) return (*self.*handler)(reply);
                             self->exchange_.finish(status_of_pinned_read(reply));
                         });
    }

    // Runs the step in a later turn, once the reader has caught up and the budget has room.
    void next(Step step) {
        const auto self = shared_from_this();
        pin_->note_progress();
        exchange_.leave_lists();
        exchange_.run_after(
            {}, [self, step] { self->exchange_.await_room([self, step] { (*self.*step)(); }); });
    }

    // ---- reading the leases

    void ask_leases() {
        const std::uint64_t after = leases_.empty() ? 0 : leases_.rbegin()->first;
        ask(client::ListLeases{.after = after,
                               .limit = kPageItems,
                               .all_ids = true,
                               .consistency = client::Consistency::local},
            &SnapshotStream::on_leases);
    }
    void on_leases(const ValueView& reply) {
        constexpr std::int64_t kMsPerSecond = 1'000;
        for (const ValueView& lease : reply[Field::leases].list())
            leases_.emplace(lease[Field::lease].number(),
                            (signed_in(lease[Field::ttl_ms]) + kMsPerSecond - 1) / kMsPerSecond);
        if (!charge_leases()) return;
        reply[Field::more].is_true() ? next(&SnapshotStream::ask_leases) : begin_pass();
    }
    // Returns false if the call has ended, because too many snapshots hold their leases.
    bool charge_leases() {
        memory_.set(leases_.size() * kLeaseBytes);
        if (memory_.bytes() > Budget::kSmallBytes &&
            exchange_.translator().budget().full(Pool::calls))
            exchange_.finish(too_many_requests());
        return exchange_.open();
    }

    // ---- one pass

    void begin_pass() {
        writer_ = std::make_unique<database::DatabaseWriter>(
            revision_, layout_ ? database::WriterMode::write : database::WriterMode::measure);
        last_lease_ = 0;
        layout_&& window_.has_all_keys() ? use_window() : fill_window({});
    }

    void fill_window(RevisionWindow::Place start) {
        window_ = RevisionWindow(std::move(start));
        next_key_.clear();
        next(&SnapshotStream::ask_sizes);
    }
    void ask_sizes() {
        ask(client::Scan{.keys = client::Range{next_key_},
                         .limit = kPageItems,
                         .keys_only = true,
                         .consistency = client::Consistency::local,
                         .as_of = LogIndex(revision_),
                         .with_version = true,
                         .pin = true,
                         .with_size = true},
            &SnapshotStream::on_sizes);
    }
    void on_sizes(const ValueView& reply) {
        constexpr int kSizePosition = 6;
        const std::span<const ValueView> items = reply[Field::items].list();
        for (const ValueView& item : items) {
            const KeyView key = key_value_of<std::string_view>(item);
            note_lease_of(key);
            window_.offer({key.mod_revision, Bytes(key.key)},
                          database::record_bytes(key, item[kSizePosition].number()));
        }
        if (!items.empty()) next_key_ = Bytes(items.back()[0].text()) + '\0';
        charge_window();
        if (!charge_leases()) return;
        reply[Field::more].is_true() ? next(&SnapshotStream::ask_sizes) : use_window();
    }
    // A slow reader holds the window for a long time, so it must leave room for other calls.
    void charge_window() {
        const Budget& budget = exchange_.translator().budget();
        const std::uint64_t others = budget.used(Pool::calls) - window_memory_.bytes();
        const std::uint64_t room = budget.share() / 2 - std::min(others, budget.share() / 2);
        window_.shrink_to(std::max(room, kWindowBytesMin));
        window_memory_.set(window_.memory());
    }
    // The leases were listed after the revision. A key whose lease had ended by then gets a lease
    // that expires at once, because etcd would otherwise keep the key for ever.
    void note_lease_of(const KeyView& key) {
        if (key.lease != 0)
            leases_.try_emplace(static_cast<std::uint64_t>(key.lease), kTtlOfEndedLease);
    }

    void use_window() {
        record_ = window_.records().begin();
        continue_window();
    }
    void continue_window() {
        if (record_ != window_.records().end())
            return next(layout_ ? &SnapshotStream::ask_values : &SnapshotStream::measure_keys);
        window_.end() ? fill_window(*window_.end()) : next(&SnapshotStream::write_leases);
    }
    void measure_keys() {
        for (std::uint64_t count = 0; record_ != window_.records().end() && count < kPageItems;
             ++record_, ++count)
            writer_->measure_key(record_->first.revision, record_->second);
        continue_window();
    }
    void ask_values() {
        std::vector<std::string_view> keys;
        std::uint64_t bytes = 0;
        for (auto record = record_; record != window_.records().end(); ++record) {
            keys.push_back(record->first.key);
            bytes += record->second;
            if (keys.size() == client::kListItemsMax || bytes >= kPageBytes) break;
        }
        const client::Get options{.key = {},
                                  .consistency = client::Consistency::local,
                                  .as_of = LogIndex(revision_),
                                  .with_version = true,
                                  .pin = true};
        ask(client::GetMany{keys, options}, &SnapshotStream::on_values);
    }
    // The reply may have only the first of the keys.
    void on_values(const ValueView& reply) {
        for (const ValueView& item : reply[Field::items].list()) {
            const KeyView key = key_value_of<std::string_view>(item);
            if (key.mod_revision != record_->first.revision) return fail_as_changed();
            writer_->add_key(key);
            ++record_;
            if (writer_->finished_bytes() >= kSendBytes && !send_finished()) return;
        }
        if (send_finished()) continue_window();
    }

    void write_leases() {
        auto lease = leases_.upper_bound(last_lease_);
        for (std::uint64_t count = 0; lease != leases_.end() && count < kPageItems;
             ++lease, ++count) {
            writer_->add_lease({static_cast<std::int64_t>(lease->first), lease->second});
            last_lease_ = lease->first;
        }
        if (lease == leases_.end()) return end_pass();
        if (send_finished()) next(&SnapshotStream::write_leases);
    }

    void end_pass() {
        const database::BoltLayout layout = writer_->finish(auth_);
        if (!layout_) {
            layout_ = layout;
            remaining_bytes_ = layout.pages * database::BoltWriter::kPageBytes;
            if (send(database::BoltWriter::head(layout))) begin_pass();
            return;
        }
        if (layout != *layout_) return fail_as_changed();
        if (!send_finished()) return;
        const std::string hash = hash_.finish();
        exchange_.reply(SnapshotResponse{exchange_.header(StoreRevision(revision_)), 0, hash});
    }

    // These two methods return false if the call has ended. The first pass finishes no bytes.
    bool send_finished() {
        finished_ = writer_->take(std::move(finished_));
        return send(finished_);
    }
    bool send(std::string_view bytes) {
        if (bytes.size() > remaining_bytes_) fail_as_changed();
        hash_.add(bytes);
        while (!bytes.empty() && exchange_.open()) {
            const std::string_view blob = bytes.substr(0, kBlobBytes);
            bytes.remove_prefix(blob.size());
            remaining_bytes_ -= blob.size();
            exchange_.send(SnapshotResponse{exchange_.header(StoreRevision(revision_)),
                                            remaining_bytes_, blob});
        }
        return exchange_.open();
    }

    // A node whose state was repaired between the passes can read other keys at the same revision.
    void fail_as_changed() {
        exchange_.finish(own_error(Code::unavailable,
                                   "the node's state was replaced during the snapshot: repeat it"));
    }

    Exchange& exchange_;
    std::uint64_t revision_ = 0;
    database::AuthRecords auth_;
    absl::btree_map<std::uint64_t, std::int64_t> leases_;  // The TTL in seconds, by the id.
    Charge memory_;                                        // The memory of the leases.
    std::shared_ptr<RevisionPin> pin_;                     // It is set together with revision_.

    RevisionWindow window_;
    Charge window_memory_;
    Bytes next_key_;  // The scan that fills the window continues at this key.
    RevisionWindow::Records::const_iterator record_;  // The pass continues with this record.

    std::unique_ptr<database::DatabaseWriter> writer_;  // Each pass has its own writer.
    std::uint64_t last_lease_ = 0;                      // The pass has written this lease.
    std::string finished_;  // The writer gets this memory back after its bytes were sent.

    bool awaits_quorum_ = false;  // The linearizable scan that chooses the revision is under way.
    std::optional<database::BoltLayout> layout_;  // It is set when the first pass has ended.
    std::uint64_t remaining_bytes_ = 0;           // The unsent bytes of the file, without its hash.
    database::Sha256 hash_;
};

}  // namespace

void begin_snapshot(Exchange& exchange) {
    exchange.on_request = [&exchange](std::string_view request) {
        exchange.decode<Empty>(request);
        std::make_shared<SnapshotStream>(exchange)->start();
    };
}

}  // namespace raftbus::etcd
