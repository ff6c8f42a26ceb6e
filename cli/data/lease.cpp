// SPDX-License-Identifier: MPL-2.0
// lease: grants, renews, keeps alive, revokes and lists leases.
#include <fmt/format.h>

#include <thread>

#include "base/program/interrupt.hpp"
#include "cli/data/requests.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

Exit grant_lease(Session& session, const std::string& ttl) {
    const Value reply =
        write(session, client::GrantLease{.ttl_ms = ttl_from({ttl, "lease grant"})});
    print_record(session.output, {{"lease", reply[Field::lease]}, {"ttl_ms", reply[Field::ttl_ms]}},
                 std::to_string(reply[Field::lease].number()));
    return Exit::done;
}

// Returns its time to live, in milliseconds. A renewal may be repeated like a read.
std::uint64_t renew_lease(Session& session, std::uint64_t lease) {
    return session.client->ask(client::RenewOne{lease})[Field::ttl_ms].number();
}

// Ends only by a Failure: the lease is gone, or the user has interrupted.
Exit keep_lease(Session& session, std::uint64_t lease) {
    using Clock = std::chrono::steady_clock;
    constexpr auto kLookForInterrupt = std::chrono::milliseconds(20);
    std::chrono::milliseconds ttl(renew_lease(session, lease));
    session.output.note(
        fmt::format("keeping lease {} alive; press Ctrl-C to let it expire", lease));
    for (auto next = Clock::now() + ttl / 3;;
         std::this_thread::sleep_until(std::min(next, Clock::now() + kLookForInterrupt))) {
        throw_if_interrupted();
        if (Clock::now() < next) continue;
        next = Clock::now() + ttl / 3;
        try {
            renew_lease(session, lease);
        } catch (const Failure& failure) {  // leases do not age while there is no leader
            if (!blocking::is_temporary(failure)) throw;
            session.output.note(fmt::format("renewal failed, retrying: {}", failure.what()));
        }
    }
}

Exit revoke_lease(Session& session, std::uint64_t lease) {
    const Value reply = write(session, client::Revoke{lease});
    print_record(
        session.output,
        {{"ok", true}, {"revision", reply[Field::revision]}, {"deleted", reply[Field::deleted]}},
        fmt::format("OK revision {} deleted {}", reply[Field::revision].number(),
                    reply[Field::deleted].number()));
    return Exit::done;
}

Exit list_leases(Session& session) {
    Records records{{"lease", "ttl_ms", "left_ms", "keys"}, {}};
    for (bool more = true; more;) {
        const std::uint64_t after = records.rows.empty() ? 0 : records.rows.back()[0].number();
        const Value reply = session.client->ask(
            client::ListLeases{.after = after, .limit = 10'000, .all_ids = true});
        records.add_rows(reply[Field::leases]);
        more = reply[Field::more].is_true();
    }
    print_list(session.output, records);
    return Exit::done;
}

Exit run_lease(Session& session) {
    const auto& words = session.options.words;
    const std::string action = words.empty() ? "list" : words[0];
    if (action == "list" && words.size() < 2) return list_leases(session);
    if (words.size() == 2 && action == "grant") return grant_lease(session, words[1]);
    if (words.size() != 2 || (action != "renew" && action != "keep-alive" && action != "revoke"))
        throw Failure(Exit::refused,
                      "lease expects list, grant TTL, renew ID, keep-alive ID or revoke ID",
                      "for example: raftbus lease grant 10s");
    const std::uint64_t lease = positive_from("lease", words[1]);
    if (action == "revoke") return revoke_lease(session, lease);
    if (action == "keep-alive") return keep_lease(session, lease);
    const std::uint64_t ttl_ms = renew_lease(session, lease);
    print_record(session.output, {{"lease", lease}, {"ttl_ms", ttl_ms}},
                 fmt::format("OK for {} ms", ttl_ms));
    return Exit::done;
}

constexpr Subcommand kLeaseActions[] = {
    {.name = "list",
     .summary = "list all leases (the default)",
     .examples = {{{"raftbus lease list",
                    "show the remaining time and the number of keys of each lease"}}}},
    {.name = "grant",
     .synopsis = "TTL",
     .summary = "create a lease and print its ID",
     .details = "Attach a key to the lease with raftbus set --lease ID.",
     .examples = {{{"raftbus lease grant 10s", "create a lease with a TTL of 10 seconds"}}}},
    {.name = "renew",
     .synopsis = "ID",
     .summary = "restart the lease's TTL",
     .details = "Exit code 1: the lease has expired or was revoked.",
     .examples = {{{"raftbus lease renew $id", "renew the lease once"}}}},
    {.name = "keep-alive",
     .synopsis = "ID",
     .summary = "renew the lease until Ctrl-C",
     .details = "Exit code 1: the lease has expired or was revoked.",
     .examples = {{{"raftbus lease keep-alive $id", "keep the lease and its keys alive"}}}},
    {.name = "revoke",
     .synopsis = "ID",
     .summary = "end the lease now and delete its keys",
     .examples = {{{"raftbus lease revoke $id", "delete the lease and all its keys"}}}},
};

}  // namespace

Verb lease_verb() {
    return {
        .name = "lease",
        .group = "Data",
        .synopsis = "[ACTION [TTL|ID]]",
        .summary = "manage leases, which give many keys one time to live (TTL)",
        .details =
            "Attach a key to a lease with raftbus set --lease ID. Renewing a lease produces no "
            "watch events.\n"
            "Exit code 1: the lease has expired or was revoked.",
        .subcommands = kLeaseActions,
        .examples = {{{"id=$(raftbus lease grant 10s)", "create a lease with a TTL of 10 seconds"},
                      {"raftbus lease keep-alive $id", "keep the lease and its keys alive"},
                      {"raftbus lease revoke $id", "delete the lease and all its keys"}}},
        .words_max = 2,
        .runs_long = true,
        .run = run_lease};
}

}  // namespace raftbus::cli
