// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/snapshot.hpp"

#include <absl/container/btree_map.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/check.hpp"
#include "base/fnv.hpp"
#include "etcd/database/accounts.hpp"
#include "etcd/database/database_writer.hpp"
#include "etcd/database/sha256.hpp"
#include "etcd/services/auth.hpp"
#include "etcd/services/keys.hpp"
#include "etcd/translator/exchange.hpp"
#include "etcd/translator/failures.hpp"
#include "storage/kv/view/view_records.hpp"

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

// Closes a view of the node when its call has ended, also if the call ends before the node has
// named the view. Invariant: each view is closed at most once.
class ViewCloser {
public:
    explicit ViewCloser(NativeClient& native) : native_(native) {}

    void on_reply(const ValueView& reply) {
        view_ = reply[Field::view].number();
        if (ended_) end();
    }
    void end() {
        ended_ = true;
        if (view_ == 0) return;
        native_.send({}, client::Backup{.view = std::exchange(view_, 0), .close = true},
                     [](const ValueView&) {});
    }

private:
    NativeClient& native_;
    std::uint64_t view_ = 0;  // It is 0 unless the view is open.
    bool ended_ = false;
};

// The node freezes its state, and sorts the keys by revision. The start of the file depends on its
// end, so the stream makes two passes over that view: the first one measures the file without the
// values, and the second one sends it. Each step handles one piece of the view or one page of
// leases. The waiting functions keep the stream alive.
class SnapshotStream : public std::enable_shared_from_this<SnapshotStream> {
public:
    explicit SnapshotStream(Exchange& exchange)
        : exchange_(exchange),
          closer_(std::make_shared<ViewCloser>(exchange.translator().native())),
          memory_(exchange.translator().budget()) {}

    // Only root may list the users, so this request also authorizes the call.
    void start() {
        exchange_.ask(client::Keys{}, [self = shared_from_this()](const ValueView&) {
            self->catch_up(self->is_leaderless());
        });
    }

private:
    static constexpr std::uint64_t kPageLeases = 4'096;
    static constexpr std::size_t kBlobBytes = 32 << 10;
    // The file is hashed and sent in parts that are still in the CPU's cache.
    static constexpr std::size_t kSendBytes = 4 * kBlobBytes;
    static constexpr std::uint64_t kLeaseBytes = 32;  // The memory of one lease.
    static constexpr Duration kLeaderPoll = std::chrono::milliseconds(100);

    using Step = void (SnapshotStream::*)();

    // What is due to expire gets one second, because etcd has no shorter TTL.
    static std::int64_t seconds_in(std::uint64_t ttl_ms) {
        constexpr std::uint64_t kMsPerSecond = 1'000;
        return std::max<std::int64_t>(
            static_cast<std::int64_t>((ttl_ms + kMsPerSecond - 1) / kMsPerSecond), 1);
    }

    // In etcd, only a lease makes a key expire, so a key with a TTL of its own gets a lease. Both
    // passes compute the same positive id.
    static std::uint64_t lease_of(const ViewedKey& key) {
        constexpr std::uint64_t kFirstId = std::uint64_t{1} << 62;
        return key.left_ms ? kFirstId + (fnv1a(key.key) ^ key.revision) % kFirstId : key.lease;
    }

    static KeyView key_of(const ViewedKey& key) {
        return {.key = key.key,
                .create_revision = static_cast<std::int64_t>(key.created),
                .mod_revision = static_cast<std::int64_t>(key.revision),
                .version = static_cast<std::int64_t>(key.version),
                .value = key.value,
                .lease = static_cast<std::int64_t>(lease_of(key))};
    }

    bool is_leaderless() const {
        return exchange_.translator().view().leaderless_for().has_value();
    }

    // After this read, the node has all acknowledged writes. Without a leader, the snapshot has
    // what the node has applied.
    void catch_up(bool local) {
        awaits_quorum_ = !local;
        const client::Scan no_keys{.keys = client::Range{"", ""}, .consistency = local_if(local)};
        exchange_.try_to(no_keys, [self = shared_from_this(), local](const ValueView& reply) {
            if (!local && !std::exchange(self->awaits_quorum_, false)) return;
            if (succeeded(reply)) return self->open_view();
            const bool no_quorum =
                failed_with(reply, ErrorCode::no_leader) || failed_with(reply, ErrorCode::timeout);
            if (no_quorum && !local) return self->catch_up(/*local=*/true);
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
            if (self->is_leaderless()) return self->catch_up(/*local=*/true);
            self->watch_leader();
        });
    }

    // ---- reading the view

    void open_view() {
        exchange_.allow_long_work();
        exchange_.on_failure = [closer = closer_] { closer->end(); };
        exchange_.try_to(
            client::Backup{.view_prefix = "", .by_revision = true, .keys_only = true},
            [self = shared_from_this()](const ValueView& reply) { self->on_view(reply); },
            [closer = closer_](const ValueView& reply) { closer->on_reply(reply); });
    }
    void on_view(const ValueView& reply) {
        if (!succeeded(reply)) return fail(reply);
        view_ = reply[Field::view].number();
        revision_ = revision_in(reply).value;
        writer_ =
            std::make_unique<database::DatabaseWriter>(revision_, database::WriterMode::measure);
        on_piece(reply);
    }

    void ask_piece() {
        exchange_.try_to(client::Backup{.offset = offset_, .view = view_, .keys_only = !layout_},
                         [self = shared_from_this()](const ValueView& reply) {
                             succeeded(reply) ? self->on_piece(reply) : self->fail(reply);
                         });
    }
    void on_piece(const ValueView& reply) {
        const std::string_view records = reply[Field::records].text();
        const bool whole = layout_ ? write_records(records) : measure_records(records);
        CHECK(whole, "the node sends whole records");
        if (!charge_leases() || !send_finished()) return;
        offset_ = reply[Field::next].number();
        if (!reply[Field::more].is_true()) return next(&SnapshotStream::write_leases);
        // The first pass sends nothing, so it needs no room for responses.
        layout_ ? next(&SnapshotStream::ask_piece) : ask_piece();
    }

    // etcd's own error for a lack of space would suggest a compaction, which does not help here.
    void fail(const ValueView& reply) {
        if (failed_with(reply, ErrorCode::no_space))
            return exchange_.finish(own_error(
                Code::resource_exhausted,
                "cannot make the snapshot: " + std::string(reply[Field::message].text())));
        if (failed_with(reply, ErrorCode::bad_request))
            return exchange_.finish(
                own_error(Code::deadline_exceeded,
                          "the node has discarded the snapshot, because it was not read for too "
                          "long: repeat the call"));
        exchange_.finish(status_of(reply));
    }

    // Runs the step in a later turn, once the reader has caught up and the budget has room.
    void next(Step step) {
        const auto self = shared_from_this();
        exchange_.leave_lists();
        exchange_.run_after(
            {}, [self, step] { self->exchange_.await_room([self, step] { (*self.*step)(); }); });
    }

    // ---- one pass

    bool measure_records(std::string_view records) {
        const auto measure_key = [this](const ViewedKey& key) {
            if (key.left_ms) leases_.try_emplace(lease_of(key), seconds_in(*key.left_ms));
            writer_->measure_key(static_cast<std::int64_t>(key.revision),
                                 database::record_bytes(key_of(key), key.value_bytes));
        };
        const auto keep_lease = [this](const ViewedLease& lease) {
            leases_[lease.id] = seconds_in(lease.left_ms == 0 ? 0 : lease.ttl_ms);
        };
        return each_view_record(records, /*keys_only=*/true, measure_key, keep_lease);
    }
    bool write_records(std::string_view records) {
        const auto write_key = [this](const ViewedKey& key) {
            writer_->add_key(key_of(key));
            if (writer_->finished_bytes() >= kSendBytes) send_finished();
        };
        return each_view_record(records, /*keys_only=*/false, write_key, [](const ViewedLease&) {});
    }
    // Returns false if the call has ended, because too many snapshots hold their leases.
    bool charge_leases() {
        const std::uint64_t before = memory_.bytes();
        memory_.set(leases_.size() * kLeaseBytes);
        if (memory_.bytes() > std::max<std::uint64_t>(before, Budget::kSmallBytes) &&
            exchange_.translator().budget().full(Pool::calls))
            exchange_.finish(too_many_requests());
        return exchange_.open();
    }

    void write_leases() {
        auto lease = leases_.upper_bound(last_lease_);
        for (std::uint64_t count = 0; lease != leases_.end() && count < kPageLeases;
             ++lease, ++count) {
            writer_->add_lease({static_cast<std::int64_t>(lease->first), lease->second});
            last_lease_ = lease->first;
        }
        if (lease == leases_.end()) return layout_ ? end_second_pass() : ask_accounts();
        if (send_finished()) next(&SnapshotStream::write_leases);
    }

    void ask_accounts() {
        exchange_.ask(client::Keys{}, [self = shared_from_this()](const ValueView& reply) {
            self->auth_ = database::records_of(accounts_in(reply));
            self->end_first_pass();
        });
    }
    void end_first_pass() {
        layout_ = writer_->finish(auth_);
        remaining_bytes_ = layout_->pages * database::BoltWriter::kPageBytes;
        writer_ = std::make_unique<database::DatabaseWriter>(revision_);
        offset_ = last_lease_ = 0;
        if (send(database::BoltWriter::head(*layout_))) next(&SnapshotStream::ask_piece);
    }
    void end_second_pass() {
        closer_->end();
        const database::BoltLayout layout = writer_->finish(auth_);
        CHECK(layout == *layout_, "both passes have read the same records");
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
        CHECK(bytes.size() <= remaining_bytes_, "the file has the size that was measured");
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

    Exchange& exchange_;
    const std::shared_ptr<ViewCloser> closer_;
    std::uint64_t view_ = 0, revision_ = 0;
    std::uint64_t offset_ = 0;  // The pass continues with this record of the view.
    database::AuthRecords auth_;
    absl::btree_map<std::uint64_t, std::int64_t> leases_;  // The TTL in seconds, by the id.
    Charge memory_;                                        // The memory of the leases.

    std::unique_ptr<database::DatabaseWriter> writer_;  // Each pass has its own writer.
    std::uint64_t last_lease_ = 0;                      // The pass has written this lease.
    std::string finished_;  // The writer gets this memory back after its bytes were sent.

    bool awaits_quorum_ = false;                  // The linearizable scan is under way.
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
