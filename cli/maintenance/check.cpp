// SPDX-License-Identifier: MPL-2.0
// check: what is in a node's data directory, and what is wrong with it, while the node is down;
// or whether running nodes are healthy.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>

#include "base/program/display.hpp"
#include "cli/maintenance/checked_endpoints.hpp"
#include "cli/maintenance/offline.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "etcd/member/damaged_member.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "node/http/trouble.hpp"

namespace raftbus::cli {
namespace {

Value text_or_null(const std::string& text) {
    return text.empty() ? Value() : Value(text);
}

Value damages_record(const std::vector<Damage>& damages) {
    Value::List list;
    for (const Damage& damage : damages)
        list.push_back(Value::Map{{"file", text_or_null(damage.file)},
                                  {"offset", damage.offset},
                                  {"what", escaped(damage.what)},
                                  {"in_history", damage.in_history}});
    return list;
}

Value::Map log_record(const Inspection& found) {
    Value::Map log{{"segments", std::uint64_t(found.segments)}, {"bytes", found.log_bytes}};
    if (!found.log) return log;
    log.emplace_back("first", found.log->before_first.index.next().value);
    log.emplace_back("last", found.log->last.index.value);
    log.emplace_back("last_term", found.log->last.term.value);
    log.emplace_back("term", found.log->hard_state.term.value);
    log.emplace_back("vote", std::uint64_t(found.log->hard_state.vote.value));
    return log;
}

Value::Map state_record(const Inspection& found) {
    Value::Map state{{"bytes", found.state_bytes}};
    if (!found.state) return state;
    state.emplace_back("applied", found.state->applied.index.value);
    state.emplace_back("applied_term", found.state->applied.term.value);
    state.emplace_back("digest", fmt::format("{:016x}", found.state->digest));
    state.emplace_back("keys", found.counts.keys);
    state.emplace_back("sessions", found.counts.sessions);
    return state;
}

Value::Map record(const std::string& directory, const Inspection& found) {
    Value::Map map{
        {"directory", directory}, {"sound", found.sound()}, {"keys_intact", found.keys_intact()}};
    if (found.identity) {
        map.emplace_back("cluster", found.identity->cluster);
        map.emplace_back("node", std::uint64_t(found.identity->node.value));
        if (found.identity->rejoin_at)
            map.emplace_back("rejoin_at", found.identity->rejoin_at.value);
    }
    map.emplace_back("log", log_record(found));
    map.emplace_back("state", state_record(found));
    map.emplace_back("members", members_text(found));
    map.emplace_back("damages", damages_record(found.damages));
    map.emplace_back("harmless", damages_record(found.harmless));
    return map;
}

bool checks_a_directory(const Options& options) {
    return options.words[0] != "live" && options.words[0] != "ready";
}

// Why the node is not live, or not ready; empty: it is.
std::string health_fault(const blocking::Answer& answer, bool ready) {
    if (!answer.reply) return answer.reason;
    if (!answer.reply->ok()) return escaped(answer.reply->body[Field::message].text());
    std::vector<std::string> faults;
    for (const node::HealthCheck& check : node::readiness_of(answer.reply->body))
        if (ready && !check.fault.empty()) faults.push_back(check.fault);
    return fmt::format("{}", fmt::join(faults, ", "));
}

Exit check_health(Session& session) {
    enum Nagios { kOk, kWarning, kCritical, kUnknown };
    constexpr std::string_view kWords[] = {"OK", "WARNING", "CRITICAL", "UNKNOWN"};
    const std::string& wanted = session.options.words[0];
    blocking::Client& client = *session.client;
    Value::List nodes;
    std::string faults;
    std::size_t good = 0;
    bool refused = false;
    std::vector<blocking::Answer> answers = client.ask_each(
        checked_endpoints(client, session.options), client::Status{}, client.timeout());
    std::string cluster;
    blocking::exclude_strangers(answers, cluster);
    for (const blocking::Answer& answer : answers) {
        const std::string fault = health_fault(answer, wanted == "ready");
        refused |= answer.unauthorized ||
                   (answer.reply && answer.reply->error() == ErrorCode::unauthorized);
        nodes.push_back(Value::Map{{"client", answer.endpoint}, {"fault", text_or_null(fault)}});
        if (fault.empty())
            ++good;
        else
            faults += fmt::format("; {}: {}", short_form(answer.endpoint), fault);
    }
    const Nagios verdict = faults.empty() ? kOk
                           : good > 0     ? kWarning
                           : refused      ? kUnknown
                                          : kCritical;
    if (session.output.format == Format::json)
        print_json(session.output, Value::Map{{"verdict", kWords[verdict]}, {"nodes", nodes}});
    else
        session.output.out << fmt::format("{}: {} of {} {}{}\n", kWords[verdict], good,
                                          nodes.size(), wanted, faults);
    return static_cast<Exit>(verdict);
}

Exit run_check(Session& session) {
    if (!checks_a_directory(session.options)) return check_health(session);
    std::filesystem::path directory = session.options.words[0];
    if (etcd::member::is_member_directory(directory)) directory /= etcd::member::kNodeSubdirectory;
    const Inspection found =
        inspect_directory(session, *open_existing(directory, Access::read), directory);
    if (session.output.format == Format::json)
        print_json(session.output, record(directory, found));
    else
        print_inspection(session.output, directory, found);
    return found.sound() ? Exit::done : Exit::answered_no;
}

}  // namespace

Verb check_verb() {
    return {
        .name = "check",
        .group = "Maintenance",
        .synopsis = "DIR|live|ready",
        .summary = "check a data directory for damage, or check the health of nodes",
        .details =
            "check DIR verifies the data directory of a stopped node without changing it. The "
            "command reads the identity file, every log segment, and every block and record of "
            "the state, and checks that they are consistent. An incomplete write that a crash "
            "left at the end of the log is not damage. Damage that concerns only the history is "
            "marked: a node gives up that part of its past, and serves the current keys.\n"
            "Exit codes: 0 intact, 1 damaged, 2 not a data directory, or in use by a node.\n"
            "check live tests whether each node in --endpoints responds, and check ready "
            "whether it can serve clients (docs/operations/monitoring.md).\n"
            "Exit codes, as in Nagios: 0 all nodes pass, 1 some pass, 2 none pass, 3 the "
            "credential was rejected.",
        .examples = {{{"raftbus check ./raftbus-data/n1", "check one data directory"},
                      {"raftbus check ready -e 127.0.0.1:7238",
                       "probe one running node for readiness"},
                      {"for n in n1 n2 n3; do raftbus check $n; done",
                       "find the newest log before running raftbus recover"}}},
        .words_min = 1,
        .words_max = 1,
        .in_shell = false,
        .offline = checks_a_directory,
        .run = run_check};
}

}  // namespace raftbus::cli
