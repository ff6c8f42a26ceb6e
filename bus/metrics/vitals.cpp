// SPDX-License-Identifier: MPL-2.0
#include "bus/metrics/vitals.hpp"

#include <utility>

namespace raftbus {

std::shared_ptr<const Vitals> VitalsExchange::ask(Duration patience,
                                                  const std::function<void()>& wake) {
    constexpr auto kBetweenQuestions = std::chrono::milliseconds(4);
    std::unique_lock lock(mutex_);
    const std::uint64_t question = asked_ + 1;
    const auto is_answered = [&] { return newest_ && newest_->gateway.ask >= question; };
    const auto due = next_question_;
    answered_.wait_until(lock, due, is_answered);
    if (asked_ < question) {  // or another reader has asked meanwhile
        asked_ = question;
        next_question_ = std::chrono::steady_clock::now() + kBetweenQuestions;
        lock.unlock();
        wake();
        lock.lock();
    }
    return answered_.wait_for(lock, patience, is_answered) ? newest_ : nullptr;
}

std::uint64_t VitalsExchange::take_question() {
    const std::lock_guard lock(mutex_);
    return std::exchange(taken_, asked_) == asked_ ? 0 : asked_;
}

void VitalsExchange::answer(Vitals vitals) {
    auto newest = std::make_shared<const Vitals>(std::move(vitals));
    const std::lock_guard lock(mutex_);
    newest_.swap(newest);
    answered_.notify_all();
}

}  // namespace raftbus
