// SPDX-License-Identifier: MPL-2.0
// debug: all that a bug report needs, in one file; a summary of such a file; injected faults.
#include <fmt/chrono.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <fstream>
#include <ranges>
#include <sstream>
#include <thread>

#include "base/program/child.hpp"
#include "base/program/display.hpp"
#include "base/program/files.hpp"
#include "base/program/json.hpp"
#include "cli/observe/top_report.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "messages/protocol/field.hpp"
#include "observe/page/faults.hpp"
#include "observe/why/diagnosis.hpp"
#include "observe/why/diagnosis_text.hpp"

namespace raftbus::cli {
namespace {

const std::string kBundleFolder = "raftbus-debug";

class Bundle {
public:
    explicit Bundle(Session& session)
        : session_(session), client_(*session.client), top_(scratch_.path + "/" + kBundleFolder) {
        blocking::survey(client_, std::chrono::seconds(1));  // throws what the user needs to hear
        std::filesystem::create_directory(top_);
        add_recorders();  // first, since they are being overwritten
        observe::Looker looker(client_);
        looker.hide_keys();
        looker.look(client_.timeout());
        std::this_thread::sleep_for(std::chrono::milliseconds(1'500));  // some faults have to last
        looker.look(client_.timeout());
        const observe::Looks& looks = looker.recall(client_.timeout());
        Value::List nodes;
        for (const observe::NodeLook& node : looks.back().nodes) nodes.push_back(add_node(node));
        summary = Value::Map{
            {"made", fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(std::time(nullptr)))},
            {"release", RAFTBUS_VERSION},
            {"diagnosis", observe::diagnose(looks).record()},
            {"nodes", nodes},
            {"missing", missing_}};
        add("summary.json", to_json(summary));
    }

    void save_as(const std::string& path) const {
        output_of({"tar", "--force-local", "--owner=0", "--group=0", "-czf",
                   std::filesystem::absolute(path), "-C", scratch_.path, kBundleFolder});
    }

    Value summary;

private:
    void add(const std::string& name, std::string_view content) const {
        std::ofstream file(top_ / name);
        if (!(file << content << std::flush))
            throw Failure(Exit::refused, with_reason("cannot write to " + scratch_.path),
                          "set TMPDIR to a directory with free space");
    }

    void add_recorders() try {
        const Options options = parse_arguments(
            trace_verb().options, {"last", "60m", "--heartbeats", "-w", top_ / "recorders.rbt"});
        std::ostringstream notes;  // the file has them, too
        Output quiet{notes, notes};
        Session tracing{options, quiet, &client_, session_.runner};
        trace_verb().run(tracing);
    } catch (const Failure& failure) {
        if (failure.exit != Exit::unreachable) throw;
        missing_.emplace_back(std::string("recorders.rbt: ") + failure.what());
    }

    Value add_node(const observe::NodeLook& node) {
        Value::Map record{{"node", node.node}};
        for (const Field field : {Field::role, Field::term, Field::commit, Field::applied,
                                  Field::version, Field::uptime_ms})
            record.emplace_back(to_string(field), node[field]);
        if (!node.status) {
            missing_.emplace_back(
                fmt::format("{}: {}; attach its server log manually", node.name(), node.reason));
            return record;
        }
        add(node.name() + "-status.json", to_json(*node.status));
        const auto answer_to = [&](std::string_view ask) {
            return observe::ask_nodes(client_, {node}, {{"ask", ask}},
                                      client_.timeout())[node.node];
        };
        const observe::NodeAnswer vitals = answer_to("vitals");
        add_answer(node.name() + "-metrics.txt", {vitals.value["metrics"], vitals.error});
        for (const std::string_view ask : {"options", "log", "machine"}) {
            const observe::NodeAnswer answer = answer_to(ask);
            add_answer(fmt::format("{}-{}.txt", node.name(), ask), answer);
            if (ask == "log") record.emplace_back("warnings", last_warnings(answer.value.text()));
        }
        return record;
    }

    void add_answer(const std::string& name, const observe::NodeAnswer& answer) {
        if (answer.error.empty()) return add(name, answer.value.text());
        missing_.emplace_back(name + ": " + answer.error);
    }

    static Value last_warnings(std::string_view log) {
        Value::List lines;
        for (const std::string& line : split(log, '\n')) {
            if (line.contains("Z level=warning") || line.contains("Z level=error"))
                lines.emplace_back(line);
            if (lines.size() > 3) lines.erase(lines.begin());
        }
        return lines;
    }

    Session& session_;
    blocking::Client& client_;
    const ScratchDirectory scratch_{kBundleFolder};
    const std::filesystem::path top_;
    Value::List missing_;
};

Value make_bundle(Session& session, const std::string& path) {
    create_private_file(path);
    try {
        const Bundle bundle(session);
        bundle.save_as(path);
        session.output.note(
            "wrote " + path +
            ": it contains no values or secrets, but does contain addresses, paths and names");
        return bundle.summary;
    } catch (...) {
        std::remove(path.c_str());
        throw;
    }
}

Value read_bundle(const std::string& path) try {
    return or_refuse(from_json(output_of({"tar", "--force-local", "--warning=none", "-xzOf", path,
                                          kBundleFolder + "/summary.json"})));
} catch (const Failure& failure) {
    throw Failure(Exit::refused,
                  fmt::format("cannot read {} as a bundle: {}", path, failure.what()),
                  "create a bundle with raftbus debug bundle FILE");
}

void print_bundle(const Output& output, const Value& summary) {
    if (output.format == Format::json) return print_json(output, summary);
    Records records{{"node", "role", "term", "commit", "applied", "version", "uptime_ms"}, {}};
    records.add_rows(summary[Field::nodes]);
    const std::string made = fmt::format("As of {}\n", cell_text(summary["made"]));
    const std::string head = made + observe::diagnosis_text(summary["diagnosis"]) + "\n";
    std::string tail;
    for (const Value& node : summary[Field::nodes].list())
        for (const Value& line : node["warnings"].list())
            tail += fmt::format("n{}: {}\n", node[Field::node].number(), escaped(line.text()));
    for (const Value& missing : summary["missing"].list())
        tail += fmt::format("missing: {}\n", escaped(missing.text()));
    constexpr std::size_t kOtherRows = 6;  // The table's header and rules, a note and the prompt.
    if (output.rows <= kOtherRows ||
        height(head + tail, output.columns) + records.rows.size() + kOtherRows <= output.rows) {
        output.out << head;
        print_list(output, records);
        output.out << tail;
        return;
    }
    output.out << made;
    const TopReport report{.diagnosis = summary["diagnosis"], .nodes = std::move(records)};
    for (const std::string& line :
         top_frame(output, report, {output.columns, output.rows - kOtherRows + 1}, {}))
        output.out << line << '\n';
    output.out << "For all warnings and missing parts, run raftbus debug read FILE | less.\n";
}

Exit inject_fault(Session& session, const std::string& line) {
    observe::page::Faults faults(*session.client);
    faults.cause(line);
    session.runner.note_change();
    const std::vector<std::string> active = faults.active();
    print_record(session.output, {{"faults", std::ranges::to<Value::List>(active)}},
                 active.empty() ? "No link is cut, and no disk is slowed."
                                : fmt::to_string(fmt::join(active, "\n")));
    return Exit::done;
}

Exit run_debug(Session& session) {
    const std::vector<std::string>& words = session.options.words;
    if (words[0] == "inject") return inject_fault(session, words[1]);
    if (words[0] != "bundle" && words[0] != "read")
        refuse("debug", words[0], "is not a subcommand", "use bundle, read or inject");
    const Value summary =
        words[0] == "read" ? read_bundle(words[1]) : make_bundle(session, words[1]);
    if (words[0] == "bundle") session.runner.note_change();
    print_bundle(session.output, summary);
    return Exit::done;
}

}  // namespace

Verb debug_verb() {
    return {
        .name = "debug",
        .group = "Inspection",
        .synopsis = "bundle|read FILE | inject FAULT",
        .summary = "create or read a debug bundle, or inject a fault",
        .details =
            "bundle writes a .tar.gz file with each node's status, options, metrics, last 1000 "
            "server log lines, recorded events and system information. Everything except the "
            "status requires the node to run with --trace. The bundle lists anything that could "
            "not be collected. read prints a summary of a bundle.\n"
            "inject cuts links or slows a disk of nodes that run with --allow-faults. FAULT is one "
            "argument: 'cut 1|2,3', 'slow-disk 3 300ms' or heal.",
        .examples =
            {{{"raftbus debug bundle report.tar.gz", "collect a bundle right after a problem"},
              {"raftbus debug read report.tar.gz", "show the diagnosis and the latest warnings"},
              {"raftbus debug inject 'cut 2'",
               "cut n2 of a test cluster off from the other nodes"}}},
        .words_min = 2,
        .words_max = 2,
        .offline =
            [](const Options& options) {
                return options.words[0] != "bundle" && options.words[0] != "inject";
            },
        .run = run_debug};
}

}  // namespace raftbus::cli
