// SPDX-License-Identifier: MPL-2.0
#include "node/inspector.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <fstream>
#include <span>

#include "base/os/clock.hpp"
#include "base/os/thread.hpp"
#include "base/program/display.hpp"
#include "base/program/files.hpp"
#include "base/program/ids.hpp"
#include "base/program/json.hpp"
#include "messages/text.hpp"
#include "node/client_report.hpp"
#include "node/config/printing.hpp"
#include "node/figures.hpp"
#include "node/trace_file.hpp"

namespace raftbus::node {
namespace {

constexpr std::size_t kQuestionsMax = 64;
// The port's queues are bounded in events, so an event has to be small.
constexpr std::size_t kAnswerPieceBytes = 1'024;
constexpr Duration kSyncDelayMax = std::chrono::seconds(10);
// A good disk has slow syncs too, but not this many in a row.
constexpr std::int64_t kSlowSyncsOfASlowDisk = 5;

void publish_answer(TraceOutlet& outlet, NodeId node, std::uint64_t query, std::string_view json) {
    TraceEvent piece{.node = node, .sequence = 1, .type = std::string(kTraceAnswer)};
    for (; !json.empty(); json.remove_prefix(piece.text.size()), ++piece.sequence) {
        std::size_t size = kAnswerPieceBytes;
        while (size < json.size() && (json[size] & 0xc0) == 0x80) ++size;  // inside a character
        piece.text = json.substr(0, size);
        outlet.publish(query, piece);
    }
    outlet.publish(query, {.node = node,
                           .sequence = piece.sequence,
                           .wall = wall_now(),
                           .type = std::string(kTraceProgress)});
}

bool may_commit(std::string_view type) {
    return type.starts_with("AppendEntries") || type == "Appended" || type == "Heartbeat";
}

Value vitals_answer(const Observed& observed, const Value& question) {
    // The asker shows the answer to readers who may not trace.
    const bool hides_keys = question["hide_keys"].is_true();
    // A view that asks less often gets measurements of a part of the time.
    constexpr Duration kProbesLast = std::chrono::seconds(3);
    if (question["probe"].is_true()) observed.node.probe_until(steady_now() + kProbesLast);
    const auto vitals = observed.node.vitals(std::chrono::seconds(1));
    const GatewayReport unanswered{.shows_keys = false};
    const GatewayReport& gateway = vitals ? vitals->gateway : unanswered;
    Value::List terms;
    for (const Term term : gateway.end.terms) terms.emplace_back(term.value);
    Value::Map answer{{"terms", terms}, {"status", status_in(vitals.get())}};
    if (question["figures"].is_true())
        answer.emplace_back("figures", encode_figures(figures_of(observed, vitals.get())));
    else
        answer.emplace_back("metrics", metrics_text(observed, vitals.get()));
    answer.append_range(
        client_report(observed.node.load(), gateway, gateway.shows_keys && !hides_keys));
    return answer;
}

// A node without contact to a quorum cannot know whether the asker's credential was revoked.
bool shows_keys(const Observed& observed) {
    if (observed.settings.keys.empty()) return true;
    const auto vitals = observed.node.vitals(std::chrono::milliseconds(200));
    return vitals && vitals->gateway.shows_keys;
}

// An incident has its sender only as the text of words_of(), which ends with "by NAME".
std::string sender_without_name(const Incident& incident) {
    if (incident.sender.starts_with("by ")) return {};
    return incident.sender.substr(0, incident.sender.find(" by "));
}

// The text of a refusal follows the same rule as the explanation in a mark.
std::string text_without_keys(const Incident& incident, std::string text) {
    if (incident.kind != Incident::refused) return text;
    MarkFacts facts{.error = incident.code, .explanation = text};
    hide_keys(text, facts);
    return facts.explanation.empty() ? incident.code : facts.explanation;
}

// Times are counted back from now, so that the asker needs no clock of this node.
Value journal_answer(const Journal& journal, bool with_keys) {
    const std::vector<Journal::Entry> entries = journal.all();
    const Moment now = steady_now();
    Value::List list;
    for (const auto& [when, incident, text] : entries) {
        Value::List voters;
        for (const NodeId voter : incident.voters) voters.emplace_back(std::uint64_t{voter.value});
        list.emplace_back(
            Value::Map{{"kind", kIncidentNames[incident.kind]},
                       {"ago_us", (now - when).count()},
                       {"term", incident.term.value},
                       {"other", std::uint64_t{incident.other.value}},
                       {"took_us", std::chrono::abs(incident.took).count()},
                       {"request", incident.request ? to_text(incident.request) : ""},
                       {"code", incident.code},
                       {"reason", to_string(incident.reason)},
                       {"voters", voters},
                       {"keys", with_keys ? incident.keys : ""},
                       {"sender", with_keys ? incident.sender : sender_without_name(incident)},
                       {"text", with_keys ? text : text_without_keys(incident, text)}});
    }
    return list;
}

Value marks_answer(NodeId node, const Node& source, bool with_keys) {
    RecentMarks::Contents kept = source.marks().contents();
    const RecentMarks::Contents failures = source.failures().contents();
    const RecentMarks::Contents expiries = source.expiries().contents();
    for (const RecentMarks::Contents* more : {&failures, &expiries}) {
        const auto middle = kept.marks.insert_range(kept.marks.end(), more->marks);
        std::ranges::inplace_merge(kept.marks, middle, {}, &RecentMarks::Mark::when);
    }
    const Duration wall_ahead = Duration(wall_now().value) - steady_now().time_since_epoch();
    Value::List marks;
    for (RecentMarks::Mark& mark : kept.marks) {
        if (!with_keys) hide_keys(mark.text, mark.facts);
        const Duration when = mark.when.time_since_epoch();
        marks.emplace_back(Blob{encode_trace({.node = node,
                                              .wall = WallTime((when + wall_ahead).count()),
                                              .steady_us = when.count(),
                                              .actor = mark.actor,
                                              .other = {node, mark.actor},
                                              .type = "Mark",
                                              .message = mark.handling,
                                              .cause = mark.handling,
                                              .request = mark.request,
                                              .text = mark.text,
                                              .facts = mark.facts})});
    }
    return Value::Map{
        {"marks", marks},
        {"with_keys", with_keys},
        {"failures_complete_since_us", failures.complete_since.time_since_epoch().count()},
        {"complete_since_us", kept.complete_since.time_since_epoch().count()}};
}

// "0.0 replicator Propose, 0.1 storage Append, 201.3 replicator Appended, …": the messages that led
// to the reply on this node, each with the milliseconds since the request was taken. `events`: the
// recorded ones of that time.
// The search runs backwards from the reply. Only the first request of a batch gives its name to the
// messages.
std::string slow_path(const SlowRequest& request, std::span<const FlightEvent> events) {
    constexpr std::size_t kStepsMax = 16;
    const NodeId self = request.request.node;
    std::deque<std::string> steps;
    std::optional<MessageId> cause;
    bool committed = false;  // the cause of an Apply is just the last message of its burst
    for (auto event = events.rbegin(); event != events.rend() && steps.size() < kStepsMax;
         ++event) {
        const bool sent = event->kind == FlightKind::sent;
        if (event->kind > FlightKind::handled) {
            if (event->actor == ActorName::gateway && !cause) cause.emplace();  // its deadline
            continue;
        }
        if (sent && event->other.node == self) continue;
        const MessageId id{sent ? Address{self, event->actor} : event->other, event->number};
        const bool on_chain = committed ? !sent && may_commit(name_of(event->type))
                              : cause   ? id == *cause
                                        : !sent && event->actor == ActorName::gateway;
        if (on_chain) {
            cause = event->cause;
            committed = name_of(event->type) == "Apply";
        }
        if (!on_chain && event->request != request.request) continue;
        steps.push_front(fmt::format("{} {} {}", milliseconds_text(event->when - request.taken),
                                     to_string(event->actor), name_of(event->type)));
        if (event->other.node != self)
            steps.front() += (sent ? " to " : " from ") + to_text(event->other.node);
    }
    return steps.empty() ? "no messages were recorded for it"
                         : fmt::format("{}", fmt::join(steps, ", "));
}

// The kernel, processors, memory, limits, and the file system of `directory`, as text.
std::string machine_facts(const std::string& directory) {
    const auto [major, minor, patch] = zmq::version();
    std::string facts = fmt::format("raftbus {}, libzmq {}.{}.{}, {} CPUs\n", RAFTBUS_VERSION,
                                    major, minor, patch, std::thread::hardware_concurrency());
    std::error_code ignored;
    const std::string path = std::filesystem::weakly_canonical(directory, ignored).string() + "/";
    std::ifstream mounts("/proc/self/mounts");
    facts += "\n== the file systems down to " + path + "\n";
    for (std::string device, at, rest; mounts >> device >> at && std::getline(mounts, rest);)
        if (at == "/" || path.starts_with(at + "/"))
            facts += fmt::format("{} {}{}\n", device, at, rest);
    for (const char* name :
         {"/proc/version", "/etc/os-release", "/proc/loadavg", "/proc/pressure/cpu",
          "/proc/pressure/io", "/proc/meminfo", "/proc/diskstats", "/proc/self/limits",
          "/proc/self/status", "/proc/self/io"})
        if (std::ifstream file(name); file)
            facts += fmt::format("\n== {}\n{}", name, read_all(file, 64 << 10));
    return facts;
}

}  // namespace

Inspector::Inspector(const Options& options, NodeSettings settings, ReadOptions reread,
                     NodeLogger& log)
    : settings_(std::move(settings)),
      options_(options),
      reread_(std::move(reread)),
      log_(log),
      slow_from_(settings_.slow_request),
      raft_(settings_.recording_bytes / 6),
      storage_(settings_.recording_bytes / 12),
      gateway_(settings_.recording_bytes / 4 * 3) {
    sem_init(&work_, 0, 0);
}

std::jthread Inspector::start(const Observed& observed) {
    journal_ = &observed.node.journal();
    auto outlet = observed.node.take_questions(std::bind_front(&Inspector::on_question, this));
    return std::jthread([this, observed, outlet = std::move(outlet)](const std::stop_token& stop) {
        enter_thread("raftbus-inspect");
        const std::stop_callback wake(stop, [this] { sem_post(&work_); });
        for (; !stop.stop_requested(); sem_wait(&work_)) work(observed, *outlet);
    });
}

recording::Tape* Inspector::tape(recording::Part part) {
    if (!settings_.record_values) return ring_of(part);
    if (!values_)
        values_.emplace(settings_.id, settings_.data, settings_.record_values,
                        std::bind_front(&Inspector::ring_of, this), *log_.logger());
    return &values_->tape(part);
}

// The state machine needs none: it is replayed from its checkpoint and the log.
recording::Tape* Inspector::ring_of(recording::Part part) {
    using enum recording::Part;
    if (!settings_.recording_bytes || part == state_machine) return nullptr;
    return part == raft ? &raft_ : part == storage ? &storage_ : &gateway_;
}

// ---- in other threads

bool Inspector::on_question(const TraceQuery& query) {
    const std::scoped_lock lock(mutex_);
    if (questions_.size() >= kQuestionsMax) return false;
    questions_.push_back(query);
    sem_post(&work_);
    return true;
}

void Inspector::on_slow(const SlowRequest& request, const KeySummary& keys) {
    if (const Duration from = slow_from_; from == Duration() || request.took < from) return;
    const Moment now = request.taken + request.took;
    if (now < next_slow_line_) {
        ++slow_unsaid_;
        return;
    }
    next_slow_line_ = now + std::chrono::seconds(1);
    const std::scoped_lock lock(mutex_);
    slow_ = {request, keys.text(), std::exchange(slow_unsaid_, 0)};
    sem_post(&work_);
}

void Inspector::sync(Log& log) {
    const Moment began = steady_now();
    std::this_thread::sleep_for(sync_delay_.load());
    log.sync();
    const Duration took = steady_now() - began;
    syncs_.add(took);
    if (took < kSlowFrom) {
        slow_syncs_ = 0;
        slow_syncs_took_ = {};
        return;
    }
    journal_->add(began + took, {.kind = Incident::slow_sync, .took = took}, {});
    slow_syncs_took_ += took;
    if (++slow_syncs_ >= kSlowSyncsOfASlowDisk)
        journal_->add(began + took,
                      {.kind = Incident::slow_disk, .took = slow_syncs_took_ / slow_syncs_}, {});
}

void Inspector::reload_soon() noexcept {
    reload_ = true;
    sem_post(&work_);
}

void Inspector::dump_soon() noexcept {
    dump_ = true;
    sem_post(&work_);
}

void Inspector::dump_crash() noexcept {
    constexpr timespec kPause{0, 5'000'000};
    crashed_ = true;
    sem_post(&work_);
    for (int pauses = 0; crashed_ && pauses < 400; ++pauses) nanosleep(&kPause, nullptr);
}

// ---- in its thread

void Inspector::work(const Observed& observed, TraceOutlet& outlet) {
    if (crashed_) {
        dump(observed.node, "crash");
        crashed_ = false;
    }
    if (dump_.exchange(false)) {
        dump(observed.node, "dump");  // first: it may be the log that hangs
        observed.node.log_recent();
    }
    if (reload_.exchange(false)) reload();
    std::unique_lock lock(mutex_);
    const auto slow = std::exchange(slow_, {});
    const TraceQuery query = questions_.empty() ? TraceQuery() : questions_.front();
    if (query.id) questions_.pop_front();
    lock.unlock();

    if (slow) log_slow(observed.node, *slow);
    if (!query.id) return;
    Value::Map reply;
    try {
        const Result<Value> question = from_json(query.question);
        reply = {{"answer", answer(observed, question ? *question : Value())}};
    } catch (const Failure& refused) {
        reply = {{"error", refused.text(": ")}};
    } catch (const std::exception& failed) {
        reply = {{"error", failed.what()}};
    }
    publish_answer(outlet, settings_.id, query.id, to_json(reply));
}

// The lines that a debug bundle collects have no key names.
void Inspector::log_slow(const Node& node, const SlowLine& line) {
    const SlowRequest& request = line.request;
    const Recorded meanwhile = node.recorded([&](const FlightEvent& event) {
        return event.when >= request.taken && event.when <= request.taken + request.took;
    });
    const std::string text = fmt::format(
        "n{}.gateway: slow request {}: {} took {} ms: {}{}", settings_.id.value,
        to_text(request.request), info_of(request.op).name, milliseconds_text(request.took),
        slow_path(request, meanwhile.events),
        line.omitted ? fmt::format(" (and {} more since the last line)", line.omitted) : "");
    log_.warn_with_keys(text, line.keys);
}

Value Inspector::answer(const Observed& observed, const Value& question) {
    const std::string_view ask = question["ask"].text();
    if (ask == "vitals") return vitals_answer(observed, question);
    if (ask == "options") return printed_config(options_);
    if (ask == "journal") return journal_answer(*journal_, shows_keys(observed));
    if (ask == "marks")
        return marks_answer(NodeId(settings_.id), observed.node, shows_keys(observed));
    if (ask == "recording") {
        if (!settings_.recording_bytes)
            throw Failure(Exit::refused, "it runs with --recording-bytes 0");
        return Value::Map{{"build", build_id()},
                          {"steps", Blob{raft_.steps()}},
                          {"storage", Blob{storage_.steps()}}};
    }
    if (ask == "log") return log_.end();
    if (ask == "machine") return machine_facts(settings_.data);
    if (ask == "log-level") {
        if (question["level"].empty()) return log_.levels();
        log_.set_level(std::string(question["level"].text()), question["actor"].text());
        log_.logger()->info("the log level is now {}", log_.levels());
        return log_.levels();
    }
    if (ask == "injected")
        return Value::Map{{"deaf_to", observed.node.dropped_peers()},
                          {"sync_us", sync_delay_.load().count()}};
    if (ask != "faults") throw Failure(Exit::refused, "it does not support this query");
    cause_faults(observed.node, question);
    return true;
}

void Inspector::cause_faults(Node& node, const Value& faults) {
    if (!settings_.allow_faults) throw Failure(Exit::refused, "it runs without --allow-faults");
    log_.logger()->warn("injecting faults on request: {}", to_json(faults));
    if (!faults["deaf_to"].empty()) node.drop_messages_of(faults["deaf_to"].number());
    if (!faults["sync_us"].empty())
        sync_delay_ =
            Duration(std::min<std::uint64_t>(faults["sync_us"].number(), kSyncDelayMax.count()));
}

void Inspector::dump(const Node& node, const std::string& name) try {
    if (values_) values_->flush();
    const std::string path = settings_.data + "/" + name + ".rbt";
    const std::string with_values = settings_.data + "/" + name + "-gateway.rbt";
    const auto raft = raft_.pieces(), storage = storage_.pieces(), gateway = gateway_.pieces();
    const auto add = [&](TraceWriter& file, recording::Part part, const auto& pieces) {
        for (const SharedBytes& piece : pieces)
            if (!piece.empty()) file.add_steps({settings_.id, part}, build_id(), piece.view());
        file.flush();
    };
    const Recorded recorded =
        node.recorded([](const FlightEvent& event) { return event.kind <= FlightKind::handled; });
    const Duration wall_ahead = Duration(wall_now().value) - steady_now().time_since_epoch();
    std::filesystem::remove(path);
    std::filesystem::remove(with_values);
    TraceWriter file(path);
    add(file, recording::Part::raft, raft);  // first, in case time or room runs out
    add(file, recording::Part::storage, storage);
    std::uint64_t sequence = 0;
    for (const FlightEvent& event : recorded.events)
        file.add(recalled(settings_.id, ++sequence, event, wall_ahead));
    file.flush();
    if (settings_.recording_bytes) {
        TraceWriter second(with_values);
        add(second, recording::Part::gateway, gateway);
    }
    log_.logger()->warn("wrote the recording to {}{}; see raftbus replay --help", path,
                        settings_.recording_bytes
                            ? ", and the recording with keys and values to " + with_values
                            : "");
    log_.logger()->flush();
} catch (const std::exception& failed) {
    log_.logger()->error("cannot write the recording: {}", failed.what());
}

void Inspector::reload() try {
    const Options fresh = reread_();
    const NodeSettings settings = node_settings(fresh);
    log_.set_level(settings.log_level);
    slow_from_ = settings.slow_request;
    Options in_force;
    for (const OptionSpec& spec : node_option_specs()) {
        const bool reloadable = is_reloadable(spec.name);
        if (const Setting* setting = (reloadable ? fresh : options_).find(spec.name))
            in_force.add(spec.name, *setting);
        if (fresh.text(spec.name) == options_.text(spec.name)) continue;
        if (reloadable)
            log_.logger()->info("{} is now {}", spec.name, fresh.text(spec.name, "the default"));
        else
            log_.logger()->warn("{} has changed; restart the node to apply it", spec.name);
    }
    options_ = std::move(in_force);
} catch (const std::exception& wrong) {
    log_.logger()->error("the configuration was not reloaded: {}", wrong.what());
}

}  // namespace raftbus::node
