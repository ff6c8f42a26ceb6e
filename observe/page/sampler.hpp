// SPDX-License-Identifier: MPL-2.0
// sampler: keeps the trends of a secured node, which has no credential to ask the other nodes.
//
// Owns: a thread that measures the node every ten seconds. Must not know: how the node is measured.
#pragma once

#include <functional>
#include <thread>

#include "observe/page/trends.hpp"

namespace raftbus::observe::page {

class Sampler {
public:
    explicit Sampler(std::function<NodeLook()> measure);

    const Trends& trends() const { return trends_; }

private:
    Trends trends_;
    std::jthread thread_;
};

}  // namespace raftbus::observe::page
