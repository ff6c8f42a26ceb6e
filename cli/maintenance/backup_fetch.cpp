// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/backup_fetch.hpp"

#include <fmt/format.h>

#include "base/program/progress.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"
#include "messages/raft/versions.hpp"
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

// The node from which a backup or a view is read.
struct SourceNode {
    explicit SourceNode(Session& session) : SourceNode(*session.client, current_node(session)) {}
    SourceNode(blocking::Client& cluster, const std::optional<std::string>& current)
        : local(!current),
          endpoint(current ? *current : furthest_node(cluster)),
          client({endpoint}, cluster.timeout(), cluster.key()),
          status(client.ask(client::Status{})),
          patient({endpoint}, std::max(cluster.timeout(), node::backup_begin_timeout(status)),
                  cluster.key()) {
        if (local) expect_key_served(client);
    }

    // Returns a piece after the first one.
    Value next_piece(const client::Backup& request, std::string_view what) {
        const blocking::Reply next = client.call(request, blocking::Effect::reads);
        if (next.error() == ErrorCode::bad_request)
            throw Failure(Exit::not_executed,
                          fmt::format("the node at {0} no longer has the {1}: it was restarted, or "
                                      "the {1} was not read for too long",
                                      short_form(endpoint), what),
                          "try again");
        return blocking::succeeded(next).body;
    }

    // The node closes the view later by itself, so a failure does not matter.
    void close_view(std::uint64_t view) {
        constexpr auto kWaitMax = std::chrono::seconds(1);
        client.ask_each({endpoint}, client::Backup{.local = true, .view = view, .close = true},
                        kWaitMax);
    }

    const bool local;  // No quorum has confirmed that the node is current.
    const std::string endpoint;
    blocking::Client client;
    const Value status;
    blocking::Client patient;  // It waits for the flush that precedes the first piece.
};

void each_key_of(const Value& piece, bool keys_only, const UseViewedKey& use) {
    if (!each_view_record(piece[Field::records].text(), keys_only, use, [](const ViewedLease&) {}))
        throw Failure(Exit::refused, "the node has sent keys that cannot be read",
                      "use the raftbus command of the node's release");
}

// Calls `begin` once, and then `use` for each key. Returns nullopt if the node serves no views.
std::optional<std::uint64_t> read_view(SourceNode& source, std::string_view prefix, bool keys_only,
                                       const std::function<void(const node::BackupHead&)>& begin,
                                       const UseViewedKey& use) {
    if (source.status[Field::cluster_version].number() < kKnowsViews) return std::nullopt;
    Value piece = source.patient.ask(
        client::Backup{
            .local = source.local, .view_prefix = prefix, .with_ttl = true, .keys_only = keys_only},
        blocking::Effect::writes);
    const node::BackupHead head = node::head_of(piece, source.status, source.local);
    begin(head);
    client::Backup request{
        .local = source.local, .view = piece[Field::view].number(), .keys_only = keys_only};
    try {
        while (piece[Field::more].is_true()) {
            each_key_of(piece, keys_only, use);
            request.offset = piece[Field::next].number();
            piece = source.next_piece(request, "export");
        }
    } catch (...) {
        source.close_view(request.view);
        throw;
    }
    source.close_view(request.view);
    each_key_of(piece, keys_only, use);
    return head.revision;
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
    SourceNode source(session);
    client::Backup request{.local = source.local};
    Value piece = source.patient.ask(request, blocking::Effect::writes);
    request.backup = piece[Field::backup].number();
    const node::BackupHead head = node::head_of(piece, source.status, source.local);
    if (head.local) warn_of_local(session.output, head, source.status);
    begin(head);
    Progress progress(session.output);
    for (std::uint64_t at = 0;;) {
        const std::string_view bytes = node::checked_bytes(piece, at, head.size);
        add(bytes);
        at += bytes.size();
        progress.bytes("reading", at, head.size);
        if (at >= head.size) return;
        request.offset = at;
        piece = source.next_piece(request, "backup");
    }
}

std::optional<std::uint64_t> fetch_keys(Session& session, std::string_view prefix,
                                        const UseViewedKey& use) {
    SourceNode source(session);
    const auto begin = [&](const node::BackupHead& head) {
        if (head.local) warn_of_local(session.output, head, source.status);
    };
    return read_view(source, prefix, /*keys_only=*/false, begin, [&](const ViewedKey& key) {
        if (key.left_ms != 0U) use(key);
    });
}

std::optional<std::uint64_t> fetch_key_names(blocking::Client& cluster, std::string_view prefix,
                                             const UseViewedKey& use) {
    SourceNode source(cluster, cluster.preferred());
    return read_view(source, prefix, /*keys_only=*/true, [](const node::BackupHead&) {}, use);
}

}  // namespace raftbus::cli
