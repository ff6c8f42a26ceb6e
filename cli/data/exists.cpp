// SPDX-License-Identifier: MPL-2.0
// exists: tests for a key.
#include "cli/data/requests.hpp"

namespace raftbus::cli {
namespace {

Exit run_exists(Session& session) {
    const Blob key{session.options.words[0]};
    Value::Map request{{"op", "GET"}, {"key", key}};
    add_view(request, session.options);
    const bool found = session.client->ask(std::move(request))["found"].is_true();
    print_record(session.output, {{"key", key}, {"found", found}}, found ? "1" : "0");
    return found ? Exit::done : Exit::answered_no;
}

}  // namespace

Verb exists_verb() {
    return {.name = "exists",
            .group = "Data",
            .synopsis = "KEY",
            .summary = "check whether a key exists",
            .details =
                "Prints 1 if the key exists, and 0 otherwise.\n"
                "Exit code 1: the key does not exist.",
            .options = {kConsistency, kAt},
            .examples = {{{"raftbus exists colour", "print 1 or 0"},
                          {"raftbus exists colour >/dev/null && echo yes", "test in a script"},
                          {"raftbus exists colour --at 1043", "check a past revision"}}},
            .words_min = 1,
            .words_max = 1,
            .words = Words::keys,
            .run = run_exists};
}

}  // namespace raftbus::cli
