// SPDX-License-Identifier: MPL-2.0
// txn: several keys tested and changed as one write.
#include <fmt/format.h>

#include "base/program/display.hpp"
#include "cli/data/requests.hpp"
#include "cli/data/txn_input.hpp"
#include "cli/runner.hpp"
#include "cli/verb.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

std::string key_text(const Value& step) {
    return escaped(step[Field::key].text());
}

void print_branch(const Output& output, const Value& transaction, const Value& reply);

// What one step did, on one line or, for scans and transactions, several.
void print_result(const Output& output, const Value& step, const Value& result) {
    const std::string_view op = step[Field::op].text();
    if (op == "SET") {
        output.out << fmt::format("set {}\n", key_text(result[Field::key].empty() ? step : result));
    } else if (op == "INCREMENT") {
        output.out << fmt::format("increment {}: {}\n", key_text(step),
                                  result[Field::value].text());
    } else if (op == "APPEND") {
        output.out << fmt::format("append {}: {} bytes\n", key_text(step),
                                  result[Field::size].number());
    } else if (op == "TXN") {
        output.out << fmt::format("txn: {}\n", result[Field::succeeded].is_true() ? "OK" : "ELSE");
        print_branch(output, step, result);
    } else if (op == "COUNT") {
        output.out << fmt::format("count: {} keys\n", result[Field::count].number());
    } else if (!result[Field::deleted].empty()) {
        output.out << fmt::format("delete: {} keys\n", result[Field::deleted].number());
    } else if (op == "DELETE") {
        output.out << fmt::format("delete {}{}\n", key_text(step),
                                  result[Field::found].is_true() ? "" : ": not found");
    } else if (op == "GET") {
        output.out << fmt::format(
            "get {}: {}\n", key_text(step),
            result[Field::found].is_true() ? escaped(result[Field::value].text()) : "not found");
    } else {
        const Value::List& items = result[Field::items].list();
        output.out << fmt::format("scan: {} keys{}\n", items.size(),
                                  result[Field::more].is_true() ? ", and more" : "");
        for (const Value& item : items)
            output.out << fmt::format("  {} = {}\n", escaped(item[0].text()),
                                      escaped(item[1].text()));
    }
    if (!result[Field::previous].empty())
        output.out << fmt::format("  was {}\n",
                                  escaped(result[Field::previous][Field::value].text()));
}

void print_branch(const Output& output, const Value& transaction, const Value& reply) {
    const Value::List& steps =
        transaction[reply[Field::succeeded].is_true() ? "then" : "else"].list();
    for (std::size_t i = 0; i < steps.size(); ++i)
        print_result(output, steps[i], reply[Field::results][i]);
}

Exit run_txn(Session& session) {
    if (session.options.words.empty() && session.runner.in_shell())
        throw Failure(Exit::refused, "cannot read a transaction from stdin inside the shell",
                      "put the transaction in a file: txn FILE");
    const Value::Map request = read_transaction(Input::of_file(session.options.word(0, "-")));
    const Value reply = write(session, NativeRequest(request));
    const bool held = reply[Field::succeeded].is_true();
    const Value& results = reply[Field::results];
    if (session.output.format == Format::json) {
        print_json(session.output, Value::Map{{"ok", true},
                                              {"succeeded", held},
                                              {"revision", reply[Field::revision]},
                                              {"results", results}});
    } else {
        session.output.out << fmt::format("{} revision {}\n", held ? "OK" : "ELSE",
                                          reply[Field::revision].number());
        print_branch(session.output, Value(request), reply);
    }
    return held ? Exit::done : Exit::answered_no;
}

}  // namespace

Verb txn_verb() {
    return {
        .name = "txn",
        .group = "Data",
        .synopsis = "[FILE]",
        .summary = "run a transaction: check conditions, then read and write keys atomically",
        .details =
            "Reads JSON from FILE, or from stdin if FILE is omitted or is -:\n"
            "  {\"if\":   [{\"key\": \"stock\", \"value\": \"3\"}],\n"
            "   \"then\": [{\"op\": \"SET\", \"key\": \"stock\", \"value\": \"2\"}],\n"
            "   \"else\": [{\"op\": \"GET\", \"key\": \"stock\"}]}\n"
            "A condition on a key has one of the fields value, revision (0 means that the key does "
            "not exist) or present (true or false). A condition on a prefix has count or "
            "unchanged_since (a revision). A condition can also name a lease. The operations are "
            "SET, DELETE, GET, SCAN, COUNT, INCREMENT, APPEND and TXN; docs/reference/protocol.md "
            "lists "
            "their fields, and any other field is refused. Write bytes that are not UTF-8 as "
            "{\"base64\": \"...\"}. The input may have up to 32 MiB.\n"
            "Exit code 1: a condition failed, and the else branch was executed.",
        .options = {kNoRetry},
        .examples = {{{"raftbus txn move.json", "run the transaction in a file"},
                      {"raftbus txn - < move.json", "read the transaction from stdin"},
                      {"raftbus txn move.json -o json", "print the results as JSON"}}},
        .words_max = 1,
        .run = run_txn};
}

}  // namespace raftbus::cli
