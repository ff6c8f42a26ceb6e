// SPDX-License-Identifier: MPL-2.0
// failures: what RocksDB's errors mean for a node: a damaged state, or a disk that has failed.
#pragma once

#include <rocksdb/status.h>

#include <string>

#include "storage/disk/disk.hpp"
#include "storage/kv/records.hpp"
#include "storage/kv/rocksdb/state_directory.hpp"

namespace raftbus {

[[noreturn]] inline void throw_damaged(const std::string& directory, const std::string& cause) {
    throw StateDamaged("the state in " + directory + " is damaged: " + cause);
}
inline std::string explain(const std::string& directory, const rocksdb::Status& status) {
    const std::string cause = status.ToString();
    return status.IsCorruption() ? kv::damaged(directory, cause)
                                 : state_directory::inaccessible(directory, cause);
}
inline void require(const std::string& directory, const rocksdb::Status& status) {
    if (status.ok()) return;
    if (status.IsCorruption()) throw_damaged(directory, status.ToString());
    throw DiskFailed(state_directory::inaccessible(directory, status.ToString()));
}
// A sector that cannot be read is treated like one with wrong content: its data is lost.
inline void require_read(const std::string& directory, const rocksdb::Status& status) {
    if (status.IsIOError() && !state_directory::too_many_open(status.ToString()))
        throw_damaged(directory, status.ToString());
    require(directory, status);
}

}  // namespace raftbus
