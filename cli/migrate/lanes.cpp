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

std::size_t lanes_for(const Intake& intake) {
    return std::min(kLanesMax,
                    1 + std::max(intake.keys() / kStepsMax, intake.bytes() / KeyBatch::kFullBytes));
}

void expect_claim_held(const Value& reply) {
    if (!reply[Field::succeeded].is_true())
        throw Failure(Exit::refused, "another import of the same input has taken over",
                      "the other import writes the remaining keys");
}

}  // namespace

Lanes::Lanes(blocking::Client& client, const Intake& intake, std::uint64_t window)
    : client_(client), intake_(intake), writer_(client, window), lanes_(lanes_for(intake)) {}

// The number of lanes is part of the name: a note means nothing for other lanes.
Notes Lanes::notes_under(const std::string& prefix) const {
    return {client_, fmt::format("{}import/{}-{}/", prefix, intake_.name(), lanes_.size())};
}

std::size_t Lanes::lane_of(std::string_view key) const {
    return crc32c(key) % lanes_.size();
}

std::uint64_t Lanes::read_notes(const std::string& prefix, bool resume) {
    if (lanes_.size() == 1) return 0;
    Notes::Found found = notes_under(prefix).read();
    const std::uint64_t all = lanes_.size() + 1, missing = all - std::min(all, found.size());
    for (std::size_t number = 0; resume && number < lanes_.size(); ++number)
        lanes_[number].noted = number_from(found[std::to_string(number)]).value_or(0);
    return missing;
}

bool Lanes::has_written(std::string_view key, std::uint64_t position) const {
    return position <= lanes_[lane_of(key)].noted;
}

bool Lanes::resumes() const {
    return std::ranges::any_of(lanes_, [](const Lane& lane) { return lane.noted > 0; });
}

void Lanes::keep_notes(const std::string& prefix, bool resume) {
    if (lanes_.size() == 1) return;
    Notes notes = notes_under(prefix);
    Notes::Found found = notes.claim();
    notes_.emplace(std::move(notes));
    KeyWrites forget;
    for (std::size_t number = 0; number < lanes_.size(); ++number) {
        const auto noted = number_from(found[std::to_string(number)]);
        lanes_[number].noted = resume ? noted.value_or(0) : 0;
        if (noted && !resume)
            forget.push_back({.key = notes_->key(std::to_string(number)), .value = std::nullopt});
    }
    if (!forget.empty())
        expect_claim_held(client_.ask(notes_->guarded(forget), blocking::Effect::writes_once));
}

void Lanes::write(Pair pair, std::uint64_t position) {
    const std::size_t number = lane_of(pair.key);
    Lane& lane = lanes_[number];
    const auto ttl_ms = ttl_now_ms(pair);
    if (!ttl_ms) return;
    if (position <= lane.noted) {
        ++written_before_;
        return;
    }
    ++written_;
    lane.last = position;
    lane.batch.add({std::move(pair.key), std::move(pair.value), *ttl_ms});
    if (lane.batch.full()) send(number);
}

void Lanes::send(std::size_t number) {
    Lane& lane = lanes_[number];
    writer_.wait_until([&] { return !lane.in_flight; });
    KeyWrites steps = lane.batch.take();
    lane.in_flight = true;
    if (notes_) steps.push_back({notes_->key(std::to_string(number)), std::to_string(lane.last)});
    writer_.write(notes_ ? notes_->guarded(steps) : txn_of(steps), [&lane](const Value& reply) {
        expect_claim_held(reply);
        lane.in_flight = false;
    });
}

void Lanes::finish() {
    for (std::size_t number = 0; number < lanes_.size(); ++number)
        if (!lanes_[number].batch.empty()) send(number);
    writer_.finish();
    if (!notes_) return;
    KeyWrites steps{notes_->release()};
    for (std::size_t number = 0; number < lanes_.size(); ++number)
        steps.push_back({.key = notes_->key(std::to_string(number)), .value = std::nullopt});
    writer_.write(notes_->guarded(steps), expect_claim_held);
    writer_.finish();
}

}  // namespace raftbus::cli::moving
