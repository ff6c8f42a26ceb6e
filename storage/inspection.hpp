// SPDX-License-Identifier: MPL-2.0
// inspection: examines the data directory of a node that does not run.
//
// Owns: what is examined: the identity, every segment of the log, every block and record of the
// state, whether they belong together, and the leftovers of interrupted steps. Never changes a
// byte. Must not know: who asks, how the result is shown.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/disk.hpp"
#include "storage/kv/rocksdb/archive.hpp"
#include "storage/log/damage.hpp"
#include "storage/log/identity.hpp"
#include "storage/log/log.hpp"

namespace raftbus {

struct Inspection {
    std::optional<Identity> identity;  // nullopt if it is missing or damaged
    std::size_t segments = 0;          // of the log
    std::uint64_t log_bytes = 0;
    std::optional<RecoveredLog> log;  // nullopt if a node would refuse it
    bool has_state = false;
    bool installed = false;  // from a snapshot; the log may not have been restarted after it
    std::uint64_t state_bytes = 0;
    std::optional<KvProgress> state;  // nullopt if it is missing or cannot be opened
    ArchiveCounts counts;             // of the state, as far as it could be read
    // Unless they are in the history, these keep the node from starting, or stop it later.
    std::vector<Damage> damages;
    std::vector<Damage> harmless;  // the next start cleans these up
    // The error message if a newer release wrote the data. `damages` then proves nothing.
    std::optional<std::string> newer_format;

    bool empty() const { return !identity && segments == 0 && !has_state; }
    bool sound() const { return damages.empty() && !newer_format; }
    // Returns true if nothing but the history is damaged. A node serves such a directory.
    bool keys_intact() const {
        return !newer_format && std::ranges::all_of(damages, &Damage::in_history);
    }
    // The configuration that a start would use; nullopt if it would use the identity's members.
    std::optional<Configuration> configuration() const;
};

// `what` is "log" or "state"; `done` of `all` bytes have been read.
using InspectionProgress =
    std::function<void(std::string_view what, std::uint64_t done, std::uint64_t all)>;

// `disk` is the directory's, and is only read. Throws DiskFailed if a file cannot be read at
// all.
Inspection inspect(Disk& disk, const std::string& directory, const InspectionProgress& progress);

// The path of the state in a node's data directory.
std::string state_path(const std::string& directory);

}  // namespace raftbus
