// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/exchange.hpp"

#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

// A native request may take as long as the client waits, within these bounds.
constexpr Duration kNativeTimeoutDefault = 7s, kNativeTimeoutMax = 60s;
// Events pause at the first number of unsent bytes, and continue at the second.
constexpr std::uint64_t kPauseAtBytes = 1 << 20, kResumeAtBytes = 256 << 10;

}  // namespace

Exchange::Exchange(Translator& translator, Call call, Responder& responder)
    : translator_(translator),
      call_(std::move(call)),
      responder_(&responder),
      held_bytes_(translator.budget()) {}

void Exchange::start() {
    if (!open()) return;
    started_ = true;
    call_.method->begin(*this);
    for (const std::string& request : std::exchange(held_, {})) deliver(request);
    held_bytes_.set(0);
    if (requests_ended_) end_requests();
}

void Exchange::receive(std::string_view request) {
    if (!open()) return;
    const Budget& budget = translator_.budget();
    if (budget.exhausted() || responder_->connection_unsent() >= budget.connection_bytes_max())
        return finish(too_many_requests());
    if (started_) return deliver(request);
    held_bytes_.add(sizeof(std::string) + held_.emplace_back(request).size());
}

void Exchange::deliver(std::string_view request) {
    if (!open() || !on_request) return;
    // JSON is longer by a third, because it encodes keys and values in base64.
    if (request.size() >
        (call_.format == Format::json ? kRequestBytesMax / 3 * 4 : kRequestBytesMax))
        return finish(request_too_large());
    try {
        // A method that takes one request ignores further ones.
        if (call_.method->shape == Shape::both_stream)
            on_request(request);
        else
            std::exchange(on_request, nullptr)(request);
    } catch (const Malformed& error) {
        finish(own_error(Code::invalid_argument,
                         std::string("the request cannot be decoded: ") + error.what()));
    }
}

void Exchange::end_requests() {
    requests_ended_ = true;
    if (!started_ || !open()) return;
    if (on_request && call_.method->shape != Shape::both_stream)
        return finish(own_error(Code::invalid_argument, "the call has ended without a request"));
    if (on_requests_end) on_requests_end();
}

void Exchange::send_bytes(std::string message) {
    if (!open()) return;
    responder_->send(std::move(message));
    if (!watch_route_ || paused_ || responder_->unsent() < kPauseAtBytes) return;
    paused_ = true;
    translator_.native().set_flow(*watch_route_, LocalFlow::paused);
}

void Exchange::on_sent() {
    if (!paused_ || !open() || responder_->unsent() > kResumeAtBytes) return;
    paused_ = false;
    translator_.native().set_flow(*watch_route_, LocalFlow::open);
}

void Exchange::finish(const RpcStatus& status) {
    if (!open()) return;
    std::exchange(responder_, nullptr)->finish(status);
    close(status.code != Code::ok);
}

void Exchange::abandon() {
    if (std::exchange(responder_, nullptr)) close(/*failed=*/true);
}

void Exchange::close(bool failed) {
    while (!watches_.empty()) cancel_watch(*watches_.begin());
    if (watch_route_) translator_.native().set_flow(*watch_route_, LocalFlow::closed);
    if (failed && on_failure) on_failure();
}

OnReply Exchange::while_open(OnReply on_reply) {
    return [self = weak_from_this(), on_reply = std::move(on_reply)](const Value& reply) {
        if (const auto exchange = self.lock(); exchange && exchange->open()) on_reply(reply);
    };
}

void Exchange::ask(Value::Map request, OnReply on_success, OnReply on_any_reply) {
    auto on_reply = [this, on_success = std::move(on_success)](const Value& reply) {
        succeeded(reply) ? on_success(reply) : finish(status_of(reply));
    };
    try_to(std::move(request), std::move(on_reply), std::move(on_any_reply));
}

// A reply that is needed after the end of the call must not end with the call's deadline.
void Exchange::try_to(Value::Map request, OnReply on_reply, OnReply on_any_reply) {
    Duration timeout =
        std::clamp<Duration>(call_.timeout.value_or(kNativeTimeoutDefault), 1ms, kNativeTimeoutMax);
    on_reply = while_open(std::move(on_reply));
    if (on_any_reply) {
        timeout = std::max<Duration>(timeout, kNativeTimeoutDefault);
        on_reply = [first = std::move(on_any_reply),
                    second = std::move(on_reply)](const Value& reply) {
            first(reply);
            second(reply);
        };
    }
    request.emplace_back("timeout_ms", static_cast<std::uint64_t>(timeout / 1ms));
    translator_.native().send(call_.route, std::move(request), std::move(on_reply));
}

void Exchange::tell(Value::Map request) {
    translator_.native().send(call_.route, std::move(request), nullptr);
}

std::uint64_t Exchange::watch(Value::Map request, OnReply on_message) {
    NativeClient& native = translator_.native();
    if (!watch_route_) {
        watch_route_ = {translator_.new_route(), call_.route.user, call_.route.socket};
        native.set_flow(*watch_route_, LocalFlow::open);
    }
    request.emplace_back("op", "WATCH");
    auto handler = [this, on_message = std::move(on_message)](const Value& message) {
        if (!succeeded(message)) {
            watches_.erase(message["id"].number());
            translator_.native().forget(message["id"].number());
        }
        on_message(message);
    };
    const std::uint64_t id =
        native.send(*watch_route_, std::move(request), while_open(std::move(handler)),
                    NativeClient::Replies::many);
    watches_.insert(id);
    return id;
}

void Exchange::cancel_watch(std::uint64_t id) {
    if (watches_.erase(id) > 0) translator_.native().cancel(*watch_route_, id);
}

void Exchange::ask_progress(OnReply on_reply) {
    // The gateway drops the reply if the route is closed first, so it counts as a watch until then.
    auto handler = [this, on_reply = std::move(on_reply)](const Value& reply) {
        watches_.erase(reply["id"].number());
        on_reply(reply);
    };
    watches_.insert(translator_.native().send(watch_route_.value(),
                                              {{"op", "KEEPALIVE"}, {"with_progress", true}},
                                              while_open(std::move(handler))));
}

void Exchange::run_after(Duration delay, std::function<void()> work) {
    translator_.run_at(translator_.now() + delay,
                       [self = weak_from_this(), work = std::move(work)] {
                           if (const auto exchange = self.lock(); exchange && exchange->open())
                               work();
                       });
}

}  // namespace raftbus::etcd
