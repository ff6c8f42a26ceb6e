// SPDX-License-Identifier: MPL-2.0
#include "observe/why/final_diagnosis.hpp"

#include <algorithm>
#include <thread>

#include "base/os/clock.hpp"

namespace raftbus::observe {
namespace {

using namespace std::chrono_literals;

constexpr Duration kRefreshPatience = 1s;

void refresh_statuses(blocking::Client& client, Look& look) {
    std::vector<std::string> endpoints;
    for (const NodeLook& node : look.nodes)
        if (node.status && node.reason.empty()) endpoints.push_back(node.client);
    for (blocking::Answer& answer :
         client.ask_each(endpoints, client::Status{}, kRefreshPatience)) {
        for (NodeLook& node : look.nodes) {
            if (!node.status || node.client != answer.endpoint) continue;
            if (answer.reply && answer.reply->ok()) {
                node.status = answer.reply->body;
            } else {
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
    const auto answers = ask_nodes(client, measured, {{"ask", "vitals"}}, kRefreshPatience);
    for (NodeLook& node : look.nodes) {
        if (!answers.contains(node.node)) continue;
        node.vitals = answers.at(node.node);
        node.figures = Figures(node.vitals.value["metrics"].text());
        if (!node.reason.empty() && !node.vitals.value["status"].empty())
            node.status = node.vitals.value["status"];
    }
}

}  // namespace

Diagnosis final_diagnosis(blocking::Client& client, Looks looks) {
    for (Duration pause = 50ms;; pause = std::min<Duration>(2 * pause, 250ms)) {
        if (Diagnosis diagnosis = diagnose(looks); !diagnosis.provisional) return diagnosis;
        std::this_thread::sleep_for(pause);
        Look look = looks.back();
        look.at = steady_now().time_since_epoch();
        refresh_statuses(client, look);
        refresh_figures(client, look);
        looks.add(std::move(look));
    }
}

}  // namespace raftbus::observe
