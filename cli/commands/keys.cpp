// SPDX-License-Identifier: MPL-2.0
// keys: who may use the cluster, and for what.
#include <spdlog/fmt/fmt.h>

#include "cli/keys/actions.hpp"
#include "client/suggest.hpp"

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
    {"grant", "NAME", "read write role expires rate bytes-per-second", keys::grant},
    {"rotate", "NODE", "node-file grace out force", keys::rotate_node},
    {"rotate", "NAME", "grace expires public out", keys::rotate},
    {"revoke", "NAME", "", keys::revoke},
    {"resume", "NAME…", "", keys::resume},
    {"refresh", "", "node-file from", keys::refresh},
    {"recover", "", "node-file public out", keys::recover},
};

const KeysAction& action_named(const std::vector<std::string>& words) {
    const std::string name = words.empty() ? "list" : words[0];
    const bool of_a_node = words.size() > 1 && auth::node_named(words[1]);
    std::vector<std::string> names;
    for (const KeysAction& action : kKeysActions)
        if (names.emplace_back(action.name) == name && (of_a_node || action.takes != "NODE"))
            return action;
    const std::string meant = nearest(name, names);
    refuse("keys", name, "is not a subcommand",
           meant.empty() ? "see raftbus keys --help" : "did you mean " + meant + "?");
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
        throw wrong(fmt::format("takes {}", action.takes.empty() ? "no arguments" : action.takes));
    for (const OptionSpec& spec : find_verb("keys")->options) {
        const std::string name(spec.name);
        const bool allowed = std::ranges::count(split(action.options, ' '), name) > 0;
        const bool given = options.given(name) || options.lists.contains(name);
        if (given && !allowed) throw wrong("takes no --" + name);
        if (allowed && !given && name == "node-file") throw wrong("needs --node-file FILE");
    }
    action.run(session);
    return Exit::done;
}

bool keys_offline(const Options& options) {
    const auto run = action_named(options.words).run;
    return run == keys::init || run == keys::recover || options.given("from");
}

}  // namespace

Verb keys_verb() {
    return {
        .name = "keys",
        .group = "Cluster",
        .synopsis = "[SUBCOMMAND [NAME]]",
        .summary = "make, list, rotate and revoke the keys of clients and nodes",
        .details =
            "init DIR: make the keys of a new cluster, for its nodes and a first admin.\n"
            "list, show NAME: the names, and what they may do.\n"
            "add NAME: print the three-line key file of a new client. For a new node NAME is n4, "
            "and --node-file is any node's file.\n"
            "grant NAME: change what a name may do, or when it expires. If --read or --write is "
            "given, all its earlier prefixes of both kinds are dropped.\n"
            "rotate NAME: make a new key; the old one is honoured for the grace time. For a node "
            "NAME is n2, and its --node-file is rewritten.\n"
            "revoke NAME: refuse the name for good, on all nodes, within a second.\n"
            "resume NAME…: honour names again that a restore or a recovery has suspended.\n"
            "refresh: write the current keys of all nodes into the --node-file of one that was "
            "away.\n"
            "recover: make a new admin if the last one's key is lost, at a majority of the nodes.\n"
            "All but init and recover need an admin's key. docs/operations/security.md has the "
            "runbooks.",
        .options =
            {{.name = "read",
              .value = "PREFIX…",
              .help = "keys that the name may read; '' for all",
              .repeats = true},
             {.name = "write",
              .value = "PREFIX…",
              .help = "keys that it may read and write",
              .repeats = true},
             {.name = "role",
              .value = "ROLE",
              .help = "watcher, app, operator or admin (default app)",
              .choices = "watcher|app|operator|admin"},
             {"expires", "TIME",
              "how long the key is honoured from now: 90d, or never (the default)"},
             {"rate", "N", "requests a second at each node (default 0: no limit)"},
             {"bytes-per-second", "SIZE", "the same for the bytes of requests and replies"},
             {"grace", "TIME", "rotate: how long the old key is still honoured (default 24h)"},
             {"out", "FILE", "write the new key file there, instead of printing it"},
             {"public", "KEY", "use this public key, whose owner keeps its secret key"},
             {"node-file", "FILE", "the key file of a node"},
             {"from", "FILE",
              "refresh: ask no node, but take the lines serial and peer of another node's file"},
             {.name = "force",
              .value = "",
              .help = "rotate a node's key although another node is away"},
             {"nodes", "N", "init: how many nodes, or their ids: 2,4,5 (default 3)"}},
        .examples = {{{"raftbus keys init keys", "for three nodes and an admin"},
                      {"raftbus keys add shop --read config/ --write shop/ --out shop.key",
                       "a key for a program"},
                      {"raftbus keys rotate n2 --node-file n2.key", "while the node runs"}}},
        .words_max = SIZE_MAX,
        .words = Words::key_actions,
        .offline = keys_offline,
        .run = run_keys};
}

}  // namespace raftbus::cli
