// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/renewal.hpp"

#include <algorithm>

namespace raftbus::v1::detail {

Calls::Finish while_alive(const std::shared_ptr<void>& alive, Calls::Finish finish) {
    return [alive = std::weak_ptr(alive), finish = std::move(finish)](Outcome<Reply>&& reply) {
        if (!alive.expired()) finish(std::move(reply));
    };
}

Body key_renewal(std::string_view key, std::string_view value, std::uint64_t ttl_ms) {
    return client::Set{
        .key = key, .value = value, .condition = {.if_value = value}, .ttl_ms = ttl_ms};
}

bool Renewal::begin(Moment sent) {
    if (steady_now() >= sent + terms_.ttl) return false;
    if (terms_.superseded) await_news();
    extend(sent);
    return true;
}

void Renewal::await_news() {
    news_.await_news(terms_.ttl, [this] { terms_.superseded() ? lose(Loss::gone) : await_news(); });
}

void Renewal::extend(Moment sent) {
    certain_until_ = sent + terms_.ttl;
    limit_.start_at(certain_until_, [this] { lose(Loss::unconfirmed); });
    renew_after(sent + terms_.ttl / 3 - steady_now());
    listener_.on_extended(certain_until_);
}

void Renewal::renew_after(Duration delay) {
    next_.start(std::max(delay, terms_.ttl / 30), [this] {
        const Moment began = steady_now();
        if (!terms_.prelude) return send(began);
        terms_.prelude(while_alive(alive_, [this, began](Outcome<Reply>&& reply) {
            if (!reply) return on_reply(reply, began);
            next_.start({}, [this, began] { send(began); });
        }));
    });
}

void Renewal::send(Moment began) {
    const auto finish = [this, began](Outcome<Reply>&& reply) { on_reply(reply, began); };
    Request request(Request::Kind::renewal, terms_.request, terms_.timeout);
    request.patience = terms_.patience;
    calls_.start(std::move(request), while_alive(alive_, finish));
}

void Renewal::on_reply(const Outcome<Reply>& reply, Moment sent) {
    if (steady_now() >= certain_until_) return lose(Loss::unconfirmed);
    if (reply) return extend(sent);
    if (reply.failure().code == terms_.gone) return lose(Loss::gone);
    if (reply.failure().code == Code::closed) return lose(Loss::unconfirmed);
    renew_after({});
}

void Renewal::lose(Loss loss) {
    next_.stop();
    limit_.stop();
    news_.stop();
    alive_.reset();
    listener_.on_lost(loss);
}

}  // namespace raftbus::v1::detail
