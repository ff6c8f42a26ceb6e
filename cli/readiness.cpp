// SPDX-License-Identifier: MPL-2.0
#include "cli/readiness.hpp"

#include <algorithm>
#include <thread>

#include "messages/duration.hpp"
#include "toolkit/interrupt.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

// A new cluster raises its version just after the first election, and rejects the requests of
// newer versions until then.
bool is_raising_version(const Value& status) {
    const Value::List& members = status["members"].list();
    return !members.empty() && std::ranges::all_of(members, [&](const Value& member) {
        const Value::List& versions = member["speaks"].list();
        return !versions.empty() && versions.back().number() > status["cluster_version"].number();
    });
}

bool ends_the_wait(const std::vector<Answer>& answers, Awaited awaited) {
    std::size_t responding = 0, ready = 0;
    for (const Answer& answer : answers) {
        if (answer.unauthorized || (answer.reply && answer.reply->error() == "UNAUTHORIZED"))
            return true;
        if (!answer.reply) continue;
        ++responding;
        const Value& status = answer.reply->body;
        if (status["leader"].number() != 0 && !is_raising_version(status)) ++ready;
    }
    return ready > 0 && ready == (awaited == Awaited::all_nodes ? answers.size() : responding);
}

}  // namespace

void wait_for_cluster(Client& client, const Output& output, Awaited awaited,
                      std::chrono::microseconds limit) {
    const auto deadline = std::chrono::steady_clock::now() + limit;
    for (bool first = true; std::chrono::steady_clock::now() < deadline; first = false) {
        if (ends_the_wait(client.ask_each(client.endpoints(), {{"op", "STATUS"}}, 1s), awaited))
            return;
        if (first && output.err_terminal)
            output.note("waiting up to " + in_words(limit) + " for the cluster to become ready");
        std::this_thread::sleep_for(100ms);
        throw_if_interrupted();
    }
    if (limit > 0s) output.note("the cluster did not become ready within " + in_words(limit));
}

}  // namespace raftbus::cli
