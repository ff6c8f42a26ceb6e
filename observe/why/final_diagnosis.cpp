// SPDX-License-Identifier: MPL-2.0
#include "observe/why/final_diagnosis.hpp"

#include <algorithm>
#include <thread>

#include "base/os/clock.hpp"

namespace raftbus::observe {
namespace {

using namespace std::chrono_literals;

constexpr Duration kRefreshPatience = 1s;
constexpr Duration kServiceWatchedFor = 1s;

// One round of heartbeats shows that an idle cluster is fast. A slow round is repeated.
bool needs_heartbeats(const Diagnosis& diagnosis, const Looks& looks) {
    const Service& service = diagnosis.service;
    const NodeLook* leader = looks.back().leader();
    return service.is_known && service.is_idle() && diagnosis.state != "down" && leader &&
           looks.back().at - looks.front().at >= kServiceWatchedFor / 4 &&
           (count_of(service.heartbeats) == 0 || service.is_slow_throughout());
}

void refresh_statuses(blocking::Client& client, Look& look) {
    std::vector<std::string> endpoints;
    for (const NodeLook& node : look.nodes)
        if (node.status) endpoints.push_back(node.client);
    for (blocking::Answer& answer :
         client.ask_each(endpoints, client::Status{}, kRefreshPatience)) {
        for (NodeLook& node : look.nodes) {
            if (!node.status || node.client != answer.endpoint) continue;
            if (answer.reply && answer.reply->ok()) {
                node.status = answer.reply->body;
                node.reason.clear();
            } else if (node.reason.empty()) {
                node.status.reset();
                node.reason = "no answer";
            }
        }
    }
}

void refresh_figures(const blocking::Client& client, Look& look) {
    std::vector<blocking::NodeView> measured;
    for (const NodeLook& node : look.nodes)
        if (!node.figures.empty()) measured.push_back(static_cast<const blocking::NodeView&>(node));
    const auto answers =
        ask_nodes(client, measured, question_for_vitals(/*probes=*/true, /*hides_keys=*/false),
                  kRefreshPatience);
    for (NodeLook& node : look.nodes) {
        if (!answers.contains(node.node)) continue;
        node.set_vitals(answers.at(node.node));
        if (!node.reason.empty() && !node.vitals.value["status"].empty())
            node.status = node.vitals.value["status"];
    }
}

}  // namespace

Diagnosis final_diagnosis(blocking::Client& client, Looks looks, Watch watch) {
    const Duration end = looks.back().at + (watch == Watch::service ? kServiceWatchedFor : 0s);
    for (Duration pause = 50ms;; pause = std::min<Duration>(2 * pause, 250ms)) {
        Diagnosis diagnosis = diagnose(looks);
        if (!diagnosis.provisional && looks.back().at >= end) return diagnosis;
        if (watch == Watch::service && needs_heartbeats(diagnosis, looks))
            client.ask_each({looks.back().leader()->client}, client::Heartbeat{}, kRefreshPatience);
        std::this_thread::sleep_for(pause);
        Look look = looks.back();
        look.at = steady_now().time_since_epoch();
        refresh_statuses(client, look);
        refresh_figures(client, look);
        looks.add(std::move(look));
    }
}

}  // namespace raftbus::observe
