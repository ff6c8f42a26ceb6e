// SPDX-License-Identifier: MPL-2.0
// keys: who may use the cluster, and for what.
#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include "base/suggest.hpp"
#include "cli/auth/actions.hpp"

namespace raftbus::cli {
namespace {

struct KeysAction {
    std::string_view name;
    std::string_view takes;    // NODE: only for the name of a node
    std::string_view options;  // --node-file is needed where it is allowed
    void (*run)(Session&);
};

constexpr KeysAction kKeysActions[] = {
    {"init", "DIR", "nodes", keys::init},
    {"list", "", "", keys::list},
    {"show", "NAME", "", keys::show},
    {"add", "NODE", "node-file out", keys::add_node},
    {"add", "NAME", "read write role expires rate bytes-per-second public out", keys::add},
    {"grant", "NAME", "read write role expires rate bytes-per-second replace", keys::grant},
    {"rotate", "NODE", "node-file grace out force", keys::rotate_node},
    {"rotate", "NAME", "grace expires public out", keys::rotate},
    {"revoke", "NAME", "", keys::revoke},
    {"resume", "NAME…", "", keys::resume},
    {"refresh", "", "node-file from", keys::refresh},
    {"recover", "", "node-file public out", keys::recover},
    {"certificate", "NAME", "host expires out", keys::certificate},
};

const KeysAction& action_named(const std::vector<std::string>& words) {
    const std::string name = words.empty() ? "list" : words[0];
    const bool of_a_node = words.size() > 1 && auth::node_named(words[1]);
    std::vector<std::string> names;
    for (const KeysAction& action : kKeysActions)
        if (names.emplace_back(action.name) == name && (of_a_node || action.takes != "NODE"))
            return action;
    refuse("keys", name, "is not a subcommand",
           did_you_mean(name, names,
                        "see raftbus keys --help; to list stored keys, use raftbus scan [PREFIX]"));
}

Exit run_keys(Session& session) {
    const Options& options = session.options;
    const KeysAction& action = action_named(options.words);
    const auto wrong = [&](const std::string& what) {
        return Failure(Exit::refused,
                       fmt::format("keys {}{} {}", action.name,
                                   action.takes == "NODE" ? " of a node" : "", what),
                       "see raftbus keys --help");
    };
    const std::size_t words = std::max<std::size_t>(options.words.size(), 1) - 1;
    if (action.takes.empty() != (words == 0) || (words > 1 && !action.takes.ends_with("…")))
        throw wrong(
            fmt::format("expects {}", action.takes.empty() ? "no arguments" : action.takes));
    for (const OptionSpec& spec : find_verb("keys")->options) {
        const std::string name(spec.name);
        const bool allowed = std::ranges::contains(split(action.options, ' '), name);
        const bool given = options.given(name) || options.lists.contains(name);
        if (given && !allowed) throw wrong("does not accept --" + name);
        if (allowed && !given && name == "node-file") throw wrong("needs --node-file FILE");
    }
    action.run(session);
    return Exit::done;
}

bool keys_offline(const Options& options) {
    const auto run = action_named(options.words).run;
    return run == keys::init || run == keys::recover || run == keys::certificate ||
           options.given("from");
}

}  // namespace

Verb keys_verb() {
    return {
        .name = "keys",
        .group = "Cluster",
        .synopsis = "[SUBCOMMAND [NAME]]",
        .summary = "manage users, permissions and credentials (CURVE key files)",
        .details =
            "init DIR: create the key files for the nodes and the first admin of a new cluster.\n"
            "list, show NAME: show users and their permissions.\n"
            "add NAME: create a user and print its key file. To create a key file for a new node, "
            "use a NAME such as n4, and pass any existing node's key file as --node-file.\n"
            "grant NAME: change a user's permissions or expiry. --read and --write replace all of "
            "the user's previous read and write prefixes. To remove a permission, add --replace.\n"
            "rotate NAME: create a new credential; the old one remains valid for --grace. "
            "For a node, use a NAME such as n2; its --node-file is rewritten.\n"
            "revoke NAME: permanently revoke a user. All nodes reject the user within one second.\n"
            "resume NAME…: reactivate users that were suspended by a restore or recovery.\n"
            "refresh: write the current public keys of all nodes into the --node-file of a node "
            "that was offline.\n"
            "recover: create a new admin after the last admin credential is lost. Run this "
            "subcommand on a majority of the nodes.\n"
            "certificate NAME: create or renew a TLS certificate for the etcd port, for the user "
            "NAME or, "
            "with --host, for a node. The first certificate in a directory also creates its "
            "authority.\n"
            "All subcommands except init, recover and certificate require an admin credential. See "
            "docs/operations/credentials.md for procedures.",
        .options =
            {{.name = "read",
              .value = "PREFIX…",
              .help = "key prefix that the user may read; '' for all keys",
              .repeats = true},
             {.name = "write",
              .value = "PREFIX…",
              .help = "key prefix that the user may read and write",
              .repeats = true},
             {.name = "role",
              .value = "ROLE",
              .help = "the user's role: watcher, app, operator or admin (default app)",
              .choices = "watcher|app|operator|admin"},
             {"expires", "TIME",
              "validity of the credential from now, for example 90d, or never (default: never; "
              "rotate and grant keep the current expiry; certificate: 365d, at most 3650d)"},
             {"rate", "N", "maximum requests per second on each node (default 0: unlimited)"},
             {"bytes-per-second", "SIZE",
              "maximum request and reply bytes per second on each node (default 0: unlimited)"},
             {"grace", "TIME",
              "rotate: how long the old credential remains valid (required for a user; default 24h "
              "for a node)"},
             {.name = "replace", .help = "grant: accept that the user loses a permission"},
             {"out", "FILE",
              "write the new key file to FILE instead of stdout; certificate: the directory of the "
              "authority and its certificates (default tls)"},
             {.name = "host",
              .value = "HOST…",
              .help = "certificate: a name or IP address at which clients reach the node",
              .repeats = true},
             {"public", "KEY", "register this public key instead of generating a key pair"},
             {"node-file", "FILE", "path of a node's key file"},
             {"from", "FILE",
              "refresh: copy the serial and peer lines from another node's key file instead of "
              "querying the cluster"},
             {.name = "force",
              .help = "rotate a node's credential even if another node is unreachable"},
             {"nodes", "N",
              "init: number of nodes, or a list of node IDs such as 2,4,5 (default 3)"}},
        .examples = {{{"raftbus keys init keys", "create key files for three nodes and an admin"},
                      {"raftbus keys add shop --read config/ --write shop/ --out shop.key",
                       "create a user for an application"},
                      {"raftbus keys rotate n2 --node-file n2.key",
                       "rotate the credential of a running node"}}},
        .words_max = SIZE_MAX,
        .words = Words::key_actions,
        .offline = keys_offline,
        .run = run_keys};
}

}  // namespace raftbus::cli
