// SPDX-License-Identifier: MPL-2.0
// sim_disk: the disk of a simulated node. It takes virtual time, and loses what real ones lose.
//
// Owns: the files and their names, the room, and the operations that are not over yet.
// Must not know: what the files hold, which actor uses them. Has no clock and no randomness of its
// own: callers pass moments, and a seed for each crash.
//
// To the caller each operation is done at once, so a whole burst runs at one moment. In virtual
// time the operations follow one another from begin() on, and the burst is under way until
// busy_until(). A crash in between takes back the operations that would have begun later. A
// DiskFailed that is thrown takes effect at busy_until(), too.
//
// Names are durable as soon as they can be seen: a Disk syncs its directory before it is used.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/types.hpp"
#include "sim/sim_file.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus::sim {

class SimDisk : public Disk {
public:
    enum class Work : std::uint8_t { write, sync, create, replace, remove, read };
    // How long an operation takes, >= 0. `bytes` are those that it moves: of a sync, what is not
    // durable yet when it is asked for; of a remove, the file's.
    using Pace = std::function<Duration(Work, std::uint64_t bytes)>;

    SimDisk() = default;
    SimDisk(const SimDisk&) = delete;
    SimDisk& operator=(const SimDisk&) = delete;

    std::vector<std::string> list() override;
    std::unique_ptr<DiskFile> open(const std::string& name) override;
    std::unique_ptr<DiskFile> create_file(const std::string& name, std::uint64_t bytes) override;
    bool has_room(std::uint64_t bytes) override { return hold_reserve() && bytes <= room_; }
    void prepare_file(std::uint64_t, Blocks) override {}
    bool replace(const std::string& name, std::string_view content) override;
    void remove(const std::string& name) override;
    void recycle(const std::string& name) override;
    bool has_surplus() override { return recycled_.size() > 1; }
    void trim() override;
    bool hold_reserve() override {
        reserve_held_ = reserve_held_ || room_ > 0;
        return reserve_held_;
    }
    bool release_reserve(bool = false) override { return std::exchange(reserve_held_, false); }
    DiskRoom room() override;
    std::unique_ptr<DiskFile> create_from_reserve(const std::string& name,
                                                  std::uint64_t bytes) override;

    // Renames a file, in one step that takes as long as a removal.
    void move(const std::string& from, const std::string& to);
    // Makes a file, or removes it, durably and without taking time.
    void put_at_once(const std::string& name, std::string content);
    // The same. It may follow from a removal that is still under way, and is taken back with that.
    void remove_at_once(const std::string& name);
    bool has(const std::string& name) const { return files_.contains(name); }

    // Later operations begin at `now`, or when the earlier ones are over. Moments never go back
    // (CHECKed), here and below.
    void begin(Moment now);
    // When all operations are over; never before the moment of begin().
    Moment busy_until() const { return busy_until_; }
    // The moment of the last begin(), crash or kill.
    Moment begun() const { return now_; }
    // Called once for each operation, in order. Without a pace nothing takes time. Operations that
    // are refused for lack of room take none.
    void set_pace(Pace pace) { pace_ = std::move(pace); }

    // The machine loses power at `at` and comes back. What had begun by then is kept as `what`
    // says; a create, replace or remove that was under way has happened or not. Files that are open
    // stay dead: they throw DiskFailed.
    void crash(Moment at, Crash what, std::uint64_t seed);
    // Only the process dies at `at`: its writes up to then can still be read, and are no more
    // durable than they were. A write that was under way has happened in part, as far as it had
    // got; a create, replace or remove has happened if at least half of its time was over.
    void kill(Moment at);
    // The same when all operations are over.
    void crash(Crash what, std::uint64_t seed = 0) { crash(busy_until_, what, seed); }
    void kill() { kill(busy_until_); }

    // New files may take `bytes` more; existing ones can be written as before.
    void set_room(std::uint64_t bytes) {
        room_ = bytes;
        taken_ = false;
        reserve_bytes_ = 0;
        takes_snapshots_ = true;
    }
    // There is no room until set_room(): others take what is freed.
    void fill_up() {
        room_ = 0;
        taken_ = true;
        reserve_bytes_ = 0;
    }
    // Fills the disk with the node's own state. Unlike with fill_up(), the node keeps a reserve of
    // that size: every flush fits, and the log may borrow segments.
    void fill_with_state(std::uint64_t reserve_bytes) {
        fill_up();
        reserve_bytes_ = reserve_bytes;
    }
    // Until set_room() no other node's snapshot fits.
    void refuse_snapshots() { takes_snapshots_ = false; }
    bool takes_snapshots() const { return takes_snapshots_; }
    // Whether there is room for a flush of the state: on the disk, or in the reserve, which that
    // flush uses up.
    bool room_for_flush() { return room_ > 0 || reserve_bytes_ > 0 || release_reserve(); }
    // Lets `good` more syncs succeed; the next one throws DiskFailed, and so does everything after
    // it until the process dies. For what that does to the file see SimFile::fail_sync.
    void fail_sync_after(std::uint64_t good) { good_syncs_ = good; }

    // Removes the limit on free space, and cancels the failure of a sync that has not happened yet.
    void heal() {
        set_room(UINT64_MAX);
        fail_sync_after(UINT64_MAX);
    }

    // A sync has failed, and the process has not died of it yet.
    bool failed() const { return failed_; }

    // A file as a reader sees it now, durable or not.
    const std::string& content(const std::string& name) const;
    // What survives any power loss, as of the last begin(), crash or kill.
    const std::string& durable(const std::string& name) const;
    // Changes a file durably, unknown to the process that wrote it.
    void overwrite(const std::string& name, std::uint64_t offset, std::string_view bytes);
    void flip_bit(const std::string& name, std::uint64_t offset, int bit);
    // All files, by name, as a reader sees them now.
    std::map<std::string, std::string> copy() const;
    // Other files take the place of all, durably; nothing is under way (CHECKed).
    void put_back(const std::map<std::string, std::string>& files);

    std::uint64_t syncs() const { return syncs_; }
    // True if a file was removed since the last call.
    bool take_removals() { return std::exchange(removed_, false); }
    bool has_flipped_bits() const { return flipped_; }

private:
    class OpenFile;
    // One that takes time, with what is needed to complete it or to take it back.
    struct Operation {
        Work work = Work::read;
        std::shared_ptr<SimFile> file;  // write, sync
        std::uint64_t number = 0;       // write: its own; sync: above that of all writes before it
        bool fails = false;             // sync
        std::string name;               // create, replace, remove
        std::shared_ptr<SimFile> before;  // the same: what had that name; null: nothing
        std::string moved_to;             // remove: the name that the file has now; empty: none
        std::map<std::string, std::shared_ptr<SimFile>> removed_after = {};
        Moment begin;
        Moment end;
    };

    void check_healthy() const;
    void perform(Operation operation, std::uint64_t bytes);
    void settle(Moment by);
    void stop(Moment at, Random* random);
    void take_back(const Operation& operation);
    void interrupt(const Operation& operation, Moment at, Random* random);
    std::shared_ptr<SimFile> put(const std::string& name, std::shared_ptr<SimFile> file);
    void add(Work work, const std::string& name, std::string content);
    SimFile& file(const std::string& name) const;

    std::map<std::string, std::shared_ptr<SimFile>> files_;
    std::vector<std::shared_ptr<SimFile>> recycled_;  // in this life; they take no room
    std::uint64_t room_ = UINT64_MAX;
    bool taken_ = false;
    bool removed_ = false;
    bool flipped_ = false;
    bool reserve_held_ = true;
    bool takes_snapshots_ = true;
    std::uint64_t reserve_bytes_ = 0;                // that the log may borrow
    std::map<std::string, std::uint64_t> borrowed_;  // sizes of files, by name
    std::uint64_t next_write_ = 1;
    std::uint64_t life_ = 0;  // counts crashes and kills
    std::uint64_t syncs_ = 0;
    std::uint64_t good_syncs_ = UINT64_MAX;  // until one fails
    bool failed_ = false;                    // one failed in this life

    Pace pace_;
    Moment now_;                      // of the last begin(), crash or kill
    Moment busy_until_;               // >= now_
    std::vector<Operation> journal_;  // those that end after now_, in order
};

}  // namespace raftbus::sim
