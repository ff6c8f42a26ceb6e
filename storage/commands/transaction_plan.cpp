// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/transaction_plan.hpp"

#include <charconv>

namespace raftbus {
namespace {

constexpr std::size_t kNumberBytesMax = 20;            // "-9223372036854775808"
constexpr std::uint64_t kAppendedBytesMax = 15 << 20;  // no gateway allows more
constexpr std::uint64_t kStepsForOneUnit = 16;         // that are passed in search of a key

std::string digits_of(std::string_view value) {
    return std::string(value.size() <= kNumberBytesMax ? value : "");
}

}  // namespace

std::optional<std::string> incremented(std::optional<std::string_view> value, std::int64_t by) {
    std::int64_t number = 0;
    if (value) {
        const char* const end = value->data() + value->size();
        const auto [stop, error] = std::from_chars(value->data(), end, number);
        if (error != std::errc() || stop != end) return std::nullopt;
    }
    if (__builtin_add_overflow(number, by, &number)) return std::nullopt;
    return std::to_string(number);
}

Obstructed lease_is_gone(std::uint64_t lease) {
    return {Obstacle::lease_expired,
            SharedBytes::own("lease " + std::to_string(lease) +
                             " has expired, was revoked, or never was one: ask for another")};
}

bool TransactionPlan::go_on(Work& work) {
    while (written_.size() < steps_.size() && !obstacle_ && bytes_ <= bytes_max_)
        if (!work.left() || !plan(steps_[written_.size()], work)) return false;
    if (!obstacle_) obstacle_ = keys_.parts.quotas.obstacle(quotas_);
    return true;
}

// False: not done yet.
bool TransactionPlan::plan(const TransactionStep& step, Work& work) {
    const KvParts& parts = keys_.parts;
    if (step.lease && !parts.leases.alive(step.lease, parts.progress.clock))
        obstacle_ = lease_is_gone(step.lease);
    const bool returns = step.kind == StepKind::get || step.previous;
    const bool counts = !step.reads() && !step.on_range() && quotas_.cover(step.key);
    std::optional<Held> held = Held();
    if (returns || counts || step.kind == StepKind::increment || step.kind == StepKind::append)
        held = before(step, work);
    if (!held) return false;
    if (returns) bytes_ += held->size.value_or(0);
    written_.push_back(after(step, *held));
    if (counts) quotas_.count(step.key, held->size, written_.back().size);
    return true;
}

// What an earlier step has put there, or what is stored now. Nullopt: that has not come yet.
std::optional<TransactionPlan::Held> TransactionPlan::before(const TransactionStep& step,
                                                             Work& work) {
    work.spend(written_.size() / kStepsForOneUnit);
    for (std::size_t i = written_.size(); i-- > 0;) {
        const TransactionStep& earlier = steps_[i];
        const bool touches = earlier.on_range() ? earlier.key <= step.key &&
                                                      (!earlier.end || step.key < *earlier.end)
                                                : earlier.key == step.key;
        if (touches && !earlier.reads()) return written_[i];
    }
    std::optional<KvFound> found = keys_.target.find(step.key);
    work.spend_find(found ? found->value.size() : 0);
    if (!found) return Held();
    if (found->unread && found->size() <= kNumberBytesMax) {
        if (!keys_.target.fetch(step.key)) return std::nullopt;
        found = keys_.target.find(step.key);
    }
    return Held{found->size(), digits_of(found->value)};
}

TransactionPlan::Held TransactionPlan::after(const TransactionStep& step, const Held& before) {
    const auto obstruct = [&](Obstacle by, const std::string& why) {
        obstacle_ = {by,
                     SharedBytes::own("the value of '" + client::printable(step.key) + "' " + why)};
    };
    if (step.kind == StepKind::set) return {step.value.size(), digits_of(step.value)};
    if (step.kind == StepKind::increment) {
        const auto number =
            before.size ? std::optional<std::string_view>(before.digits) : std::nullopt;
        if (const auto sum = incremented(number, step.by)) return {sum->size(), *sum};
        obstruct(Obstacle::not_a_number,
                 incremented(number, 0)
                     ? "would no longer fit into 64 bits: nothing was done"
                     : "is not a decimal number of 64 bits: SET it to one first");
    }
    if (step.kind == StepKind::append) {
        const std::uint64_t size = before.size.value_or(0) + step.value.size();
        const std::uint64_t most = std::min(step.limit, kAppendedBytesMax);
        if (size > most)
            obstruct(Obstacle::too_large, "would be " + std::to_string(size) +
                                              " bytes long; the limit is " + std::to_string(most));
        return {size, size <= kNumberBytesMax ? before.digits + std::string(step.value) : ""};
    }
    return {};
}

}  // namespace raftbus
