// SPDX-License-Identifier: MPL-2.0
// key_file: a client's key file, which an operator may replace at any time.
//
// Owns: the working key, and the key that may replace it. Must not know: connections.
#pragma once

#include <array>
#include <optional>

#include "messages/auth/key_files.hpp"
#include "raftbus/outcome.hpp"

namespace raftbus::v1::detail {

// Invariants: key() changes only through adopt(), and a candidate always differs from it.
class ClientKeyFile {
public:
    // `key` was read from `path`.
    ClientKeyFile(const std::string& path, auth::ClientKey key);

    // Reads the file again if it has changed.
    void refresh();
    // Takes the candidate, which a node has authenticated as `user`, unless the user would change.
    void adopt(std::string_view user);
    // Logs only the first problem of each content.
    void report(const std::string& problem);
    bool has_reported() const { return reported_; }
    // A node has authenticated key() as this user.
    void note_user(std::string_view user) { user_ = user; }

    const auth::ClientKey& key() const { return key_; }
    // Returns the file's key if that is valid and new, and an empty key otherwise.
    const auth::ClientKey& candidate() const { return candidate_; }

private:
    // The inode, size and time of the last change. A missing file has none, and neither has a
    // pipe, which cannot be read twice.
    using Stamp = std::optional<std::array<std::int64_t, 4>>;
    Stamp current_stamp() const;

    std::string path_;
    Stamp stamp_;
    auth::ClientKey key_, candidate_;
    std::string user_;       // It is empty until a node has reported it.
    bool reported_ = false;  // The log has a problem of the file's current content.
};

}  // namespace raftbus::v1::detail
