// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/backup_fetch.hpp"

#include <fmt/format.h>

#include "base/program/progress.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"
#include "node/http/trouble.hpp"

namespace raftbus::cli {
namespace {

// A node that has just answered a linearizable read has applied every acknowledged write. Nullopt:
// the user accepts a local backup.
std::optional<std::string> current_node(Session& session) {
    if (session.options.text("consistency") == "local") return std::nullopt;
    try {
        return blocking::succeeded(session.client->call(client::Scan{.keys = client::Range{"", ""}},
                                                        blocking::Effect::reads))
            .endpoint;
    } catch (const Failure& failure) {
        if (failure.exit != Exit::not_executed && failure.exit != Exit::unknown) throw;
        throw Failure(Exit::not_executed,
                      fmt::format("no quorum has confirmed a read: {}", failure.what()),
                      "nothing was written; --consistency local copies one node's state, which may "
                      "lack acknowledged writes");
    }
}

std::string furthest_node(blocking::Client& client) {
    std::optional<blocking::Reply> best;
    for (blocking::Answer& answer :
         client.ask_each(client.endpoints(), client::Status{}, client.timeout())) {
        if (!answer.reply || !answer.reply->ok()) continue;
        const Value& status = answer.reply->body;
        if (const node::NodeHealth health(status); health.damaged || health.diverged) continue;
        if (!best || status[Field::applied].number() > best->body[Field::applied].number())
            best = std::move(answer.reply);
    }
    return best ? best->endpoint
                : blocking::succeeded(client.call(client::Status{}, blocking::Effect::reads))
                      .endpoint;
}

// Without a quorum a node cannot confirm that a key is still valid, and would let the request wait.
// This asks for a backup that does not exist, which the node refuses at once if it serves the key.
void expect_key_served(blocking::Client& node) {
    if (!node.key()) return;
    const char* next =
        "without a quorum, run the command on the node's host, with --endpoints "
        "set to the socket of the node's --plain-client";
    try {
        const blocking::Reply reply = node.call(
            client::Backup{.backup = kIndexEnd - 1, .local = true}, blocking::Effect::reads);
        if (reply.error() != ErrorCode::bad_request) blocking::succeeded(reply);
    } catch (const Failure& failure) {
        if (failure.exit != Exit::not_executed && failure.exit != Exit::unknown) throw;
        throw Failure(failure.exit, failure.what(), next);
    }
}

void warn_of_local(const Output& output, const node::BackupHead& head, const Value& status) {
    output.note("warning: " + node::local_warning(head));
    if (const std::uint64_t last = status[Field::last].number(); last > head.revision)
        output.note(
            fmt::format("the node's log continues to revision {}, but it cannot tell whether those "
                        "entries were "
                        "committed; raftbus recover keeps them",
                        last));
}

}  // namespace

const OptionSpec kBackupConsistency{
    .name = "consistency",
    .value = "LEVEL",
    .help =
        "linearizable (default): fail without a quorum; local: read one node's state, which may "
        "be stale",
    .choices = "linearizable|local"};

void fetch_backup(Session& session, const std::function<void(const node::BackupHead&)>& begin,
                  const std::function<void(std::string_view)>& add) {
    blocking::Client& cluster = *session.client;
    const std::optional<std::string> current = current_node(session);
    const std::string endpoint = current ? *current : furthest_node(cluster);
    blocking::Client node({endpoint}, cluster.timeout(), cluster.key());
    const Value status = node.ask(client::Status{});
    if (!current) expect_key_served(node);
    client::Backup request{.local = !current};
    blocking::Client patient(
        {endpoint}, std::max(cluster.timeout(), node::backup_begin_timeout(status)), cluster.key());
    Value piece = patient.ask(request, blocking::Effect::writes);
    request.backup = piece[Field::backup].number();
    const node::BackupHead head = node::head_of(piece, status, !current);
    if (head.local) warn_of_local(session.output, head, status);
    begin(head);
    Progress progress(session.output);
    for (std::uint64_t at = 0;;) {
        const std::string_view bytes = node::checked_bytes(piece, at, head.size);
        add(bytes);
        at += bytes.size();
        progress.bytes("reading", at, head.size);
        if (at >= head.size) return;
        request.offset = at;
        const blocking::Reply next = node.call(request, blocking::Effect::reads);
        if (next.error() == ErrorCode::bad_request)
            throw Failure(Exit::not_executed,
                          fmt::format("the node at {} no longer has the backup: it was restarted, "
                                      "or the backup was not read for too long",
                                      short_form(endpoint)),
                          "try again");
        piece = blocking::succeeded(next).body;
    }
}

}  // namespace raftbus::cli
