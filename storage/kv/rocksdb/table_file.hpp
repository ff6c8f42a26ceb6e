// SPDX-License-Identifier: MPL-2.0
// table_file: a table of the state that is open for reading. It reads ahead for scans, and can
// refuse to wait for the disk. Must not know: what the table holds.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>
#include <string>

namespace raftbus {

rocksdb::IOStatus open_table_file(const std::string& path,
                                  std::unique_ptr<rocksdb::FSRandomAccessFile>& file);

// While such an object exists, a read of its thread fails with the status Busy unless the page
// cache has the bytes, and no file is opened. On a file system without RWF_NOWAIT, such as NFS, the
// read waits as usual.
class WithoutDiskWaits {
public:
    WithoutDiskWaits();
    ~WithoutDiskWaits();
    WithoutDiskWaits(const WithoutDiskWaits&) = delete;
    WithoutDiskWaits& operator=(const WithoutDiskWaits&) = delete;
};

}  // namespace raftbus
