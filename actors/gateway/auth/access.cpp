// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/auth/access.hpp"

#include "actors/gateway/watches/watch_failures.hpp"
#include "actors/gateway/watches/watches.hpp"
#include "messages/protocol/lock_keys.hpp"
#include "messages/protocol/op_kinds.hpp"
namespace raftbus {
namespace {

using client::ErrorCode;
using client::Failure;

constexpr std::uint64_t kHeldMax = 8'192;  // all are taken up in one turn
constexpr std::uint64_t kHeldBytesMax = 64 << 20;
// Of keys that are not honoured. They are told so soon, also without a majority.
constexpr std::uint64_t kStrangersHeldMax = 256;
constexpr std::uint64_t kStrangerBytesMax = 4 << 20;
constexpr Duration kStrangerPatience = 1s;
constexpr std::uint64_t kSecondsPerLine = 60;

}  // namespace

GatewayAccess::GatewayAccess(Context& context, TimerTable& timers, const GatewayOptions& options,
                             InFlight& in_flight, Replies& replies, GatewayWatches& watches,
                             Timer::Handler on_tick)
    : keys(context, options.keys, options.confirmation_lasts),
      context_(context),
      open_ports_(options.open_ports),
      in_flight_(in_flight),
      replies_(replies),
      watches_(watches),
      confirm_(timers, gateway_timer::kConfirm, [this, on_tick = std::move(on_tick)] {
          start();
          keys.tick();
          on_tick();
      }) {
    replies.charge_by([this](auth::Caller caller, std::uint64_t bytes) { charge(caller, bytes); });
    replies.marks().know_users(
        {.identify = [this](std::string_view credential) { return identify(credential); },
         .name = [this](auth::Caller caller) { return std::string_view(holder(caller).name); },
         // Without a quorum, the node cannot know whether a tracer's credential was revoked.
         .may_see_keys = [this] { return !keys.has_file() || keys.recent(); }});
}

// While no login is required, tokens are ignored, and so are certificates on a node without keys.
auth::Caller GatewayAccess::identify(std::string_view credential) const {
    using Kind = auth::Caller::Kind;
    if (credential.empty()) return {.kind = Kind::guest};
    if (credential == auth::kNodeCredential) return {.kind = Kind::node};
    const auto client = auth::read_client_credential(credential);
    if (!client) return keys.keyring().by_key(credential);
    if (client->login && keys.login_required()) return keys.keyring().by_login(*client->login);
    if (client->common_name.empty() || !keys.in_force()) return {.kind = Kind::guest};
    return keys.keyring().by_certificate(client->common_name);
}

// Even if a login is required, a guest may ask what every user may ask about the node.
bool GatewayAccess::admits_guest(const client::Operation& operation) const {
    const client::OpInfo& info = info_of(client::op_of(operation));
    return !keys.login_required() ||
           (info.role == auth::Role::watcher && info.certainty == auth::Certainty::none);
}

std::optional<auth::Caller> GatewayAccess::pass(const Arrival& arrival) {
    const auth::Caller caller = identify(arrival.frame.public_key.view());
    const auto* request = std::get_if<client::Request>(&arrival.decoded.outcome);
    if (caller.kind == auth::Caller::Kind::node) return caller;
    if (caller.is_guest() && (request == nullptr || admits_guest(request->operation)))
        return caller;
    if (!honours(caller)) {
        turn_away(arrival, caller);
        return std::nullopt;
    }
    if (caller.rotations != holder(caller).keys.rotations) {
        account(caller).previous_used = context_.now();
        account(caller).previous_replaced = holder(caller).keys.rotations;
    }
    // A CANCEL only frees resources, so no limit refuses it.
    const bool cancels = request && std::holds_alternative<client::Cancel>(request->operation);
    const bool unlimited = arrival.released || cancels;
    if (const auto why = unlimited ? std::nullopt : over_limit(caller, arrival.frame)) {
        refuse(arrival, {ErrorCode::busy, *why});
        return std::nullopt;
    }
    if (request == nullptr) return caller;  // to be told what is wrong with it

    auth::Needs needs = keys.keyring().needs(caller);
    const auth::Certainty certainty = auth::gate(request->operation, needs);
    const bool passes_its_watch = cancels && account(caller).held > 0;
    if (!arrival.released && (!needs.met() || !sure_enough(certainty) || passes_its_watch))
        hold(arrival, caller, arrival.deadline);
    else if (!needs.met())
        refuse(arrival, unauthorized(caller, needs.missing()));
    else
        return caller;
    return std::nullopt;
}

std::optional<Failure> GatewayAccess::recheck(auth::Caller caller,
                                              const client::Operation& operation) {
    if (caller.is_guest() && !admits_guest(operation)) return unauthorized(caller, {});
    if (!caller) return std::nullopt;
    if (!honours(caller)) return unauthorized(caller, {});
    auth::Needs needs = keys.keyring().needs(caller);
    // A write has passed the gate without a confirmation, so this keyring may be older than the
    // write. The state machine decides.
    const bool decided_later = auth::gate(operation, needs) == auth::Certainty::at_apply &&
                               is_write(client::op_of(operation));
    if (decided_later || needs.met()) return std::nullopt;
    return unauthorized(caller, needs.missing());
}

// A client without a credential passes no gate, and may do everything except manage the users of a
// node with keys.
std::optional<Failure> GatewayAccess::refusal_to_list(auth::Caller caller) {
    if (caller || caller.kind == auth::Caller::Kind::node) return std::nullopt;
    const bool of_accounts = caller.is_guest() || keys.keyring().accounts() != auth::Accounts();
    if (!keys.has_file() && of_accounts) return std::nullopt;
    return needs_credential();
}

std::optional<Failure> GatewayAccess::refusal_to_change(auth::Caller caller,
                                                        const auth::KeyChange& change) {
    const bool of_account = change.action == auth::Action::account;
    if (!of_account && !keys.has_file()) return needs_credential();
    const bool trusted =
        of_account && (!keys.has_file() || caller.kind == auth::Caller::Kind::node);
    if (!caller && !trusted) return needs_credential();
    if (of_account && change.account.action == auth::AccountAction::enable && open_ports_)
        return Failure{ErrorCode::unsupported,
                       "this node's native TCP ports would bypass the passwords: start the nodes "
                       "with raftbus etcd, or with --keys"};
    return std::nullopt;
}

Failure GatewayAccess::needs_credential() {
    if (keys.has_file()) return unauthorized({}, "role admin");
    return {ErrorCode::unsupported,
            "this node runs without authentication: create key files with raftbus keys init "
            "(docs/operations/security.md)"};
}

bool GatewayAccess::sure_enough(auth::Certainty certainty) const {
    switch (certainty) {
        case auth::Certainty::none:
            return true;
        case auth::Certainty::at_apply:
            return keys.founded();
        case auth::Certainty::recent:
            return keys.recent();
        case auth::Certainty::confirmed:
            break;
    }
    return false;
}

void GatewayAccess::turn_away(const Arrival& arrival, auth::Caller caller) {
    const bool revoked = caller && holder(caller).standing == auth::Standing::revoked;
    const bool crowded =
        account(caller).held >= kStrangersHeldMax ||
        account(caller).held_bytes + arrival.frame.body->size() > kStrangerBytesMax;
    if (arrival.released || revoked || crowded) return refuse(arrival, unauthorized(caller, {}));
    hold(arrival, caller, std::min(arrival.deadline, context_.now() + kStrangerPatience));
}

Author GatewayAccess::author(auth::Caller caller) const {
    const std::int64_t now_ms = std::max<std::int64_t>(context_.wall_time().value / 1000, 0);
    return {holder(caller).name, caller.rotations, static_cast<std::uint64_t>(now_ms)};
}

// ---- the keyring

std::optional<std::pair<RequestKey, std::string>> GatewayAccess::own_change(Duration timeout) {
    if (own_change_ && in_flight_.has(*own_change_)) return std::nullopt;
    const auto change = keys.to_propose();
    if (!change) return std::nullopt;
    own_change_ = in_flight_.add({.op = client::kOp<client::ChangeKey>,
                                  .deadline = context_.now() + timeout,
                                  .internal = true});
    return std::pair(*own_change_, auth::encode_change(*change));
}

// The state machine checks writes when it applies them. A read in progress is checked here, because
// it could return data that is newer than the change.
void GatewayAccess::on(const KeyringChanged& changed) {
    const auth::Keyring before = keys.on(changed);
    for (const RequestKey key : in_flight_.all()) {
        const InFlightRequest& request = *in_flight_.find(key);
        const bool reads = is_read(request.op) ||
                           (info_of(request.op).has(client::kLong) && !is_write(request.op));
        if (!reads) continue;
        if (const auto failure = after_change(request.caller, before)) replies_.give(key, *failure);
    }
    start();
    check_watches();
    if (keys.in_force())
        watches_.end_if(
            [&](const GatewayWatches::Named& watch) { return recheck(watch.caller, watch.asked); });
}

std::optional<Failure> GatewayAccess::after_change(auth::Caller caller,
                                                   const auth::Keyring& before) {
    if (caller.is_guest() && !honours(caller)) return unauthorized(caller, {});
    if (!caller || (!holder(caller).account && holder(caller) == before.holder(caller)))
        return std::nullopt;
    if (!honours(caller)) return unauthorized(caller, {});
    if (keys.keyring().needs(caller).read_as_much_as(before.needs(caller)).met())
        return std::nullopt;
    return Failure{ErrorCode::busy, "the user's permissions have just changed: retry the request"};
}

void GatewayAccess::check_watches() {
    if (!keys.in_force()) return;
    const bool recent = keys.recent();
    watches_.end_if([&](const GatewayWatches::Named& watch) -> std::optional<Failure> {
        if (!honours(watch.caller)) {
            Failure failure = unauthorized(watch.caller, {});
            failure.told = watch.told;  // The client may resume the watch with another key.
            return failure;
        }
        if (!recent && watch.caller)
            return watch_failures::over(watch_failures::kUnconfirmed, watch.told);
        return std::nullopt;
    });
}

std::vector<client::PreviousUse> GatewayAccess::previous_uses() const {
    std::vector<client::PreviousUse> uses;
    const std::vector<auth::Holder>& holders = keys.keyring().holders();
    for (std::size_t place = 1; place < accounts_.size() && place <= holders.size(); ++place) {
        const Account& its = accounts_[place];
        const auth::Holder& who = holders[place - 1];
        if (its.previous_replaced == 0 || its.previous_replaced != who.keys.rotations) continue;
        const Duration idle = context_.now() - its.previous_used;
        uses.push_back({who.name, static_cast<std::uint64_t>(idle / 1ms)});
    }
    return uses;
}

// ---- limits

std::optional<std::string> GatewayAccess::over_limit(auth::Caller caller,
                                                     const ClientFrame& frame) {
    const auth::Holder& who = holder(caller);
    Account& its = account(caller);
    const Moment now = context_.now();
    if (std::exchange(its.granted, who.changed) != who.changed) its.requests = its.bytes = {};
    const auto too_fast = [&](std::uint64_t limit, const char* of) {
        return who.name + " is limited to " + std::to_string(limit) + of +
               " per second on each node: slow down, or ask an admin for more (raftbus keys grant)";
    };
    if (who.grant.rate && !its.requests.left(now)) return too_fast(who.grant.rate, " requests");
    if (who.grant.bytes_per_second && !its.bytes.left(now))
        return too_fast(who.grant.bytes_per_second, " bytes");
    if (!in_flight_.within_share(caller))
        return who.name +
               " has reached the per-user limit of requests in flight on this node: send fewer at "
               "once";
    its.requests.spend(1, who.grant.rate, now);
    charge(caller, frame.body->size());
    return std::nullopt;
}

void GatewayAccess::charge(auth::Caller caller, std::uint64_t bytes) {
    account(caller).bytes.spend(bytes, holder(caller).grant.bytes_per_second, context_.now());
}

GatewayAccess::Account& GatewayAccess::account(auth::Caller caller) {
    if (caller.holder >= accounts_.size()) accounts_.resize(caller.holder + 1);
    return accounts_[caller.holder];
}

// ---- held requests

void GatewayAccess::hold(const Arrival& arrival, auth::Caller caller, Moment deadline) {
    ClientFrame frame = arrival.frame;
    const std::uint64_t bytes = frame.body->size() + frame.route.size() + arrival.decoded.id.size();
    if (!within_fair_share(account(caller).held, held_.size(), kHeldMax) ||
        !within_fair_share(account(caller).held_bytes, held_bytes_, kHeldBytesMax) ||
        in_flight_.full(frame.route.view(), bytes))
        return refuse(arrival, {ErrorCode::busy,
                                "too many requests are waiting for a quorum to confirm their "
                                "credentials: retry, or use another node"});
    frame.body = SharedBytes::copy(frame.body->view());  // it shares the memory of a whole burst
    const RequestKey key =
        in_flight_.add({.route = frame.route,
                        .id = std::string(arrival.decoded.id),
                        .op = client::kOp<client::Status>,  // needs nothing so far
                        .trace = arrival.asks_for_name(),
                        .request = arrival.name,
                        .bytes = bytes,
                        .deadline = deadline,
                        .caller = caller,
                        .held = true,
                        .taken = context_.now()});
    ++account(caller).held;
    account(caller).held_bytes += frame.body->size();
    held_bytes_ += frame.body->size();
    held_.push_back({key, caller, keys.want_confirmation(), std::move(frame)});
}

std::optional<GatewayAccess::Released> GatewayAccess::release() {
    while (!held_.empty() && (!keys.in_force() || keys.confirmed_since(held_.front().since) ||
                              !in_flight_.has(held_.front().key))) {
        Held first = std::move(held_.front());
        held_.pop_front();
        --account(first.caller).held;
        account(first.caller).held_bytes -= first.frame.body->size();
        held_bytes_ -= first.frame.body->size();
        if (const auto request = in_flight_.take(first.key))
            return Released{std::move(first.frame), request->deadline, request->request};
    }
    return std::nullopt;
}

Failure GatewayAccess::expired(const InFlightRequest& request) const {
    if (!keys.founded())
        return {ErrorCode::no_leader,
                "this node has no user list yet, which requires a leader and a release with "
                "authentication on all nodes; see raftbus status"};
    const std::string why = refusal(request.caller);
    return {ErrorCode::no_leader,
            "this node cannot authorize the request, because no quorum confirmed its user list "
            "before the deadline" +
                (why.empty() ? ": ask another node" : "; as far as the node knows, " + why)};
}

// ---- refusals

// Without a key file, only a certificate on the etcd port can be an unknown credential.
std::string GatewayAccess::refusal(auth::Caller caller) const {
    if (!caller && caller.kind == auth::Caller::Kind::other && !keys.has_file())
        return "the common name of the certificate is not a user: add it with etcdctl user add";
    return keys.keyring().refusal(caller, context_.wall_time());
}

// Clients wait for the end of some refusals, so a permanent one has no reason.
Incident::Reason GatewayAccess::reason_of_refusal(auth::Caller caller) const {
    using enum Incident::Reason;
    if (caller.is_guest()) return login_required;
    if (caller.kind == auth::Caller::Kind::bad_token) return token_invalid;
    if (!caller) return key_unknown;
    const auth::Holder& who = holder(caller);
    if (who.account) return token_invalid;
    if (who.standing == auth::Standing::revoked) return none;
    if (who.standing == auth::Standing::suspended) return key_suspended;
    if (who.expires && context_.wall_time() >= who.expires) return key_expired;
    return caller.rotations != who.keys.rotations ? key_rotated : none;
}

Failure GatewayAccess::unauthorized(auth::Caller caller, std::string_view needs) {
    Failure failure{.code = ErrorCode::unauthorized, .needs = std::string(needs)};
    if (needs.empty()) {
        failure.message =
            honours(caller) ? "the credential was not valid when the request was applied: try again"
                            : refusal(caller);
        failure.needs = "valid key";
        failure.time = context_.wall_time();
        failure.reason = reason_of_refusal(caller);
    } else {
        failure.message = (caller ? holder(caller).name : "a client without a credential") +
                          " lacks the permission \"" + failure.needs + "\"";
        if (caller && !holder(caller).account &&
            needs.substr(needs.find(' ') + 1).starts_with(client::kLockPrefix))
            failure.message += ": to hold locks, the user needs raftbus keys grant " +
                               holder(caller).name + " --lock PREFIX";
    }
    ++refused_;
    Account& its = account(caller);
    ++its.unlogged;
    if (its.lines.left(context_.now())) {
        its.lines.spend(kSecondsPerLine, 1, context_.now());
        context_.log(LogLevel::warning,
                     "refused a request (" + std::to_string(std::exchange(its.unlogged, 0)) +
                         " since the last message about this user): " + failure.message);
    }
    return failure;
}

void GatewayAccess::refuse(const Arrival& arrival, const Failure& failure) {
    replies_.refuse(arrival, failure);
}

}  // namespace raftbus
