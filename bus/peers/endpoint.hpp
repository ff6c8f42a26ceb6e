// SPDX-License-Identifier: MPL-2.0
// endpoint: binds sockets to endpoints, and tells from an endpoint's text its port and who can
// reach it.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>
#include <zmq.hpp>

#include "base/result.hpp"

namespace raftbus {

// The port of "tcp://host:port"; nullopt for "*", for other transports, and if it is not an
// endpoint.
std::optional<std::uint16_t> port_of(std::string_view endpoint);
// Whether only programs on this machine can reach it.
bool is_loopback(std::string_view endpoint);

// Ports that the kernel gives to outgoing connections, [first, last]; nullopt if it does not say.
std::optional<std::pair<std::uint16_t, std::uint16_t>> ephemeral_ports();

// How errors and warnings refer to a port, and who may use its Unix socket.
struct PortRole {
    std::string_view purpose;         // "peers"
    std::string_view option;          // sets the listen address: "--peer-bind"
    std::string_view scheme = "tcp";  // It begins a value of that option.
    // For an address that the machine lacks, the advice is to change that option, not to add it.
    bool suggests_own_option = false;
    std::optional<std::filesystem::perms> socket_mode = std::filesystem::perms(0660);
};
inline constexpr PortRole kPeersRole{"peers", "--peer-bind"};
inline constexpr PortRole kClientsRole{"clients", "--client-bind"};
inline constexpr PortRole kPlainClientsRole{"unauthenticated clients", "--plain-client"};
inline constexpr PortRole kTracesRole{"traces", "--trace-bind"};

struct BindPlan {
    std::vector<std::string> endpoints;  // without host names; never empty
    std::vector<std::string> warnings;   // why other machines may be unable to connect
};

// Selects where to listen for `endpoint`: a host name stands for all of its addresses that this
// machine has. Blocks while the name is resolved. Without `beyond_loopback`, the plan has only
// loopback addresses.
Result<BindPlan> plan_bind(const std::string& endpoint, PortRole role, bool beyond_loopback);

// Binds an endpoint of a BindPlan. Returns the endpoint as bound, with the actual port in place of
// "*".
Result<std::string> bind_endpoint(zmq::socket_t& socket, const std::string& endpoint,
                                  PortRole role);

// Fails if a bind would fail for a reason that can pass: the port is in use, the machine lacks the
// address, or the name does not resolve. Ignores all other faults.
Status check_bindable(const std::string& endpoint, PortRole role);

}  // namespace raftbus
