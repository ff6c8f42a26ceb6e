// SPDX-License-Identifier: MPL-2.0
// apply, query: the commands and questions of a user's state machine.
#include <fmt/ranges.h>

#include "base/program/display.hpp"
#include "cli/data/requests.hpp"
#include "cli/verb.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

std::string machine_input(const Options& options) {
    const std::vector<std::string>& words = options.words;
    if (options.given("file") && !words.empty())
        throw Failure(Exit::refused, "--file replaces the arguments", "give only one of them");
    return options.given("file") || words.size() == 1 ? last_value_from(options)
                                                      : fmt::to_string(fmt::join(words, " "));
}

Exit print_machine_reply(const Session& session, const Value& reply) {
    const Output& output = session.output;
    const bool rejected = reply[Field::rejected].is_true();
    const std::string_view value = reply[Field::value].text();
    if (rejected && output.format != Format::json) {
        output.note("rejected: " + escaped(value));
    } else if (output.format == Format::raw) {
        output.out << value;
    } else if (!session.options.on("trace")) {
        Value::Map record = std::get<Value::Map>(reply.data);
        std::erase_if(record, [](const auto& field) { return field.first == "id"; });
        print_record(output, record, with_control_escapes(value, "\n\t"));
    }
    return rejected ? Exit::answered_no : Exit::done;
}

Exit run_apply(Session& session) try {
    return print_machine_reply(
        session, write(session, client::ApplyToMachine{machine_input(session.options)}));
} catch (Failure& failure) {
    if (failure.exit == Exit::unknown)
        failure.next = "learn the outcome with a query before you send the command again";
    throw;
}

Exit run_query(Session& session) {
    const std::string question = machine_input(session.options);
    const client::QueryMachine request{question, consistency_from(session.options)};
    return print_machine_reply(session, session.client->ask(request));
}

}  // namespace

Verb apply_verb() {
    return {.name = "apply",
            .group = "Data",
            .synopsis = "COMMAND...",
            .summary = "send a command to your own state machine",
            .details =
                "The nodes must run a program with a state machine "
                "(docs/start/tutorials/machine.md). Several words are joined with spaces. A single "
                "word that is -, or @ and the name of an existing file, needs --literal. "
                "Retries use a session, so the command is applied at most once.\n"
                "Exit codes: 1 the machine rejected the command, 4 not executed (safe to retry), 5 "
                "timed out (the command may or may not have been applied).",
            .options = {kFile, kLiteral, kNoRetry},
            .examples = {{{"raftbus apply transfer ada bob 5", "print the machine's reply"},
                          {"raftbus apply --file command.bin -o raw", "send and receive any bytes"},
                          {"raftbus apply open ada 100 --trace", "show the command's path"}}},
            .words_min = 1,
            .words_max = SIZE_MAX,
            .has_raw_output = true,
            .run = run_apply};
}

Verb query_verb() {
    return {.name = "query",
            .group = "Data",
            .synopsis = "[QUESTION...]",
            .summary = "ask your own state machine a question",
            .details =
                "QUESTION is interpreted as in raftbus apply. The answer reflects every "
                "command that was applied before the query began.\n"
                "Exit code 1: the machine rejected the question.",
            .options = {kFile, kLiteral, kConsistency},
            .examples = {{{"raftbus query balance ada", "print the machine's answer"},
                          {"raftbus query balance ada -o json", "also print the log index"},
                          {"raftbus query balance ada --consistency local",
                           "accept an answer that may be stale"}}},
            .words_max = SIZE_MAX,
            .has_raw_output = true,
            .run = run_query};
}

}  // namespace raftbus::cli
