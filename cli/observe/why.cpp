// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/why.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <thread>

#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/program/terminal/flow.hpp"
#include "cli/observe/why_key.hpp"
#include "messages/text.hpp"
#include "observe/trace/brief.hpp"
#include "observe/why/chain.hpp"
#include "observe/why/diagnosis_text.hpp"
#include "observe/why/final_diagnosis.hpp"
#include "observe/why/lock_findings.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

Duration patience_of_why(const Session& session) {
    return std::min<Duration>(session.client->timeout(), 2s);
}

// Throws Failure if no node answers.
const observe::Look& first_look(const Session& session, observe::Looker& looker) {
    const observe::Look& look = looker.look(patience_of_why(session)).back();
    if (look.nodes.empty())
        blocking::survey(*session.client, patience_of_why(session));  // throws the reason
    return look;
}

// Returns the member that --node names, or 0 without that option.
NodeId node_asked_about(const Session& session, const observe::Look& look) {
    if (!session.options.given("node")) return {};
    const std::uint64_t node = observe::node_from(session.options.text("node"));
    if (!std::ranges::contains(look.nodes, node, &blocking::NodeView::node))
        refuse("--node", session.options.text("node"), "is not a member",
               "pass one node ID; raftbus status lists them");
    return NodeId(NodeId::rep(node));
}

// A terminal gets at most one screen, on which the problems that persist take precedence.
void print_findings(const Output& output, const observe::Diagnosis& diagnosis,
                    const observe::Look& look) {
    const Value record = diagnosis.record();
    const std::size_t columns = output.columns > 0 ? output.columns : SIZE_MAX;
    // Two rows remain for the last line and for the prompt.
    std::size_t left = output.rows > 0 ? std::max<std::size_t>(output.rows, 8) - 2 : SIZE_MAX;
    bool is_complete = true;
    const auto print_lines = [&](const std::vector<std::string>& lines) {
        if (lines.size() > left) {
            is_complete = false;
            return;
        }
        left -= lines.size();
        for (const std::string& line : lines) output.out << line << '\n';
    };
    const auto print_sentence = [&](std::string_view text) {
        print_lines(wrapped_lines(with_control_escapes(text), columns));
    };
    const auto print_list_of = [&](const Value& findings) {
        const observe::FindingLines list = observe::finding_lines(findings, columns, left);
        is_complete = is_complete && list.complete;
        print_lines(list.lines);
    };

    if (diagnosis.service.is_known) print_sentence(diagnosis.service.text());
    print_sentence(diagnosis.headline);
    print_list_of(record["findings"]);
    if (!diagnosis.recent.empty())
        print_sentence(fmt::format("In the last {} minutes:", observe::kRecent.count()));
    print_list_of(record["recent"]);
    for (const std::string& unknown : diagnosis.unknown) print_sentence(unknown);
    for (const std::string& remark :
         {observe::busiest_client_text(look), observe::awaited_lock_text(look)})
        if (!remark.empty()) print_sentence(remark);
    if (!is_complete)
        output.out << shortened("For the whole list, run raftbus trace why | less.", columns)
                   << '\n';
}

void list_findings(const Session& session) {
    observe::Looker looker(*session.client);
    const observe::Look& look = first_look(session, looker);
    const NodeId node = node_asked_about(session, look);
    observe::Diagnosis diagnosis = observe::final_diagnosis(
        *session.client, looker.recall(patience_of_why(session)), observe::Watch::service);
    for (std::vector<observe::Finding>* findings : {&diagnosis.findings, &diagnosis.recent})
        std::erase_if(*findings, [&](const observe::Finding& finding) {
            return node && finding.node != 0 && finding.node != node.value;
        });
    if (session.output.format == Format::json)
        return print_json(session.output, diagnosis.record());
    print_findings(session.output, diagnosis, look);
}

// `twice`: to see what does not move.
observe::Evidence gather_evidence(const Session& session, bool twice) {
    const Duration patience = patience_of_why(session);
    observe::Looker looker(*session.client);
    observe::Evidence evidence;
    evidence.before = evidence.now = first_look(session, looker);
    if (twice) {
        std::this_thread::sleep_for(500ms);
        evidence.now = looker.look(patience).back();
    }
    const std::vector<blocking::NodeView> nodes(evidence.now.nodes.begin(),
                                                evidence.now.nodes.end());
    for (const auto& [node, answer] :
         observe::ask_nodes(*session.client, nodes, {{"ask", "journal"}}, patience)) {
        if (answer.error.empty())
            evidence.add(NodeId(NodeId::rep(node)), answer.value, answer.came);
        else
            session.output.note(
                fmt::format("the journal of n{} is unavailable: {}", node, answer.error));
    }
    if (evidence.witnesses.empty())
        throw Failure(Exit::unreachable, "no node returned its journal",
                      "the nodes must run with --trace");
    return evidence;
}

// A terminal gets the chain in the order of time: the root cause first, and its last effect last.
void print_story(const Output& output, const observe::Chain& chain, Duration wall_ahead) {
    const std::string_view leads_to = output.unicode ? "→" : "->";
    std::string_view joint;
    for (auto link = chain.links.rbegin(); link != chain.links.rend(); ++link) {
        const std::string time =
            link->at
                ? observe::brief_time(WallTime((*link->at + wall_ahead).time_since_epoch().count()))
                : "";
        output.out << hanging_paragraph(fmt::format("{:12} {}", time, padded(joint, 3)), link->text,
                                        observe::brief_columns(output));
        joint = link->besides ? "and" : leads_to;
    }
}

void print_chain(const Output& output, const observe::Chain& chain) {
    const Duration wall_ahead = Duration(wall_now().value) - steady_now().time_since_epoch();
    if (observe::prefers_brief(output)) return print_story(output, chain, wall_ahead);
    Value::List links;
    std::vector<std::string> lines;
    for (const auto& [at, text, besides] : chain.links) {
        const WallTime wall(at ? (*at + wall_ahead).time_since_epoch().count() : 0);
        links.emplace_back(Value::Map{
            {"wall_us", at ? Value(wall.value) : Value()}, {"text", text}, {"besides", besides}});
        const std::string time = output.painted(
            fmt::format("{:12.12}", at ? observe::time_of_day(wall) : ""), Colour::dim);
        lines.push_back(fmt::format("{} {}{}", time,
                                    lines.empty()    ? ""
                                    : besides        ? "and "
                                    : output.unicode ? "← "
                                                     : "<- ",
                                    text));
    }
    print_record(output, {{"cause", chain.cause}, {"chain", links}},
                 fmt::format("{}", fmt::join(lines, "\n")));
}

}  // namespace

void trace_why(Session& session) {
    const std::vector<std::string>& words = session.options.words;
    if (words.size() == 1) return list_findings(session);
    const std::vector<std::string> questions = {"leader", "term", "commit", "refused", "slow"};
    const std::string& question = words[1];
    if (!std::ranges::contains(questions, question)) {
        const observe::Chain chain = chain_of_key(session, questions);
        print_chain(session.output, chain);
        if (chain.cause != observe::Chain::kUnknown) return;
        throw Failure(Exit::answered_no, "the root cause is unknown");
    }
    if (words.size() > 2 && question != "refused" && question != "slow")
        throw Failure(Exit::refused, fmt::format("trace why {} takes no request", question),
                      "name a node with --node");
    const observe::RequestName request = words.size() > 2
                                             ? observe::RequestName::parse("trace why", words[2])
                                             : observe::RequestName();

    const observe::Evidence evidence = gather_evidence(session, question == "commit");
    const NodeId node = node_asked_about(session, evidence.now);
    observe::Chain chain = question == "leader"    ? observe::why_leader(evidence, node)
                           : question == "term"    ? observe::why_term(evidence, node)
                           : question == "commit"  ? observe::why_commit(evidence, node)
                           : question == "refused" ? observe::why_refused(evidence, node, request)
                                                   : observe::why_slow(evidence, node, request);
    chain.order_times();
    print_chain(session.output, chain);
    if (chain.cause == observe::Chain::kUnknown)
        throw Failure(Exit::answered_no, "the root cause is unknown");
}

}  // namespace raftbus::cli
