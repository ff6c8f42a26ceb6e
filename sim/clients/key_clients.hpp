// SPDX-License-Identifier: MPL-2.0
// key_clients: an admin that keeps adding, narrowing, rotating and revoking names, and clients that
// keep trying those names at all nodes, with new keys and old ones.
//
// Owns: their requests, and the judgement of each answer by the RoleModel: nothing is done or shown
// outside a role, and nothing inside it is refused. They wait for no answer, and repeat nothing.
#pragma once

#include <deque>

#include "base/random.hpp"
#include "base/value.hpp"
#include "sim/checkers/role_model.hpp"
#include "sim/cluster.hpp"

namespace raftbus::sim {

class KeyClients {
public:
    KeyClients(Cluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

    static constexpr std::string_view kPrefix = "named/";  // of their keys and routes
    static bool own(std::string_view key_or_route) { return key_or_route.starts_with(kPrefix); }
    // A made-up public key. The admin's is number 0.
    static std::string key(std::uint64_t number);

    void start() { tick(); }
    void stop() { stopped_ = true; }
    // A reply, or a message of a watch. Throws RuleBroken.
    void on_reply(const Value& reply);

private:
    struct Name {
        std::string key, old_key;
        std::uint64_t session = 0, seq = 0;
    };
    struct Asked {
        std::string op;
        std::size_t name = 0;
        RoleModel::Use use;
        bool forbidden = false;  // to every app
        LogIndex known;          // every change up to here has to count for it
    };

    void tick();
    void change_keys();
    void try_a_name();
    Value::Map draw_read(Asked& asked);
    Value::Map draw_write(Asked& asked);
    void send(const std::string& key, const Value::Map& request);
    std::size_t some_name();
    std::string some_area();
    LogIndex committed_a_while_ago();

    Cluster& cluster_;
    Random random_;
    RoleModel model_;
    std::vector<Name> names_;
    std::vector<Asked> asked_;  // by id
    std::deque<std::pair<Moment, LogIndex>> commits_;
    std::uint64_t keys_made_ = 0;
    bool stopped_ = false;
};

}  // namespace raftbus::sim
