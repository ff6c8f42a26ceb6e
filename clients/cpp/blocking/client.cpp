// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/client.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>

#include "base/duration.hpp"
#include "base/os/thread_limit.hpp"
#include "base/program/display.hpp"
#include "clients/cpp/blocking/core.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "clients/cpp/core/watch.hpp"
#include "messages/protocol/errors.hpp"

namespace raftbus::blocking {
namespace {

using namespace std::chrono_literals;

static_assert(kMessageBytesMax == core::kMessageBytesMax);

constexpr const char* kReadFirst = "read the key before you write it again";
constexpr const char* kMoreTime = "see `raftbus status`, or allow more time with --timeout";

core::Request::Kind kind_of(const NativeRequest& request, Effect effect) {
    if (request.op() == client::kInfo<client::QueryMachine>.name) return core::Request::Kind::query;
    if (effect == Effect::reads) return core::Request::Kind::read;
    return effect == Effect::writes ? core::Request::Kind::once : core::Request::Kind::write;
}

[[noreturn]] void throw_too_large(std::size_t bytes) {
    throw Failure(
        Exit::refused,
        fmt::format("the request is {:.1f} MiB long; nodes accept {} MiB at most",
                    static_cast<double>(bytes) / (1 << 20), kMessageBytesMax >> 20),
        "nothing was sent; the limit for a value is the nodes' --value-bytes-max (default 1 MiB)");
}

// One request to one node, on a connection of its own.
class Question {
public:
    Question(core::Loop& loop, const core::LinkRules& rules, const std::string& endpoint)
        : link_(loop, rules, endpoint),
          exchange_(loop, core::Exchange::Replies::one, [this](const Outcome<core::Reply>& reply) {
              if (Value body = body_of(reply); !body.empty())
                  reply_ = Reply{std::move(body), link_.endpoint(), steady_now() - began_,
                                 Effect::reads};
          }) {
        link_.open();
    }

    // Sends the request as soon as it can. False once nothing can follow.
    bool pursue(core::Body request, Moment began, Duration timeout) {
        if (reply_ || link_.down()) return false;
        began_ = began;
        if (link_.up() && !exchange_.open()) exchange_.begin(link_, request, timeout);
        return true;
    }

    Answer answer() {
        if (reply_) return {link_.endpoint(), std::move(reply_)};
        const core::Trouble trouble = link_.trouble();
        return {link_.endpoint(), std::nullopt, trouble.reason, trouble.about_keys,
                trouble.refused};
    }

private:
    core::Link link_;
    core::Exchange exchange_;
    Moment began_;
    std::optional<Reply> reply_;
};

}  // namespace

SharedContext started_context() {
    auto context = std::make_shared<zmq::context_t>(make_zmq_context());
    zmq::socket_t(*context, zmq::socket_type::pair).close();
    return context;
}

Client::Client(std::vector<std::string> endpoints, std::chrono::microseconds timeout,
               auth::ClientKey key, SharedContext context)
    : endpoints_(std::move(endpoints)),
      timeout_(timeout),
      context_(std::move(context)),
      core_(
          std::make_unique<Core>(core::Cluster{endpoints_, link_rules(std::move(key), context_)})) {
}

Client::Client(const Client& like, std::chrono::microseconds timeout)
    : endpoints_(like.endpoints_),
      timeout_(timeout),
      context_(like.context_),
      core_(std::make_unique<Core>(Core::cluster_of(like))) {}

Client::~Client() = default;

void Client::follow_cluster(const std::string& key_path) {
    key_path_ = key_path;
    core::Cluster cluster = Core::cluster_of(*this);
    cluster.rules.identifies = true;
    if (!key_path.empty())
        cluster.key_file = std::make_shared<core::ClientKeyFile>(key_path, key());
    core_ = std::make_unique<Core>(std::move(cluster));
}

void Client::await_new_key() {
    const Moment end = steady_now() + 1s;
    while (core_->nodes.has_new_key() && steady_now() < end) {
        core_->loop.turn({});  // The rotation checks its trial at once.
        turn(core_->loop, 20ms);
    }
}

const auth::ClientKey& Client::key() const {
    return core_->nodes.cluster().rules.key;
}

const std::string& Client::preferred() const {
    return core_->nodes.preferred();
}

Reply Client::call(NativeRequest request, Effect effect) {
    if (observer_ != nullptr) observer_->prepare(request);
    Reply reply = reply_from(fate_of(std::move(request), effect), effect);
    if (on_write_ && effect != Effect::reads && reply.ok()) on_write_();
    if (observer_ != nullptr) observer_->replied(reply);
    return reply;
}

Reply Client::reply_from(Fate fate, Effect effect) const {
    if (fate.body.empty()) throw_unanswered(fate, effect);
    if (fate.last.endpoint.empty()) fate.last.endpoint = preferred();  // It has refused STATUS.
    Reply reply{std::move(fate.body), fate.last.endpoint, fate.last.took, effect};
    if (fate.last.for_session && reply.error() == ErrorCode::timeout)
        throw Failure(Exit::not_executed,
                      "TIMEOUT: no session could be opened, and the write was not sent",
                      "try again, or check the nodes with `raftbus status`");
    if (fate.doubtful && fate.last.refused)
        throw Failure(Exit::unknown,
                      fmt::format("{}: {} ({}), and an earlier attempt received no reply; whether "
                                  "the request was executed is unknown",
                                  short_form(reply.endpoint), reply.error_name(),
                                  escaped(reply.body[Field::message].text())),
                      kReadFirst);
    return reply;
}

Value Client::ask(NativeRequest request, Effect effect) {
    return succeeded(call(std::move(request), effect)).body;
}

Client::Fate Client::fate_of(NativeRequest fields, Effect effect) {
    Fate fate;
    const core::Request::Kind kind = kind_of(fields, effect);
    core::Request request(kind, std::move(fields), {timeout_, outlasts_failover_});
    const std::size_t bytes = request.body.bytes().size();
    request.last = &fate.last;
    core_->loop.turn({});  // connections may have broken since the last call
    bool ended = false;
    core_->calls.start(std::move(request), [&](const Outcome<core::Reply>& outcome) {
        ended = true;
        fate.note(outcome);
    });
    try {
        while (!ended)
            turn(core_->loop, timeout_,
                 core_->calls.in_doubt()
                     ? "interrupted before the reply arrived: a write may still be executed"
                     : "interrupted");
    } catch (...) {
        core_->calls.close();
        throw;
    }
    if (fate.code == Code::too_large && fate.body.empty()) throw_too_large(bytes);
    return fate;
}

void Client::throw_unanswered(const Fate& fate, Effect effect) const {
    const bool unreachable = fate.code == Code::unreachable || fate.code == Code::unauthorized;
    if (unreachable && !fate.doubtful) core_->throw_unreachable();
    if (fate.code == Code::other && fate.last.for_session)
        throw Failure(Exit::not_executed, fate.why + ": the write was not sent",
                      "is " + short_form(fate.last.endpoint) + " a raftbus node?");
    if (fate.last.withheld)
        throw Failure(Exit::unknown, fate.why,
                      "check that node's log, and `raftbus status`, before you ask again");
    const Duration waited =
        outlasts_failover_ ? std::max(timeout_, core_->nodes.failover_wait()) : timeout_;
    const std::string late = "no answer within " + in_words(waited);
    if (fate.last.for_session)
        throw Failure(Exit::not_executed, late + ": the write was not sent", kMoreTime);
    if (effect == Effect::reads) throw Failure(Exit::unknown, late, kMoreTime);
    if (effect == Effect::writes_once && !unreachable)
        throw Failure(Exit::unknown, late, kReadFirst);
    throw Failure(
        Exit::unknown,
        fmt::format("{}: {}; whether the request was executed is unknown",
                    short_form(fate.last.endpoint),
                    fate.last.broke ? "the connection broke before the reply arrived" : late),
        kReadFirst);
}

std::vector<Answer> Client::ask_each(const std::vector<std::string>& endpoints,
                                     NativeRequest request, std::chrono::microseconds timeout) {
    core::Loop loop;
    const core::LinkRules rules = link_rules(key(), context_);
    std::list<Question> questions;
    for (const std::string& endpoint : endpoints) questions.emplace_back(loop, rules, endpoint);
    const Moment began = steady_now();
    request.add(Field::timeout_ms, core::to_ms(timeout));
    for (Duration left = timeout; left > 0s; left = began + timeout - steady_now()) {
        bool hoping = false;
        for (Question& question : questions) hoping |= question.pursue(request, began, timeout);
        if (!hoping) break;
        turn(loop, left);
    }
    std::vector<Answer> answers;
    for (Question& question : questions) answers.push_back(question.answer());
    return answers;
}

Value Client::ask_any(const NativeRequest& request, std::chrono::microseconds timeout) {
    for (const auto& asked : {std::vector{preferred()}, endpoints_})
        for (const Answer& answer : ask_each(asked, request, timeout))
            if (answer.reply && answer.reply->ok()) return answer.reply->body;
    return {};
}

void throw_no_node(const std::string& tried, bool about_keys) {
    if (about_keys)
        throw Failure(Exit::unauthorized, "authentication failed: " + tried, kAdviceAboutKeys);
    throw Failure(Exit::unreachable, "no node is reachable: " + tried, advice_when_unreachable());
}

bool is_temporary(const Failure& failure) {
    const auto* refused = dynamic_cast<const Refused*>(&failure);
    return failure.transient() || (refused != nullptr && refused->curable);
}

Exit exit_of(const Value& reply) {
    const auto error = client::error_in(reply);
    if (error == ErrorCode::condition_failed || error == ErrorCode::lease_expired)
        return Exit::answered_no;
    if (reply[Field::executed].text() == "unknown" || error == ErrorCode::timeout)
        return Exit::unknown;
    if (client::retry_after(error) != client::RetryWhen::never) return Exit::not_executed;
    if (error == ErrorCode::unauthorized) return Exit::unauthorized;
    return Exit::refused;
}

namespace {

std::string advice_when_unauthorized(const Value& reply) {
    if (reply[Field::time_ms].empty())
        return "an admin can change a user's permissions with raftbus keys grant";
    const WallTime now = wall_now();
    const Duration apart =
        std::chrono::milliseconds(reply[Field::time_ms].number()) - Duration(now.value);
    if (std::chrono::abs(apart) < 1min) return {};
    return "this machine's clock shows " + auth::date_text(now) +
           ", which differs from the node's clock; correct the wrong clock";
}

std::string advice_for(const Value& reply, Effect effect) {
    const auto error = client::error_in(reply);
    if (error != ErrorCode::timeout && reply[Field::executed].text() == "unknown")
        return "the request may have been executed: read the key before writing again";
    if (error == ErrorCode::condition_failed) {
        return reply[Field::found].is_true()
                   ? fmt::format("the key is at revision {}", reply[Field::revision].number())
                   : "the key does not exist";
    }
    if (error == ErrorCode::no_leader)
        return "nothing was executed; try again, or check the nodes with `raftbus status`";
    if (error == ErrorCode::busy) return "nothing was executed; try again in a moment";
    if (error == ErrorCode::damaged)
        return "nothing was executed; choose another node from `raftbus status`";
    if (error == ErrorCode::no_space)
        return "nothing was executed; delete keys, or free space on the disks";
    if (error == ErrorCode::timeout && effect == Effect::reads) return kMoreTime;
    if (error == ErrorCode::timeout)
        return "the request may still be executed: read the key before writing again";
    if (error == ErrorCode::session_expired) return "nothing was executed; try again";
    if (error == ErrorCode::unauthorized) return advice_when_unauthorized(reply);
    return {};
}

}  // namespace

const Reply& succeeded(const Reply& reply) {
    if (reply.ok()) return reply;
    const std::string message =
        fmt::format("{}: {}", reply.error_name(), escaped(reply.body[Field::message].text()));
    throw Refused({exit_of(reply.body), message, advice_for(reply.body, reply.effect)},
                  reply.error(), core::patience_with(reply.body[Field::reason].text()) > 0s);
}

}  // namespace raftbus::blocking
