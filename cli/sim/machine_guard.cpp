// SPDX-License-Identifier: MPL-2.0
#include "cli/sim/machine_guard.hpp"

#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>

#include "base/os/thread.hpp"
#include "base/program/failure.hpp"
#include "cli/sim/replay.hpp"
#include "storage/machine/machine.hpp"

namespace raftbus::cli {
namespace {

// The signal handlers of a thread read these fields.
struct GuardedThread {
    std::string_view replay;
    std::string_view method;  // It is empty between calls.
    std::string_view argument;
    bool call_has_seen_timer = false;
};

thread_local GuardedThread guarded_thread;

class NotedCall {
public:
    explicit NotedCall(std::string_view method, std::string_view argument = {}) {
        guarded_thread.call_has_seen_timer = false;
        guarded_thread.argument = argument;
        guarded_thread.method = method;
        std::atomic_signal_fence(std::memory_order_seq_cst);
    }
    ~NotedCall() { guarded_thread.method = {}; }
    NotedCall(const NotedCall&) = delete;
    NotedCall& operator=(const NotedCall&) = delete;
};

class NotingMachine final : public Machine {
public:
    explicit NotingMachine(std::unique_ptr<Machine> machine) : machine_(std::move(machine)) {}

    Reply apply(std::string_view command, const Entry& entry) override {
        const NotedCall call("apply", command);
        return machine_->apply(command, entry);
    }
    Reply query(std::string_view question) const override {
        const NotedCall call("query", question);
        return machine_->query(question);
    }
    void save(std::ostream& out) const override {
        const NotedCall call("save");
        machine_->save(out);
    }
    void load(std::istream& in) override {
        const NotedCall call("load");
        machine_->load(in);
    }
    std::optional<std::chrono::system_clock::time_point> wake_time() const override {
        const NotedCall call("wake_time");
        return machine_->wake_time();
    }
    void wake(const Entry& entry) override {
        const NotedCall call("wake");
        machine_->wake(entry);
    }
    std::uint64_t hash() const override {
        const NotedCall call("hash");
        return machine_->hash();
    }
    std::string random_command(std::mt19937_64& random) const override {
        const NotedCall call("random_command");
        return machine_->random_command(random);
    }
    std::string random_query(std::mt19937_64& random) const override {
        const NotedCall call("random_query");
        return machine_->random_query(random);
    }
    std::string check() const override {
        const NotedCall call("check");
        return machine_->check();
    }

private:
    std::unique_ptr<Machine> machine_;
};

void write_in_handler(std::initializer_list<std::string_view> pieces) {
    for (const std::string_view piece : pieces)
        if (::write(STDERR_FILENO, piece.data(), piece.size()) < 0) return;
}

[[noreturn]] void end_guarded_run(std::string_view what, Exit exit) {
    const GuardedThread& thread = guarded_thread;
    std::array<char, 120> shown{};
    const std::size_t size = thread.argument.copy(shown.data(), shown.size());
    for (char& byte : shown) byte = byte >= ' ' && byte <= '~' ? byte : '?';
    if (thread.method.empty())
        write_in_handler({"the program ", what, ", outside the methods of the machine"});
    else
        write_in_handler(
            {"the machine ", what, " in ", thread.method, "(", {shown.data(), size}, ")"});
    write_in_handler({"\nTo replay it: ", thread.replay, "\n"});
    ::_exit(static_cast<int>(exit));
}

extern "C" void on_machine_crash(int /*signal*/) {
    end_guarded_run("has crashed", Exit::sim_crashed);
}

extern "C" void on_machine_timer(int /*signal*/) {
    if (!guarded_thread.method.empty() && std::exchange(guarded_thread.call_has_seen_timer, true))
        end_guarded_run("has used more than 5 s of CPU time", Exit::sim_stuck);
}

void handle_in_guarded_thread(int signal, void (*handler)(int)) {
    struct sigaction action = {};
    action.sa_handler = handler;
    action.sa_flags = SA_ONSTACK | SA_RESTART;
    ::sigaction(signal, &action, nullptr);
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, signal);
    ::pthread_sigmask(SIG_UNBLOCK, &one, nullptr);
}

}  // namespace

MachineType with_noted_calls(const MachineType& type) {
    MachineType noting = type;
    noting.make = [make = type.make]() -> std::unique_ptr<Machine> {
        std::unique_ptr<Machine> machine = make();
        return machine ? std::make_unique<NotingMachine>(std::move(machine)) : nullptr;
    };
    return noting;
}

MachineGuard::MachineGuard(const sim::RunOptions& run) {
    constexpr itimerspec kEveryFiveSeconds{{5, 0}, {5, 0}};
    if (run.machine == nullptr) return;
    replay_ = replay_command(run);
    guarded_thread.replay = replay_;
    use_signal_stack();
    for (const int signal : kFaultSignals) handle_in_guarded_thread(signal, on_machine_crash);
    handle_in_guarded_thread(SIGVTALRM, on_machine_timer);

    sigevent event{};
    event.sigev_notify = SIGEV_THREAD_ID;
    event.sigev_signo = SIGVTALRM;
    event._sigev_un._tid = ::gettid();
    has_timer_ = ::timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &timer_) == 0;
    if (has_timer_) ::timer_settime(timer_, 0, &kEveryFiveSeconds, nullptr);
}

MachineGuard::~MachineGuard() {
    if (has_timer_) ::timer_delete(timer_);
    guarded_thread.replay = {};
}

}  // namespace raftbus::cli
