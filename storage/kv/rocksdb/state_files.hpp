// SPDX-License-Identifier: MPL-2.0
// state_files: the file system that RocksDB is given.
//
// Owns: the report of a write that fails: in builds with its own assertions, like Debian's, RocksDB
// ends the process without a message after some of them, and it never reports those of its own
// threads. Also the answer to a file system without hard links, after which RocksDB copies, and
// the read-ahead of each table file. Must not know: what the files hold.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <functional>
#include <memory>
#include <string>

namespace raftbus {

// Bytes as RocksDB takes them, and back.
inline rocksdb::Slice slice(std::string_view bytes) {
    return {bytes.data(), bytes.size()};
}
inline std::string_view view(const rocksdb::Slice& slice) {
    return {slice.data(), slice.size()};
}

// Every iterator must start from these options. The state has no range tombstones, and while
// RocksDB 7.8 looks for them, it takes a failed read of a file's first block for the end of the
// level.
inline rocksdb::ReadOptions iterator_options() {
    rocksdb::ReadOptions options;
    options.ignore_range_deletions = true;
    return options;
}

// Calls `failed`, in the thread concerned and before RocksDB learns of it, when a write, sync,
// truncation, rename or new file fails although the disk has room. It need not return.
std::shared_ptr<rocksdb::FileSystem> make_state_files(
    std::function<void(const std::string& what)> failed);

// RocksDB's warnings, in the file LOG of that directory; beyond a megabyte it becomes LOG.old. A
// line that cannot be written is dropped, where RocksDB's own logger would end the process.
std::shared_ptr<rocksdb::Logger> make_state_log(const std::string& directory);

// True if copying may work after this error of link(2).
bool has_no_links(int error);

}  // namespace raftbus
