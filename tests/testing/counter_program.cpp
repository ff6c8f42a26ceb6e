// SPDX-License-Identifier: MPL-2.0
// raftbus-test-machine: the counter machine as a program. Variables choose its variant:
// MACHINE_NAME, MACHINE_VERSION, MACHINE_FLAW (a name from Flaw) and MACHINE_SAVE_MS.
#include <algorithm>

#include "tests/testing/counter_machine.hpp"

namespace {

std::string variable(const char* name, const char* otherwise) {
    const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
    return value != nullptr ? value : otherwise;
}

std::unique_ptr<raftbus::Machine> make_counter() {
    static const std::string_view flaws[] = {
        "none",        "throws",           "replies_time",  "stores_time",   "shares_variable",
        "omits_field", "breaks_invariant", "fails_to_save", "fails_to_load", "crashes",
        "hangs",       "doubles"};
    const auto flaw = std::ranges::find(flaws, variable("MACHINE_FLAW", "none")) - flaws;
    return std::make_unique<raftbus::testing::CounterMachine>(
        static_cast<raftbus::testing::Flaw>(flaw),
        std::chrono::milliseconds(std::stoi(variable("MACHINE_SAVE_MS", "0"))));
}

}  // namespace

int main(int argc, char** argv) {
    return raftbus::run(argc, argv, variable("MACHINE_NAME", "counter"),
                        static_cast<unsigned>(std::stoul(variable("MACHINE_VERSION", "1"))),
                        make_counter);
}
