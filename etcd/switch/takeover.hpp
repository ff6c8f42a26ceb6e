// SPDX-License-Identifier: MPL-2.0
// takeover: converts the data directory of a stopped etcd into that of a node (design.md).
//
// The conversion works in a directory beside the node's. Only install() changes anything else, and
// etcd cannot start while a TakeOver exists. Errors throw Failure{refused}. Must not know: etcd's
// flags, and how the members reach each other.
#pragma once

#include <memory>
#include <string>

#include "etcd/switch/converted_state.hpp"
#include "etcd/switch/etcd_directory.hpp"
#include "etcd/switch/state_report.hpp"
#include "node/config/options.hpp"
#include "storage/log/identity.hpp"

namespace spdlog {
class logger;
}

namespace raftbus::etcd::takeover {

struct Conversion {
    StateReport report;
    ConvertedState state;
};

// Reads all of etcd's files, and creates the state in `scratch`/state. This is the part of a
// take-over that a rehearsal runs too. Throws Failure{refused} and DiskFailed.
Conversion convert_etcd_data(const EtcdDirectory& directory, EtcdDatabase& database,
                             const std::string& scratch,
                             const EtcdDatabase::OnProgress& on_progress);

class TakeOver {
public:
    // The directory's content is etcd_data. The last two arguments must outlive this object.
    TakeOver(EtcdDirectory directory, const node::NodeSettings& settings, spdlog::logger& log);
    TakeOver(TakeOver&&) = delete;
    // Removes an unfinished conversion.
    ~TakeOver();

    const StateReport& convert();

    // One of these two methods follows convert(). It creates the node's directory atomically, and
    // creates the guard file. The first keeps the converted state. The second leaves the node
    // empty, so that the leader sends it a snapshot; `identity` lists the node as a learner, which
    // never leads.
    void install(const MemberOrigin& origin);
    void install_empty(Identity identity, const MemberOrigin& origin);

private:
    void save(Identity& identity);
    void finish(const MemberOrigin& origin);

    const EtcdDirectory directory_;
    const std::string unfinished_;
    const node::NodeSettings& settings_;
    spdlog::logger& log_;
    EtcdDatabase database_;
    std::unique_ptr<Disk> disk_;  // It is `unfinished_`, from convert() until the installation.
    Conversion conversion_;
};

}  // namespace raftbus::etcd::takeover
