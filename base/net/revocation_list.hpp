// SPDX-License-Identifier: MPL-2.0
// revocation_list: the serial numbers of revoked certificates, from a file that may change.
//
// While the file is unusable, the list has no serial numbers to offer, so that no revoked
// certificate is admitted. As in etcd, the list's issuer and dates are not checked.
#pragma once

#include <openssl/types.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/result.hpp"

namespace raftbus::net {

struct RevokedSerials {
    std::set<std::string> all;
    bool revokes(const X509* certificate) const;
};

class RevocationList {
public:
    // The file holds one list in DER format, or any number of lists in PEM format.
    explicit RevocationList(std::string path) : path_(std::move(path)) {}

    // Reads the file if it has changed. One thread at a time may call it.
    Status refresh();
    // Returns null unless the last refresh() has succeeded. Any thread may call it.
    std::shared_ptr<const RevokedSerials> serials() const { return serials_.load(); }

private:
    using Stamp = std::array<std::int64_t, 4>;  // The file's inode, size and time of change.

    const std::string path_;
    std::optional<Stamp> stamp_;  // It describes the file at the last read.
    std::atomic<std::shared_ptr<const RevokedSerials>> serials_;
};

}  // namespace raftbus::net
