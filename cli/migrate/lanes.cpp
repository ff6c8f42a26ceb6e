// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/lanes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/crc32c.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli::moving {
namespace {

constexpr std::uint64_t kLanesMax = 32;
constexpr std::size_t kLaneBytes = 256 << 10;  // a transaction is sent once it has this size

std::size_t lanes_for(const Intake& intake) {
    return std::min(kLanesMax,
                    1 + std::max(intake.keys() / kStepsMax, intake.bytes() / kLaneBytes));
}

void expect_claim_held(const Value& reply) {
    if (!reply[Field::succeeded].is_true())
        throw Failure(Exit::refused, "another import of the same input has taken over",
                      "the other import writes the remaining keys");
}

}  // namespace

Lanes::Lanes(blocking::Client& client, const Intake& intake, std::uint64_t window)
    : client_(client), intake_(intake), writer_(client, window), lanes_(lanes_for(intake)) {}

bool Lanes::keep_notes(const std::string& prefix, bool resume) {
    if (lanes_.size() == 1) return false;
    // The number of lanes is part of the name: a note means nothing for other lanes.
    Notes notes(client_, fmt::format("{}import/{}-{}/", prefix, intake_.name(), lanes_.size()));
    Notes::Found found = notes.claim();
    notes_.emplace(std::move(notes));
    KeyWrites forget;
    for (std::size_t number = 0; number < lanes_.size(); ++number) {
        const auto noted = number_from(found[std::to_string(number)]);
        if (noted && resume) lanes_[number].noted = *noted;
        if (noted && !resume)
            forget.push_back({.key = notes_->key(std::to_string(number)), .value = std::nullopt});
    }
    if (!forget.empty())
        expect_claim_held(client_.ask(notes_->guarded(forget), blocking::Effect::writes_once));
    return std::ranges::any_of(lanes_, [](const Lane& lane) { return lane.noted > 0; });
}

void Lanes::write(Pair pair) {
    const std::size_t number = crc32c(pair.key) % lanes_.size();
    Lane& lane = lanes_[number];
    ++pairs_;
    const auto ttl_ms = ttl_now_ms(pair);
    if (!ttl_ms) return;
    if (pairs_ <= lane.noted) {
        ++written_before_;
        return;
    }
    ++written_;
    lane.last = pairs_;
    lane.bytes += pair.key.size() + pair.value.size();
    lane.steps.push_back({std::move(pair.key), std::move(pair.value), *ttl_ms});
    if (lane.steps.size() == kStepsMax || lane.bytes >= kLaneBytes) send(number);
}

void Lanes::send(std::size_t number) {
    Lane& lane = lanes_[number];
    writer_.wait_until([&] { return !lane.in_flight; });
    KeyWrites steps = std::exchange(lane.steps, {});
    lane.steps.reserve(kStepsMax + 1);
    lane.bytes = 0;
    lane.in_flight = true;
    if (notes_) steps.push_back({notes_->key(std::to_string(number)), std::to_string(lane.last)});
    writer_.write(notes_ ? notes_->guarded(steps) : txn_of(steps), [&lane](const Value& reply) {
        expect_claim_held(reply);
        lane.in_flight = false;
    });
}

void Lanes::finish() {
    for (std::size_t number = 0; number < lanes_.size(); ++number)
        if (!lanes_[number].steps.empty()) send(number);
    writer_.finish();
    if (!notes_) return;
    KeyWrites steps{notes_->release()};
    for (std::size_t number = 0; number < lanes_.size(); ++number)
        steps.push_back({.key = notes_->key(std::to_string(number)), .value = std::nullopt});
    writer_.write(notes_->guarded(steps), expect_claim_held);
    writer_.finish();
}

}  // namespace raftbus::cli::moving
