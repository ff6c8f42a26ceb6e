// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/traced_request.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <streambuf>

#include "base/program/display.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/traced_keys.hpp"
#include "messages/text.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/merge.hpp"
#include "observe/trace/names.hpp"
#include "observe/trace/path.hpp"
#include "observe/trace/source.hpp"
#include "observe/trace/stall.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr auto kSurveyPatience = 300ms;
constexpr auto kSubscribePatience = 1500ms;  // for the subscriptions to take effect
constexpr auto kQuiet = 50ms;                // then no more events of the request are expected
constexpr auto kGatherMost = 1s;
constexpr std::size_t kTracedRequestsMax = 8;

std::vector<blocking::NodeView> connect_to_traces(std::vector<blocking::NodeView> views,
                                                  observe::TraceSource& source) {
    std::erase_if(views, [](const blocking::NodeView& view) { return view.trace().empty(); });
    if (views.empty()) {
        throw Failure(Exit::refused, "no node publishes a trace",
                      "start nodes with --trace tcp://HOST:PORT");
    }
    for (const blocking::NodeView& view : views) source.connect(view.trace());
    return views;
}

void wait_until_heard(const Output& output, observe::TraceSource& source,
                      const std::vector<blocking::NodeView>& views) {
    std::set<std::uint64_t> silent;
    for (const blocking::NodeView& view : views) silent.insert(view.node);
    const auto deadline = Clock::now() + kSubscribePatience;
    while (!silent.empty() && Clock::now() < deadline) {
        for (const TraceEvent& event : source.receive(20ms))
            if (event.type == kTraceProgress && event.text.empty()) silent.erase(event.node.value);
    }
    for (const std::uint64_t node : silent) {
        output.note(
            fmt::format("n{} publishes no events, so its part of the path is missing", node));
    }
}

// Returns all events until no more of the request arrive. Without an ID, any request counts.
std::vector<TraceEvent> gather(observe::TraceSource& source, RequestId request) {
    observe::TraceMerge merge(0ms);
    const auto deadline = Clock::now() + kGatherMost;
    auto last_heard = Clock::now();
    while (Clock::now() < deadline && Clock::now() < last_heard + kQuiet) {
        for (TraceEvent& event : source.receive(10ms)) {
            if (request ? event.request == request : bool(event.request)) last_heard = Clock::now();
            merge.add(std::move(event), Clock::now());
        }
    }
    std::vector<TraceEvent> events;
    for (observe::OrderedEvent& ordered : merge.take_all())
        events.push_back(std::move(ordered.event));
    return events;
}

// Only a reply tells a client the ID of its request. Without one, this function looks among the
// unsuccessful requests with the same operation and key, and then among the openings of sessions.
// It returns the attempt that came farthest, or 0.
RequestId find_attempt(const std::vector<TraceEvent>& events, const Value& request) {
    const std::string_view key = request[Field::key].text();
    std::map<RequestId, std::size_t> attempts, sessions;  // Each has its number of events.
    for (const TraceEvent& event : events) {
        if (event.kind == TraceKind::mark && event.facts.sender.protocol != "etcd") {
            const std::string& keys = event.facts.keys;
            if (observe::same_name(observe::step_name(event), request[Field::op].text()) &&
                (key.empty() || traced_keys_include(keys, key)))
                attempts[event.request] = 0;
            if (observe::same_name(observe::step_name(event), "SESSION"))
                sessions[event.request] = 0;
        }
        for (auto* candidates : {&attempts, &sessions}) {
            if (observe::is_reply(event) && event.facts.error.empty())
                candidates->erase(event.request);
            if (candidates->contains(event.request)) ++candidates->at(event.request);
        }
    }
    if (attempts.empty()) attempts = sessions;
    const auto farthest =
        std::ranges::max_element(attempts, {}, [](const auto& one) { return one.second; });
    return farthest == attempts.end() ? RequestId() : farthest->first;
}

std::string outcome_text(const blocking::Reply& reply) {
    if (reply.body.empty()) return "no reply";
    if (!reply.ok()) return escaped(reply.error_name());
    const Value& found = reply.body[Field::found];
    if (!found.empty() && !found.is_true()) return "not found";
    std::string text = "OK";
    if (const Value& revision = reply.body[Field::revision]; !revision.empty())
        text += fmt::format(" revision {}", revision.number());
    if (!reply.body[Field::value].empty())
        text = in_quotes(shortened(reply.body[Field::value].text(), kTracedValueColumns)) + "  " +
               text;
    return text;
}

// The survey is older than the request, so it counts only if the path does not show the leader.
std::string leader_text(const blocking::Reply& reply, const observe::TracePath& path,
                        const std::vector<blocking::NodeView>& views) {
    if (reply.error() == ErrorCode::no_leader) return "no leader";
    const auto led =
        std::find_if(path.events.rbegin(), path.events.rend(), [](const TraceEvent& event) {
            return event.type == AppendEntries::kName || event.type == Heartbeat::kName ||
                   (event.type == ReadIndexReply::kName && event.other.node != event.node);
        });
    if (led != path.events.rend())
        return fmt::format("leader {} term {}", to_text(led->message.sender.node), led->term.value);
    const auto term_of = [](const auto& view) { return (*view.status)[Field::term].number(); };
    const Value& newest = *std::ranges::max_element(views, {}, term_of)->status;
    if (newest[Field::leader].number() == 0) return "no leader";
    return fmt::format("leader n{} term {}", newest[Field::leader].number(),
                       newest[Field::term].number());
}

void print_as_json(const Output& output, const blocking::Reply& reply,
                   const observe::TracePath& path) {
    Value::List events;
    for (const TraceEvent& event : path.events) events.push_back(observe::event_record(event));
    Value::Map record{{"reply", reply.body}, {"took_us", reply.took.count()}, {"events", events}};
    if (path.stalled) record.emplace_back("waiting_for", observe::awaited_by(path));
    print_json(output, record);
}

void print_briefly(const Output& output, const std::string& outcome, const std::string& origin,
                   const observe::TracePath& path) {
    const std::size_t columns = observe::brief_columns(output);
    const bool fits = width(outcome) + 3 + width(origin) <= columns;
    output.out << outcome << (fits ? "   " : "\n") << origin << '\n'
               << observe::draw_brief_path(output, path);
}

// Prints the paths of a client's requests while it exists. It is subscribed to the nodes' traces
// from before the first request until after the last traced one.
class RequestTracer final : public blocking::CallObserver {
public:
    RequestTracer(blocking::Client& client, const Output& output)
        : client_(client), output_(output) {
        client_.set_observer(this);
    }
    ~RequestTracer() override { client_.set_observer(nullptr); }
    RequestTracer(const RequestTracer&) = delete;
    RequestTracer& operator=(const RequestTracer&) = delete;

    void prepare(NativeRequest& request) override {
        // A command asks for the status only to learn what the cluster supports.
        if (traced_ >= kTracedRequestsMax || request.op() == client::kInfo<client::Status>.name)
            return;
        if (!source_) {
            members_ = blocking::survey(client_, kSurveyPatience);
            views_ = connect_to_traces(members_, source_.emplace(client_));
            wait_until_heard(output_, *source_, views_);
        }
        request.add(Field::trace, true);
        awaited_ = request.to_value();
        sent_ = Clock::now();
    }

    void replied(const blocking::Reply& last_attempt) override {
        const Value request = std::exchange(awaited_, {});
        if (request.empty()) return;
        blocking::Reply reply = last_attempt;
        if (!reply.ok()) reply.took = std::chrono::duration_cast<Duration>(Clock::now() - sent_);
        RequestId id = request_from_text(reply.body[Field::request].text()).value_or(RequestId());
        std::vector<TraceEvent> events = gather(*source_, id);
        // The sender is this command, and its name would cost a row of the screen.
        for (TraceEvent& event : events) event.facts.sender = without_name(event.facts.sender);
        if (!id && !reply.ok()) id = find_attempt(events, request);
        const observe::TracePath path = id ? observe::trace_path(events, id) : observe::TracePath();
        if (id)
            print(reply, id, path);
        else
            output_.note(reply.ok() ? "the node did not return the request's trace ID"
                                    : "no traced node has seen the request");
        if (path.stalled)
            output_.note("the path shows one attempt; the client retries until --timeout");
        if (std::ranges::contains(path.hops, "Session", &observe::Hop::type) && !reply.ok())
            output_.note("the write itself was not sent, because it needs that session");
        for (const blocking::NodeView& member : members_)
            if (!member.status && (path.stalled || !id))
                output_.note(fmt::format("n{}: not traced: {}", member.node, member.reason));
        if (++traced_ == kTracedRequestsMax) source_.reset();
    }

private:
    void print(const blocking::Reply& reply, RequestId id, const observe::TracePath& path) {
        const std::string outcome =
            fmt::format("{} in {} ms", outcome_text(reply), milliseconds_text(reply.took));
        const std::string origin =
            fmt::format("request {}   {}", to_text(id), leader_text(reply, path, views_));
        if (output_.format == Format::json)
            print_as_json(output_, reply, path);
        else if (observe::prefers_brief(output_))
            print_briefly(output_, outcome, origin, path);
        else
            output_.out << outcome << "   " << origin << '\n' << observe::draw_path(output_, path);
        output_.out.flush();
    }

    blocking::Client& client_;
    const Output& output_;
    std::optional<observe::TraceSource> source_;
    std::vector<blocking::NodeView> members_;
    std::vector<blocking::NodeView> views_;  // The nodes that publish a trace.
    std::size_t traced_ = 0;
    Value awaited_;  // The traced request that has no reply yet, if there is one.
    Clock::time_point sent_;
};

class DiscardingBuffer final : public std::streambuf {
    int_type overflow(int_type byte) override { return traits_type::not_eof(byte); }
};

}  // namespace

Exit run_traced(const Verb& verb, Session& session) {
    RequestTracer tracer(*session.client, session.output);
    DiscardingBuffer buffer;
    std::ostream discarded(&buffer);
    Output quiet{discarded, session.output.err, Format::json, /*format_given=*/true};
    Session quiet_session{session.options, quiet, session.client, session.runner};
    try {
        return verb.run(session.output.format == Format::json ? quiet_session : session);
    } catch (const Failure&) {
        tracer.replied({});  // The last request may have got no reply.
        throw;
    }
}

}  // namespace raftbus::cli
