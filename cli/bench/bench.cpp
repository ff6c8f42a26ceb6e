// SPDX-License-Identifier: MPL-2.0
// bench: how fast a cluster is, as its clients see it.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "base/os/clock.hpp"
#include "base/os/scheduling.hpp"
#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/output.hpp"
#include "bus/open_files.hpp"
#include "cli/bench/load/load.hpp"
#include "cli/verb.hpp"
#include "clients/cpp/blocking/bulk.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

// ---- the results, as text and as JSON

using bench::Histogram;
using Nanoseconds = Histogram::Nanoseconds;

constexpr std::array<std::pair<const char*, double>, 4> kParts{
    {{"p50", 0.5}, {"p90", 0.9}, {"p99", 0.99}, {"p99.9", 0.999}}};
constexpr std::size_t kBarColumns = 40;
// Above this share of a core, the load generator itself may limit the result.
constexpr double kBusy = 0.9;

double micros(Nanoseconds time) {
    return static_cast<double>(time.count()) / 1e3;
}

std::string time_text(Nanoseconds time) {
    const double us = micros(time);
    if (us < 1'000) return fmt::format("{:.0f} us", us);
    if (us < 1'000'000) return fmt::format("{:.2f} ms", us / 1e3);
    return fmt::format("{:.2f} s", us / 1e6);
}

std::string rate_text(std::uint64_t count, double seconds) {
    return grouped(static_cast<std::uint64_t>(std::llround(static_cast<double>(count) / seconds)));
}

std::string latencies_text(const Histogram& histogram) {
    std::string text;
    for (const auto& [name, part] : kParts)
        text += fmt::format("{} {}   ", name, time_text(histogram.percentile(part)));
    return text + "max " + time_text(histogram.max());
}

std::string bar(double part, bool unicode) {
    const double columns = part * static_cast<double>(kBarColumns);
    std::string text;
    for (std::size_t c = 0; c < static_cast<std::size_t>(columns); ++c) text += unicode ? "█" : "#";
    const auto eighths = static_cast<std::size_t>((columns - std::floor(columns)) * 8);
    constexpr std::array<const char*, 8> kEighths{"", "▏", "▎", "▍", "▌", "▋", "▊", "▉"};
    if (unicode) text += kEighths[eighths];
    return text.empty() && part > 0 ? (unicode ? "▏" : ".") : text;
}

// Rows of one, two and five: 100–200 us, 200–500 us, 500 us–1 ms, …
std::string drawn(const Histogram& histogram, bool unicode) {
    struct Row {
        Nanoseconds from, to;
        std::uint64_t count;
    };
    std::vector<Row> rows;
    std::uint64_t most = 0;
    std::int64_t from = 0;
    for (std::int64_t decade = 1'000; from <= histogram.max().count(); decade *= 10) {
        for (const std::int64_t to : {decade, 2 * decade, 5 * decade}) {
            const std::uint64_t count = histogram.between(Nanoseconds(from), Nanoseconds(to));
            if (count > 0 || !rows.empty())
                rows.push_back({Nanoseconds(from), Nanoseconds(to), count});
            most = std::max(most, count);
            from = to;
        }
    }
    while (!rows.empty() && rows.back().count == 0) rows.pop_back();
    std::string text;
    for (const Row& row : rows) {
        const double part = static_cast<double>(row.count) / static_cast<double>(most);
        const double share =
            static_cast<double>(row.count) / static_cast<double>(histogram.count());
        text += fmt::format("  < {:>9}  {:>6.2f} %  {}\n", time_text(row.to), 100 * share,
                            bar(part, unicode));
    }
    return text;
}

Value::Map latencies_json(const Histogram& histogram) {
    Value::Map map{{"mean", micros(histogram.mean())}};
    for (const auto& [name, part] : kParts)
        map.emplace_back(name, micros(histogram.percentile(part)));
    map.emplace_back("max", micros(histogram.max()));
    return map;
}

// "set" or "70 % get, 30 % set"
std::string mix_text(const bench::LoadOptions& options) {
    const unsigned total = std::reduce(options.mix.begin(), options.mix.end());
    std::string text;
    for (std::size_t op = 0; op < bench::kOps; ++op) {
        if (options.mix[op] == 0) continue;
        const auto name = to_string(static_cast<bench::Op>(op));
        if (options.mix[op] == total) return std::string(name);
        text +=
            fmt::format("{}{} % {}", text.empty() ? "" : ", ", options.mix[op] * 100 / total, name);
    }
    return text;
}

// One line while it runs: "41,203/s   p50 0.61 ms   p99 1.92 ms"
std::string bench_line(const Histogram& lately, double seconds) {
    return fmt::format("{}/s   p50 {}   p99 {}", rate_text(lately.count(), seconds),
                       time_text(lately.percentile(0.5)), time_text(lately.percentile(0.99)));
}

// Throughput, latencies and their distribution, errors.
std::string bench_text(const bench::LoadOptions& options, const bench::LoadResult& result,
                       bool unicode) {
    std::string text =
        fmt::format("{}/s   {} of {} in {:.2f} s\n", rate_text(result.answered, result.seconds),
                    grouped(result.answered), mix_text(options), result.seconds);
    text += "  " + latencies_text(result.all) + "\n";
    const auto kinds = std::count_if(options.mix.begin(), options.mix.end(),
                                     [](unsigned weight) { return weight > 0; });
    for (std::size_t op = 0; kinds > 1 && op < bench::kOps; ++op)
        if (result.by_op[op].count() > 0)
            text += fmt::format("  {:<5} {}\n", to_string(static_cast<bench::Op>(op)),
                                latencies_text(result.by_op[op]));
    for (const auto& [code, count] : result.errors)
        text += fmt::format("  {} times {}\n", grouped(count), code);
    if (result.unanswered > 0)
        text += fmt::format("  {} never answered\n", grouped(result.unanswered));
    if (result.all.count() > 0) text += "\n" + drawn(result.all, unicode);
    text += fmt::format("\n  measured with {:.0f} % of a core{}\n", 100 * result.cores,
                        result.cores > kBusy ? ": the load generator may be the bottleneck" : "");
    return text;
}

Value bench_json(const bench::LoadOptions& options, const bench::LoadResult& result) {
    Value::Map errors;
    for (const auto& [code, count] : result.errors) errors.emplace_back(code, count);
    Value::Map map{
        {"op", mix_text(options)},
        {"clients", std::uint64_t{options.clients}},
        {"in_flight", std::uint64_t{options.clients * options.in_flight}},
        {"keys", options.shape.keys},
        {"value_bytes", options.shape.value_bytes},
        {"seconds", result.seconds},
        {"answered", result.answered},
        {"per_second", static_cast<double>(result.answered) / result.seconds},
        {"latency_us", latencies_json(result.all)},
        {"errors", std::move(errors)},
        {"unanswered", result.unanswered},
        {"load_cores", result.cores},
    };
    if (options.rate > 0) map.emplace_back("rate", options.rate);
    return map;
}

// ---- the command

using namespace std::chrono_literals;
using bench::LoadOptions;

constexpr std::uint64_t kBenchClientsMax = 20'000;
constexpr std::uint64_t kInFlightMax = 1 << 20;  // of all clients
constexpr std::uint64_t kPrepareInFlight = 1'000;
constexpr std::size_t kBenchPrefixBytesMax = 4'096 - bench::kKeyDigits;
constexpr auto kBenchSurveyPatience = 2s;

std::chrono::milliseconds milliseconds_of(const Options& options, std::string_view name,
                                          std::chrono::microseconds fallback) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(
        options.duration(name, 1s).value_or(fallback));
}

// The endpoints of the nodes that --to selects, including members that only other nodes know.
std::vector<std::string> targets(Session& session) {
    const std::string to = session.options.text("to", "all");
    if (to == "endpoints") return session.client->endpoints();
    std::vector<std::string> chosen;
    for (const blocking::NodeView& node : blocking::survey(*session.client, kBenchSurveyPatience)) {
        if (!node.status) continue;
        const bool leads = (*node.status)[Field::role].text() == "leader";
        if (to == "all" || leads == (to == "leader")) chosen.push_back(node.client);
    }
    std::erase(chosen, "");
    if (chosen.empty())
        throw Failure(Exit::unreachable,
                      fmt::format("none of the nodes selected by --to {} responds", to),
                      "check the nodes with `raftbus status`");
    return chosen;
}

LoadOptions load_options(const Options& options) {
    LoadOptions load;
    load.clients = number_within(options, "clients", 1, kBenchClientsMax).value_or(1);
    load.in_flight = number_within(options, "in-flight", 1, kInFlightMax).value_or(1);
    if (load.clients * load.in_flight > kInFlightMax)
        throw Failure(Exit::refused,
                      fmt::format("{} clients with {} requests each are too many", load.clients,
                                  load.in_flight),
                      fmt::format("use at most {} requests in flight in total", kInFlightMax));
    load.shape.keys =
        number_within(options, "keys", 1, 10'000'000'000'000).value_or(load.shape.keys);
    load.shape.value_bytes = options.bytes("value-bytes").value_or(load.shape.value_bytes);
    load.shape.scan_limit =
        number_within(options, "scan-limit", 1, UINT32_MAX).value_or(load.shape.scan_limit);
    load.shape.consistency = options.text("consistency");
    load.shape.prefix = options.text("prefix", "bench/");
    if (load.shape.prefix.size() > kBenchPrefixBytesMax)
        throw Failure(Exit::refused,
                      fmt::format("--prefix is too long: {} bytes", load.shape.prefix.size()),
                      fmt::format("use at most {} bytes", kBenchPrefixBytesMax));
    load.shape.random_values = options.text("values") == "random";
    load.zipfian = options.text("distribution") == "zipfian";
    load.seed = options.number("seed").value_or(load.seed);
    load.rate = static_cast<double>(options.number("rate").value_or(0));
    const std::string op = options.text("op", "set");
    const auto reads = static_cast<unsigned>(number_within(options, "reads", 0, 100).value_or(50));
    if (op == "set") load.mix = {1, 0, 0};
    if (op == "get") load.mix = {0, 1, 0};
    if (op == "scan") load.mix = {0, 0, 1};
    if (op == "mixed") load.mix = {100 - reads, reads, 0};
    if (op == "apply") load.mix = {0, 0, 0, 1};
    if ((op == "apply") != options.given("command"))
        throw Failure(Exit::refused, "--op apply and --command need each other",
                      "for example: raftbus bench --op apply --command 'add 1'");
    load.shape.command = options.text("command");
    load.count = options.number("count").value_or(0);
    load.warm_up = milliseconds_of(options, "warm-up", load.count > 0 ? 0s : 1s);
    if (load.count == 0 || options.given("seconds"))
        load.time = std::max(milliseconds_of(options, "seconds", 10s), 1ms);
    return load;
}

bench::LoadResult run_load(Session& session, const LoadOptions& options, const std::string& title) {
    const bool live = session.output.out_terminal;
    ThreadScheduling scheduling(Scheduling::automatic);  // does not interrupt what is measured
    scheduling.begin();
    const auto tick = [&](const Histogram& lately, double seconds) {
        scheduling.look(steady_now());
        if (live)
            session.output.err << "\r\033[K"
                               << shortened(title + bench_line(lately, seconds),
                                            session.output.columns - 1)
                               << std::flush;
        return interrupt_pending() == 0;
    };
    try {
        bench::LoadResult result = bench::run_load(options, tick);
        if (live) session.output.err << "\r\033[K" << std::flush;
        return result;
    } catch (const bench::LoadFailed& failed) {
        if (live) session.output.err << "\n";
        throw Failure(Exit::unreachable, failed.what(), "check the nodes with `raftbus status`");
    }
}

// Writes all keys, so that reads find them.
void prepare(Session& session, const LoadOptions& options) {
    LoadOptions fill = options;
    fill.clients = 1;
    fill.in_flight = std::min(kPrepareInFlight, options.shape.keys);
    fill.mix = {1, 0, 0};
    fill.in_order = true;
    fill.rate = 0;
    fill.time = fill.warm_up = 0ms;
    fill.count = options.shape.keys;
    const bench::LoadResult result = run_load(session, fill, "writing the keys   ");
    throw_if_interrupted();
    if (!result.errors.empty())
        throw Failure(Exit::not_executed,
                      fmt::format("{} keys could not be written: {}", result.errors.begin()->second,
                                  result.errors.begin()->first),
                      "check the nodes with `raftbus status`");
}

// Deletes the keys that such a load can write, and no others with their prefix.
void delete_load_keys(blocking::Client& client, const bench::RequestShape& shape) {
    blocking::BulkWriter writer(client, kPrepareInFlight);
    std::string start = shape.prefix + "0";
    for (bool more = true; more;) {
        const blocking::Reply page = client.call(
            client::Scan{.keys = client::Range{start, shape.prefix + ":"}, .keys_only = true},
            blocking::Effect::reads);
        for (const Value& item : blocking::succeeded(page).body[Field::items].list()) {
            if (bench::is_key_of(shape, item[0].text()))
                writer.write(client::Delete{item[0].text()});
            start = std::string(item[0].text()) + '\0';
        }
        more = page.body[Field::more].is_true();
    }
    writer.finish();
}

// Also after Ctrl-C; a second one ends it.
void clean_up_after_load(Session& session, const bench::RequestShape& shape) {
    clear_interrupt();
    try {
        delete_load_keys(*session.client, shape);
    } catch (const Failure&) {
        session.output.err << fmt::format(
            "keys with the prefix {} may remain; the next benchmark with the same --keys deletes "
            "them\n",
            in_quotes(shape.prefix));
        throw;
    }
}

Exit measure_load(Session& session, const LoadOptions& options, bool prepares) {
    if (prepares) prepare(session, options);
    const bench::LoadResult result = run_load(session, options, "");
    if (session.output.format == Format::json)
        print_json(session.output, bench_json(options, result));
    else
        session.output.out << bench_text(options, result, session.output.unicode);
    session.output.out.flush();
    throw_if_interrupted("interrupted: the measurement ended early");
    return result.answered > 0 ? Exit::done : Exit::not_executed;
}

Exit run_bench(Session& session) {
    LoadOptions options = load_options(session.options);
    options.endpoints = targets(session);
    options.key = session.client->key();
    watch_interrupts();
    raise_open_files();  // Each connection needs a file descriptor.
    const bool reads = options.mix[1] + options.mix[2] > 0;
    const bool prepares = reads && session.options.text("prepare", "on") == "on";
    const bool cleans = (prepares || options.mix[0] > 0) && !session.options.on("keep");
    Exit exit = Exit::done;
    try {
        exit = measure_load(session, options, prepares);
    } catch (const Failure&) {
        if (cleans && interrupt_pending() != 0) clean_up_after_load(session, options.shape);
        throw;
    }
    if (cleans && exit == Exit::done) clean_up_after_load(session, options.shape);
    return exit;
}

}  // namespace

Verb bench_verb() {
    return {
        .name = "bench",
        .group = "Running",
        .summary = "measure throughput and latency from the client side",
        .details =
            "Writes keys named bench/0000000000000 and up, and deletes them afterwards unless the "
            "cluster has failed. Latency is measured from the time a request is sent. With --rate, "
            "latency is measured from the time the request was due, so it includes any wait caused "
            "by a stalled cluster. Ctrl-C stops the benchmark and prints the results so far.",
        .options =
            {
                {.name = "op",
                 .value = "OP",
                 .help = "type of request: set, get, mixed, scan or apply (default set)",
                 .choices = "set|get|mixed|scan|apply"},
                {.name = "command",
                 .value = "TEXT",
                 .help = "the command that --op apply sends to your own state machine"},
                {.name = "clients", .value = "N", .help = "number of connections (default 1)"},
                {.name = "in-flight",
                 .value = "N",
                 .help = "requests in flight per client (default 1)"},
                {.name = "value-bytes", .value = "SIZE", .help = "size of each value (default 64)"},
                {.name = "keys", .value = "N", .help = "number of distinct keys (default 100000)"},
                {.name = "prefix",
                 .value = "PREFIX",
                 .help = "key prefix, which is followed by 13 digits (default bench/)"},
                {.name = "keep", .help = "do not delete the keys afterwards"},
                {.name = "seconds",
                 .value = "TIME",
                 .help = "duration of the measurement (default 10s)"},
                {.name = "count", .value = "N", .help = "stop after this many requests"},
                {.name = "warm-up",
                 .value = "TIME",
                 .help = "warm-up time before the measurement (default 1s; 0 with --count)"},
                {.name = "rate",
                 .value = "N",
                 .help = "requests per second (default: as many as possible)"},
                {.name = "reads",
                 .value = "PERCENT",
                 .help = "percentage of reads with --op mixed (default 50)"},
                {.name = "scan-limit", .value = "N", .help = "keys per scan (default 100)"},
                {.name = "consistency",
                 .value = "LEVEL",
                 .help = "read consistency: linearizable, lease or local (default linearizable)",
                 .choices = "linearizable|lease|local"},
                {.name = "to",
                 .value = "NODES",
                 .help = "target nodes: leader, followers, all (round robin), or endpoints (those "
                         "in --endpoints) (default all)",
                 .choices = "leader|followers|all|endpoints"},
                {.name = "prepare",
                 .value = "WHEN",
                 .help = "write all keys before measuring reads (default on)",
                 .choices = "on|off"},
                {.name = "distribution",
                 .value = "KIND",
                 .help = "how keys are chosen: uniform or zipfian (default uniform)",
                 .choices = "uniform|zipfian"},
                {.name = "values",
                 .value = "KIND",
                 .help = "similar values compress well, and random ones do not (default similar)",
                 .choices = "similar|random"},
                {.name = "seed", .value = "N", .help = "random seed for choosing keys (default 1)"},
            },
        .examples = {{{"raftbus bench --in-flight 256",
                       "measure durable writes with 256 requests in flight"},
                      {"raftbus bench --op mixed --reads 90 --clients 50 --seconds 30",
                       "measure nine reads per write"},
                      {"raftbus bench --op get --rate 20000 -o json",
                       "measure latency at a fixed request rate"}}},
        .in_shell = false,
        .run = run_bench};
}

}  // namespace raftbus::cli
