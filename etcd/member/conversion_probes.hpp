// SPDX-License-Identifier: MPL-2.0
// conversion_probes: answers liveness probes while a member converts etcd's data and waits for the
// other members, so that a supervisor does not restart a long conversion.
//
// Invariant: readiness probes fail, and every other client loses its connection without a response,
// so that it tries another member. The object must be destroyed before the etcd port opens.
#pragma once

#include <optional>

#include "base/net/server.hpp"
#include "base/os/wakeup.hpp"
#include "etcd/member/member_settings.hpp"

namespace raftbus::etcd::member {

class ConversionProbes final : private net::Service {
public:
    // Serves the URLs on which the member will answer probes. Throws Failure.
    explicit ConversionProbes(const EtcdMemberSettings& member);

private:
    std::unique_ptr<net::Session> open_session(const net::Stream& stream, std::string_view greeting,
                                               std::function<void()> on_output) override;
    int wake_descriptor() const override { return never_woken_.fd(); }
    void on_woken() override {}
    void on_reload(const Result<bool>& /*reloaded*/) override {}

    Wakeup never_woken_{[] {}};
    std::optional<net::TlsContext> tls_;
    net::Server sockets_;  // Its thread uses the other members, so it comes last.
};

}  // namespace raftbus::etcd::member
