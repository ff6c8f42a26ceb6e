// SPDX-License-Identifier: MPL-2.0
// startup: prepares the cluster for the etcd port, while the translator holds the first calls back.
//
// It changes settings only in a new cluster, and only those that nobody has chosen. For any other
// cluster, it reports the command that is missing. The calls are held back for a few seconds at
// most.
#pragma once

#include "etcd/translator/translator.hpp"

namespace raftbus::etcd {

struct StartupOptions {
    bool new_node = false;  // The node has started with an empty log.
    // The node's own options choose these limits, so the cluster's settings must not override them.
    bool keeps_history = false, keeps_value_limit = false;
};

class Startup {
public:
    using Report = std::function<void(const std::string& text)>;

    // The translator must outlive this object.
    Startup(Translator& translator, const StartupOptions& options, Report inform, Report warn);
    Startup(Startup&&) = delete;

private:
    void poll(Duration delay);
    void on_status(const ValueView& status);
    bool configure(const ValueView& status);
    bool advise(const ValueView& status);

    Translator& translator_;
    StartupOptions options_;
    const Report inform_, warn_;
    const Moment begun_;
    std::size_t changing_ = 0;              // This many CONFIG requests are in flight.
    std::optional<std::uint64_t> log_end_;  // The end of the log when a leader was first known.
};

}  // namespace raftbus::etcd
