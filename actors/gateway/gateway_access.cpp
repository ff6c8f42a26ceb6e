// SPDX-License-Identifier: MPL-2.0
// gateway_access: the part of the gateway that deals with keys: it keeps the keyring confirmed,
// ends what a change of it forbids, and takes the requests that change it.
#include "actors/gateway/gateway.hpp"
#include "actors/gateway/watches/watch_failures.hpp"
#include "messages/protocol/op_kinds.hpp"

namespace raftbus {

void Gateway::set_up_access() {
    GatewayAccess& access =
        access_.emplace(context_, *options_.keys, limits_, in_flight_, replies_);
    writes_.guarded_by(access);
    status_.guarded_by(access);
}

void Gateway::start() {
    if (access_) confirm_.start(Confirmations::kEvery);
}

Author Gateway::author(auth::Caller caller) const {
    if (!caller) return {};
    const std::int64_t now_ms = std::max<std::int64_t>(context_.wall_time().value / 1000, 0);
    return {access_->holder(caller).name, caller.rotations, static_cast<std::uint64_t>(now_ms)};
}

void Gateway::confirm_keys() {
    confirm_.start(Confirmations::kEvery);
    access_->keys.tick();
    take_released();
    check_watches();
    if (versions_.cluster() < kKnowsKeys || stopping_ || unserved_) return;
    if (own_change_ && in_flight_.has(*own_change_)) return;
    const auto change = access_->keys.to_propose();
    if (!change) return;
    own_change_ = in_flight_.add({.op = client::Op::change_key,
                                  .deadline = context_.now() + options_.timeout_default,
                                  .internal = true});
    writes_.add(*own_change_, {.kind = CommandKind::keys, .value = auth::encode_change(*change)});
}

void Gateway::take_released() {
    if (!access_) return;
    while (const auto released = access_->release()) take(released->frame, released->deadline);
}

// ---- changes of the keyring

void Gateway::on(const NodeKeys& nodes, const Envelope&) {
    if (access_) access_->keys.on(nodes);
}

// Writes are checked where they are applied. A read under way would see the state of from now on.
void Gateway::on(const KeyringChanged& changed, const Envelope&) {
    if (!access_) return;
    const auth::Keyring before = access_->keys.on(changed);
    for (const RequestKey key : in_flight_.all()) {
        const InFlightRequest& request = *in_flight_.find(key);
        const auth::Caller caller = request.caller;
        const bool reads =
            is_read(request.op) || (may_be_long(request.op) && !is_write(request.op));
        if (!caller || !reads || access_->holder(caller) == before.holder(caller)) continue;
        if (!access_->honours(caller))
            replies_.give(key, access_->unauthorized(caller, {}));
        else if (!auth::shows_as_much(access_->holder(caller).grant, before.holder(caller).grant))
            replies_.give(key, client::Failure{
                                   client::ErrorCode::busy,
                                   "the user's permissions have just changed: retry the request"});
    }
    check_watches();
    watches_.end_if([&](const GatewayWatches::Named& watch) -> std::optional<client::Failure> {
        auth::Needs needs(access_->holder(watch.caller).grant);
        auth::gate(watch.asked, limits_, needs);
        if (needs.met()) return std::nullopt;
        return access_->unauthorized(watch.caller, needs.missing());
    });
    take_released();
}

// Ends the watches whose keys are no longer honoured, or may not be.
void Gateway::check_watches() {
    const bool recent = access_->keys.recent();
    watches_.end_if([&](const GatewayWatches::Named& watch) -> std::optional<client::Failure> {
        if (!access_->honours(watch.caller)) return access_->unauthorized(watch.caller, {});
        if (!recent) return watch_failures::over(watch_failures::kUnconfirmed, watch.told);
        return std::nullopt;
    });
}

// ---- KEYS and CHANGE-KEY

// Clients of a plain port pass no gate, and may do everything but this.
client::Failure Gateway::keyless() {
    if (access_) return access_->unauthorized({}, "role admin");
    return {client::ErrorCode::unsupported,
            "this node runs without authentication: create key files with raftbus keys init "
            "(docs/operations/security.md)"};
}

void Gateway::list_keys(RequestKey key, const Author& by) {
    if (by.name.empty()) return replies_.give(key, keyless());
    replies_.give(key, client::KeysReply{access_->keys.keyring()});
}

void Gateway::change_keys(RequestKey key, const client::ChangeKey& wanted, const Author& by) {
    if (by.name.empty()) return replies_.give(key, keyless());
    const std::string change = auth::encode_change(client::read_change(wanted, limits_));
    writes_.add(key, {.kind = CommandKind::keys, .value = change, .author = by});
}

}  // namespace raftbus
