// SPDX-License-Identifier: MPL-2.0
// The simulator runs a user's machine under faults, and names the causes of its mistakes.
#include <gmock/gmock.h>

#include "sim/simulation.hpp"
#include "tests/testing/counter_machine.hpp"

namespace raftbus::sim {
namespace machine_sim_test {

using namespace std::chrono_literals;
using raftbus::testing::CounterMachine;
using raftbus::testing::Flaw;
using ::testing::HasSubstr;

RunResult run_counter(Flaw flaw, RunOptions options) {
    const MachineType type{.name = "counter",
                           .make = [flaw] { return std::make_unique<CounterMachine>(flaw); },
                           .chunk_bytes = 1 + options.seed % 50};
    options.machine = &type;
    options.machine_alone.commands = 0;  // machine_bugs_test.py tests the fast mode.
    return simulate(options);
}

// Returns the number of commands that the runs have executed.
std::size_t expect_seeds_to_pass(std::uint64_t first, std::uint64_t last) {
    std::size_t commands = 0;
    for (std::uint64_t seed = first; seed <= last; ++seed) {
        const RunResult result =
            run_counter(Flaw::none, {.seed = seed, .duration = 20s, .refine = seed % 6 == 0});
        EXPECT_EQ(result.ending, Ending::passed) << "seed " << seed << ": " << result.what;
        commands += result.machine_commands;
    }
    return commands;
}

TEST(MachineSim, ACorrectMachinePassesUnderAllFaults) {
    EXPECT_GT(expect_seeds_to_pass(1, 6), 200U);
}

TEST(MachineSim, SeedsOfACorrectMachine) {
    EXPECT_GT(expect_seeds_to_pass(7, 30), 800U);
}

TEST(MachineSim, EachMistakeIsNamed) {
    const std::pair<Flaw, const char*> causes[] = {
        {Flaw::throws, "threw an exception in apply() at entry"},
        {Flaw::shares_variable, "is not deterministic"},
        {Flaw::omits_field, "save() omits a field"},
        {Flaw::breaks_invariant, "an invariant of the machine is broken: the total exceeds 200"},
        {Flaw::fails_to_save, "in save(): it cannot save"},
        {Flaw::fails_to_load, "in load(): it cannot load"}};
    for (const auto& [flaw, cause] : causes) {
        const RunResult result = run_counter(flaw, {.faults = Faults()});
        EXPECT_EQ(result.ending, Ending::wrong) << cause;
        EXPECT_TRUE(result.in_machine) << cause;
        EXPECT_THAT(result.what, HasSubstr(cause));
    }
}

// A node that answers queries without waiting for the leader's index.
class StaleQueries : public Tamper {
    bool on_receive(SimNode& /*node*/, Envelope& /*envelope*/, AnyMessage& message) override {
        const auto* read = message.get_if<ReadState>();
        const auto is_query = [](const Query& one) {
            return std::holds_alternative<MachineQuery>(one);
        };
        if (read == nullptr || !std::ranges::all_of(read->queries, is_query)) return true;
        ReadState stale = *read;
        stale.at = LogIndex();
        message = stale;
        return true;
    }
};

TEST(MachineSim, AStaleAnswerIsFound) {
    StaleQueries bug;
    RunResult result;
    for (std::uint64_t seed = 1; seed <= 30 && !result.failed(); ++seed)
        result = run_counter(Flaw::none, {.seed = seed, .duration = 20s, .tamper = &bug});
    EXPECT_THAT(result.what, HasSubstr("was committed before the request began"));
}

}  // namespace machine_sim_test
}  // namespace raftbus::sim
