// SPDX-License-Identifier: MPL-2.0
#include "cli/sim/settings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <thread>

#include "base/program/failure.hpp"
#include "base/suggest.hpp"
#include "cli/verb.hpp"
#include "observe/trace/filter.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kNodesMax = 15;
constexpr std::uint64_t kClientsMax = 1000;
constexpr std::uint64_t kJobsMax = 1024;
constexpr double kWatchedSpeed = 10;
constexpr auto kInteractiveDuration = 24h;  // longer than any session

std::vector<std::string> fault_names() {
    std::vector<std::string> names;
    for (std::size_t f = 0; f < sim::kFaults; ++f)
        names.emplace_back(to_string(static_cast<sim::Fault>(f)));
    return names;
}

SeedRange seeds_from(const Setting& setting) {
    const std::string_view text = setting.value;
    const std::size_t dots = text.find("..");
    const auto first = number_from(text.substr(0, dots));
    const auto last =
        dots == std::string_view::npos ? std::nullopt : number_from(text.substr(dots + 2));
    if (!first || !last)
        refuse(setting.where, text, "is not a range of seeds", "use a range such as 1..1000");
    if (*first > *last)
        refuse(setting.where, text, "ends before it begins",
               fmt::format("use {}..{}", *last, *first));
    return {*first, *last};
}

std::vector<std::size_t> strikes_from(const Setting& setting) {
    std::vector<std::size_t> strikes;
    if (setting.value == "none") return strikes;
    for (const std::string& part : split_list(setting.value)) {
        const auto number = number_from(part);
        if (!number)
            refuse(setting.where, part, "is not the number of a strike",
                   "use a list such as 3,7,12, or none");
        strikes.push_back(*number);
    }
    return strikes;
}

double speed_from(const Setting& setting) {
    if (setting.value == "max") return 0;
    const auto speed = duration_from(setting.value, 1s);  // a fraction in the same notation
    const bool plain = setting.value.find_first_not_of("0123456789.") == std::string::npos;
    if (!plain || !speed || *speed <= 0s)
        refuse(setting.where, setting.value, "is not a speed",
               "use virtual seconds per second, such as 10 or 0.5, or max");
    return std::chrono::duration<double>(*speed).count();
}

sim::RunOptions run_options(const Options& options) {
    sim::RunOptions run;
    if (const auto nodes = number_within(options, "nodes", 1, kNodesMax)) run.nodes = *nodes;
    if (const auto clients = number_within(options, "clients", 0, kClientsMax))
        run.clients = *clients;
    const bool interactive = options.on("interactive");
    if (interactive) run.duration = kInteractiveDuration;
    if (const auto duration = options.duration("duration", 1s)) {
        if (*duration <= 0s)
            refuse(options.find("duration")->where, options.text("duration"),
                   "must be more than zero");
        run.duration = *duration;
    }
    if (const Setting* faults = options.find("faults")) {
        if (faults->value != "all") run.faults = faults_from(faults->value, faults->where);
    } else if (interactive) {
        run.faults = sim::Faults();
        if (!run.clients) run.clients = 0;
    }
    if (const Setting* without = options.find("without"))
        run.without = faults_from(without->value, without->where);
    if (const Setting* strikes = options.find("strikes")) run.strikes = strikes_from(*strikes);
    run.refine = options.on("refine");
    run.raft_only = options.on("raft-only");
    if (run.raft_only && !run.refine)
        throw Failure(Exit::refused, "--raft-only needs --refine",
                      "add --refine, which checks each turn against a reference model of Raft");
    return run;
}

void refuse_together(const Options& options, std::string_view one, std::string_view other) {
    if (options.given(one) && options.given(other))
        throw Failure(Exit::refused,
                      fmt::format("--{} and --{} cannot be used together", one, other),
                      "give only one of them");
}

// These options select messages, so they need --trace or the `trace on` of the console.
void refuse_without_trace(const Options& options) {
    if (options.on("trace") || options.on("interactive")) return;
    std::vector<std::string_view> choosing{"view"};
    for (const OptionSpec& filter : observe::trace_filter_specs()) choosing.push_back(filter.name);
    for (const std::string_view name : choosing)
        if (options.given(name) && options.text(name) != "false")
            throw Failure(Exit::refused, fmt::format("--{} needs --trace", name),
                          "add --trace, which shows the messages of the run");
}

}  // namespace

sim::Faults faults_from(std::string_view list, std::string_view where) {
    sim::Faults faults;
    if (list == "none") return faults;
    for (const std::string& name : split_list(list)) {
        const auto fault = sim::fault_from_text(name);
        if (!fault)
            refuse(where, name, "is not a fault",
                   did_you_mean(name, fault_names(),
                                fmt::format("valid faults: {}", fmt::join(fault_names(), ", "))));
        faults.set(static_cast<std::size_t>(*fault));
    }
    if (faults.none()) refuse(where, list, "contains no fault", "use none to disable faults");
    return faults;
}

sim::MachineAloneOptions machine_alone_options(const Options& options, const MachineType* machine) {
    sim::MachineAloneOptions alone;
    for (const std::string_view name :
         {"machine-only", "machine-commands", "oldest-version", "timer-since"}) {
        if (machine == nullptr && options.given(name))
            throw Failure(Exit::refused,
                          fmt::format("--{} needs a program with your own state machine", name),
                          "see docs/start/tutorials/machine.md");
        refuse_together(options, "interactive", name);
    }
    if (machine == nullptr) return alone;
    alone.only = options.on("machine-only");
    alone.commands = number_within(options, "machine-commands", alone.only ? 1 : 0, UINT32_MAX)
                         .value_or(options.on("interactive") ? 0 : alone.commands);
    alone.oldest_version = static_cast<std::uint32_t>(
        number_within(options, "oldest-version", 1, machine->version).value_or(1));
    alone.timer_since = static_cast<std::uint32_t>(
        number_within(options, "timer-since", 1, machine->version).value_or(0));
    return alone;
}

SimSettings sim_settings(const Options& options, const std::function<std::uint64_t()>& draw_seed,
                         bool watched) {
    refuse_together(options, "seed", "seeds");
    for (const std::string_view single :
         {"interactive", "trace", "verbose", "speed", "strikes", "page", "write"})
        refuse_together(options, "seeds", single);
    refuse_together(options, "interactive", "page");
    refuse_together(options, "interactive", "write");
    refuse_without_trace(options);
    SimSettings settings;
    settings.run = run_options(options);
    if (const Setting* seeds = options.find("seeds")) {
        settings.seeds = seeds_from(*seeds);
        settings.run.seed = settings.seeds->first;
    } else {
        const auto seed = options.number("seed");
        settings.run.seed = seed ? *seed : draw_seed();
    }
    const unsigned cores = std::max(1U, std::thread::hardware_concurrency());
    settings.jobs =
        static_cast<unsigned>(number_within(options, "jobs", 1, kJobsMax).value_or(cores));
    settings.stop_on_failure = options.on("stop-on-failure");
    settings.interactive = options.on("interactive");
    settings.verbose = options.on("verbose");
    settings.trace = options.on("trace");
    settings.shrink = !options.on("no-shrink");
    if (options.text("view") == "diagram") settings.view = TraceView::diagram;
    if (watched) settings.speed = kWatchedSpeed;
    if (options.on("page")) settings.speed = 0.2;
    if (const Setting* speed = options.find("speed")) settings.speed = speed_from(*speed);
    return settings;
}

}  // namespace raftbus::cli
