// SPDX-License-Identifier: MPL-2.0
// owner: keeps the files of a data directory in the hands of its owner.
//
// A node runs as its own user, but its directory is often repaired by root. The node could not open
// files that root creates there.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

namespace raftbus::cli {

// Lives while root works in the directory. Its destructor gives everything there that belongs to
// root to the directory's owner, or, if the directory did not exist, to the parent directory's.
// Does nothing for other users.
class OwnerKept {
public:
    explicit OwnerKept(std::string directory);
    ~OwnerKept();
    OwnerKept(const OwnerKept&) = delete;
    OwnerKept& operator=(const OwnerKept&) = delete;

private:
    struct Owner {
        uid_t user;
        gid_t group;
    };
    const std::string directory_;
    std::optional<Owner> owner_;  // nullopt: nothing is given away
};

}  // namespace raftbus::cli
