// SPDX-License-Identifier: MPL-2.0
// access: decides about each request that has a credential: it passes, is refused, or is held until
// a majority has confirmed the keyring (docs/operations/security.md).
//
// A refusal is held, too, unless the name is revoked: this node may lag behind the entry that
// permits the request. Owns: the held requests, the rate limits of names, the count of refusals and
// their lines in the log; ending the reads and watches that a new keyring forbids. Must not know:
// how a request is carried out.
#pragma once

#include "actors/gateway/auth/keys.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/timer.hpp"
#include "base/token_bucket.hpp"
#include "messages/auth/gate.hpp"
#include "storage/commands/command.hpp"

namespace raftbus {

class GatewayWatches;

class GatewayAccess {
public:
    // `on_tick` is called after each periodic request for a confirmation.
    GatewayAccess(Context& context, TimerTable& timers, const GatewayOptions& options,
                  InFlight& in_flight, Replies& replies, GatewayWatches& watches,
                  Timer::Handler on_tick);

    GatewayKeys keys;

    // Confirms the keyring periodically, for as long as it is in force.
    void start() {
        if (keys.in_force() && !confirm_.running()) confirm_.start(Confirmations::kEvery);
    }
    // Installs a new keyring, and ends the reads and watches that it forbids.
    void on(const KeyringChanged& changed);
    // Ends the watches whose credentials are invalid, or have not been confirmed recently.
    void check_watches();
    // If the keyring lacks something from this node's key file, puts an internal request in flight,
    // and returns it with its encoded change. Only one such request is in flight at a time.
    std::optional<std::pair<RequestKey, std::string>> own_change(Duration timeout);
    // Identifies the caller in a command, so that every node can check its permissions.
    Author author(auth::Caller caller) const;

    struct Arrival : ArrivedRequest {
        Moment deadline;
        bool released = false;  // it was held, and the keyring is confirmed since
    };
    // Returns false if the request came by a port that trusts all its clients.
    bool concerns(const ClientFrame& frame) const {
        return !frame.public_key.empty() || (open_ports_ && keys.login_required());
    }
    // Returns the caller if the request passes. Otherwise it was answered, or is held.
    std::optional<auth::Caller> pass(const Arrival& arrival);
    // Returns why a request that has passed, and has waited since, may no longer begin.
    std::optional<client::Failure> recheck(auth::Caller caller, const client::Operation& operation);
    // These two methods return why a caller that has passed may not read, or change, the keyring.
    std::optional<client::Failure> refusal_to_list(auth::Caller caller);
    std::optional<client::Failure> refusal_to_change(auth::Caller caller,
                                                     const auth::KeyChange& change);

    struct Released {
        ClientFrame frame;
        Moment deadline;
        RequestId name;
    };
    // The oldest held request whose confirmation has come. It is no longer in flight.
    std::optional<Released> release();
    // The answer to a request that is still held at its deadline.
    client::Failure expired(const InFlightRequest& request) const;

    // Counts and logs a refusal. `needs`: empty if the key is not honoured.
    client::Failure unauthorized(auth::Caller caller, std::string_view needs);
    bool honours(auth::Caller caller) const { return refusal(caller).empty(); }
    const auth::Holder& holder(auth::Caller caller) const { return keys.keyring().holder(caller); }
    std::uint64_t refused() const { return refused_; }
    std::vector<client::PreviousUse> previous_uses() const;

private:
    struct Account {
        TokenBucket requests, bytes, lines;
        LogIndex granted;  // the budgets belong to the grant of that entry
        std::uint64_t held = 0, held_bytes = 0;
        std::uint64_t unlogged = 0;  // refusals
        // The last request with a previous key, and the rotation that had replaced that key, or 0.
        Moment previous_used;
        std::uint32_t previous_replaced = 0;
        RAFTBUS_STATE(requests, bytes, lines, granted, held, held_bytes, unlogged, previous_used,
                      previous_replaced);
    };
    struct Held {
        RequestKey key;
        auth::Caller caller;
        ReadNumber since;
        ClientFrame frame;
        RAFTBUS_STATE(key, caller, since, frame);
    };

    std::string refusal(auth::Caller caller) const;
    Incident::Reason reason_of_refusal(auth::Caller caller) const;
    auth::Caller identify(std::string_view credential) const;
    bool admits_guest(const client::Operation& operation) const;
    std::optional<client::Failure> after_change(auth::Caller caller, const auth::Keyring& before);
    client::Failure needs_credential();
    bool sure_enough(auth::Certainty certainty) const;
    std::optional<std::string> over_limit(auth::Caller caller, const ClientFrame& frame);
    void charge(auth::Caller caller, std::uint64_t bytes);
    void turn_away(const Arrival& arrival, auth::Caller caller);
    void hold(const Arrival& arrival, auth::Caller caller, Moment deadline);
    void refuse(const Arrival& arrival, const client::Failure& failure);
    Account& account(auth::Caller caller);

    Context& context_;
    const bool open_ports_;  // See GatewayOptions::open_ports.
    InFlight& in_flight_;
    Replies& replies_;
    GatewayWatches& watches_;
    Timer confirm_;
    std::optional<RequestKey> own_change_;  // the last request that own_change() made
    std::vector<Account> accounts_;  // by the place in the keyring; the first is for strangers
    std::deque<Held> held_;
    std::uint64_t held_bytes_ = 0;
    std::uint64_t refused_ = 0;
    RAFTBUS_STATE(keys, confirm_, own_change_, accounts_, held_, held_bytes_, refused_);
};

}  // namespace raftbus
