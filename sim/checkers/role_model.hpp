// SPDX-License-Identifier: MPL-2.0
// role_model: what each name was allowed to do at each index, told from the committed log.
//
// A second, small reading of docs/operations/security.md, which shares no rule with the keyring. It
// knows only what KeyClients uses: apps whose prefixes are whole areas, and rotations without a
// grace time.
#pragma once

#include <map>
#include <set>

#include "messages/auth/keyring.hpp"
#include "sim/checkers/cluster_rules.hpp"

namespace raftbus::sim {

class RoleModel {
public:
    struct Use {
        std::string name, key;
        std::set<std::string> reads = {}, writes = {};  // areas
    };

    // Takes what was committed since the last call.
    void follow(const std::vector<Committed>& log);
    // True if at some index from `first` to `last` the use was permitted, or was not.
    bool was(bool permitted, const Use& use, LogIndex first, LogIndex last) const;

private:
    struct Rights {
        std::string key;  // empty: the name does not exist yet
        std::set<std::string> reads, writes;
        bool ended = false;
    };
    void change(const auth::KeyChange& change, LogIndex index);

    std::map<std::string, std::map<LogIndex, Rights>> names_;  // from each index on
    std::size_t followed_ = 0;
};

}  // namespace raftbus::sim
