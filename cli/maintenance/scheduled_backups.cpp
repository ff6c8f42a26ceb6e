// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/scheduled_backups.hpp"

#include <algorithm>

#include "clients/cpp/blocking/survey.hpp"

namespace raftbus::cli {

void renew_scheduled_backups(Session& session) try {
    blocking::Client& client = *session.client;
    std::vector<std::string> endpoints;
    for (const blocking::NodeView& node : blocking::survey(client, std::chrono::seconds(1)))
        if (node.status) endpoints.push_back(node.client);
    const client::Backup request{.schedule = true};
    const auto is_denied = [](const blocking::Answer& answer) {
        return answer.reply && answer.reply->error() == ErrorCode::unauthorized;
    };
    if (std::ranges::any_of(client.ask_each(endpoints, request, client.timeout()), is_denied))
        session.output.note(
            "this user may not start backups, so a scheduled backup has the new keys only after "
            "its "
            "usual interval");
} catch (const Failure& failure) {
    if (failure.exit == Exit::interrupted) throw;
    session.output.note(std::string("no scheduled backup was started: ") + failure.what());
}

}  // namespace raftbus::cli
