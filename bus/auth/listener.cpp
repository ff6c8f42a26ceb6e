// SPDX-License-Identifier: MPL-2.0
#include "bus/auth/listener.hpp"

#include <algorithm>

namespace raftbus {

Status Listener::bind(const std::string& endpoint, std::string secret, bool insecure) {
    secret_ = std::move(secret);
    const auto plan = plan_bind(endpoint, role_, insecure || !secret_.empty());
    if (!plan) return plan.error();
    warnings_ = plan->warnings;
    listen_with(socket_, secret_);
    for (std::string numeric : plan->endpoints) {
        if (numeric.ends_with(":*") && !endpoints_.empty())  // All addresses share one port.
            numeric.replace(numeric.size() - 1, 1, std::to_string(*port_of(endpoints_.front())));
        const auto bound = bind_endpoint(socket_, numeric, role_);
        if (!bound) return bound.error();
        endpoints_.push_back(*bound);
    }
    return Done{};
}

const std::string& Listener::endpoint() const {
    static const std::string none;
    return endpoints_.empty() ? none : endpoints_.front();
}

bool Listener::close() {
    const bool was_open = closed_.size() < endpoints_.size();
    for (const std::string& numeric : endpoints_)
        if (!std::ranges::contains(closed_, numeric)) socket_.unbind(numeric);
    closed_ = endpoints_;
    return was_open;
}

void Listener::restart(std::string secret) {
    CHECK(!secret.empty(), "an encrypted port never becomes plain");
    secret_ = std::move(secret);
    close();
}

// An address that the machine has lost in the meantime does not keep the others closed.
Status Listener::resume() {
    Status result = Done{};
    if (!closed_.empty()) listen_with(socket_, secret_);
    for (const std::string& numeric : std::exchange(closed_, {})) {
        // libzmq reports a failed bind as a closed port, which would reset the PortLimit.
        Status bound = check_bindable(numeric, role_);
        if (bound)
            if (const auto done = bind_endpoint(socket_, numeric, role_); !done)
                bound = done.error();
        if (bound) continue;
        closed_.push_back(numeric);
        result = bound;
    }
    return result;
}

}  // namespace raftbus
