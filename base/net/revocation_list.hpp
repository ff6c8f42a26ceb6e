// SPDX-License-Identifier: MPL-2.0
// revocation_list: the serial numbers of revoked certificates, from a file that may change.
//
// Every query sees the current file. While that file is unusable, every query fails, so that no
// revoked certificate is admitted. As in etcd, the list's issuer and dates are not checked.
#pragma once

#include <openssl/types.h>

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "base/result.hpp"

namespace raftbus::net {

class RevocationList {
public:
    // The file holds one list in DER format, or any number of lists in PEM format.
    explicit RevocationList(std::string path) : path_(std::move(path)) {}

    // Reads the file if it has changed.
    Status refresh();
    // Call it only after refresh() has succeeded.
    bool revokes(const X509* certificate) const;

private:
    using Stamp = std::array<std::int64_t, 4>;  // The file's inode, size and time of change.

    const std::string path_;
    std::optional<Stamp> stamp_;                    // It describes the file at the last read.
    std::optional<std::set<std::string>> serials_;  // It is nullopt if that file was unusable.
};

}  // namespace raftbus::net
