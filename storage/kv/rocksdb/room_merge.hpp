// SPDX-License-Identifier: MPL-2.0
// room_merge: the merge that gives back the room of deleted keys on a disk that is nearly full.
//
// RocksDB merges after further flushes, which a full disk never sees. And once a merge has found no
// room, it wants as much as the next one reads, however little that will write.
//
// Owns: when all files are merged at once, and when the newest small ones are. Must not know: what
// they hold, where room comes from.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <functional>
#include <memory>

namespace raftbus {

// Copies share one manager of files.
class RoomMerge {
public:
    // `env` must outlive it.
    explicit RoomMerge(rocksdb::Env& env);

    // For the options of the database: stops its own merges while the disk has no room for them.
    const std::shared_ptr<rocksdb::SstFileManager>& manager() const { return manager_; }

    // Merges if room is short, a quarter of the keys is deleted, and `find_room` finds it for the
    // bytes of the rest. Blocks meanwhile. A merge that fails changes nothing.
    void run_if_due(rocksdb::DB& db, const std::function<bool(std::uint64_t)>& find_room) const;

private:
    class Room;
    using FindRoom = std::function<bool(std::uint64_t)>;
    void merge_all(rocksdb::DB& db, const FindRoom& find_room) const;
    void merge_newest(rocksdb::DB& db, const FindRoom& find_room) const;

    std::shared_ptr<Room> room_;
    std::shared_ptr<rocksdb::SstFileManager> manager_;
};

}  // namespace raftbus
