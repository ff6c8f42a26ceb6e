// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/watches/watch_server.hpp"

#include <utility>

#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

void WatchServer::add(const Watch& watch) {
    if (condition_.at_one_index() && watch.at <= state_.applied().index) return begin(watch);
    pending_.emplace(watch.at, watch);
}

void WatchServer::begin(const Watch& watch) {
    if (watch.previous) queries_.pin_from(interval_of(watched_key(watch)), watch.from);
    send(registry_.add(watch, state_.applied().index, state_.outcome_notes().first(),
                       state_.parts().floor, state_.parts().last_change.quiet_from()));
    if (registry_.may_defer(watch.watch) && surge_.on_arrival()) registry_.defer(watch.watch);
}

void WatchServer::remove(WatchNumber watch) {
    std::erase_if(pending_, [&](const auto& pending) { return pending.second.watch == watch; });
    registry_.remove(watch);
}

// Applying can record several pieces of the log in one turn, and a watch has to read faster.
void WatchServer::read_past() {
    constexpr std::uint64_t kLogPiecesPerHistoryPiece = 8;
    const KvHistory& history = state_.history();
    if (history.records_any() && !(condition_.at_one_index() && history_reader_.ready())) return;
    const LogIndex applied = state_.applied().index;
    const WatchRegistry::PastRequest* const request = registry_.begin_read(applied);
    if (!request) return;
    const LogIndex from = request->from.revision;
    if (request->source == PastSource::log) {
        last_request_ = last_request_.next();
        return context_.tell(ActorName::storage, ReadLog{last_request_, from, piece_bytes_});
    }
    HistoryView view = history.view(from, applied);
    const std::uint64_t bytes = kLogPiecesPerHistoryPiece * piece_bytes_;
    if (const auto piece = piece_in_memory(view, request->from, bytes, request->wanted)) {
        send(registry_.read(*piece, applied));
        if (registry_.has_turns()) pacer_.resume_later();
        return;
    }
    piece_ = std::make_shared<std::optional<HistoryPiece>>();
    auto read = [piece = piece_, view = std::move(view), request = *request,
                 bytes](SegmentSource& source) {
        *piece = read_piece(view, source, request.from, bytes, request.wanted);
    };
    history_reader_.start(std::move(read), [this] {
        on_history_read();
        return JobOutcome();
    });
}

void WatchServer::on_history_read() {
    if (!condition_.usable() || !*piece_) {
        piece_.reset();
        return registry_.forget_read();
    }
    if (condition_.at_one_index())
        send(registry_.read(**std::exchange(piece_, nullptr), state_.applied().index));
}

void WatchServer::on_log_read(const LogRead& read) {
    CHECK(read.request == last_request_, "one piece is read at a time");
    if (!condition_.usable()) return registry_.forget_read();
    if (condition_.at_one_index() && !deleting()) return serve(read);
    held_read_ = read;
}

void WatchServer::drop_log_read() {
    if (std::exchange(held_read_, std::nullopt)) registry_.forget_read();
    if (piece_ && history_reader_.idle()) on_history_read();
}

void WatchServer::serve(const LogRead& read) {
    const LogIndex applied = state_.applied().index;
    send(registry_.read(registry_.piece_from(read, state_.outcome_notes(), applied), applied));
}

bool WatchServer::update_incarnation() {
    const Incarnation& current = state_.parts().incarnation;
    if (current.id == incarnation_) return false;
    registry_.belongs_to(current);
    return std::exchange(incarnation_, current.id) != 0 ||
           current.cause != Incarnation::Cause::formed;
}

void WatchServer::send_applied() {
    told_ = state_.applied().index;
    send(registry_.applied(told_));
    if (update_incarnation()) end_overtaken(/*sound=*/false);
}

void WatchServer::end_overtaken(bool sound) {
    const LogIndex told = std::exchange(told_, state_.applied().index);
    send(registry_.jumped(told_, sound ? std::optional(told) : std::nullopt));
}

void WatchServer::resume() {
    while (!pending_.empty() && pending_.begin()->first <= state_.applied().index)
        begin(pending_.extract(pending_.begin()).mapped());
    if (held_read_ && !deleting()) serve(*std::exchange(held_read_, std::nullopt));
    if (piece_ && history_reader_.idle()) on_history_read();
}

void WatchServer::renew_pins() {
    registry_.renew_pins(state_.applied().index);
    registry_.each_telling_previous([this](const WatchedKey& key, LogIndex from) {
        queries_.pin_from(interval_of(key), from);
    });
}

void WatchServer::send(WatchRegistry::News updates) {
    for (Watching& watching : updates.begun) {
        watching.applied = state_.applied().index;
        watching.last_change = state_.parts().last_change.revision();
        context_.tell(ActorName::gateway, watching);
    }
    if (!updates.events.shares.empty())
        context_.tell(ActorName::gateway, std::move(updates.events));
    for (const WatchEnded& ended : updates.ended) context_.tell(ActorName::gateway, ended);
}

bool WatchServer::deleting() const {
    return state_.parts().deletion != nullptr;
}

}  // namespace raftbus
