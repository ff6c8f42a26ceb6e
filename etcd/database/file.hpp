// SPDX-License-Identifier: MPL-2.0
// file: the bytes of one of etcd's files. The readers in this folder perform no I/O themselves.
#pragma once

#include <cstdint>
#include <string>

namespace raftbus::etcd::database {

class File {
public:
    virtual ~File() = default;
    virtual std::uint64_t size() const = 0;
    // Returns exactly these bytes, which must be within size(). Exceptions pass through the
    // readers.
    virtual std::string read(std::uint64_t offset, std::size_t count) const = 0;
};

}  // namespace raftbus::etcd::database
