// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/traced_request.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <streambuf>

#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "observe/trace/brief.hpp"
#include "observe/trace/draw.hpp"
#include "observe/trace/merge.hpp"
#include "observe/trace/path.hpp"
#include "observe/trace/source.hpp"
#include "toolkit/client/survey.hpp"
#include "toolkit/display.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr auto kSurveyPatience = 300ms;
constexpr auto kSubscribePatience = 1500ms;  // for the subscriptions to take effect
constexpr auto kQuiet = 50ms;                // then no more events of the request are expected
constexpr auto kGatherMost = 1s;
constexpr std::size_t kTracedRequestsMax = 8;

std::vector<NodeView> connect_to_traces(Client& client, TraceSource& source) {
    std::vector<NodeView> views = survey(client, kSurveyPatience);
    std::erase_if(views, [](const NodeView& view) { return view.trace().empty(); });
    if (views.empty()) {
        throw Failure(Exit::refused, "no node publishes a trace",
                      "start nodes with --trace tcp://HOST:PORT");
    }
    for (const NodeView& view : views) source.connect(view.trace());
    return views;
}

void wait_until_heard(const Output& output, TraceSource& source,
                      const std::vector<NodeView>& views) {
    std::set<std::uint64_t> silent;
    for (const NodeView& view : views) silent.insert(view.node);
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

// All events until no more of the request arrive.
std::vector<TraceEvent> gather(TraceSource& source, RequestId request) {
    TraceMerge merge(0ms);
    const auto deadline = Clock::now() + kGatherMost;
    auto last_heard = Clock::now();
    while (Clock::now() < deadline && Clock::now() < last_heard + kQuiet) {
        for (TraceEvent& event : source.receive(10ms)) {
            if (event.request == request) last_heard = Clock::now();
            merge.add(std::move(event), Clock::now());
        }
    }
    std::vector<TraceEvent> events;
    for (OrderedEvent& ordered : merge.take_all()) events.push_back(std::move(ordered.event));
    return events;
}

std::string outcome_text(const Reply& reply) {
    if (!reply.ok()) return escaped(reply.error());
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

std::string leader_text(const std::vector<NodeView>& views) {
    const auto newest =
        std::max_element(views.begin(), views.end(), [](const auto& a, const auto& b) {
            return (*a.status)[Field::term].number() < (*b.status)[Field::term].number();
        });
    return fmt::format("leader n{} term {}", (*newest->status)[Field::leader].number(),
                       (*newest->status)[Field::term].number());
}

void print_as_json(const Output& output, const Reply& reply, const TracePath& path) {
    Value::List events;
    for (const TraceEvent& event : path.events) events.push_back(event_record(event));
    print_json(
        output,
        Value::Map{{"reply", reply.body}, {"took_us", reply.took.count()}, {"events", events}});
}

void print_briefly(const Output& output, const std::string& outcome, const std::string& origin,
                   const TracePath& path) {
    const std::size_t columns = brief_columns(output);
    const bool fits = width(outcome) + 3 + width(origin) <= columns;
    output.out << outcome << (fits ? "   " : "\n") << origin << '\n'
               << draw_brief_path(output, path);
}

// Prints the paths of a client's requests while it exists. It is subscribed to the nodes' traces
// from before the first request until after the last traced one.
class RequestTracer final : public CallObserver {
public:
    RequestTracer(Client& client, const Output& output) : client_(client), output_(output) {
        client_.set_observer(this);
    }
    ~RequestTracer() override { client_.set_observer(nullptr); }
    RequestTracer(const RequestTracer&) = delete;
    RequestTracer& operator=(const RequestTracer&) = delete;

    void prepare(Value::Map& request) override {
        // A command asks for the status only to learn what the cluster supports.
        const Value::Map::value_type status("op", "STATUS");
        awaits_reply_ = traced_ < kTracedRequestsMax && std::ranges::count(request, status) == 0;
        if (!awaits_reply_) return;
        if (!source_) {
            views_ = connect_to_traces(client_, source_.emplace(client_));
            wait_until_heard(output_, *source_, views_);
        }
        request.emplace_back("trace", true);
    }

    void replied(const Reply& reply) override {
        if (!awaits_reply_) return;
        if (const auto id = request_from_text(reply.body[Field::request].text()))
            print(reply, *id);
        else if (reply.ok())
            output_.note("the node did not return the request's trace ID");
        if (++traced_ == kTracedRequestsMax) source_.reset();
    }

private:
    void print(const Reply& reply, RequestId id) {
        const TracePath path = trace_path(gather(*source_, id), id);
        const std::string outcome =
            fmt::format("{} in {} ms", outcome_text(reply), milliseconds_text(reply.took));
        const std::string origin = fmt::format("request {}   {}", to_text(id), leader_text(views_));
        if (output_.format == Format::json)
            print_as_json(output_, reply, path);
        else if (prefers_brief(output_))
            print_briefly(output_, outcome, origin, path);
        else
            output_.out << outcome << "   " << origin << '\n' << draw_path(output_, path);
        output_.out.flush();
    }

    Client& client_;
    const Output& output_;
    std::optional<TraceSource> source_;
    std::vector<NodeView> views_;  // The nodes that publish a trace.
    std::size_t traced_ = 0;
    bool awaits_reply_ = false;  // The current request is traced.
};

class DiscardingBuffer final : public std::streambuf {
    int_type overflow(int_type byte) override { return traits_type::not_eof(byte); }
};

}  // namespace

Exit run_traced(const Verb& verb, Session& session) {
    RequestTracer tracer(*session.client, session.output);
    if (session.output.format != Format::json) return verb.run(session);
    DiscardingBuffer buffer;
    std::ostream discarded(&buffer);
    Output quiet{discarded, session.output.err, Format::json, /*format_given=*/true};
    Session quiet_session{session.options, quiet, session.client, session.runner};
    return verb.run(quiet_session);
}

}  // namespace raftbus::cli
