// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/core.hpp"

#include "base/program/interrupt.hpp"

namespace raftbus::blocking {
namespace {

using namespace std::chrono_literals;

constexpr Duration kTurnMax = 100ms;  // a signal just before a wait is noticed only after it

}  // namespace

core::LinkRules link_rules(auth::ClientKey key, SharedContext context) {
    // All clients share the answers, so `top` goes on when a name server stops.
    static const auto names = std::make_shared<core::KnownNames>();
    return {
        .context = std::move(context), .key = std::move(key), .standing = false, .names = names};
}

void Core::throw_unreachable() {
    const core::Trouble trouble = nodes.trouble();
    throw_no_node(trouble.reason, trouble.about_keys);
}

void Client::Fate::note(const Outcome<core::Reply>& outcome) {
    body = body_of(outcome);
    if (outcome) return;
    code = outcome.failure().code;
    why = outcome.failure().message;
    doubtful = outcome.failure().executed == Executed::unknown;
}

void turn(core::Loop& loop, Duration at_most, const char* interrupted) {
    throw_if_interrupted(interrupted);
    loop.turn(std::min(at_most, kTurnMax));
}

Value body_of(const Outcome<core::Reply>& outcome) {
    return outcome ? outcome->whole() : outcome.failure().reply;
}

}  // namespace raftbus::blocking
