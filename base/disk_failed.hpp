// SPDX-License-Identifier: MPL-2.0
// disk_failed: the exception for a read, a write or a sync that the system could not do.
#pragma once

#include <stdexcept>

namespace raftbus {

class DiskFailed : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

}  // namespace raftbus
