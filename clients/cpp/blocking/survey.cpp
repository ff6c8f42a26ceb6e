// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/survey.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/program/display.hpp"
#include "clients/cpp/core/cluster_identity.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::blocking {
namespace {

using Answers = std::map<std::string, Answer>;  // by endpoint

bool answered(const Answer& answer) {
    return answer.reply && answer.reply->ok();
}

// The members in force, according to the node with the highest term and commit index.
Value::List members_of(const Answers& answers) {
    const Value* best = nullptr;
    const auto rank = [](const Value& status) {
        return std::pair(status[Field::term].number(), status[Field::commit].number());
    };
    for (const auto& [endpoint, answer] : answers) {
        if (!answered(answer)) continue;
        const Value& status = answer.reply->body;
        if (best == nullptr || rank(*best) < rank(status)) best = &status;
    }
    return best == nullptr ? Value::List{} : (*best)[Field::members].list();
}

// Endpoints of members that were not asked yet, as seen from the node that named them.
std::vector<std::string> unasked_members(const Answers& answers) {
    std::vector<std::string> endpoints;
    for (const auto& [endpoint, answer] : answers) {
        if (!answered(answer)) continue;
        for (const Value& member : answer.reply->body[Field::members].list()) {
            const std::string told = reachable(member[Field::client].text(), endpoint);
            const bool known = answers.contains(told) || std::ranges::contains(endpoints, told);
            if (is_connectable(told) && !known) endpoints.push_back(told);
        }
    }
    return endpoints;
}

// True if a node has heard from the member, and none has lost its connection to the member or knows
// a client address of it.
bool runs_without_client_port(std::uint64_t node, const Answers& answers) {
    bool heard = false;
    for (const auto& [endpoint, answer] : answers) {
        if (!answered(answer) || answer.reply->body[Field::member] == Value(false)) continue;
        for (const Value& peer : answer.reply->body[Field::unreachable].list())
            if (peer[Field::node].number() == node) return false;
        for (const Value& member : answer.reply->body[Field::members].list()) {
            if (member[Field::node].number() != node) continue;
            if (!member[Field::client].text().empty()) return false;
            heard |= !member[Field::speaks].list().empty();
        }
    }
    return heard;
}

[[noreturn]] void throw_nobody(const Answers& answers) {
    std::string tried;
    for (const auto& [endpoint, answer] : answers) {
        if (answer.reply && answer.reply->error() == ErrorCode::unauthorized)
            succeeded(*answer.reply);
        if (!tried.empty()) tried += ", ";
        tried += fmt::format(
            "{} ({})", short_form(endpoint),
            answer.reply ? escaped(answer.reply->body[Field::message].text()) : answer.reason);
    }
    throw_no_node(tried, std::ranges::any_of(
                             answers, [](const auto& one) { return one.second.unauthorized; }));
}

// Returns the latest successor among the answers if `cluster` has no leader, and otherwise
// `cluster`.
std::string cluster_to_follow(const std::vector<Answer>& answers, const std::string& cluster) {
    std::string_view latest = cluster;
    std::size_t generation = 0;
    for (const Answer& answer : answers) {
        if (!answered(answer)) continue;
        const Value& status = answer.reply->body;
        const std::string_view id = v1::detail::cluster_id_in(status);
        if (id == cluster && status[Field::leader].number() != 0) return cluster;
        const Value::List& predecessors = status[Field::predecessors].list();
        if (predecessors.size() > generation &&
            std::ranges::contains(predecessors, cluster, &Value::text)) {
            generation = predecessors.size();
            latest = id;
        }
    }
    return std::string(latest);
}

std::vector<NodeView> survey_of(std::string& cluster, Client& client,
                                std::chrono::microseconds patience, std::string* mixture) {
    Answers answers;
    const auto ask = [&](const std::vector<std::string>& endpoints,
                         std::chrono::microseconds time) {
        std::vector<Answer> got = client.ask_each(endpoints, client::Status{}, time);
        if (endpoints == client.endpoints()) cluster = cluster_to_follow(got, cluster);
        std::string strangers = exclude_strangers(got, cluster);
        for (Answer& answer : got) answers[answer.endpoint] = std::move(answer);
        return strangers;
    };
    std::string listed_strangers = ask(client.endpoints(), patience);
    // Nodes that hang are not waited for long, unless no node answers at all.
    const auto some = [&] {
        return std::ranges::any_of(answers, [](const auto& one) { return answered(one.second); });
    };
    if (!some() && patience < client.timeout())
        listed_strangers = ask(client.endpoints(), client.timeout());
    if (mixture != nullptr) *mixture = std::move(listed_strangers);
    if (const auto rest = unasked_members(answers); !rest.empty()) ask(rest, patience);
    if (!some()) throw_nobody(answers);
    std::map<std::uint64_t, NodeView> views;
    for (const Value& member : members_of(answers)) {
        NodeView& view = views[member[Field::node].number()];
        view.node = member[Field::node].number();
        view.kind = member[Field::kind].text();
        view.peer = member[Field::peer].text();
        view.client = member[Field::client].text();
        if (is_ipc(view.client)) view.client = reachable(view.client, client.endpoints().front());
        view.reason =
            view.client.empty() ? "the node's client address is not yet known" : "no answer";
        view.connected = runs_without_client_port(view.node, answers);
        if (view.connected) view.reason = "it has no client port";
        if (const auto fine = parse_reachable(view.client);
            !fine && !view.client.empty() && !is_ipc(view.client))
            view.reason = fine.error().message;  // an older release accepted it
        const auto asked = answers.find(view.client);
        if (asked != answers.end() && !asked->second.reply) {
            view.reason = asked->second.reason;
            view.refused = asked->second.refused;
            if (is_ipc(view.client))
                view.reason = "it is down, or on another machine that no peer TLS leads to";
        }
    }
    for (auto& [endpoint, answer] : answers) {
        if (!answered(answer)) continue;
        NodeView& view = views[answer.reply->body[Field::node].number()];
        view.node = answer.reply->body[Field::node].number();
        view.client = endpoint;
        view.status = std::move(answer.reply->body);
        view.reason.clear();
        view.refused = false;
    }
    std::vector<NodeView> list;
    for (auto& [node, view] : views) list.push_back(std::move(view));
    return list;
}

}  // namespace

std::string NodeView::trace() const {
    if (!status) return {};
    return reachable((*status)[Field::trace].text(), client);
}

std::string exclude_strangers(std::vector<Answer>& answers, std::string& cluster) {
    const auto id_in = [](const Answer& answer) {
        return answered(answer) ? v1::detail::cluster_id_in(answer.reply->body)
                                : std::string_view();
    };
    if (cluster.empty() && !answers.empty()) {
        std::vector<std::string_view> reported(answers.size());
        std::ranges::transform(answers, reported.begin(), id_in);
        v1::detail::ClusterIdentity identity;
        identity.choose(reported, /*awaits_more=*/false);
        cluster = identity.id();
    }
    std::string strangers;
    for (Answer& answer : answers) {
        if (id_in(answer).empty() || id_in(answer) == cluster) continue;
        const std::string other = escaped(id_in(answer));
        strangers += fmt::format(", but {} belongs to {}", short_form(answer.endpoint), other);
        answer.reason = fmt::format("the node belongs to another cluster, {}, not to {}", other,
                                    escaped(cluster));
        answer.reply.reset();
    }
    if (strangers.empty()) return {};
    return "the endpoints lead to more than one cluster: this is " + escaped(cluster) + strangers;
}

std::vector<NodeView> survey(Client& client, std::chrono::microseconds patience,
                             std::string* mixture) {
    std::string cluster;
    return survey_of(cluster, client, patience, mixture);
}

std::vector<NodeView> survey_again(Client& client, std::chrono::microseconds patience,
                                   std::string& cluster) {
    return survey_of(cluster, client, patience, nullptr);
}

}  // namespace raftbus::blocking
