// SPDX-License-Identifier: MPL-2.0
// room_merge: the merges that give back the space of deleted keys.
//
// RocksDB merges after further flushes, which neither an idle node nor a full disk sees. And once a
// merge has found no room, it wants as much as the next one reads, however little that will write.
//
// Owns: when all files are merged at once, and when the newest small ones are. Must not know: what
// they hold, where room comes from.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <functional>
#include <memory>

namespace raftbus {

// Returns true for a small state, or one with many deleted keys, if the disk has room for a copy.
bool is_cheap_to_merge(rocksdb::DB& db);
// Merges all files but those of the history, and waits for that.
rocksdb::Status merge_keys(rocksdb::DB& db);

// Copies share one manager of files.
class RoomMerge {
public:
    // `env` must outlive it.
    explicit RoomMerge(rocksdb::Env& env);

    // Returns true if that many bytes can be written.
    using FindRoom = std::function<bool(std::uint64_t)>;

    // Makes the database stop its own merges while the disk has no room for them, and continue them
    // while a file consists mostly of tombstones.
    void configure(rocksdb::Options& options) const;

    // A merge that fails changes nothing.

    // Has the files merged if a quarter of the keys is deleted. That happens in the background,
    // unless room is short. Also merges the newest small files if they pile up in level 0.
    void run_if_due(rocksdb::DB& db, const FindRoom& find_room) const;

private:
    class Room;

    void merge_all(rocksdb::DB& db, std::uint64_t live_bytes, const FindRoom& find_room) const;
    void merge_newest(rocksdb::DB& db, const FindRoom& find_room) const;

    std::shared_ptr<Room> room_;
    std::shared_ptr<rocksdb::SstFileManager> manager_;
};

}  // namespace raftbus
