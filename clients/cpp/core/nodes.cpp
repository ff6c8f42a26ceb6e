// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/nodes.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "messages/incident.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kSilentSeedsPatience = 200ms;
// A search opens a failed link again after this time, while it waits for a silent one.
constexpr Duration kReopenAfter = 500ms;

// Returns MAX of the option election-timeout, which has a form such as "5110ms-6s". Returns zero
// if the node does not report the option.
Duration longest_election_timeout(const Value& status) {
    for (const Value& option : status[Field::options].list()) {
        if (option[Field::name].text() != "election-timeout") continue;
        const std::string_view range = option[Field::value].text();
        const std::string_view longest = range.substr(range.find('-') + 1);
        const char* const end = longest.data() + longest.size();
        std::uint32_t number = 0;
        const std::string_view unit(std::from_chars(longest.data(), end, number).ptr, end);
        if (unit == "s") return std::chrono::seconds(number);
        if (unit == "ms") return std::chrono::milliseconds(number);
        if (unit == "us") return std::chrono::microseconds(number);
    }
    return {};
}

// A link with a stale name connects again and again, so a call can end between two statuses.
std::string why_unused(Link& link) {
    if (link.refusal()) return link.refusal()->message;
    if (link.status().empty())
        return "the node has not reported its status" +
               (link.tried() ? "; before that: " + link.trouble().reason : "");
    return cluster_id_in(link.status()).empty() ? "the node has not joined a cluster yet"
                                                : "the node belongs to another cluster";
}

}  // namespace

Duration failover_wait_of(const Value& status) {
    const Duration longest = longest_election_timeout(status);
    return longest > 0s ? 2 * longest + 1s : 0s;
}

Nodes::Nodes(Loop& loop, Cluster cluster)
    : loop_(loop), cluster_(std::move(cluster)), update_(loop), first_choice_(loop) {
    connect_to(cluster_.seeds);
    if (cluster_.key_file)
        rotation_.emplace(loop_, *cluster_.key_file, cluster_.rules, static_cast<Owner&>(*this));
}

Link* Nodes::pick(std::string_view at, const std::set<std::string>& avoid) {
    for (Link& link : links_)
        if (works(link) && (at.empty() || at == link.endpoint()) &&
            !avoid.contains(link.endpoint()))
            return &link;
    return nullptr;
}

Link* Nodes::search(Moment since) {
    if (cluster_.rules.standing) return pick();
    // Such links do not poll, so an operator may have removed the cause of an earlier refusal.
    for (Link& link : links_)
        if (link.refusal() && link.opened() < since) link.reconnect();
    const auto usable =
        std::ranges::find_if(links_, [this](const Link& link) { return works(link); });
    if (usable == links_.end() && exhausted(since)) return nullptr;
    const Moment now = steady_now();
    for (auto link = links_.begin(); link != links_.end(); ++link) {
        if (link == usable) {
            links_.splice(links_.end(), links_, links_.begin(), link);
            return &*link;
        }
        if (link->down() && link->opened() < std::max(since, now - kReopenAfter)) link->open();
        if (!link->down() && now < *link->opened() + kNextNodeAfter) break;
    }
    return nullptr;
}

bool Nodes::exhausted(Moment since) {
    const auto has_failed = [since](const Link& link) {
        return link.down() && link.opened() >= since && !link.may_pass();
    };
    return !cluster_.rules.standing && std::ranges::all_of(links_, has_failed) && !has_new_key();
}

Duration Nodes::failover_wait() const {
    Duration longest{};
    for (const Link& link : links_)
        if (works(link)) longest = std::max(longest, failover_wait_of(link.status()));
    return longest;
}

bool Nodes::can_lose_another(const std::vector<std::uint64_t>& lost) const {
    const auto witness = std::ranges::find_if(
        links_, [this](const Link& link) { return works(link) && !link.status().empty(); });
    if (witness == links_.end()) return false;
    const Value& status = witness->status();
    std::size_t voters = 0, down = lost.size();
    for (const Value& member : status[Field::members].list()) {
        if (member[Field::kind].text() != "voter") continue;
        ++voters;
        const std::uint64_t node = member[Field::node].number();
        const auto is_node = [node](const Value& peer) {
            return peer[Field::node].number() == node;
        };
        if (!std::ranges::contains(lost, node) &&
            std::ranges::any_of(status[Field::unreachable].list(), is_node))
            ++down;
    }
    return 2 * (down + 1) < voters;
}

// A node that does not know a key that has worked is a stranger.
std::optional<Failure> Nodes::refusal(std::string_view at) const {
    std::optional<Failure> found;
    for (const Link& link : links_) {
        if (!at.empty() && at != link.endpoint()) continue;
        if (!link.tried()) return std::nullopt;
        if (!link.refusal() || found) continue;
        const bool unknown =
            link.refusal()->reply[Field::reason].text() == to_string(Incident::Reason::key_unknown);
        if (!unknown || identity_.id().empty()) found = link.refusal();
    }
    return found;
}

bool Nodes::expects_new_key(const Failure& refusal) {
    return refusal.reply[Field::needs].text() == "valid key" && has_new_key();
}

Trouble Nodes::trouble(std::string_view at) {
    constexpr std::string_view kScheme = "tcp://";
    Trouble all;
    const auto add = [&](std::string_view endpoint, const Trouble& one) {
        if (endpoint.starts_with(kScheme)) endpoint.remove_prefix(kScheme.size());
        if (!all.reason.empty()) all.reason += ", ";
        all.reason += std::string(endpoint) + " (" + one.reason + ")";
        // Once a key has worked, the operator may be in the midst of changing the server key.
        all.about_keys = all.about_keys || (one.about_keys && identity_.id().empty());
    };
    for (Link& link : links_)
        if ((at.empty() || at == link.endpoint()) && (link.opened() || cluster_.rules.standing))
            add(link.endpoint(), link.up() ? Trouble{why_unused(link)} : link.trouble());
    if (all.reason.empty()) add(at, {"no known member has this address"});
    return all;
}

Failure Nodes::why_none(std::string_view at) {
    if (std::optional<Failure> refused = refusal(at)) return *refused;
    const Trouble all = trouble(at);
    return {all.about_keys && !cluster_.rules.standing ? Code::unauthorized : Code::unreachable,
            "cannot reach " + all.reason};
}

void Nodes::put_last(const Link& link) {
    const auto place = place_of(link);
    if (place != links_.end()) links_.splice(links_.end(), links_, place);
}

// After an election, one status without a leader can be out of date.
bool Nodes::is_cut_off(const Link& link) const {
    const auto found = lone_reports_.find(link.endpoint());
    return found != lone_reports_.end() && found->second >= 2;
}

std::set<std::string> Nodes::endpoints() const {
    std::set<std::string> all;
    for (const Link& link : links_) all.insert(link.endpoint());
    return all;
}

bool Nodes::is_trusted(const Value& status) const {
    return identity_.id().empty() || cluster_id_in(status) == identity_.id() ||
           (identity_.is_successor(status) && !is_served());
}

void Nodes::use_key(const auth::ClientKey& key) {
    if (std::exchange(cluster_.rules.key, key) == key) return;
    std::vector<Link*> all;  // Ending their requests reorders the links.
    for (Link& link : links_) all.push_back(&link);
    for (Link* link : all) link->reconnect();
}

bool Nodes::is_served() const {
    return std::ranges::any_of(links_, [this](const Link& link) {
        return works(link) && link.status()[Field::leader].number() != 0;
    });
}

const Link& Nodes::link_to(const std::string& seed) const {
    return *std::ranges::find(links_, seed, &Link::endpoint);
}

bool Nodes::is_seed(const Link& link) const {
    return std::ranges::contains(cluster_.seeds, link.endpoint());
}

// Any address may lead to another cluster.
bool Nodes::works(const Link& link) const {
    if (!link.up()) return false;
    if (!cluster_.rules.asks_status()) return true;
    return !link.status().empty() && cluster_id_in(link.status()) == identity_.id() &&
           (!identity_.id().empty() || is_seed(link));
}

std::list<Link>::iterator Nodes::place_of(const Link& link) {
    return std::ranges::find_if(links_, [&](const Link& other) { return &other == &link; });
}

void Nodes::on_status(Link& link) {
    const Value& status = link.status();
    if (identity_.id().empty() && is_seed(link))
        choose_cluster(/*may_wait=*/cluster_.rules.standing);
    follow_successor();
    identity_.note(status);
    if (cluster_.key_file && works(link) && !status[Field::user].empty())
        cluster_.key_file->note_user(status[Field::user].text());
    if (cluster_.rules.standing && status[Field::role].text() == "leader")
        links_.splice(links_.begin(), links_, place_of(link));
    if (cluster_.rules.standing && status[Field::leader].number() == 0 && is_served())
        ++lone_reports_[link.endpoint()];
    else
        lone_reports_.erase(link.endpoint());
    loop_.tell_news();  // The link may work now.
    if (const Link* best = pick(); best != nullptr && cluster_.discover) discover(best->status());
}

void Nodes::discover(const Value& status) {
    std::vector<std::string> wanted = cluster_.seeds;
    for (const Value& member : status[Field::members].list())
        wanted.emplace_back(member[Field::client].text());
    // A node that does not know all addresses yet is no reason to drop a link.
    if (std::erase(wanted, "") > 0 || status[Field::members].list().empty())
        for (const Link& other : links_) wanted.push_back(other.endpoint());
    update_.start({}, [this, wanted] { connect_to(wanted); });  // It may destroy the caller's link.
}

void Nodes::choose_cluster(bool may_wait) {
    std::vector<std::string_view> reported;
    bool awaited = false;
    for (const std::string& seed : cluster_.seeds) {
        const Link& link = link_to(seed);
        reported.push_back(cluster_id_in(link.status()));
        awaited = awaited || (!link.down() && link.status().empty());
    }
    identity_.choose(reported, /*awaits_more=*/may_wait && awaited);
    if (identity_.id().empty() && may_wait && awaited && !first_choice_.running())
        first_choice_.start(kSilentSeedsPatience, [this] {
            choose_cluster(/*may_wait=*/false);
            loop_.tell_news();
        });
}

void Nodes::follow_successor() {
    std::vector<const Value*> statuses;
    bool sees_successor = false;
    for (const std::string& seed : cluster_.seeds) {
        statuses.push_back(&link_to(seed).status());
        sees_successor = sees_successor || identity_.is_successor(*statuses.back());
    }
    // Links that are not standing would not notice that the client's cluster answers.
    if (sees_successor && !cluster_.rules.standing && !is_served())
        for (Link& link : links_)
            if (link.down()) link.open();
    const std::string before = identity_.id();
    identity_.follow(statuses, is_served(), failover_wait());
    if (before == identity_.id()) return;
    // Watches must not go on in the former cluster. Ending them reorders the links.
    std::vector<Link*> former;
    for (Link& link : links_)
        if (cluster_id_in(link.status()) == before) former.push_back(&link);
    for (Link* link : former) link->give_up_exchanges();
}

void Nodes::connect_to(const std::vector<std::string>& endpoints) {
    // Destroyed last, since the calls of a link that ends look for another one.
    std::list<Link> dropped;
    for (auto next = links_.begin(); next != links_.end();) {
        const auto link = next++;
        if (!std::ranges::contains(endpoints, link->endpoint()))
            dropped.splice(dropped.end(), links_, link);
    }
    for (const std::string& endpoint : endpoints)
        if (!std::ranges::contains(links_, endpoint, &Link::endpoint))
            links_.emplace_back(
                loop_, cluster_.rules, endpoint,
                Link::Observer{.on_status = [this](Link& link) { on_status(link); },
                               .is_wanted = [this](const Link& link) { return works(link); }});
}

}  // namespace raftbus::v1::detail
