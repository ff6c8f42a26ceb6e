// SPDX-License-Identifier: MPL-2.0
#include "cli/sim/console.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "base/program/failure.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/parsing/config_file.hpp"
#include "base/suggest.hpp"
#include "cli/shell/words.hpp"
#include "cli/sim/summary.hpp"
#include "observe/trace/draw.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSlice = 10ms;  // of virtual time, between two checks of a condition

}  // namespace

SimConsole::SimConsole(Session& session, const SimSettings& settings, LineSource lines,
                       bool interactive)
    : output_(session.output),
      settings_(settings),
      lines_(std::move(lines)),
      interactive_(interactive),
      filter_(observe::TraceFilter::from(session.options)),
      simulation_(listened()) {}

sim::RunOptions SimConsole::listened() {
    listener_.news = [this](const SimNews& news) {
        if (settings_.verbose || !news.detail) news_.push_back(news);
    };
    if (settings_.trace) trace(Tracing::all);
    sim::RunOptions run = settings_.run;
    run.observer = &listener_;
    constexpr std::size_t kSpares = 4;
    run.spares = kSpares;
    return run;
}

Exit SimConsole::run() {
    for (;;) {
        const std::string before = prompt();
        const LineInput input = lines_(before);
        if (std::holds_alternative<EndOfInput>(input)) break;
        const std::string* line = std::get_if<std::string>(&input);
        if (line == nullptr) continue;
        ++line_number_;
        if (!interactive_) output_.out << before << *line << '\n';
        if (!take(*line)) break;
    }
    if (simulation_.done() && simulation_.result().failed())
        return exit_of(simulation_.result().ending);
    return interactive_ ? Exit::done : first_failure_;
}

std::string SimConsole::prompt() const {
    return fmt::format("{} s> ", seconds_text(simulation_.elapsed()));
}

bool SimConsole::take(const std::string& line) {
    const std::string_view content = trim_blanks(line);
    if (content.empty() || content.starts_with('#') || content.starts_with(';')) return true;
    auto words = split_words(content);
    if (words && words->empty()) return true;
    if (words) words->front() = absl::AsciiStrToLower(words->front());
    if (words && (words->front() == "quit" || words->front() == "exit")) {
        warn_of_ignored_words(output_, *words);
        return false;
    }
    Exit exit = Exit::refused;
    if (words)
        exit = run_command(*words);
    else
        output_.note("raftbus: " + words.error().message);
    if (exit != Exit::done && !interactive_)
        output_.note(fmt::format("line {} failed (exit {})", line_number_, static_cast<int>(exit)));
    if (first_failure_ == Exit::done) first_failure_ = exit;
    if (!interactive_) throw_if_interrupted();
    clear_interrupt();
    return true;
}

// Prints the news even if the command fails.
Exit SimConsole::run_command(const ConsoleWords& words) {
    Exit exit = Exit::done;
    std::string complaint;
    try {
        exit = perform(words);
    } catch (const Failure& failure) {
        exit = failure.exit;
        complaint = fmt::format("raftbus: {}", failure.what());
        if (!failure.next.empty()) complaint += fmt::format("\n  {}", failure.next);
    }
    print_news();
    if (!complaint.empty()) output_.note(complaint);
    print_end();
    output_.out.flush();
    return exit;
}

Exit SimConsole::perform(const ConsoleWords& words) {
    const auto& all = console_commands();
    const auto command = std::ranges::find(all, words.front(), &ConsoleCommand::name);
    if (command == all.end())
        throw Failure(Exit::refused,
                      fmt::format("unknown command \"{}\"", excerpt_of(words.front())),
                      did_you_mean(words.front(), command_names(), "help lists the commands"));
    // A required argument may begin with '#'. Any later word that does so begins a comment.
    std::size_t given = std::min(words.size() - 1, command->words_min);
    while (given + 1 < words.size() && !words[given + 1].starts_with('#')) ++given;
    if (given < command->words_min || given > command->words_max)
        throw Failure(Exit::refused,
                      fmt::format("{} expects {}", command->name,
                                  command->usage.empty() ? "no arguments" : command->usage),
                      fmt::format("usage: {} {}", command->name, command->usage));
    return command->run(
        *this, {words.begin() + 1, words.begin() + 1 + static_cast<std::ptrdiff_t>(given)});
}

std::vector<std::string> SimConsole::command_names() {
    std::vector<std::string> names{"quit", "exit"};
    for (const ConsoleCommand& command : console_commands()) names.emplace_back(command.name);
    return names;
}

// ---- what commands need

void SimConsole::act(const std::function<void()>& action) {
    if (simulation_.done())
        throw Failure(Exit::refused, "the run is over",
                      "show and log still work; type quit to exit");
    simulation_.attempt(action);
}

bool SimConsole::run_until(const std::function<bool()>& holds, Duration limit) {
    const Duration end = simulation_.elapsed() + limit;
    while (!simulation_.done() && !holds()) {
        if (simulation_.elapsed() >= end || interrupt_pending() != 0) return false;
        simulation_.advance(std::min(kSlice, end - simulation_.elapsed()));
    }
    return holds();
}

void SimConsole::trace(Tracing tracing) {
    listener_.messages = nullptr;
    if (tracing == Tracing::off) return;
    listener_.messages = [this, tracing](const TraceEvent& event) {
        if ((tracing == Tracing::all || event.kind == TraceKind::handled) && filter_.wants(event))
            output_.out << observe::event_line(output_, event, message_time(event)) << '\n';
    };
}

void SimConsole::print_news() {
    for (const SimNews& news : news_)
        output_.out << output_.painted(news_line(news), Colour::dim) << '\n';
    news_.clear();
}

void SimConsole::print_end() {
    if (!simulation_.done() || std::exchange(end_told_, true)) return;
    const sim::RunResult& result = simulation_.result();
    output_.out << output_.painted(fmt::format("{}{}{}", to_string(result.ending),
                                               result.what.empty() ? "" : ": ", result.what),
                                   result.failed() ? Colour::red : Colour::green)
                << '\n';
}

}  // namespace raftbus::cli
