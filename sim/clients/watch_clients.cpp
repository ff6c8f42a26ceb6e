// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/watch_clients.hpp"

#include <algorithm>

#include "messages/protocol/field.hpp"
#include "sim/sim_base.hpp"
#include "storage/kv/layers.hpp"

namespace raftbus::sim {
namespace {

constexpr Duration kTickMax{400'000};
constexpr Duration kSilence{1'500'000};  // then another node is asked
constexpr std::uint64_t kProgressMs = 200;

}  // namespace

WatchClients::WatchClients(Cluster& cluster, std::size_t count, std::uint64_t seed,
                           const std::vector<std::string>& keys, bool proxies)
    : cluster_(cluster) {
    for (std::size_t i = 0; i < count; ++i) {
        One& one = all_.emplace_back(splitmix(seed + 7'919 * (i + 1)));
        one.prefix = one.random.below(3) != 0;
        if (!one.prefix) one.key = keys[one.random.below(keys.size())];
        if (one.random.below(2) == 0) one.next = one.begin = 1;
        if (one.random.below(3) == 0) one.full = 2;
        one.names_part = one.random.below(2) == 0;
        one.names_incarnation = one.random.below(2) == 0;
        one.patient = one.random.below(2) == 0;
        if (proxies && one.random.below(3) != 0)
            one.dropped = static_cast<std::uint32_t>(one.random.below(200'000));
    }
}

void WatchClients::start() {
    for (std::size_t i = 0; i < all_.size(); ++i) tick(i);
}

// Now and then a client is restarted, or loses its connection.
void WatchClients::tick(std::size_t number) {
    One& one = all_[number];
    const bool silent = cluster_.now() - one.heard > kSilence;
    const bool leaves = one.random.below(12) == 0 && !one.patient;
    if (one.attempt == 0 || silent || leaves) connect(number);
    cluster_.after(between(one.random, Duration(1), kTickMax), [=, this] { tick(number); });
}

// Some clients do not keep what they were told, and watch again from an earlier revision.
void WatchClients::forget_some(One& one) const {
    if (calm_ || one.next <= one.begin || one.random.below(4) != 0) return;
    one.next = one.begin + one.random.below(one.next - one.begin);
    one.partial = 0;
    std::erase_if(one.seen, [&](const Told& told) { return told.revision >= one.next; });
}

void WatchClients::connect(std::size_t number) {
    One& one = all_[number];
    forget_some(one);
    const NodeId node = cluster_.some_node(one.random, calm_);  // A removed node has no news.
    one.attempt = ++one.attempts;
    one.to_skip = one.names_part ? 0 : one.partial;
    one.heard = cluster_.now();
    one.begun = false;
    one.seq = 0;
    one.revision = one.next;
    one.parts = one.names_part ? one.partial : 0;
    const AskWatch ask{.prefix = one.prefix,
                       .from = one.next,
                       .from_part = one.names_part ? one.partial : 0,
                       .incarnation = one.names_incarnation ? one.incarnation : 0,
                       .progress_ms = kProgressMs};
    cluster_.request(
        node, {attempt_route("watcher", number, one.attempt),
               SharedBytes::own(pack_request(one.attempt, ask, one.key, Reading::linearizable,
                                             Duration(1'000'000)))});
}

// The refusal of a watch that has not begun.
void WatchClients::on_reply(const ClientFrame& frame) {
    const auto [number, attempt] = client_and_attempt(frame.route);
    const Value reply = unpack_reply(frame.body->view());
    if (all_[number].attempt == attempt) take(all_[number], reply);
}

ClientEvents::Heard WatchClients::on_stream(const StreamFrame& frame) {
    const auto [number, attempt] = client_and_attempt(frame.route);
    One& one = all_.at(number);
    if (one.attempt != attempt) return ClientEvents::Heard::gone;
    if (one.random.below(one.full) == 0) return ClientEvents::Heard::full;
    const Value reply = unpack_reply(frame.whole().view());
    if (reply[Field::id].number() != attempt) throw RuleBroken("a reply that is not one");
    if (calm_ || !chance(one.random, one.dropped)) take(one, reply);
    return ClientEvents::Heard::taken;
}

// After a loss the rest is worthless: the client watches again from where it was.
bool WatchClients::follows(One& one, const Value& reply) const {
    if (reply[Field::watching].is_true()) {
        one.begun = true;
        return true;
    }
    if (one.begun && reply[Field::seq].number() == one.seq + 1) {
        ++one.seq;
        return true;
    }
    if (one.dropped == 0)
        throw RuleBroken("a watch's reply " + std::to_string(reply[Field::seq].number()) +
                         " comes after " + std::to_string(one.seq));
    one.attempt = 0;
    return false;
}

void WatchClients::on_end(One& one, const Value& reply) {
    const auto error = client::error_in(reply);
    one.attempt = 0;
    if (error == ErrorCode::compacted) {
        const std::uint64_t first = reply[Field::first].number();
        // A client that has heard everything of an incarnation is told of its end, too.
        const Incarnation& now = cluster_.rules().incarnation();
        const bool restored =
            now.cause != Incarnation::Cause::formed && LogIndex(first) == now.since.next();
        if (first < one.next || (first == one.next && !restored))
            throw RuleBroken("a watch is refused what there is: " +
                             std::string(reply[Field::message].text()));
        one.seen.clear();  // the changes in between will never be known
        one.begin = one.next = first;
        one.partial = 0;
        one.incarnation = 0;
    } else if (error == ErrorCode::bad_revision && one.names_incarnation &&
               one.incarnation != cluster_.rules().incarnation().id) {
        one.seen.clear();  // it is of another incarnation: the present counts
        one.begin = one.next = one.partial = one.incarnation = 0;
    } else if (error != ErrorCode::busy && error != ErrorCode::timeout &&
               error != ErrorCode::damaged) {
        throw RuleBroken("a good watch is refused: " + refusal_text(reply));
    }
}

// Its place among the changes of its revision that this watch is told of.
void WatchClients::check_part(One& one, const Value& reply) {
    const std::uint64_t revision = reply[Field::revision].number(),
                        part = reply[Field::part].number();
    if (std::exchange(one.revision, revision) != revision) one.parts = 0;
    if (part != one.parts++)
        throw RuleBroken("a watch is told part " + std::to_string(part) + " as part " +
                         std::to_string(one.parts - 1));
}

// A client that was told of one incarnation hears of the next one before it continues.
void WatchClients::check_incarnation(const One& one, const Value& reply) const {
    const Incarnation& now = cluster_.rules().incarnation();
    if (now.cause != Incarnation::Cause::formed && one.next != 0 && one.next <= now.since.value &&
        reply[Field::revision].number() > now.since.value)
        throw RuleBroken("a watch goes on in another incarnation as if nothing had happened");
}

void WatchClients::take(One& one, const Value& reply) {
    const std::uint64_t revision = reply[Field::revision].number();
    const bool more = reply[Field::more].is_true();
    one.heard = cluster_.now();
    if (!reply[Field::ok].is_true()) return on_end(one, reply);
    if (!follows(one, reply)) return;
    if (!reply[Field::event].text().empty()) {
        check_part(one, reply);
        check_incarnation(one, reply);
    }
    if (reply[Field::watching].is_true()) {
        one.incarnation = reply[Field::incarnation].number();
        if (one.next == 0) one.begin = one.next = revision + 1;
        if (revision + 1 != one.next)
            throw RuleBroken("a watch begins somewhere else than it was asked to");
    } else if (reply[Field::progress].is_true()) {
        if (revision < one.next) return;
        one.next = revision + 1;
        one.partial = one.to_skip = 0;
    } else if (one.to_skip > 0) {
        --one.to_skip;
    } else {
        if (revision < one.next) throw RuleBroken("a watch is told what it was told before");
        one.seen.push_back({std::string(reply[Field::event].text()),
                            std::string(reply[Field::key].text()),
                            std::string(reply[Field::value].text()), revision});
        one.partial = !more ? 0 : one.next == revision ? one.partial + 1 : 1;
        one.next = more ? revision : revision + 1;
    }
}

bool WatchClients::all_told(LogIndex index) const {
    return std::all_of(all_.begin(), all_.end(),
                       [&](const One& one) { return one.next > index.value; });
}

std::uint64_t WatchClients::progress() const {
    std::uint64_t sum = 0;
    for (const One& one : all_) sum += one.next;
    return sum;
}

std::size_t WatchClients::told() const {
    std::size_t told = 0;
    for (const One& one : all_) told += one.seen.size();
    return told;
}

std::string WatchClients::to_text(const Told& told) {
    return told.event + " " + told.key + "=" + told.value + "@" + std::to_string(told.revision);
}

// The truth is what a state reports that executes all committed entries, at once and without
// faults.
std::optional<std::string> WatchClients::judge(const std::vector<Committed>& committed) const {
    if (all_.empty()) return std::nullopt;
    std::vector<Told> truth;
    ChangeSinkOf sink([&](const Change& change) {
        constexpr const char* names[] = {"set", "delete", "expire"};
        truth.push_back({names[static_cast<std::size_t>(change.event)], std::string(change.key),
                         std::string(change.value), change.revision});
    });
    KvLayers state(std::make_shared<SimBase>(), cluster_.options().node.state);
    state.tell_changes_to(&sink);
    for (const Committed& entry : committed) state.apply(entry.batch, nullptr);
    for (const One& one : all_) {
        std::size_t at = 0;
        std::uint64_t of_next = 0;
        for (const Told& change : truth) {
            const bool mine = one.prefix ? change.key.starts_with(one.key) : change.key == one.key;
            if (!mine || one.next == 0 || change.revision < one.begin || change.revision > one.next)
                continue;
            if (change.revision == one.next && of_next++ >= one.partial) continue;
            if (at == one.seen.size()) return "a watch was not told: " + to_text(change);
            if (one.seen[at] != change)
                return "a watch was told " + to_text(one.seen[at]) + " and not " + to_text(change);
            ++at;
        }
        if (at < one.seen.size())
            return "a watch was told what did not happen: " + to_text(one.seen[at]);
    }
    return std::nullopt;
}

}  // namespace raftbus::sim
