// SPDX-License-Identifier: MPL-2.0
#include "tests/planted/hunt.hpp"

#include <cctype>
#include <cstdio>

#include "base/check.hpp"
#include "sim/checkers/refinement.hpp"
#include "tests/planted/planted.hpp"

namespace raftbus::planted {
namespace {

sim::RunResult play_script(void (*script)(Script&), const sim::RunOptions& options) {
    constexpr std::size_t kNodes = 5;
    sim::RunResult result;
    try {
        Script stage(options.nodes.value_or(kNodes), options);
        const Moment begin = stage.cluster().now();
        script(stage);
        result.at = stage.cluster().now() - begin;
    } catch (const sim::RuleBroken& broken) {
        result.ending = sim::Ending::wrong;
        result.what = broken.what();
    } catch (const CheckFailed& failed) {
        result.ending = sim::Ending::crashed;
        result.what = failed.what();
    }
    return result;
}

enum class Code : std::uint8_t { honest, with_the_bug };

sim::RunResult play(const Bug& bug, std::uint64_t seed, Code code) {
    const bool planted = code == Code::with_the_bug;
    mutant = planted ? bug.name : "";
    const std::unique_ptr<sim::Tamper> tamper = planted && bug.liar ? bug.liar() : nullptr;
    sim::RunOptions options = bug.options;
    options.seed = seed;
    if (!options.faults)
        options.without |= *only({sim::Fault::keys, sim::Fault::store}).faults;  // faster
    options.cold_cache = options.cold_cache.value_or(false);  // Few bugs need the reader threads.
    options.tamper = tamper.get();
    options.refine = bug.finder == Bug::Finder::one_piece_node;
    options.raft_only = options.refine;
    options.step_rules = bug.finder == Bug::Finder::all;
    return bug.script ? play_script(bug.script, options) : sim::simulate(options);
}

bool can_show(const Bug& bug, std::uint64_t seed) {
    sim::RunOptions options = bug.options;
    options.seed = seed;
    return !bug.needs_mixed_timings || !sim::make_plan(options).node.timings.empty();
}

bool shows_a_bug(const sim::RunResult& result) {
    return result.failed() && result.ending != sim::Ending::undecided;
}

std::string one_decimal(double number) {
    char text[32];
    std::snprintf(text, sizeof text, "%.1f", number);
    return text;
}

// What caught it, without the names, numbers and places of that run: a rule of the simulator or a
// check of an actor. What clients saw is long, and differs from run to run.
std::string rule_of(const sim::RunResult& result) {
    std::string rule = result.what;
    if (const auto line_end = rule.find('\n'); line_end != std::string::npos) rule.resize(line_end);
    constexpr std::size_t kMax = 90;
    std::string text;
    for (const char c : rule) {
        const bool digit = std::isdigit(static_cast<unsigned char>(c)) != 0;
        if (digit && text.ends_with('#')) continue;
        if (c == 'x' && text.ends_with('x')) continue;  // the filling of a client's value
        text += digit ? '#' : c == '|' ? '/' : c;
    }
    if (text.size() > kMax) text = text.substr(0, kMax) + " ...";
    return std::string(to_string(result.ending)) + ": " + text;
}

}  // namespace

std::optional<Catch> hunt(const Bug& bug, std::uint64_t known) {
    const auto begin = std::chrono::steady_clock::now();
    Catch caught;
    for (std::uint64_t played = known ? 0 : 1; played <= bug.seeds_max; ++played) {
        caught.seed = played ? played : known;
        if (!can_show(bug, caught.seed)) continue;
        caught.result = play(bug, caught.seed, Code::with_the_bug);
        caught.virtual_time += caught.result.at;
        if (!shows_a_bug(caught.result)) continue;
        const bool not_raft = caught.result.what.contains(sim::Refinement::kNotRaft);
        if (bug.finder == Bug::Finder::one_piece_node && !not_raft) continue;
        caught.wall_time = std::chrono::steady_clock::now() - begin;
        return caught;
    }
    return std::nullopt;
}

std::optional<std::string> control(const Bug& bug, std::uint64_t seed) {
    const sim::RunResult result = play(bug, seed, Code::honest);
    if (!shows_a_bug(result)) return std::nullopt;
    return std::string(bug.name) + " is not there, but seed " + std::to_string(seed) +
           " ends: " + std::string(to_string(result.ending)) + ": " + result.what;
}

std::string row_of(const Bug& bug, const Catch& caught) {
    const double seconds = std::chrono::duration<double>(caught.virtual_time).count();
    return "| " + bug.title() + " | " + std::string(bug.what) + " | " + std::string(bug.planted) +
           " | " + std::to_string(caught.seed) + " of " + std::to_string(bug.seeds_max) + " | " +
           one_decimal(seconds) + " s | " + one_decimal(caught.wall_time.count()) + " s | " +
           rule_of(caught.result) + " |";
}

}  // namespace raftbus::planted
