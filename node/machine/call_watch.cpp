// SPDX-License-Identifier: MPL-2.0
#include "node/machine/call_watch.hpp"

#include <unistd.h>

#include <charconv>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "base/os/thread.hpp"

namespace raftbus::node {
namespace {

struct CurrentCall {
    const std::string* machine = nullptr;  // It is null between calls.
    MachineMethod method = MachineMethod::apply;
    std::uint64_t index = 0;
};

thread_local CurrentCall current_machine_call;

std::string_view name_of_method(MachineMethod method) {
    constexpr std::string_view kNames[] = {"apply()", "wake()",      "query()", "save()",
                                           "load()",  "wake_time()", "hash()"};
    return kNames[static_cast<std::size_t>(method)];
}

// Builds a line without allocating memory, and cuts it off if it is too long.
class CallText {
public:
    CallText& operator<<(std::string_view text) {
        size_ += text.copy(bytes_.data() + size_, bytes_.size() - size_);
        return *this;
    }
    // Appends "apply() at entry 7", "query() after entry 7" or "load()".
    CallText& call(MachineMethod method, std::uint64_t index) {
        *this << name_of_method(method);
        if (index == 0) return *this;
        std::array<char, 20> digits{};
        const char* const end = std::to_chars(digits.begin(), digits.end(), index).ptr;
        const bool executes = method == MachineMethod::apply || method == MachineMethod::wake;
        return *this << (executes ? " at entry " : " after entry ")
                     << std::string_view(digits.data(), end);
    }
    std::string_view view() const { return {bytes_.data(), size_}; }

private:
    std::array<char, 256> bytes_{};
    std::size_t size_ = 0;
};

}  // namespace

CallWatch::CallWatch(std::string machine, std::uint64_t log_end, spdlog::logger& log)
    : machine_(std::move(machine)),
      log_end_(log_end),
      log_(log),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void CallWatch::enter(MachineMethod method, std::uint64_t index) {
    Calls& calls = calls_[static_cast<std::size_t>(method)];
    current_machine_call = {&machine_, method, index};
    calls.index.store(index, std::memory_order_relaxed);
    calls.steps.store(calls.steps.load(std::memory_order_relaxed) | 1U, std::memory_order_release);
}

void CallWatch::leave(MachineMethod method) {
    Calls& calls = calls_[static_cast<std::size_t>(method)];
    current_machine_call.machine = nullptr;
    calls.steps.store(calls.steps.load(std::memory_order_relaxed) + 1, std::memory_order_release);
}

void CallWatch::report_crash() noexcept {
    const CurrentCall& call = current_machine_call;
    if (call.machine == nullptr) return;
    CallText text;
    text << "fatal: the machine \"" << *call.machine << "\" has crashed in ";
    text.call(call.method, call.index)
        << ". No data is lost: restart the node with a corrected program\n";
    std::ignore = ::write(STDERR_FILENO, text.view().data(), text.view().size());
}

void CallWatch::run(const std::stop_token& stop) {
    constexpr std::chrono::milliseconds kLookEvery{500};
    constexpr unsigned kLooksPerProgress = 4;
    enter_thread("machine-watch");
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    for (unsigned looks = 1;; ++looks) {
        never.wait_for(lock, stop, kLookEvery, [] { return false; });
        if (stop.stop_requested()) return;
        for (std::size_t method = 0; method < kMethods; ++method)
            look_at(static_cast<MachineMethod>(method), Clock::now());
        if (looks % kLooksPerProgress == 0) log_progress();
    }
}

void CallWatch::look_at(MachineMethod method, Clock::time_point now) {
    constexpr std::chrono::seconds kFirstWarningAfter{2};
    Calls& calls = calls_[static_cast<std::size_t>(method)];
    const std::uint64_t steps = calls.steps.load(std::memory_order_acquire);
    if (std::exchange(calls.seen, steps) != steps) {
        calls.seen_since = now;
        calls.warn_after = kFirstWarningAfter;
    }
    if (steps % 2 == 0 || now - calls.seen_since < calls.warn_after) return;
    calls.warn_after *= 2;
    log_.warn(
        "the machine \"{}\" has been in {} for {} s; this node applies no entry until the method "
        "returns",
        machine_, CallText().call(method, calls.index.load(std::memory_order_relaxed)).view(),
        (now - calls.seen_since) / std::chrono::seconds(1));
}

// A replay of fast commands is often between two calls, so a moment later it is sampled again.
void CallWatch::log_progress() {
    const Calls& applied = calls_[static_cast<std::size_t>(MachineMethod::apply)];
    const std::uint64_t index = applied.index.load(std::memory_order_relaxed);
    if (std::exchange(replayed_, index) == index || index > log_end_) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    if (applied.steps.load(std::memory_order_relaxed) % 2 == 1 ||
        applied.index.load(std::memory_order_relaxed) != index)
        log_.info("the machine \"{}\" is replaying its commands: at entry {} of {}", machine_,
                  index, log_end_);
}

}  // namespace raftbus::node
