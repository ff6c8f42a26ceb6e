// SPDX-License-Identifier: MPL-2.0
#include "node/test_hooks.hpp"

#ifndef RAFTBUS_TEST_HOOKS

namespace raftbus::node {

Versions spoken_versions(spdlog::logger&) {
    return kVersions;
}

std::unique_ptr<KvState> with_faults(std::unique_ptr<KvState> state, spdlog::logger&) {
    return state;
}

}  // namespace raftbus::node

#else

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/os/strand.hpp"
#include "base/os/this_process.hpp"
#include "base/program/failure.hpp"
#include "base/program/options.hpp"
#include "storage/kv/forgetful.hpp"

namespace raftbus::node {
namespace {

// The volatile frame keeps the compiler from making a loop of it.
bool overflow_stack(const volatile char* outer) {
    const volatile char frame[256] = {*outer};
    return frame[1] != 0 || (overflow_stack(frame) && frame[2] != 0);
}

}  // namespace

// strace shows these calls, so a test sees which other calls such a strand makes.
[[gnu::constructor]] static void mark_nonblocking_turns() {
    if (!environment_variable("RAFTBUS_MARK_TURNS")) return;
    Strand::on_nonblocking_turns = [](bool begin) {
        ::access(begin ? "/proc/turns-begin" : "/proc/turns-end", F_OK);
    };
}

Versions spoken_versions(spdlog::logger& log) {
    const std::string fake = environment_variable("RAFTBUS_FAKE_VERSIONS").value_or("");
    if (fake.empty()) return kVersions;
    const std::size_t dots = std::min(fake.find(".."), fake.size());
    const auto oldest = number_from(fake.substr(0, dots));
    const auto newest = dots == fake.size() ? oldest : number_from(fake.substr(dots + 2));
    constexpr std::uint64_t kMost = 1'000;
    if (!oldest || !newest || *oldest == 0 || *oldest > *newest || *newest > kMost)
        throw Failure(Exit::refused, fmt::format("RAFTBUS_FAKE_VERSIONS={} is not a range", fake),
                      "use RAFTBUS_FAKE_VERSIONS=15..16, or unset it");
    const Versions versions{static_cast<std::uint32_t>(*oldest),
                            static_cast<std::uint32_t>(*newest)};
    log.warn("RAFTBUS_FAKE_VERSIONS: this node pretends to speak version {}", to_text(versions));
    return versions;
}

std::unique_ptr<KvState> with_faults(std::unique_ptr<KvState> state, spdlog::logger& log) {
    constexpr std::string_view kForget = "forget-writes@";
    const std::string fault = environment_variable("RAFTBUS_FAULT").value_or("");
    if (fault.empty()) return state;
    if (fault == "overflow-stack")  // at the first write
        return std::make_unique<KvForgetful>(std::move(state),
                                             [](const Batch&) { return overflow_stack(""); });
    const auto index =
        fault.starts_with(kForget) ? number_from(fault.substr(kForget.size())) : std::nullopt;
    if (!index)
        throw Failure(Exit::refused, fmt::format("RAFTBUS_FAULT={} is not a fault", fault),
                      "use RAFTBUS_FAULT=forget-writes@INDEX or overflow-stack, or unset it");
    log.warn("RAFTBUS_FAULT: the first writes from index {} on will be forgotten here", *index);
    return std::make_unique<KvForgetful>(
        std::move(state), [from = LogIndex(*index), done = false](const Batch& batch) mutable {
            return !done && (done = batch.header.last() >= from);
        });
}

}  // namespace raftbus::node

#endif
