// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/proposals.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/command_body.hpp"

namespace raftbus {
namespace {

// An upper bound of what a command takes in a body, besides its key and values.
constexpr std::size_t kCommandOverhead = 64;

std::size_t size_of(const Command& command) {
    return command.key.size() + command.value.size() + command.author.name.size() +
           command.if_value.value_or(std::string_view()).size() + kCommandOverhead;
}

}  // namespace

BatchNumber Proposals::add(RequestKey key, const Command& command) {
    const std::size_t bytes = size_of(command);
    if (!gathering_.commands.empty() && gathering_body_.size() + bytes > batch_bytes_max_) seal();
    if (gathering_body_.empty() && bytes > batch_bytes_max_) gathering_body_.reserve(bytes);
    const std::size_t value_end = append_command(gathering_body_, command);
    if (command.value_crc) {
        sum_up_to(value_end - command.value.size());
        gathering_.body_crc =
            crc32c_combine(gathering_.body_crc, *command.value_crc, command.value.size());
        summed_ = value_end;
    }
    gathering_.commands.push_back({key, gathering_body_.size()});
    ++gathering_.unanswered;
    const InFlightRequest* request = in_flight_.find(key);
    CHECK(request != nullptr);
    // A batch of several requests names none, unless a client has asked to follow its own.
    if (!gathering_.traced) {
        const bool named = request->trace || gathering_.commands.size() == 1;
        gathering_.request = named ? request->request : RequestId();
        gathering_.traced = request->trace;
    }
    return gathering_number_;
}

void Proposals::sum_up_to(std::size_t end) {
    const std::size_t from = std::exchange(summed_, end);
    gathering_.body_crc = crc32c({gathering_body_.data() + from, end - from}, gathering_.body_crc);
}

// Ends the batch that is being gathered, which then waits to be proposed.
void Proposals::seal() {
    CHECK(gathering_.unanswered > 0, "a batch has a client that waits");
    const std::size_t bytes = gathering_body_.size(), count = gathering_.commands.size();
    sum_up_to(bytes);
    summed_ = 0;
    gathering_.body = SharedBytes::own(std::exchange(gathering_body_, {}));
    batches_.emplace(gathering_number_, std::exchange(gathering_, {}));
    // The next batch will be about as large.
    gathering_body_.reserve(std::min<std::size_t>(bytes, batch_bytes_max_));
    gathering_.commands.reserve(count);
    waiting_.insert(gathering_number_);
    gathering_number_ = gathering_number_.next();
}

// Removes the commands whose clients were answered.
void Proposals::rebuild(Batch& batch) const {
    std::string body;
    std::vector<Entry> commands;
    std::size_t begin = 0;
    for (const Entry& entry : batch.commands) {
        if (in_flight_.has(entry.key)) {
            body += batch.body.view().substr(begin, entry.end - begin);
            commands.push_back({entry.key, body.size()});
        }
        begin = entry.end;
    }
    CHECK(commands.size() == batch.unanswered);
    batch.commands = std::move(commands);
    batch.body = SharedBytes::own(std::move(body));
    batch.body_crc = crc32c(batch.body.view());
}

std::optional<Proposals::Outgoing> Proposals::propose(Term term, NodeId leader) {
    CHECK(term >= last_term_, "terms of proposals never decrease");
    if (waiting_.empty()) {
        if (gathering_.commands.empty()) return std::nullopt;
        seal();
    }
    const BatchNumber number = *waiting_.begin();
    waiting_.erase(waiting_.begin());
    Batch& batch = batches_.at(number);
    CHECK(!batch.proposal, "a batch is proposed once at a time");
    CHECK(batch.unanswered > 0, "a batch for which no client waits is dropped");
    if (batch.unanswered < batch.commands.size()) rebuild(batch);
    last_term_ = term;
    last_proposal_ = last_proposal_.next();
    batch.proposal = last_proposal_;
    batch.term = term;
    batch.leader = leader;
    proposed_.emplace(batch.proposal, number);
    return outgoing(batch);
}

std::vector<Proposals::Outgoing> Proposals::repeat(Term term, NodeId leader) {
    std::vector<Outgoing> found;
    for (const auto& [proposal, number] : proposed_) {
        const Batch& batch = batches_.at(number);
        if (batch.term == term && batch.leader == leader) found.push_back(outgoing(batch));
    }
    return found;
}

Proposals::Outgoing Proposals::outgoing(const Batch& batch) {
    const auto count = static_cast<std::uint32_t>(batch.commands.size());
    return {{batch.term, batch.proposal, count, batch.body_crc, batch.body}, batch.request};
}

void Proposals::wait_again(ProposalNumber proposal) {
    const auto found = proposed_.find(proposal);
    if (found == proposed_.end()) return;
    CHECK(batches_.at(found->second).proposal == proposal);
    batches_.at(found->second).proposal = ProposalNumber();
    waiting_.insert(found->second);
    proposed_.erase(found);
}

std::optional<Proposals::Batch> Proposals::take(ProposalNumber proposal) {
    const auto found = proposed_.find(proposal);
    if (found == proposed_.end()) return std::nullopt;
    auto batch = batches_.extract(found->second);
    CHECK(!batch.empty(), "each proposal has its batch");
    proposed_.erase(found);
    return std::move(batch.mapped());
}

std::vector<RequestKey> Proposals::give_up(ProposalNumber proposal) {
    std::vector<RequestKey> keys;
    if (const std::optional<Batch> batch = take(proposal))
        for (const Entry& entry : batch->commands) keys.push_back(entry.key);
    return keys;
}

std::vector<RequestKey> Proposals::give_up_all_but_deletions(ProposalNumber proposal) {
    if (!outstanding(proposal)) return {};
    Batch& batch = batches_.at(proposed_.at(proposal));
    if (all_may_use_last_room(batch.body.view())) return give_up(proposal);
    std::vector<RequestKey> refused;
    CommandReader reader(batch.body.view());
    for (const Entry& entry : batch.commands)
        if (!may_use_last_room(*reader.next()) && in_flight_.has(entry.key))
            refused.push_back(entry.key);
    if (refused.size() == batch.unanswered) return give_up(proposal);
    batch.unanswered -= refused.size();
    wait_again(proposal);
    return refused;
}

std::vector<Proposals::Decided> Proposals::applied(const OutcomesReady& ready) {
    std::vector<Decided> done;
    for (const BatchOutcome& outcome : ready.batches) {
        const auto found = proposed_.find(outcome.proposal);
        if (found == proposed_.end())
            continue;  // no client waits for it, or it was made before this process started
        if (batches_.at(found->second).commands.size() != outcome.outcomes.size())
            continue;  // another node made it in this node's name
        const std::optional<Batch> batch = take(outcome.proposal);
        for (std::size_t i = 0; i < batch->commands.size(); ++i)
            done.push_back(Decided::of(batch->commands[i].key, outcome, i));
    }
    while (!proposed_.empty() && batches_.at(proposed_.begin()->second).term < ready.term)
        wait_again(proposed_.begin()->first);
    return done;
}

std::vector<RequestKey> Proposals::lose(Term term) {
    std::vector<RequestKey> lost;
    while (!proposed_.empty() && batches_.at(proposed_.begin()->second).term <= term) {
        const std::vector<RequestKey> keys = give_up(proposed_.begin()->first);
        lost.append_range(keys);
    }
    return lost;
}

ProposalNumber Proposals::proposed(BatchNumber number) const {
    const auto batch = batches_.find(number);
    return batch == batches_.end() ? ProposalNumber() : batch->second.proposal;
}

void Proposals::expired(BatchNumber number) {
    if (number == gathering_number_) {
        CHECK(gathering_.unanswered > 0);
        --gathering_.unanswered;
        if (gathering_.unanswered == 0) {
            gathering_ = {};
            gathering_body_.clear();
            summed_ = 0;
        }
        return;
    }
    const auto found = batches_.find(number);
    CHECK(found != batches_.end(), "a batch is kept while a client waits for it");
    Batch& batch = found->second;
    CHECK(batch.unanswered > 0);
    if (--batch.unanswered > 0) return;
    waiting_.erase(number);
    proposed_.erase(batch.proposal);
    batches_.erase(found);
}

}  // namespace raftbus
