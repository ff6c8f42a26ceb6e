// SPDX-License-Identifier: MPL-2.0
// dumps: reads what `raftbus export` and the tools of other stores write
// (docs/start/import.md).
//
// Owns: those formats. Each function reads its input once, to the end, and holds one key at a time.
// It throws Failure{refused}, which says where the input is wrong, and what to do. Must not know:
// the cluster.
#pragma once

#include <cstdint>
#include <string>

#include "base/program/input/input.hpp"
#include "base/program/output.hpp"
#include "cli/migrate/intake.hpp"

namespace raftbus::cli::moving {

// JSON objects, one after another or in an array. Returns their number.
std::uint64_t read_export(Input dump, Intake& intake);
// `etcdctl get --write-out json`, or the reply of etcd's gRPC gateway.
void read_etcd_dump(Input dump, Intake& intake);
// Such a dump, a snapshot, or the database or data directory of a stopped etcd. "-" is stdin.
void read_etcd(const std::string& path, Intake& intake, const Output& output);
// `consul kv export`.
void read_consul(Input dump, Intake& intake);
// launch/zookeeper_dump.py.
void read_zookeeper(Input dump, Intake& intake);
// An RDB file. Takes the strings of one database, by default the first.
void read_redis(Input dump, std::optional<std::uint64_t> database, Intake& intake);

}  // namespace raftbus::cli::moving
