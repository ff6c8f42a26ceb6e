// SPDX-License-Identifier: MPL-2.0
// keys: who may use the cluster, and for what.
#include <spdlog/fmt/fmt.h>

#include <algorithm>

#include "base/suggest.hpp"
#include "cli/auth/actions.hpp"

namespace raftbus::cli {
namespace {

constexpr Subcommand kKeysActions[] = {
    {.name = "init",
     .synopsis = "DIR",
     .summary = "create the key files of a new cluster",
     .details = "Creates one file for each node, and one for the first admin. With --node-file, "
                "the new cluster keeps the server key of that file, so that the users of a "
                "restored backup keep their key files.",
     .only = "nodes node-file",
     .examples = {{{"raftbus keys init keys --nodes 5",
                    "create key files for five nodes and an admin"}}},
     .run = keys::init},
    {.name = "list",
     .summary = "list the users and nodes (the default)",
     .only = "",
     .examples = {{{"raftbus keys list", "show all users and their permissions"}}},
     .run = keys::list},
    {.name = "show",
     .synopsis = "NAME",
     .summary = "show the permissions of one user",
     .only = "",
     .examples = {{{"raftbus keys show shop", "describe the user shop"}}},
     .run = keys::show},
    {.name = "add",
     .synopsis = "NAME",
     .summary = "create a user, or the key file of a new node",
     .details = "Prints the new key file. For a node, use a NAME such as n4, pass any existing "
                "node's key file as --node-file, and give no other option than --out.",
     .only = "read write lock role expires rate bytes-per-second public out node-file",
     .examples = {{{"raftbus keys add shop --write shop/ --lock shop/ --out shop.key",
                    "create a user for an application"},
                   {"raftbus keys add n4 --node-file n1.key --out n4.key",
                    "create the key file of a new node"}}},
     .run = keys::add},
    {.name = "grant",
     .synopsis = "NAME",
     .summary = "change a user's permissions or expiry",
     .details =
         "The given prefixes are added to the user's previous ones, unless --replace is given.",
     .only = "read write lock role expires rate bytes-per-second replace",
     .examples = {{{"raftbus keys grant shop --read prices/", "add a prefix"},
                   {"raftbus keys grant shop --read shop/ --replace",
                    "take all other prefixes away"}}},
     .run = keys::grant},
    {.name = "rotate",
     .synopsis = "NAME",
     .summary = "create a new credential for a user or a node",
     .details = "The old credential remains valid for --grace. For a node, use a NAME such as n2; "
                "its --node-file is rewritten.",
     .only = "grace expires public out node-file force",
     .examples = {{{"raftbus keys rotate shop --grace 24h --out shop.key",
                    "rotate a user's credential"},
                   {"raftbus keys rotate n2 --node-file n2.key --grace 1h",
                    "rotate the credential of a running node"}}},
     .run = keys::rotate},
    {.name = "revoke",
     .synopsis = "NAME",
     .summary = "revoke a user permanently",
     .details = "All nodes reject the user within one second.",
     .only = "",
     .examples = {{{"raftbus keys revoke shop", "end the access of the user shop"}}},
     .run = keys::revoke},
    {.name = "resume",
     .synopsis = "[NAME…]",
     .summary = "reactivate suspended users",
     .details = "A restore or a recovery suspends users. Name them, or pass --all.",
     .only = "all",
     .examples = {{{"raftbus keys resume shop billing", "reactivate two users"},
                   {"raftbus keys resume --all", "reactivate all users except admins"}}},
     .run = keys::resume},
    {.name = "refresh",
     .summary = "update the key file of a node that was offline",
     .details = "Writes the current public keys of all nodes into the --node-file.",
     .only = "node-file from",
     .examples = {{{"raftbus keys refresh --node-file n2.key",
                    "catch up with the rotations that n2 has missed"}}},
     .run = keys::refresh},
    {.name = "recover",
     .summary = "create an admin after the last one is lost",
     .details = "Run this subcommand on a majority of the nodes.",
     .only = "node-file public out",
     .examples = {{{"raftbus keys recover --node-file n1.key --out admin.key",
                    "begin on the first node"}}},
     .run = keys::recover},
    {.name = "certificate",
     .synopsis = "NAME",
     .summary = "create a TLS certificate for the etcd port",
     .details = "Creates or renews the certificate of the user NAME or, with --host, of a node. "
                "The first certificate in a directory also creates its authority.",
     .only = "host expires out",
     .examples = {{{"raftbus keys certificate n1 --host db1", "create the certificate of a node"},
                   {"raftbus keys certificate shop", "create the certificate of a user"}}},
     .run = keys::certificate},
};

// These take the place of the subcommand with the same name if NAME is that of a node.
struct NodeKeysAction {
    std::string_view name;
    std::string_view options;
    void (*run)(Session&);
};

constexpr NodeKeysAction kNodeKeysActions[] = {
    {"add", "node-file out", keys::add_node},
    {"rotate", "node-file grace out force", keys::rotate_node},
};

struct KeysAction {
    std::string_view name;
    std::string_view takes;            // NODE: only for the name of a node
    std::vector<std::string> options;  // --node-file is needed where it is allowed
    void (*run)(Session&);
};

KeysAction action_named(const std::vector<std::string>& words) {
    const std::string name = words.empty() ? "list" : words[0];
    const auto* for_node = std::ranges::find(kNodeKeysActions, name, &NodeKeysAction::name);
    const bool has_node_form = for_node != std::end(kNodeKeysActions);
    if (has_node_form && words.size() > 1 && auth::node_named(words[1]))
        return {for_node->name, "NODE", split(for_node->options, ' '), for_node->run};
    std::vector<std::string> names;
    for (const Subcommand& action : kKeysActions) {
        if (names.emplace_back(action.name) != name) continue;
        std::vector<std::string> options = split(action.only.value_or(""), ' ');
        std::erase_if(options, [&](const std::string& option) {
            return has_node_form && (option == "node-file" || option == "force");
        });
        return {action.name, action.synopsis, std::move(options), action.run};
    }
    refuse("keys", name, "is not a subcommand",
           did_you_mean(name, names,
                        "see raftbus keys --help; to list stored keys, use raftbus scan [PREFIX]"));
}

Exit run_keys(Session& session) {
    const Options& options = session.options;
    const KeysAction action = action_named(options.words);
    const auto wrong = [&](const std::string& what) {
        return Failure(Exit::refused,
                       fmt::format("keys {}{} {}", action.name,
                                   action.takes == "NODE" ? " of a node" : "", what),
                       fmt::format("see raftbus keys {} --help", action.name));
    };
    const std::size_t words = std::max<std::size_t>(options.words.size(), 1) - 1;
    if (action.run == keys::resume) {
        if (options.on("all") != (words == 0)) throw wrong("expects either NAME… or --all");
    } else if (words != (action.takes.empty() ? 0 : 1)) {
        throw wrong(
            fmt::format("expects {}", action.takes.empty() ? "no arguments" : action.takes));
    }
    for (const OptionSpec& spec : find_verb("keys")->options) {
        const std::string name(spec.name);
        const bool allowed = std::ranges::contains(action.options, name);
        const bool given = options.given(name) || options.lists.contains(name);
        if (given && !allowed) throw wrong("does not accept --" + name);
        if (allowed && !given && name == "node-file" && action.run != keys::init)
            throw wrong("needs --node-file FILE");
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
            "All subcommands except init, recover and certificate require an admin credential. See "
            "docs/operations/credentials.md for procedures.",
        .subcommands = kKeysActions,
        .options =
            {{.name = "read",
              .value = "PREFIX…",
              .help = "key prefix that the user may read; '' for all keys",
              .repeats = true},
             {.name = "write",
              .value = "PREFIX…",
              .help = "key prefix that the user may read and write",
              .repeats = true},
             {.name = "lock",
              .value = "PREFIX…",
              .help = "prefix of the locks that the user may hold; the same as --write lock/PREFIX",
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
              "rotate: how long the old credential remains valid, for example 24h (required)"},
             {.name = "replace",
              .help = "grant: replace all prefixes by the given ones, and accept a lower role"},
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
             {.name = "all", .help = "resume: all suspended users except admins"},
             {"nodes", "N",
              "init: number of nodes, or a list of node IDs such as 2,4,5 (default 3)"}},
        .examples =
            {{{"raftbus keys init keys", "create key files for three nodes and an admin"},
              {"raftbus keys add shop --read config/ --write shop/ --lock shop/ --out shop.key",
               "create a user for an application"},
              {"raftbus keys rotate n2 --node-file n2.key --grace 1h",
               "rotate the credential of a running node"}}},
        .words_max = SIZE_MAX,
        .offline = keys_offline,
        .run = run_keys};
}

}  // namespace raftbus::cli
