// SPDX-License-Identifier: MPL-2.0
// port_startup: prepares the cluster for the etcd port of `raftbus node`.
//
// It changes settings only in a new cluster, and only those that nobody has chosen. For any other
// cluster, it reports the command that is missing. The calls are held back for a few seconds at
// most.
#pragma once

#include "etcd/translator/startup.hpp"

namespace raftbus::etcd {

struct StartupOptions {
    bool new_node = false;  // The node has started with an empty log.
    // The node's own options choose these limits, so the cluster's settings must not override them.
    bool keeps_history = false, keeps_value_limit = false;
};

class PortStartup final : public Startup {
public:
    PortStartup(Translator& translator, const StartupOptions& options, Report inform, Report warn);

private:
    Verdict examine(const ValueView& status) override;
    bool configure(const ValueView& status);
    bool advise(const ValueView& status);

    StartupOptions options_;
    const Report inform_, warn_;
};

}  // namespace raftbus::etcd
