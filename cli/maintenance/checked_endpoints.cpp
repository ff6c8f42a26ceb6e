// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/checked_endpoints.hpp"

#include <algorithm>
#include <chrono>

#include "clients/cpp/blocking/survey.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "node/http/trouble.hpp"

namespace raftbus::cli {

std::vector<std::string> checked_endpoints(const blocking::Client& client,
                                           const Options& options) try {
    const std::vector<std::string>& listed = client.endpoints();
    const Setting* given = options.find("endpoints");
    if (listed.size() == 1 || (given != nullptr && given->where.starts_with('-'))) return listed;

    const auto patience =
        std::min<std::chrono::microseconds>(client.timeout(), std::chrono::seconds(1));
    blocking::Client probe(listed, patience, client.key(), client.context());
    const auto current = std::ranges::count_if(
        probe.ask_each(listed, client::Status{}, patience), [](const blocking::Answer& answer) {
            return answer.reply && answer.reply->ok() &&
                   !node::NodeHealth(answer.reply->body).removed;
        });
    if (current == 0 || current == std::ssize(listed)) return listed;

    std::string mixture;
    const std::vector<blocking::NodeView> views = blocking::survey(probe, patience, &mixture);
    if (!mixture.empty()) return listed;
    std::vector<std::string> members;
    for (const blocking::NodeView& view : views) {
        if (view.kind.empty()) continue;
        if (!view.status && (given != nullptr || !is_connectable(view.client))) return listed;
        members.push_back(view.client);
    }
    const std::size_t expected = given != nullptr ? listed.size() : 1;
    return members.size() >= expected ? members : listed;
} catch (const Failure& failure) {
    if (failure.exit == Exit::interrupted) throw;
    return client.endpoints();  // The check reports why they fail, with its own exit codes.
}

}  // namespace raftbus::cli
