// SPDX-License-Identifier: MPL-2.0
// interrupt: Ctrl-C and other signals, noted until somebody asks for them.
//
// Owns: the process's signal handlers, which only note that the signal came. A system call that
// waits returns with EINTR, and its caller asks here.
#pragma once

namespace raftbus::inline program {

// Installs the handlers. With `twice_ends`, a second signal ends the process at once (exit 130,
// 143).
void watch_interrupts(bool twice_ends = false);

// Notes every signal that would end this process and may be sent on purpose, also SIGHUP, SIGQUIT
// and SIGUSR1, to forward it to a command. Ignored signals stay ignored. Each noted signal is also
// pending as an interrupt. SIGPIPE no longer ends the process.
void watch_signals_to_forward();
// Takes one of them, or returns 0 if there is none. The caller must find out whether the command
// has got the signal too, as it does from a terminal.
int take_signal_to_forward();

// With true, a write to a closed pipe fails instead of ending the process. With false, SIGPIPE has
// its earlier effect again.
void survive_closed_pipes(bool survive);

// The latest signal since the last call of clear_interrupt, else 0.
int interrupt_pending();
void clear_interrupt();

// Throws Failure with exit code 128 + the signal's number if one is pending: interrupted,
// terminated. `message` says what that leaves undecided.
void throw_if_interrupted(const char* message = "interrupted");

}  // namespace raftbus::inline program
