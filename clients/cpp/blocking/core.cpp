// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/core.hpp"

#include <map>

#include "base/program/interrupt.hpp"

namespace raftbus::blocking {
namespace {

using namespace std::chrono_literals;

constexpr Duration kNamePatience = 1s;
constexpr Duration kAskNameAgain = 10s;  // after a failed lookup
constexpr Duration kTurnMax = 100ms;     // a signal just before a wait is noticed only after it

// A name is looked up once, and again after a while if it was unknown. So `top` and the shell go on
// when a name server stops.
Resolved resolve_once(const std::string& host) {
    struct KnownName {
        Resolved resolved;
        Moment asked;
    };
    thread_local std::map<std::string, KnownName> known;
    const auto [found, fresh] = known.try_emplace(host);
    KnownName& name = found->second;
    if (fresh || (name.resolved.addresses.empty() && steady_now() - name.asked > kAskNameAgain))
        name = {resolve_within(host, kNamePatience), steady_now()};
    return name.resolved;
}

}  // namespace

core::LinkRules link_rules(const Client& like) {
    return {
        .context = like.context(), .key = like.key(), .standing = false, .resolve = resolve_once};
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
