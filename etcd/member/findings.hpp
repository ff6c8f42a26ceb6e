// SPDX-License-Identifier: MPL-2.0
// findings: prints the report of `raftbus etcd --check`, and keeps its first objection.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <ostream>
#include <string_view>

#include "base/program/failure.hpp"

namespace raftbus::etcd::member {

class Findings {
public:
    explicit Findings(std::ostream& out) : out_(out) {}

    void print(std::string_view topic, std::string_view text) {
        out_ << fmt::format("{:<13}{}\n", topic, text) << std::flush;
    }
    void warn(const Failure& failure) { print("warning", failure.text("; ")); }
    void object(const Failure& failure) {
        print("refused", failure.text("; "));
        if (!obstacle_)
            obstacle_.emplace(Exit::refused,
                              fmt::format("the switch would fail: {}", failure.what()),
                              failure.next);
    }
    void throw_first_objection() const {
        if (obstacle_) throw Failure(*obstacle_);
    }

private:
    std::ostream& out_;
    std::optional<Failure> obstacle_;
};

}  // namespace raftbus::etcd::member
