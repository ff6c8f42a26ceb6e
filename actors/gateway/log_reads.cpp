// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/log_reads.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "messages/protocol/operation_keys.hpp"
#include "messages/text.hpp"
#include "storage/commands/actions.hpp"
#include "storage/commands/command_body.hpp"

namespace raftbus {
namespace {

// Of one ReadLog: small, so that storage soon returns to the writes that wait for it.
constexpr std::uint64_t kPieceBytes = 256 << 10;

// The log stores a prefix as its range.
client::KeyUse logged_keys(const TransactionStep& step) {
    using enum client::KeyUse::Extent;
    if (!step.on_range()) return {key, step.key};
    if (client::end_of_prefix(step.key) == step.end) return {prefix, step.key};
    return {range, step.key, step.end};
}

std::vector<client::LogStep> logged_steps(const Transaction& transaction) {
    std::vector<client::LogStep> steps;
    for (const TransactionCondition& condition : transaction.conditions)
        if (const auto keys = client::use_of(condition)) steps.push_back({"if", {}, *keys});
    const auto add = [&](std::string_view branch, const std::vector<TransactionStep>& all) {
        for (const TransactionStep& step : all)
            if (step.kind != StepKind::nested)
                steps.push_back({branch, info_of(step.kind).name, logged_keys(step)});
    };
    add("then", transaction.then);
    add("else", transaction.otherwise);
    return steps;
}

std::uint64_t logged_bytes(const client::LogEntry& entry) {
    constexpr std::uint64_t kStepBytes = 64;
    std::uint64_t bytes = entry.key.value_or("").size() + entry.value.value_or("").size();
    for (const client::LogStep& step : entry.steps)
        bytes += kStepBytes + step.keys.key.size() + step.keys.end.value_or("").size();
    return bytes;
}

// A write that is a transaction only to the state is shown as its client has sent it.
client::LogEntry entry_of(const std::optional<Command>& read) {
    const std::optional<commands::Action> action = read ? commands::decode(*read) : std::nullopt;
    if (!action) return {.kind = "unreadable"};
    const Command& command = *read;
    const CommandInfo info = info_of(command.kind);
    client::LogEntry entry{.kind = info.name};
    if (info.has(CommandInfo::kHasKey)) entry.key = command.key;
    if (command.kind == CommandKind::set || command.kind == CommandKind::apply)
        entry.value = command.value;
    if (command.kind != CommandKind::transaction) return entry;
    const auto& transaction = std::get<Transaction>(*action);
    if (!transaction.alone) return {.kind = entry.kind, .steps = logged_steps(transaction)};
    const TransactionStep& step = transaction.then.at(0);
    entry = {.kind = info_of(step.kind).name, .key = step.key};
    if (info_of(step.kind).has(StepInfo::kHasValue)) entry.value = step.value;
    if (step.on_range()) entry.steps = logged_steps(transaction);
    return entry;
}

}  // namespace

void GatewayLogReads::add(RequestKey key, const client::Log& log) {
    const LogIndex from = std::max(log.from, LogIndex(1));
    waiting_.push_back({key, from, std::min(log.limit, options_.scan_items_max)});
    in_flight_.prune(waiting_, prune_at_, [](const Reading& waiting) { return waiting.key; });
    if (!reading_) begin_next();
}

// The client may have sent many requests before any of its replies was unread.
void GatewayLogReads::begin_next() {
    CHECK(!reading_);
    while (!reading_ && !waiting_.empty()) {
        Reading next = std::move(waiting_.front());
        waiting_.pop_front();
        const InFlightRequest* request = in_flight_.find(next.key);
        if (request == nullptr) continue;
        if (const auto full = replies_.unread().full(request->route.view()))
            replies_.give(next.key, client::Failure{client::ErrorCode::busy, *full, {}});
        else
            reading_ = std::move(next);
    }
    if (reading_) ask();
}

void GatewayLogReads::ask() {
    CHECK(reading_.has_value());
    last_request_ = last_request_.next();
    const InFlightRequest* request = in_flight_.find(reading_->key);
    context_.tell(ActorName::storage, ReadLog{last_request_, reading_->next, kPieceBytes},
                  context_.cause_for(request == nullptr ? RequestId() : request->request));
}

void GatewayLogReads::on_read(const LogRead& read) {
    CHECK(reading_);
    CHECK(read.request == last_request_, "one piece is read at a time");
    const bool nothing = read.batches.empty();
    if (nothing && reading_->next < read.first) {
        reading_->next = read.first;  // the log was compacted up to there
        if (read.first <= read.last) return ask();
    }
    for (const Batch& batch : read.batches)
        if (!reading_->full) take(batch);
    const bool done = nothing || reading_->full || reading_->next > read.last;
    if (!done && in_flight_.has(reading_->key)) return ask();
    finish(read);
}

// Adds the batch's entries, beginning with the next one to read.
void GatewayLogReads::take(const Batch& batch) {
    const Batch& kept = reading_->batches.emplace_back(batch);
    const BatchHeader& header = kept.header;
    if (header.kind == BatchKind::tick && header.count > 1) {  // its indexes were skipped
        (void)add_entry({header.last(), header.term, header.leader, "gap", {}, {}});
        return;
    }
    CommandBody commands(kept.body.view());
    for (LogIndex index = header.first; index < header.end(); index = index.next()) {
        client::LogEntry entry{.kind = to_string(header.kind)};
        if (header.kind == BatchKind::config) entry = config_entry(kept.body);
        if (header.kind == BatchKind::commands) entry = entry_of(commands.next_without_steps());
        if (index < reading_->next) continue;
        entry.index = index;
        entry.term = header.term;
        entry.leader = header.leader;
        if (!add_entry(entry)) return;
    }
}

client::LogEntry GatewayLogReads::config_entry(const SharedBytes& body) {
    const auto configuration = decode_configuration(body.view());
    if (!configuration) return {.kind = "unreadable"};
    reading_->texts.push_back(to_text(*configuration));
    return {.kind = "config", .value = reading_->texts.back()};
}

// False if the entry no longer fits.
bool GatewayLogReads::add_entry(const client::LogEntry& entry) {
    CHECK(!reading_->full);
    const std::uint64_t bytes = logged_bytes(entry);
    const bool fits = reading_->bytes + bytes <= options_.scan_bytes_max;
    if (reading_->entries.size() == reading_->limit || (!fits && !reading_->entries.empty())) {
        reading_->full = true;
        return false;
    }
    reading_->bytes += bytes;
    reading_->entries.push_back(entry);
    reading_->next = entry.index.next();
    return true;
}

void GatewayLogReads::finish(const LogRead& read) {
    const bool more = reading_->next <= read.last && !reading_->entries.empty();
    replies_.give(reading_->key, client::LogReply{reading_->entries, read.first, read.last, more});
    reading_.reset();
    begin_next();
}

}  // namespace raftbus
