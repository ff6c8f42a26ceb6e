// SPDX-License-Identifier: MPL-2.0
// dumps: reads what `raftbus export` and the tools of other stores write
// (docs/start/migrate/import.md).
//
// Owns: those formats. Each function reads its input once, to the end, and holds one key at a time.
// It throws Failure{refused}, which says where the input is wrong, and what to do. Must not know:
// the cluster.
#pragma once

#include <cstdint>
#include <istream>
#include <string>

#include "cli/moving/intake.hpp"

namespace raftbus::cli::moving {

struct Dump {
    std::istream& in;
    std::string name;  // for messages
};

// JSON lines. Returns their number.
std::uint64_t read_export(const Dump& dump, Intake& intake);
// `etcdctl get --write-out json`.
void read_etcd(const Dump& dump, Intake& intake);
// launch/zookeeper_dump.py.
void read_zookeeper(const Dump& dump, Intake& intake);
// An RDB file. Takes the strings of one database.
void read_redis(const Dump& dump, std::uint64_t database, Intake& intake);

}  // namespace raftbus::cli::moving
