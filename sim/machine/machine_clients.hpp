// SPDX-License-Identifier: MPL-2.0
// machine_clients: clients that send the user's random commands and queries, and compare each reply
// with that of the reference machine.
//
// Owns: those clients and the reference. Must not know: faults, the other clients.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/value.hpp"
#include "sim/cluster.hpp"
#include "sim/machine/machine_reference.hpp"

namespace raftbus::sim {

// Each client has one request under way, and repeats it at other nodes until it is answered. A
// reply is linearizable if it is the reference's reply at its index, and if that index is not older
// than what was committed when the request began.
class MachineClients {
public:
    // The cluster must outlive the clients, and its nodes must have a machine. `lost` is the number
    // of replies in a million that the clients do not receive.
    MachineClients(Cluster& cluster, std::size_t count, std::uint64_t seed, std::uint32_t lost);
    MachineClients(MachineClients&&) = delete;
    ~MachineClients();

    void start();
    // No client begins another request, and none repeats one.
    void stop() { stopped_ = true; }

    static bool own(const SharedBytes& route) { return route.view().starts_with("machine-"); }
    void on_reply(const ClientFrame& frame);

    std::size_t executed() const { return reference_.executed(); }

private:
    enum class Op : std::uint8_t { session, apply, query };
    struct Client {
        std::uint64_t session = 0, seq = 0;
        Op op = Op::session;
        std::string request = {};  // The command or the question.
        LogIndex begun_at = {};    // The last committed entry when the request began.
        std::uint64_t attempt = 0;
        // The right answers to the query, each under the index from which it holds.
        std::map<std::uint64_t, MachineReply> answers = {};
    };

    void on_executed(std::uint64_t index);
    void after(std::size_t number, Duration wait, void (MachineClients::*step)(std::size_t));
    void begin(std::size_t number);
    void send(std::size_t number);
    void check(const Client& client, const Value& reply) const;

    Cluster& cluster_;
    Random random_;
    const std::uint32_t lost_;
    std::vector<Client> clients_;
    MachineReference reference_;
    bool stopped_ = false;
};

}  // namespace raftbus::sim
