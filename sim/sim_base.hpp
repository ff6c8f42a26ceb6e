// SPDX-License-Identifier: MPL-2.0
// sim_base: the durable layer of a node's state, in memory. After a crash it holds what the last
// flush wrote, and nothing else.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/random.hpp"
#include "sim/page_cache.hpp"
#include "storage/kv/layers.hpp"

namespace raftbus::sim {

class SimDisk;

class SimBase final : public KvBase {
public:
    // `room`: asked before each flush. `room_to_receive`: before each snapshot of another node,
    // and for the history.
    explicit SimBase(
        std::function<bool()> room = [] { return true; },
        std::function<bool()> room_to_receive = [] { return true; })
        : room_(std::move(room)), room_to_receive_(std::move(room_to_receive)) {}

    std::optional<KvFound> find(std::string_view key) override;
    bool find_cached(std::string_view key, std::optional<KvFound>& found) override {
        return is_cached(key) && KvBase::find_cached(key, found);
    }
    std::unique_ptr<KvCursor> cursor(const ScanQuery& query, std::uint64_t hidden_max) override;
    std::unique_ptr<KvCursor> cached_cursor(const ScanQuery& query,
                                            std::uint64_t hidden_max) override;

    std::uint64_t keys(std::uint64_t) override { return records_.size(); }
    void each_note(char space, const UseNote& use) override;
    bool write(const KvTable& table, const KvProgress& progress) override;

    std::optional<std::string> read_block(std::uint64_t segment, std::uint64_t block) override;
    bool has_space_for_history(std::uint64_t, std::uint64_t) override { return room_to_receive_(); }
    bool write_segment(std::uint64_t segment, std::span<const std::string_view> blocks) override;
    bool remove_segments(std::uint64_t first, std::uint64_t last) override;

    KvProgress progress() override { return progress_; }

    OpenCheckpoint checkpoint() override;
    std::shared_ptr<Snapshot> snapshot(std::shared_ptr<Attachments> attachments,
                                       const SnapshotOptions& options) override;
    std::unique_ptr<IncomingSnapshot> receive() override;
    Status install(IncomingSnapshot& snapshot, EntryId last, std::optional<std::uint64_t> digest,
                   const Adopt& adopt) override;
    bool installed() const override { return installed_; }

    // Changes a bit on the disk: of a record, or of the next snapshot that comes in. As with a
    // block's checksum, this shows only when it is read. False: there is nothing to change yet.
    bool rot(Random& random);
    // One of its large values that is no longer in the log, on this disk.
    bool rot_value(SimDisk& disk, Random& random);
    bool sound() const { return rotten_.empty() && !value_rotten_; }
    // Holds from now on what the other one holds.
    void become(const SimBase& other);

    // Without a page cache, all keys are in memory.
    std::optional<PageCache> page_cache;
    // A test may decide whether the next look-up or step of a cursor can do without the disk.
    std::function<bool()> cached;
    // If this is set, a deleted key leaves a tombstone until the next merge. A cursor with a limit
    // gets lost beyond this many, so that a few keys reach the limits of a scan.
    std::optional<std::uint64_t> tombstones_per_move;

private:
    struct Record {
        std::string value;
        std::uint64_t revision = 0;
        WallTime expires_at;
        KeyOrigin origin;
    };
    using Records = std::map<std::string, Record, std::less<>>;
    class Cursor;

    class Copy;
    class Intake;

    std::string to_bytes() const;
    Status from_bytes(std::string_view bytes, EntryId last);

    bool is_cached(std::string_view key) const;
    void read(std::string_view key) const;
    void record_tombstones(const KvTable& table);

    const std::function<bool()> room_, room_to_receive_;
    Records records_;
    std::set<std::string, std::less<>> tombstones_;
    std::uint64_t flushes_ = 0;
    std::map<std::string, std::string> notes_;  // They include the blocks of the history.
    KvProgress progress_;
    bool installed_ = false;                     // and no later entry written since
    std::set<std::string, std::less<>> rotten_;  // keys of records
    bool incoming_rotten_ = false;
    bool value_rotten_ = false;
};

}  // namespace raftbus::sim
