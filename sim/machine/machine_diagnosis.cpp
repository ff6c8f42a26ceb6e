// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_diagnosis.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <vector>

#include "sim/machine/heap_layout.hpp"

namespace raftbus::sim {
namespace {

// Returns the runs of letters, digits and decimal points in the reply and its events.
std::vector<std::string> words_of_outcome(const MachineOutcome& outcome) {
    std::string text = outcome.reply.value;
    for (const MachineEvent& event : outcome.reply.events)
        text += " " + event.topic + " " + event.value;
    std::vector<std::string> words(1);
    for (const char byte : text) {
        if (std::isalnum(static_cast<unsigned char>(byte)) != 0 || byte == '.')
            words.back() += byte;
        else
            words.emplace_back();
    }
    std::erase(words, "");
    return words;
}

bool differ_only_in_order(const MachineOutcome& one, const MachineOutcome& other) {
    std::vector<std::string> first = words_of_outcome(one), second = words_of_outcome(other);
    if (first == second) return false;
    std::ranges::sort(first);
    std::ranges::sort(second);
    return first == second;
}

std::optional<double> number_in_word(const std::string& word) {
    double number = 0;
    if (std::from_chars(word.data(), word.data() + word.size(), number).ec != std::errc())
        return std::nullopt;
    return number;
}

bool differ_only_by_rounding(const MachineOutcome& one, const MachineOutcome& other) {
    const auto equal_or_close = [](const std::string& first, const std::string& second) {
        constexpr double kTolerance = 1e-4;
        if (first == second) return true;
        const std::optional<double> a = number_in_word(first), b = number_in_word(second);
        const bool has_fraction = (first + second).contains('.');
        return a && b && has_fraction && std::abs(*a - *b) <= kTolerance * std::abs(*a);
    };
    const std::vector<std::string> first = words_of_outcome(one), second = words_of_outcome(other);
    return first != second && std::ranges::equal(first, second, equal_or_close);
}

// The experiments for one disagreement. A random result could imitate any cause, so an experiment
// counts only if it can be repeated.
class MachineExperiments {
public:
    MachineExperiments(const MachineType& type, const MachineDisagreement& disagreement)
        : type_(type), found_(disagreement), usual_(replay({}, 0)) {}

    MachineCause cause() const {
        if (const std::optional<MachineCause> cause = cause_under_equal_conditions()) return *cause;
        if (changes_outcome({}, HeapLayout::kDirty)) return MachineCause::uninitialized_memory;
        if (changes_outcome({.other_clock = true})) return MachineCause::clock;
        if (changes_outcome({.other_process = true})) return MachineCause::process_id;
        if (changes_outcome({.overwrites_commands = true})) return MachineCause::kept_view;
        if (changes_outcome({.skips_queries = true})) return MachineCause::changing_query;
        if (changes_outcome({.restarts = true})) return cause_in_restart();
        return cause_of_random_outcomes();
    }

private:
    static constexpr HeapLayout::Shape kShape{.bytes_max = 520, .blocks = 64, .allocated = 640};

    MachineOutcome replay(MachineConditions conditions, std::uint64_t layout_seed,
                          unsigned char fill = HeapLayout::kClean) const {
        const HeapLayout layout(kShape, layout_seed, fill);
        // An allocator first returns the block that was freed last, whatever the layout is. Half of
        // the layouts therefore also shuffle the free blocks before each command.
        Random random(layout_seed);
        Random* const shuffle = layout_seed % 2 == 1 ? &random : nullptr;
        MachineInstance instance(type_, conditions);
        const auto run = [&](const MachineStep& step) {
            if (step.kind == MachineStep::Kind::apply) HeapLayout::refill(fill, shuffle);
            return instance.run(step);
        };
        for (const MachineStep& step : found_.history)
            if (step.kind != MachineStep::Kind::query || !conditions.skips_queries) run(step);
        MachineOutcome outcome = run(found_.step);
        if (found_.step.kind == MachineStep::Kind::save)
            outcome.reply.value = sorted_bytes(outcome.reply.value);
        return outcome;
    }

    bool changes_outcome(MachineConditions conditions,
                         unsigned char fill = HeapLayout::kClean) const {
        constexpr int kRepeats = 4;
        for (int i = 0; i < kRepeats; ++i)
            if (replay(conditions, 0, fill) == usual_) return false;
        return true;
    }

    // Returns nullopt if all replays agree. Addresses are the cause if replays agree under one
    // layout of the heap, and differ under another.
    std::optional<MachineCause> cause_under_equal_conditions() const {
        constexpr std::uint64_t kLayouts = 16, kUnrepeatableMax = 2;
        std::vector<MachineOutcome> repeatable;
        for (std::uint64_t seed = 0; seed < kLayouts; ++seed) {
            const MachineOutcome outcome = replay({}, seed);
            if (outcome == replay({}, seed)) repeatable.push_back(outcome);
            if (seed + 1 - repeatable.size() > kUnrepeatableMax) return cause_of_random_outcomes();
        }
        const auto differs = [&](const MachineOutcome& one) { return one != repeatable.front(); };
        if (std::ranges::any_of(repeatable, differs)) return MachineCause::addresses;
        if (repeatable.size() == kLayouts && !differs(usual_)) return std::nullopt;
        return cause_of_random_outcomes();
    }

    MachineCause cause_of_random_outcomes() const {
        return differ_only_in_order(found_.expected, found_.other) ? MachineCause::iteration_order
                                                                   : MachineCause::unknown;
    }

    MachineCause cause_in_restart() const {
        const MachineOutcome restarted = replay({.restarts = true}, 0);
        if (misreads_an_image()) return MachineCause::misread_image;
        if (differ_only_in_order(usual_, restarted) || order_of_image_matters())
            return MachineCause::iteration_order;
        return differ_only_by_rounding(usual_, restarted) ? MachineCause::rounded_number
                                                          : MachineCause::omitted_field;
    }

    static std::string image_of(MachineInstance& instance) {
        return instance.run({MachineStep::Kind::save}).reply.value;
    }

    bool misreads_an_image() const {
        MachineInstance instance(type_, {.restarts = true});
        for (const MachineStep& step : found_.history) {
            const bool restarts = step.kind == MachineStep::Kind::restart;
            const std::string before = restarts ? sorted_bytes(image_of(instance)) : "";
            instance.run(step);
            if (restarts && sorted_bytes(image_of(instance)) != before) return true;
        }
        return false;
    }

    // Each further restart may reorder a hash table, but loses no further field. Instances that
    // differ only in their number of restarts therefore disagree only if the order matters.
    bool order_of_image_matters() const {
        constexpr int kInstances = 3;
        MachineInstance original(type_, {});
        for (const MachineStep& step : found_.history) original.run(step);
        std::string image = image_of(original);
        std::deque<MachineInstance> instances;
        for (int i = 0; i < kInstances; ++i) {
            instances.emplace_back(type_, MachineConditions())
                .run({MachineStep::Kind::load, image});
            image = image_of(instances.back());
        }
        for (const MachineStep& step : further_steps()) {
            std::vector<MachineOutcome> outcomes;
            outcomes.reserve(instances.size());
            for (MachineInstance& instance : instances) outcomes.push_back(instance.run(step));
            if (std::ranges::count(outcomes, outcomes.front()) != kInstances) return true;
        }
        return false;
    }

    // Returns the step of the disagreement, and then the recent steps again with new entries.
    std::vector<MachineStep> further_steps() const {
        constexpr std::ptrdiff_t kStepsMax = 500;
        const std::deque<MachineStep>& history = found_.history;
        std::vector<MachineStep> steps(history.end() - std::min(std::ssize(history), kStepsMax),
                                       history.end());
        MachineCommand last = found_.step.entry;
        for (const MachineStep& step : steps)
            if (step.entry.index > last.index) last = step.entry;
        last.wakes = false;
        std::erase_if(steps, [](const MachineStep& step) { return step.entry.wakes; });
        for (MachineStep& step : steps) {
            ++last.index;
            step.entry = last;
        }
        steps.insert(steps.begin(), found_.step);
        return steps;
    }

    const MachineType& type_;
    const MachineDisagreement& found_;
    const MachineOutcome usual_;  // The outcome of a replay without any special condition.
};

std::string evidence_of_instances(const MachineDisagreement& found) {
    if (found.step.kind == MachineStep::Kind::save) return "two instances saved different states";
    return "two instances answered " + found.step.text() + " with " + found.expected.text() +
           " and with " + found.other.text();
}

std::string evidence_of_restart(const MachineDisagreement& found) {
    if (found.step.kind == MachineStep::Kind::check)
        return "check() then reports " + found.other.text();
    return "it then answers " + found.step.text() + " with " + found.other.text() + " instead of " +
           found.expected.text();
}

}  // namespace

MachineCause diagnose(const MachineType& type, const MachineDisagreement& disagreement) {
    return MachineExperiments(type, disagreement).cause();
}

std::string explain(MachineCause cause, const MachineDisagreement& disagreement) {
    const std::string differs = ": " + evidence_of_instances(disagreement) + ". ";
    const std::string loses = "the machine loses state when it is saved and loaded: " +
                              evidence_of_restart(disagreement) + ". ";
    switch (cause) {
        case MachineCause::unknown:
            return "the machine is not deterministic" + differs +
                   "Look for random numbers, global variables, addresses and uninitialized fields";
        case MachineCause::addresses:
            return "the machine depends on memory addresses, which differ between nodes" + differs +
                   "A container with pointers as keys has an unstable iteration order; use IDs";
        case MachineCause::iteration_order:
            return "the machine depends on an unstable iteration order" + differs +
                   "The order of a hash table, or of pointers as keys, differs between nodes and "
                   "after load(); use std::map, or sort the items";
        case MachineCause::uninitialized_memory:
            return "the machine reads uninitialized memory" + differs + "Initialize every field";
        case MachineCause::clock:
            return "the machine reads the system clock, which differs between nodes" + differs +
                   "Use entry.time instead";
        case MachineCause::process_id:
            return "the machine reads the process ID, which differs between nodes" + differs +
                   "Use entry.index instead, for example as a seed";
        case MachineCause::kept_view:
            return "the machine keeps a view of a command after apply() has returned" + differs +
                   "Copy the bytes into a std::string";
        case MachineCause::changing_query:
            return "a query changes the state, but only one node runs a query" + differs +
                   "Look for mutable fields, and for changes through pointers";
        case MachineCause::rounded_number:
            return loses +
                   "save() rounds a floating-point number; write it with std::setprecision(17)";
        case MachineCause::misread_image:
            return loses +
                   "load() does not read back what save() has written; look for text that needs "
                   "std::quoted, and for a field that load() skips";
        case MachineCause::omitted_field:
            return loses +
                   "save() omits a field, or load() does not rebuild a field such as an index";
    }
    return {};
}

}  // namespace raftbus::sim
