// SPDX-License-Identifier: MPL-2.0
#include "cli/runner.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <langinfo.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <clocale>
#include <csignal>
#include <filesystem>
#include <iostream>
#include <string_view>
#include <thread>

#include "base/duration.hpp"
#include "base/os/memory_limit.hpp"
#include "base/os/text_file.hpp"
#include "base/os/this_process.hpp"
#include "base/program/display.hpp"
#include "base/program/files.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/output.hpp"
#include "base/program/terminal/input.hpp"
#include "base/program/terminal/window_size.hpp"
#include "base/suggest.hpp"
#include "cli/build_info.hpp"
#include "cli/help/help.hpp"
#include "cli/maintenance/checked_endpoints.hpp"
#include "cli/observe/traced_request.hpp"
#include "cli/shell/aliases.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "clients/cpp/core/user_files.hpp"
#include "messages/protocol/field.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus::cli {
namespace {

// ---- waiting for a cluster that is still starting

enum class Awaited {
    responding_nodes,  // at least one endpoint responds, and all that respond know a leader
    all_nodes,         // every endpoint responds and knows a leader
};

using namespace std::chrono_literals;

// A new cluster raises its version just after the first election, and rejects the requests of
// newer versions until then.
bool is_raising_version(const Value& status) {
    const Value::List& members = status[Field::members].list();
    return !members.empty() && std::ranges::all_of(members, [&](const Value& member) {
        const Value::List& versions = member[Field::speaks].list();
        return !versions.empty() &&
               versions.back().number() > status[Field::cluster_version].number();
    });
}

bool ends_the_wait(const std::vector<blocking::Answer>& answers, Awaited awaited) {
    std::size_t responding = 0, ready = 0;
    for (const blocking::Answer& answer : answers) {
        if (answer.unauthorized ||
            (answer.reply && answer.reply->error() == ErrorCode::unauthorized))
            return true;
        if (!answer.reply) continue;
        ++responding;
        const Value& status = answer.reply->body;
        if (status[Field::leader].number() != 0 && !is_raising_version(status)) ++ready;
    }
    return ready > 0 && ready == (awaited == Awaited::all_nodes ? answers.size() : responding);
}

// Returns once the nodes are ready, once a node rejects the credential, or after `limit`. The
// command then runs in every case, and reports a failure with its usual exit code. Throws Failure
// only after a signal.
void wait_for_cluster(blocking::Client& client, const Options& options, const Output& output,
                      Awaited awaited, std::chrono::microseconds limit) {
    const auto deadline = std::chrono::steady_clock::now() + limit;
    for (bool first = true; std::chrono::steady_clock::now() < deadline; first = false) {
        const std::vector<std::string> endpoints =
            awaited == Awaited::all_nodes ? checked_endpoints(client, options) : client.endpoints();
        if (ends_the_wait(client.ask_each(endpoints, client::Status{}, 1s), awaited)) return;
        if (first && output.err_terminal)
            output.note("waiting up to " + in_words(limit) + " for the cluster to become ready");
        std::this_thread::sleep_for(100ms);
        throw_if_interrupted();
    }
    if (limit > 0s) output.note("the cluster did not become ready within " + in_words(limit));
}

// ---- usage errors and the terminal

[[noreturn]] void throw_unknown_verb(const std::string& word) {
#ifndef RAFTBUS_SIM
    if (word == "sim")
        throw Failure(Exit::refused, "this raftbus was built without the simulator",
                      "build it with cmake -DRAFTBUS_SIM=ON");
#endif
    const std::string meant = nearest(word, verb_names());
    throw Failure(
        Exit::refused, fmt::format("unknown command {}", in_quotes(word)),
        meant.empty()
            ? "run raftbus help to list the commands"
            : fmt::format("did you mean {}? Run raftbus help to list the commands", meant));
}

// Redis takes the options of SET as words after the value.
std::optional<std::string_view> advice_on_redis_option(const Verb& verb,
                                                       const std::vector<std::string>& words) {
    if (verb.name != "set" || words.size() < 3) return std::nullopt;
    const std::string option = absl::AsciiStrToLower(words[2]);
    if (option == "ex" || option == "px")
        return "to make the key expire, use --ttl TIME, for example --ttl 10s or --ttl 500ms";
    if (option == "nx") return "to write only a new key, use --if-absent";
    return std::nullopt;
}

void check_words(const Verb& verb, const Options& options) {
    const std::size_t count = options.words.size();
    const std::size_t with_file = count + (options.given("file") ? 1 : 0);  // It is the last word.
    if (with_file >= verb.words_min && with_file <= verb.words_max) return;
    const std::string wanted(verb.synopsis.empty() ? "no arguments" : verb.synopsis);
    std::string next = fmt::format("see raftbus {} --help", verb.name);
    if (const auto advice = advice_on_redis_option(verb, options.words))
        next = *advice;
    else if (options.given("file"))
        next = "--file takes the place of the last argument";
    else if (count > verb.words_max && verb.words_max > 0)
        next += "; put quotes around an argument that contains spaces";
    throw Failure(
        Exit::refused,
        fmt::format(
            "{} expects {}; {} given", verb.name, wanted,
            count == 0 ? "nothing" : fmt::format("{} argument{}", count, count == 1 ? "" : "s")),
        std::move(next));
}

// Puts "--" before the second word, so that the options of a wrapped command stay its own.
std::vector<std::string> with_command_marked(const Verb& verb, std::vector<std::string> arguments) {
    const std::vector<OptionSpec> specs = options_of(verb);
    bool has_first_word = false;
    for (std::size_t at = 0; at < arguments.size() && arguments[at] != "--"; ++at) {
        const std::string& argument = arguments[at];
        const bool is_option = argument.starts_with('-') &&
                               argument.find_first_not_of("0123456789.", 1) != std::string::npos;
        if (is_option) {
            if (awaiting_value(specs, argument) != nullptr) ++at;
        } else if (std::exchange(has_first_word, true)) {
            arguments.insert(arguments.begin() + static_cast<std::ptrdiff_t>(at), "--");
            break;
        }
    }
    return arguments;
}

// Scripts read the first line, which is the same for every program.
std::string version_text(const MachineType* machine) {
    std::string text =
        fmt::format("raftbus {}\ncommit {}\ncluster version {}\nbuild type {}{}\n", RAFTBUS_VERSION,
                    source_commit().empty() ? "unknown" : source_commit(), kVersions.newest,
                    build_type(), build_type() == "Release" ? "" : " (not fully optimized)");
    if (machine != nullptr)
        text += fmt::format("machine {}, version {}\n", machine->name, machine->version);
    return text;
}

Format format_from(std::string_view name) {
    if (name == "json") return Format::json;
    if (name == "table") return Format::table;
    return name == "raw" ? Format::raw : Format::text;
}

// COLUMNS if it is set, else the terminal's own width.
std::size_t columns_of_stdout() {
    const auto wanted = number_from(environment_variable("COLUMNS").value_or(""));
    if (wanted && *wanted > 0 && *wanted < 100'000) return *wanted;
    return window_size(STDOUT_FILENO).columns;
}

// A home that cannot be searched may hide a configuration, which matters only if the command would
// otherwise use the default endpoints.
bool may_exist(const std::filesystem::path& config, bool needs_endpoints) {
    using std::filesystem::file_type;
    std::error_code error;
    const file_type type = std::filesystem::symlink_status(config, error).type();
    if (type != file_type::none) return type != file_type::not_found;
    return needs_endpoints || std::filesystem::exists(config.parent_path(), error);
}

void wait_if_asked(const Verb& verb, const Options& options, blocking::Client& client,
                   const Output& output) {
    const auto limit = options.duration("wait-ready", 1s);
    if (!limit || &verb == &complete_verb()) return;
    wait_for_cluster(client, options, output,
                     verb.name == "check" ? Awaited::all_nodes : Awaited::responding_nodes, *limit);
}

}  // namespace

Terminal process_terminal() {
    Terminal terminal{
        .in = isatty(STDIN_FILENO) != 0,
        .out = isatty(STDOUT_FILENO) != 0,
        .plain = environment_variable("NO_COLOR") || environment_variable("TERM") == "dumb",
        .utf8 = std::string_view(nl_langinfo(CODESET)) == "UTF-8",
        .err = isatty(STDERR_FILENO) != 0};
    if (terminal.out) terminal.columns = columns_of_stdout;
    return terminal;
}

Runner::Runner(std::ostream& out, std::ostream& err, Environment environment, Terminal terminal,
               const MachineType* machine)
    : raw_out_(out),
      escaping_out_(out),
      escaping_err_(err),
      out_(terminal.out ? escaping_out_ : out),
      err_(terminal.err ? escaping_err_ : err),
      environment_(std::move(environment)),
      terminal_(terminal),
      machine_(machine) {}

void Runner::enter_shell(const Options& options) {
    in_shell_ = true;
    for (const OptionSpec& spec : common_options()) {
        if (const Setting* setting = options.find(spec.name))
            shell_options_.add(spec.name, *setting);
    }
}

Exit Runner::run(const std::vector<std::string>& arguments) {
    Exit exit = Exit::fatal;
    const std::uint64_t earlier_changes = changes_;
    survive_closed_pipes(false);
    arguments_ = arguments;
    try {
        exit = dispatch(without_aliases(arguments));
        if (out_.flush()) return exit;
        const std::string unwritten = explain_unwritten();
        if (changes_ == earlier_changes) throw Failure(Exit::refused, unwritten);
        err_ << "raftbus: warning: " << unwritten << "\n  the change itself was made\n";
    } catch (const Failure& failure) {
        out_.flush();
        err_ << "raftbus: " << failure.text("\n  ") << '\n';
        exit = failure.exit;
        if (const int signal = static_cast<int>(exit) - 128; wraps_command_ && signal > 0)
            end_by(signal);
    } catch (const std::exception& bug) {
        out_.flush();
        err_ << "raftbus: " << explain(bug) << '\n';
    }
    err_.flush();
    return exit;
}

// The error of the failed write is no longer known: another write fails for the same reason.
std::string Runner::explain_unwritten() {
    out_.clear();
    raw_out_.clear();
    errno = 0;
    raw_out_ << std::endl;
    return with_reason("cannot write the output");
}

Exit Runner::end_by(int signal) {
    ending_signal_ = signal;
    return static_cast<Exit>(128 + signal);
}

void Runner::note_change() {
    ++changes_;
    survive_closed_pipes(true);
}

Exit Runner::dispatch(const std::vector<std::string>& arguments) {
    const std::size_t at = word_position(arguments);
    if (at >= arguments.size()) return run_without_verb(arguments);
    std::vector<std::string> rest = arguments;
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(at));
    const Verb* verb = find_verb(arguments[at]);
    if (verb == nullptr) throw_unknown_verb(arguments[at]);
    if (in_shell_ && !verb->in_shell) {
        throw Failure(Exit::refused, fmt::format("{} cannot run inside the shell", verb->name),
                      fmt::format("leave the shell with exit, then run raftbus {}", verb->name));
    }
    return run_verb(*verb, rest);
}

Exit Runner::run_without_verb(const std::vector<std::string>& arguments) {
    std::vector<OptionSpec> specs = common_options();
    specs.append_range(universal_options());
    const Options options = parse_arguments(specs, arguments);
    if (options.on("version")) {
        out_ << version_text(machine_);
        return Exit::done;
    }
    if (options.on("help")) {
        out_ << overview(output_for(options));
        return Exit::done;
    }
    if (terminal_.in && terminal_.out && !in_shell_)
        return run_verb(*find_verb("shell"), arguments);
    err_ << overview(output_for(options));
    return Exit::refused;
}

Exit Runner::run_verb(const Verb& verb, const std::vector<std::string>& arguments) {
    Options options;
    wraps_command_ = verb.wraps_command;
    if (verb.has_own_syntax)
        options.words = arguments;
    else if (verb.wraps_command)
        options = parse_arguments(options_of(verb), with_command_marked(verb, arguments));
    else
        options = parse_arguments(options_of(verb), arguments);
    if (options.on("help")) {
        if (verb.subcommands.empty() || options.words.empty())
            out_ << help_for(verb, output_for(options));
        else
            out_ << help_for(verb, subcommand_named(verb, options.words[0]), output_for(options));
        return Exit::done;
    }
    if (options.on("version")) {
        out_ << version_text(machine_);
        return Exit::done;
    }
    check_words(verb, options);
    if (verb.speaks_to_cluster) resolve_common(verb, options);
    Output output = output_for(options);
    if (output.format == Format::raw && !verb.has_raw_output) {
        throw Failure(Exit::refused, fmt::format("{} has no raw output", verb.name),
                      "use text, json or table");
    }
    blocking::Client* client = nullptr;
    if (verb.speaks_to_cluster && !(verb.offline && verb.offline(options))) {
        if (verb.wraps_command)
            watch_signals_to_forward();
        else
            watch_interrupts();
        client = &client_for(verb, options);
        wait_if_asked(verb, options, *client, output);
    }
    prepare_standard_input(verb.name);
    Session session{options, output, client, *this};
    return verb.is_data_command() && options.on("trace") ? run_traced(verb, session)
                                                         : verb.run(session);
}

void Runner::resolve_common(const Verb& verb, Options& options) const {
    for (const OptionSpec& spec : common_options()) {
        if (const Setting* setting = shell_options_.find(spec.name))
            options.add(spec.name, *setting);
    }
    add_environment(options, common_options(), environment_);
    const std::string path = config_path(environment_, "config");
    const bool needs_endpoints =
        !options.given("endpoints") && !(verb.offline && verb.offline(options));
    if (!may_exist(path, needs_endpoints)) return;
    const Result<std::string> text = read_text_file(path);
    if (!text)
        throw Failure(Exit::refused, fmt::format("cannot read {}: {}", path, text.error().message),
                      "correct the file or its permissions, remove it, or set XDG_CONFIG_HOME to "
                      "another directory");
    add_file(options, common_options(), path, *text);
}

Output Runner::output_for(const Options& options) const {
    const Format format = format_from(options.text("output"));
    Output output{format == Format::raw ? raw_out_ : out_, err_};
    output.format = format;
    output.format_given = options.given("output");
    output.out_terminal = terminal_.out;
    output.err_terminal = terminal_.err;
    output.unicode = terminal_.utf8;
    output.columns = terminal_.columns();
    if (output.columns > 0) output.rows = window_size(STDOUT_FILENO).rows;
    const std::string when = options.text("color", "auto");
    output.colour = when == "always" || (when == "auto" && terminal_.out && !terminal_.plain);
    return output;
}

blocking::Client& Runner::client_for(const Verb& verb, const Options& options) {
    const auto endpoints = parse_endpoints(options.text("endpoints", kDefaultEndpoints));
    if (!endpoints)
        refuse(*options.find("endpoints"), endpoints.error().message,
               "use a comma-separated list of host:port");
    const auto timeout = options.duration("timeout", 1s).value_or(5s);
    if (timeout <= 0s)
        refuse(*options.find("timeout"), "must be more than zero",
               "use a duration such as 500ms or 5s");
    const std::string key_path =
        or_refuse(key_path_for(options.text("key-file"), environment_, endpoints->front()));
    const bool is_default = !options.given("timeout");
    for (const auto& [path, client] : clients_) {
        if (path != key_path || client->endpoints() != *endpoints || client->timeout() != timeout ||
            client->outlasts_failover() != is_default)
            continue;
        client->await_new_key();
        return *client;
    }
    auto made =
        std::make_unique<blocking::Client>(*endpoints, timeout, or_refuse(client_key_in(key_path)));
    blocking::Client& client = *clients_.emplace(key_path, std::move(made))->second;
    if (verb.runs_long || in_shell_) client.follow_cluster(key_path);
    client.on_write([this] { note_change(); });
    client.set_outlasts_failover(is_default);
    return client;
}

int run_program(int argc, char** argv, const MachineType* machine) {
    if (!occupy_standard_streams()) return static_cast<int>(Exit::refused);
    std::setlocale(LC_CTYPE, "");  // without it the line editor drops every non-ASCII byte
    std::ios::sync_with_stdio(false);
    Runner runner(std::cout, std::cerr, environment_variable, process_terminal(), machine);
    std::vector<std::string> arguments(argv + std::min(argc, 1), argv + argc);
    // Launchers of etcd take the path of one program, which can be a link to this one.
    if (argc > 0 && std::filesystem::path(argv[0]).filename() == "etcd")
        arguments.insert(arguments.begin(), "etcd");
    const Exit exit = runner.run(arguments);
    if (const int signal = runner.ending_signal()) {
        prctl(PR_SET_DUMPABLE, 0);  // A core file of this process would replace the command's.
        std::signal(signal, SIG_DFL);
        std::raise(signal);
    }
    return static_cast<int>(exit);
}

}  // namespace raftbus::cli
