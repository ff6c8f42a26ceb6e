// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/watches/watch_server.hpp"

#include <utility>

namespace raftbus {

void WatchServer::add(const Watch& watch, bool at_one_index) {
    if (at_one_index && watch.at <= state_.applied().index) return begin(watch);
    pending_.emplace(watch.at, watch);
}

void WatchServer::begin(const Watch& watch) {
    if (watch.previous)
        queries_.pin_from(interval_of({std::string(watch.key.view()), watch.prefix}), watch.from);
    send(registry_.add(watch, state_.applied().index, state_.outcome_notes().first()));
}

void WatchServer::remove(WatchNumber watch) {
    std::erase_if(pending_, [&](const auto& pending) { return pending.second.watch == watch; });
    registry_.remove(watch);
}

void WatchServer::request_log() {
    const std::optional<LogIndex> from = registry_.begin_read();
    if (!from) return;
    last_request_ = last_request_.next();
    context_.tell(ActorName::storage, ReadLog{last_request_, *from, piece_bytes_});
}

void WatchServer::on_log_read(const LogRead& read, bool usable, bool at_one_index) {
    CHECK(read.request == last_request_, "one piece is read at a time");
    if (!usable) return registry_.forget_read();
    if (at_one_index) return serve(read);
    held_read_ = read;
}

void WatchServer::drop_log_read() {
    if (std::exchange(held_read_, std::nullopt)) registry_.forget_read();
}

void WatchServer::serve(const LogRead& read) {
    send(registry_.read(read, state_.outcome_notes(), state_.applied().index));
}

bool WatchServer::update_incarnation() {
    const Incarnation& current = state_.parts().incarnation;
    if (current.id == incarnation_) return false;
    registry_.belongs_to(current);
    return std::exchange(incarnation_, current.id) != 0 ||
           current.cause != Incarnation::Cause::formed;
}

void WatchServer::send_applied() {
    send(registry_.applied(state_.applied().index));
    if (update_incarnation()) end_overtaken();
}

void WatchServer::resume() {
    while (!pending_.empty() && pending_.begin()->first <= state_.applied().index)
        begin(pending_.extract(pending_.begin()).mapped());
    if (held_read_) serve(*std::exchange(held_read_, std::nullopt));
}

void WatchServer::pin_previous_values() {
    registry_.each_telling_previous([this](const WatchedKey& key, LogIndex from) {
        queries_.pin_from(interval_of(key), from);
    });
}

void WatchServer::send(WatchRegistry::News updates) {
    for (const Watching& watching : updates.begun) context_.tell(ActorName::gateway, watching);
    if (!updates.events.shares.empty())
        context_.tell(ActorName::gateway, std::move(updates.events));
    for (const WatchEnded& ended : updates.ended) context_.tell(ActorName::gateway, ended);
}

}  // namespace raftbus
