// SPDX-License-Identifier: MPL-2.0
// planted: finds planted bugs. The seed that shows one has to pass without it.
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "tests/planted/hunt.hpp"

namespace raftbus::planted {
namespace {

int list_all() {
    for (const Bug& bug : all_bugs()) std::printf("%s\n", bug.title().c_str());
    return EXIT_SUCCESS;
}

int hunt_for(std::string_view name, std::uint64_t known) {
    for (Bug& bug : all_bugs()) {
        if (name.ends_with("+end_to_end")) bug.finder = Bug::Finder::end_to_end;  // for comparing
        if (bug.title() != name) continue;
        if (const auto caught = hunt(bug, known)) {
            const auto failed = control(bug, caught->seed);
            std::printf("%s\n", failed.value_or(row_of(bug, *caught)).c_str());
            return failed ? EXIT_FAILURE : EXIT_SUCCESS;
        }
        std::printf("%s was not found within %zu seeds\n", std::string(name).c_str(),
                    bug.seeds_max);
        return EXIT_FAILURE;
    }
    std::fprintf(stderr, "no bug has that name\n");
    return 2;
}

int run(int argc, char** argv) {
    const std::string_view verb = argc > 1 ? argv[1] : "";
    if (verb == "list") return list_all();
    if (verb == "hunt" && argc > 2)
        return hunt_for(argv[2], argc > 3 ? std::strtoull(argv[3], nullptr, 10) : 0);
    std::fprintf(stderr, "usage: planted list | hunt BUG [KNOWN-SEED]\n");
    return 2;
}

}  // namespace
}  // namespace raftbus::planted

int main(int argc, char** argv) {
    return raftbus::planted::run(argc, argv);
}
