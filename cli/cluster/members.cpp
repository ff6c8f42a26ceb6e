// SPDX-License-Identifier: MPL-2.0
// members: lists the cluster's members, and changes them.
#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "base/program/display.hpp"
#include "cli/auth/actions.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"
#include "observe/health/questions.hpp"

namespace raftbus::cli {
namespace {

// What a plan needs to know of a member.
struct Known {
    std::uint64_t node = 0;
    bool voter = true;
    std::string client;
};

// One request, and the voters after it.
struct Step {
    std::string op;  // "ADD"
    std::uint64_t node = 0;
    NativeRequest request;
    std::vector<std::uint64_t> voters;

    std::size_t quorum() const { return voters.size() / 2 + 1; }
    std::string text() const { return fmt::format("{} n{}", absl::AsciiStrToLower(op), node); }
    Value record() const {
        const auto list = std::ranges::to<Value::List>(voters);
        return Value::Map{
            {"op", op}, {"node", node}, {"voters", list}, {"quorum", std::uint64_t(quorum())}};
    }
};

NodeId member_from(std::string_view word) {
    const std::uint64_t node = observe::node_from(word);
    if (node == 0 || !std::in_range<NodeId::rep>(node))
        refuse("members", word, "is not a node ID", "use an ID such as 4 or n4");
    return NodeId(node);
}

std::string endpoint_from(const std::string& where, const std::string& word) {
    return reachable_of({word, where}, "use an address such as tcp://10.0.0.4:7239");
}

// Returns the address of --peer or --client, or an empty text.
std::string address_from(const Options& options, std::string_view name) {
    const Setting* setting = options.find(name);
    return setting ? endpoint_from(setting->where, setting->value) : std::string();
}

// For a terminal on which a table would shorten the members' cells. Each member takes as few lines
// as its whole addresses allow.
void print_narrow_members(const Output& output, const Records& records) {
    for (const auto& row : records.rows) {
        std::string text = fmt::format("n{} {}", row[0].number(), cell_text(row[1]));
        for (std::size_t i = 2; i < row.size(); ++i)
            if (!row[i].text().empty())
                text += fmt::format(" {}={}", records.columns[i], escaped(row[i].text()));
        for (const std::string& line : wrapped_lines(text, output.columns, 2))
            output.out << line << '\n';
    }
}

void print_members(const Output& output, const Value& reply) {
    Records records{{"node", "kind", "peer", "client"}, {}};
    if (std::ranges::any_of(reply[Field::members].list(),
                            [](const Value& member) { return !member[Field::name].empty(); }))
        records.columns.insert(records.columns.end(), {"name", "client_urls"});
    records.add_rows(reply[Field::members]);
    if (output.columns == 0 || output.format == Format::json ||
        width_as_list(output, records) <= output.columns)
        print_list(output, records);
    else if (width_as_text(records) <= output.columns)
        output.out << aligned(records, output.columns);
    else
        print_narrow_members(output, records);
}

std::vector<Known> known_from(const Value& reply) {
    std::vector<Known> members;
    for (const Value& m : reply[Field::members].list())
        members.push_back({m[Field::node].number(), m[Field::kind].text() == "voter",
                           std::string(m[Field::client].text())});
    return members;
}

const Known* find(const std::vector<Known>& members, std::uint64_t node) {
    const auto found = std::ranges::find(members, node, &Known::node);
    return found == members.end() ? nullptr : &*found;
}

// Returns the step, and changes `members` to what they are after it.
template <class T>
Step step(std::vector<Known>& members, const T& change) {
    const std::uint64_t node = change.node.value;
    Step step{.op = std::string(client::kInfo<T>.name), .node = node, .request = change};
    if (std::is_same_v<T, client::Remove>)
        std::erase_if(members, [&](const Known& m) { return m.node == node; });
    if (std::is_same_v<T, client::Add>) members.push_back({node, false, {}});
    for (Known& member : members) {
        if (std::is_same_v<T, client::Promote> && member.node == node) member.voter = true;
        if (std::is_same_v<T, client::Demote> && member.node == node) member.voter = false;
        if (member.voter) step.voters.push_back(member.node);
    }
    std::ranges::sort(step.voters);
    return step;
}

bool answers(Session& session, const std::string& client) {
    if (client.empty()) return false;
    const auto answers =
        session.client->ask_each({client}, client::Status{}, session.client->timeout());
    return answers.front().reply && answers.front().reply->ok();
}

// OLD is removed only once NEW answers and votes, so the cluster never has fewer voters than
// before.
std::vector<Step> plan_replace(Session& session, std::vector<Known> members, std::uint64_t old,
                               std::uint64_t fresh) {
    if (old == fresh)
        refuse("members replace", fmt::format("{0} {0}", old), "a node cannot replace itself",
               "NEW must be a running learner; `raftbus members` lists the learners");
    const Known* joined = find(members, fresh);
    if (joined == nullptr)
        throw Failure(Exit::refused, fmt::format("n{} is not a member of this cluster", fresh),
                      session.client->key()
                          ? "invite it instead: see raftbus members invite --help"
                          : fmt::format("start it first: raftbus node --id {} --data DIR --join {} "
                                        "--learner",
                                        fresh, session.client->preferred()));
    if (!answers(session, joined->client))
        throw Failure(Exit::unreachable,
                      fmt::format("n{} does not respond at {}; nothing was changed", fresh,
                                  joined->client.empty() ? "any address known to the cluster"
                                                         : short_form(joined->client)),
                      "start it first: a node must be running before it can replace another");
    std::vector<Step> steps;
    if (!joined->voter) steps.push_back(step(members, client::Promote{NodeId(fresh)}));
    if (find(members, old) != nullptr) steps.push_back(step(members, client::Remove{NodeId(old)}));
    return steps;
}

std::vector<Step> plan(Session& session, std::vector<Known> members) {
    const std::vector<std::string>& words = session.options.words;
    const auto takes = [&](std::size_t count, std::string_view synopsis) {
        if (words.size() != count)
            throw Failure(Exit::refused, fmt::format("members {} expects {}", words[0], synopsis),
                          "see raftbus members --help");
    };
    for (const std::string_view name : {"peer", "client"})
        if (words[0] != "update" && session.options.given(name))
            refuse("members", words[0], fmt::format("does not accept --{}", name),
                   "only members update accepts this option; members add takes the addresses as "
                   "arguments");
    for (const std::string_view name : {"replace", "expires", "out"})
        if (session.options.given(name))
            refuse("members", words[0], fmt::format("does not accept --{}", name),
                   "only members invite accepts this option");
    if (words[0] == "update") {
        takes(2, "NODE, and --peer, --client or both");
        const std::string peer = address_from(session.options, "peer");
        const std::string client = address_from(session.options, "client");
        if (peer.empty() && client.empty())
            throw Failure(Exit::refused, "members update needs a new address",
                          "give a new peer address, client address or both: --peer "
                          "tcp://10.0.0.5:7239 --client tcp://10.0.0.5:7238");
        return {step(members, client::Update{
                                  .node = member_from(words[1]), .peer = peer, .client = client})};
    }
    if (words[0] == "add") {
        takes(4, "NODE PEER CLIENT");
        return {step(members, client::Add{.node = member_from(words[1]),
                                          .peer = endpoint_from("members add", words[2]),
                                          .client = endpoint_from("members add", words[3]),
                                          .learner = session.options.on("learner")})};
    }
    if (words[0] == "demote") {
        takes(2, "NODE");
        return {step(members, client::Demote{.node = member_from(words[1]),
                                             .learner = session.options.on("learner")})};
    }
    if (words[0] == "remove" || words[0] == "promote") {
        takes(2, "NODE");
        if (words[0] == "remove") return {step(members, client::Remove{member_from(words[1])})};
        return {step(members, client::Promote{member_from(words[1])})};
    }
    if (words[0] == "replace") {
        takes(3, "OLD NEW");
        return plan_replace(session, std::move(members), member_from(words[1]).value,
                            member_from(words[2]).value);
    }
    refuse("members", words[0], "is not add, invite, remove, promote, demote, replace or update",
           "see raftbus members --help");
}

void print_plan(const Output& output, const std::vector<Step>& steps) {
    if (output.list_format() == Format::json) {
        Value::List items;
        for (const Step& step : steps) items.push_back(step.record());
        return print_json(output, items);
    }
    Records records{{"step", "voters then", "quorum"}, {}};
    for (const Step& step : steps) {
        const std::string voters =
            step.voters.empty() ? "" : fmt::format("n{}", fmt::join(step.voters, ",n"));
        records.rows.push_back({step.text(), voters, std::uint64_t(step.quorum())});
    }
    print_list(output, records);
}

void note_promotion(const Session& session, const Step& step) {
    if (step.op != client::kInfo<client::Demote>.name || session.options.on("learner")) return;
    session.output.note(
        fmt::format("n{0} votes again as soon as it has caught up, usually at once\n"
                    "to keep it a learner: raftbus members demote {0} --learner",
                    step.node));
}

void invite_member(Session& session) {
    const Options& options = session.options;
    if (options.words.size() != 4)
        throw Failure(Exit::refused, "members invite expects NODE PEER CLIENT",
                      "see raftbus members invite --help");
    for (const std::string_view name : {"peer", "client", "learner", "dry-run"})
        if (options.given(name))
            refuse("members", "invite", fmt::format("does not accept --{}", name),
                   "see raftbus members invite --help");
    const std::string peer = endpoint_from("members invite", options.words[2]);
    const std::string client = endpoint_from("members invite", options.words[3]);
    keys::invite(session, {.node = member_from(options.words[1]), .peer = peer, .client = client},
                 options.given("replace") ? member_from(options.text("replace")) : NodeId());
}

Exit run_members(Session& session) {
    if (!session.options.words.empty() && session.options.words[0] == "invite") {
        invite_member(session);
        return Exit::done;
    }
    const Value now = session.client->ask(client::Members{});
    if (session.options.words.empty()) {
        print_members(session.output, now);
        return Exit::done;
    }
    const std::vector<Step> steps = plan(session, known_from(now));
    if (session.options.on("dry-run")) {
        print_plan(session.output, steps);
        for (const Step& step : steps) note_promotion(session, step);
        return Exit::done;
    }
    Value last = now;
    for (const Step& step : steps) {
        last = session.client->ask(step.request, blocking::Effect::writes);
        session.output.note(step.text() + ": done");
        note_promotion(session, step);
        if (step.op == client::kInfo<client::Remove>.name && session.client->key())
            session.output.note(fmt::format(
                "if raftbus keys list still shows n{0}, run raftbus keys revoke n{0}", step.node));
    }
    print_members(session.output, last);
    return Exit::done;
}

constexpr Subcommand kMembersActions[] = {
    {.name = "list",
     .summary = "list the members (the default)",
     .only = "",
     .examples = {{{"raftbus members list", "show the ID, kind and addresses of each member"}}}},
    {.name = "add",
     .synopsis = "NODE PEER CLIENT",
     .summary = "add a member",
     .details = "Adds NODE as a learner, and promotes it to a voter once it has caught up (unless "
                "--learner is given). A node that is started with --join adds itself.",
     .only = "learner dry-run",
     .examples = {{{"raftbus members add 4 tcp://db4:7239 tcp://db4:7238", "add n4"}}}},
    {.name = "invite",
     .synopsis = "NODE PEER CLIENT",
     .summary = "write the file with which a new host joins a secured cluster",
     .details = "Adds NODE as a learner. The host that starts with the file as its --invitation "
                "creates its key file, catches up and becomes a voter. Only then is the member of "
                "--replace removed and revoked. Repeating the command ends the earlier file, and "
                "raftbus members remove NODE withdraws the invitation.",
     .only = "replace expires out",
     .examples =
         {{{"raftbus members invite 4 tcp://db4:7239 tcp://db4:7238 --replace 2 --out invitation",
            "invite a host in the place of n2"}}}},
    {.name = "remove",
     .synopsis = "NODE",
     .summary = "remove a member",
     .details = "The ID of NODE cannot be reused.",
     .only = "dry-run",
     .examples = {{{"raftbus members remove 3 --dry-run", "preview the quorum without n3"}}}},
    {.name = "promote",
     .synopsis = "NODE",
     .summary = "make a learner a voter",
     .details = "Waits until the change is complete.",
     .only = "dry-run",
     .examples = {{{"raftbus members promote 4", "let n4 vote"}}}},
    {.name = "demote",
     .synopsis = "NODE",
     .summary = "make a voter a learner",
     .details = "The node is promoted again once it has caught up (unless --learner is given).",
     .only = "learner dry-run",
     .examples = {{{"raftbus members demote 4 --learner", "keep n4 as a learner"}}}},
    {.name = "replace",
     .synopsis = "OLD NEW",
     .summary = "put a learner in the place of a member",
     .details = "Promotes NEW, which must be a running learner, and then removes OLD.",
     .only = "dry-run",
     .examples = {{{"raftbus members replace 2 4", "replace n2 by n4"}}}},
    {.name = "update",
     .synopsis = "NODE",
     .summary = "change the addresses of a member",
     .details = "A node that is restarted with a different --peers, --peer or --client reports its "
                "new addresses automatically.",
     .only = "peer client dry-run",
     .examples = {{{"raftbus members update 2 --peer tcp://10.0.0.5:7239",
                    "change the peer address of n2"}}}},
};

}  // namespace

Verb members_verb() {
    return {
        .name = "members",
        .group = "Cluster",
        .synopsis =
            "[add NODE PEER CLIENT | invite NODE PEER CLIENT | remove NODE | promote NODE | demote "
            "NODE | "
            "replace OLD NEW | update NODE --peer ENDPOINT --client ENDPOINT]",
        .summary = "list or change the cluster's members",
        .details = "Repeating a change that is already in effect succeeds.",
        .subcommands = kMembersActions,
        .options =
            {{.name = "peer", .value = "ENDPOINT", .help = "update: the node's new peer address"},
             {.name = "client",
              .value = "ENDPOINT",
              .help = "update: the node's new client address"},
             {.name = "learner", .help = "add, demote: keep the node as a learner"},
             {.name = "replace", .value = "NODE", .help = "invite: the member that leaves"},
             {.name = "expires",
              .value = "TIME",
              .help = "invite: how long the invitation is valid (default 1h)"},
             {.name = "out", .value = "FILE", .help = "invite: the file to write"},
             {.name = "dry-run",
              .help = "show the steps, with the voters and quorum after each, without changing "
                      "anything"}},
        .examples = {{{"raftbus members -o json", "list IDs, kinds and addresses as JSON"},
                      {"raftbus members update 2 --peer tcp://10.0.0.5:7239",
                       "change the peer address of n2"},
                      {"raftbus members replace 2 4 --dry-run",
                       "preview the replacement of n2 by n4"}}},
        .words_max = 4,
        .words = Words::changes,
        .run = run_members};
}

}  // namespace raftbus::cli
