// SPDX-License-Identifier: MPL-2.0
#include "base/program/terminal/live_screen.hpp"

#include <poll.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <string_view>
#include <thread>

#include "base/check.hpp"

namespace raftbus::inline program {
namespace {

// These select the alternate screen, hide the cursor and turn off wrapping, and undo all that.
// Without wrapping, a frame does not scroll even if the terminal measures a character differently.
constexpr std::string_view kEnterFullScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l";
constexpr std::string_view kLeaveFullScreen = "\x1b[?7h\x1b[?25h\x1b[?1049l";

// SIGINT and SIGTERM are missing because they unwind the stack (base/program/interrupt.hpp).
constexpr std::array kLeavingSignals{SIGTSTP, SIGQUIT, SIGHUP};

// Signal handlers can reach only globals.
struct {
    bool exists = false;  // A LiveScreen exists.
    termios modes = {};   // The modes to restore, while `has_keyboard` is set.
    volatile std::sig_atomic_t has_keyboard = 0;
    volatile std::sig_atomic_t has_screen = 0;
    volatile std::sig_atomic_t is_taken =
        0;  // Reset when another program may have used the terminal.
} g_live;

bool runs_in_foreground() {
    const pid_t group = ::tcgetpgrp(STDOUT_FILENO);
    return group < 0 || group == ::getpgrp();  // Only a controlling terminal has job control.
}

// This function is async-signal-safe.
void give_terminal_back() {
    if (g_live.has_screen != 0) {
        [[maybe_unused]] const ssize_t written =
            ::write(STDOUT_FILENO, kLeaveFullScreen.data(), kLeaveFullScreen.size());
    }
    if (g_live.has_keyboard != 0) {
        ::tcflush(STDIN_FILENO, TCIFLUSH);
        ::tcsetattr(STDIN_FILENO, TCSANOW, &g_live.modes);
    }
    g_live.has_screen = 0;
    g_live.has_keyboard = 0;
    g_live.is_taken = 0;
}

// Restores the terminal, and then lets the signal stop or end the process.
extern "C" void leave_live_screen(int signal) {
    const int saved_errno = errno;
    give_terminal_back();
    struct sigaction by_default = {};
    struct sigaction handler = {};
    by_default.sa_handler = SIG_DFL;
    ::sigaction(signal, &by_default, &handler);
    sigset_t only;
    sigemptyset(&only);
    sigaddset(&only, signal);
    ::pthread_sigmask(SIG_UNBLOCK, &only, nullptr);
    static_cast<void>(::raise(signal));
    ::sigaction(signal, &handler, nullptr);
    errno = saved_errno;
}

extern "C" void resume_live_screen(int) {
    g_live.is_taken = 0;
}

// Delays the handlers above, so that they never see a half-changed terminal or half a frame. While
// SIGTTOU is blocked, the terminal can be restored even if the parent shell has taken it back.
class HeldSignals {
public:
    HeldSignals() {
        const sigset_t held = all();
        ::pthread_sigmask(SIG_BLOCK, &held, &before_);
    }
    ~HeldSignals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
    HeldSignals(const HeldSignals&) = delete;
    HeldSignals& operator=(const HeldSignals&) = delete;

    static sigset_t all() {
        sigset_t signals;
        sigemptyset(&signals);
        for (const int signal : kLeavingSignals) sigaddset(&signals, signal);
        sigaddset(&signals, SIGTTOU);
        return signals;
    }

private:
    sigset_t before_ = {};
};

}  // namespace

LiveScreen::LiveScreen(std::ostream& out, bool full_screen) : out_(out), full_screen_(full_screen) {
    CHECK(!g_live.exists, "a process has one terminal");
    g_live.exists = true;
    const auto handle = [this](int signal, void (*handler)(int)) {
        struct sigaction before = {};
        ::sigaction(signal, nullptr, &before);
        // A handler of SIGQUIT or SIGHUP ends the command as an interrupt does.
        const bool is_about_stopping = signal == SIGTSTP || signal == SIGCONT;
        if (is_about_stopping ? before.sa_handler == SIG_IGN : before.sa_handler != SIG_DFL) return;
        struct sigaction action = {};
        action.sa_handler = handler;
        action.sa_mask = HeldSignals::all();
        action.sa_flags = SA_RESTART;
        ::sigaction(signal, &action, nullptr);
        replaced_handlers_.emplace_back(signal, before);
    };
    for (const int signal : kLeavingSignals) handle(signal, leave_live_screen);
    handle(SIGCONT, resume_live_screen);
    take_terminal();
}

LiveScreen::~LiveScreen() {
    const HeldSignals held;
    give_terminal_back();
    for (const auto& [signal, before] : replaced_handlers_) ::sigaction(signal, &before, nullptr);
    g_live.exists = false;
}

void LiveScreen::take_terminal() {
    const HeldSignals held;
    if (g_live.is_taken != 0 || !runs_in_foreground()) return;
    g_live.is_taken = 1;
    drawn_.reset();
    if (g_live.has_keyboard != 0 || ::tcgetattr(STDIN_FILENO, &g_live.modes) == 0) {
        termios single_keys = g_live.modes;
        single_keys.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
        single_keys.c_cc[VMIN] = 0;
        single_keys.c_cc[VTIME] = 0;
        ::tcsetattr(STDIN_FILENO, TCSANOW, &single_keys);
        g_live.has_keyboard = 1;
    }
    if (full_screen_ && g_live.has_screen == 0) {
        out_ << kEnterFullScreen << std::flush;
        g_live.has_screen = 1;
    }
}

void LiveScreen::draw(const Layout& layout) {
    CHECK(full_screen_);
    const HeldSignals held;
    take_terminal();
    if (g_live.is_taken == 0) return;
    drawn_ = window_size(STDOUT_FILENO);
    const std::vector<std::string> lines = layout(*drawn_);
    CHECK(lines.size() <= drawn_->rows);
    // A line break after the last row would scroll.
    std::string frame = "\x1b[H\x1b[J";
    for (std::size_t row = 0; row < lines.size(); ++row)
        frame.append(row == 0 ? "" : "\n").append(lines[row]);
    out_ << frame << std::flush;
}

bool LiveScreen::needs_drawing() const {
    return full_screen_ && g_live.is_taken != 0 && drawn_ != window_size(STDOUT_FILENO);
}

std::string LiveScreen::read_keys(std::chrono::milliseconds patience) {
    take_terminal();
    pollfd input{
        .fd = g_live.has_keyboard != 0 ? STDIN_FILENO : -1, .events = POLLIN, .revents = 0};
    if (::poll(&input, 1, static_cast<int>(patience.count())) <= 0) return {};
    std::array<char, 256> keys{};
    ssize_t count = 0;
    if (const HeldSignals held; g_live.is_taken != 0)
        count = ::read(STDIN_FILENO, keys.data(), keys.size());
    if (count > 0) return {keys.data(), static_cast<std::size_t>(count)};
    std::this_thread::sleep_for(patience);  // A closed terminal is always ready.
    return {};
}

}  // namespace raftbus::inline program
