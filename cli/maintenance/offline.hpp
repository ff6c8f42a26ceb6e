// SPDX-License-Identifier: MPL-2.0
// offline: shared by the verbs that work on a node's data directory while the node is down.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/verb.hpp"
#include "storage/disk/disk.hpp"
#include "storage/inspection.hpp"

namespace raftbus::cli {

// A node runs as its own user, but root often repairs its directory, and the node could not open
// the files that root creates there.
//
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

enum class Access { read, write };

// No node starts on the directory until the Disk is destroyed. Throws Failure if the directory does
// not exist or is in use.
std::unique_ptr<Disk> open_existing(const std::string& directory, Access access);
// Throws Failure with the step `next` if this is the --data-dir of a member of `raftbus etcd`.
void refuse_member_directory(const std::string& directory, const std::string& next);
// Reads everything, and shows progress. Throws Failure if the directory is not a node's.
Inspection inspect_directory(const Session& session, Disk& disk, const std::string& directory);
void print_inspection(const Output& output, const std::string& directory, const Inspection& found);
// "[n1, n2, n3], by entry 12"
std::string members_text(const Inspection& found);

// "seg-0000000000000001, offset 4096: …"
std::string damage_line(const Damage& damage);

}  // namespace raftbus::cli
