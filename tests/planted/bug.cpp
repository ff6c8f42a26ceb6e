// SPDX-License-Identifier: MPL-2.0
#include "tests/planted/bug.hpp"

#include <algorithm>
#include <iterator>

namespace raftbus::planted {
namespace {

sim::Faults set_of(std::initializer_list<sim::Fault> faults) {
    sim::Faults set;
    for (const sim::Fault fault : faults) set.set(static_cast<std::size_t>(fault));
    return set;
}

}  // namespace

sim::RunOptions only(std::initializer_list<sim::Fault> faults) {
    sim::RunOptions options;
    options.faults = set_of(faults);
    return options;
}

sim::RunOptions without(std::initializer_list<sim::Fault> faults) {
    sim::RunOptions options;
    options.without = set_of(faults);
    return options;
}

std::vector<Bug> all_bugs() {
    std::vector<Bug> all;
    for (auto list : {liars_of_elections, liars_of_replication, liars_of_reads, liars_of_disks,
                      liars_of_states, mutants, mutants_of_askers})
        for (Bug& bug : list()) all.push_back(std::move(bug));
    for (const std::string_view name :
         {"stale_tail", "fence_opens", "fence_not_awaited", "votes_twice", "half_elects",
          "fence_leads_on", "lead_unchecked", "follower_survives_fence", "older_term_admitted",
          "fence_reports_commit", "speaks_then_saves", "asker_term_ignored",
          "asker_names_saved_term", "asker_directory_ignored", "asker_is_enough",
          "asker_confirms_others"}) {
        Bug again = *std::ranges::find(all, name, &Bug::name);
        again.finder = Bug::Finder::one_piece_node;
        all.push_back(std::move(again));
    }
    return all;
}

std::string Bug::title() const {
    constexpr std::string_view kEndings[] = {"", "+one_piece", "+end_to_end"};
    return std::string(name) + std::string(kEndings[static_cast<std::size_t>(finder)]);
}

}  // namespace raftbus::planted
