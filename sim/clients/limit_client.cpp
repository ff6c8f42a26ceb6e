// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/limit_client.hpp"

#include <ranges>

#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"
#include "sim/clients/store_clients.hpp"

namespace raftbus::sim {
namespace {

constexpr std::uint64_t kLimitTimeoutMs = 500;
constexpr std::size_t kSessionsKept = 3;

}  // namespace

void LimitClient::start(bool bulky) {
    bulky_ = bulky;
    later();
}

void LimitClient::later() {
    waits_ = false;
    cluster_.after(Duration(random_.below(400'000)), [this] { ask(); });
}

// A request is sent once, and given up if no reply comes.
void LimitClient::ask() {
    if (stopped_) return;
    ++id_;
    Value::Map request = draw_request();
    request.insert(request.end(), {{"id", id_}, {"timeout_ms", kLimitTimeoutMs}});
    const NodeId any = cluster_.some_node(random_);
    cluster_.request(cluster_.some_member(random_).value_or(any),
                     {SharedBytes::copy(kRoute), SharedBytes::own(pack(request))});
    waits_ = true;
    const Duration timeout = std::chrono::milliseconds(2 * kLimitTimeoutMs);
    cluster_.after(timeout, [this, id = id_] {
        if (waits_ && id_ == id) later();
    });
}

void LimitClient::on_reply(const Value& reply) {
    if (!waits_ || reply[Field::id].number() != id_) return;
    if (const std::uint64_t session = reply[Field::session].number()) sessions_.push_back(session);
    if (sessions_.size() > kSessionsKept) sessions_.pop_front();
    later();
}

std::string LimitClient::some_prefix() {
    return std::string(StoreClients::kPrefix) + "limits/" + std::to_string(random_.below(3));
}

Value::Map LimitClient::draw_request() {
    const std::uint64_t drawn = random_.below(16);
    if (drawn == 0)
        return {{"op", "QUOTA"}, {"prefix", some_prefix()}, {"keys_max", random_.below(4)}};
    if (drawn == 1) return {{"op", "DELETE"}, {"prefix", some_prefix()}};
    if (drawn < 4 && bulky_) return draw_appends();
    if (drawn >= 5) return draw_on_sessions();
    Value::List counts;
    for (std::uint64_t left = 1 + random_.below(4); left > 0; --left)
        counts.push_back(Value::Map{{"op", "COUNT"}, {"prefix", some_prefix()}});
    return {{"op", "TXN"}, {"then", counts}};
}

Value::Map LimitClient::draw_on_sessions() {
    const std::uint64_t drawn = random_.below(8);
    if (sessions_.empty() || drawn < 2)
        return {{"op", "SESSION"}, {"ttl_ms", 500 + random_.below(1'500)}};
    if (drawn < 6) {
        auto leases = std::ranges::to<Value::List>(sessions_);
        std::swap(leases.front(), leases[random_.below(leases.size())]);
        return {{"op", "RENEW"}, {"leases", leases}};
    }
    Value::List sets;
    for (std::uint64_t left = 1 + random_.below(5); left > 0; --left) {
        const std::uint64_t number = random_.below(4);
        sets.push_back(Value::Map{{"op", "SET"},
                                  {"key", some_prefix() + std::to_string(number)},
                                  {"value", "held"},
                                  {"ephemeral", true}});
    }
    return {{"op", "TXN"},
            {"then", sets},
            {"session", sessions_[random_.below(sessions_.size())]},
            {"seq", id_}};
}

Value::Map LimitClient::draw_appends() {
    const std::string key = some_prefix() + "journal";
    Value::List steps{
        Value::Map{{"op", "SET"}, {"key", key}, {"value", std::string(random_.below(3'000), 'j')}}};
    steps.resize(1 + random_.below(100),
                 Value::Map{{"op", "APPEND"}, {"key", key}, {"value", "+"}});
    if (random_.below(2) == 0) steps.push_back(Value::Map{{"op", "DELETE"}, {"key", key}});
    return {{"op", "TXN"}, {"then", steps}};
}

}  // namespace raftbus::sim
