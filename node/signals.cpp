// SPDX-License-Identifier: MPL-2.0
#include "node/signals.hpp"

#include <signal.h>
#include <unistd.h>

#include <atomic>

#include "base/os/thread.hpp"
#include "node/machine/call_watch.hpp"

namespace raftbus::node {
namespace {

// Signal handlers can reach only globals. There is one node in this process.
std::atomic<NodeInstance*> g_node{nullptr};
std::atomic<bool> g_stopping{false};

extern "C" void on_stop_signal(int signal) {
    if (g_stopping.exchange(true)) _exit(128 + signal);
    if (NodeInstance* node = g_node.load()) node->stop();
}

extern "C" void on_dump_signal(int) {
    if (NodeInstance* node = g_node.load()) node->dump_soon();
}

// Then the signal ends the process as it would have, with a core file if those are on.
extern "C" void on_crash_signal(int number) {
    signal(number, SIG_DFL);
    CallWatch::report_crash();
    if (NodeInstance* node = g_node.load()) node->report_crash();
    raise(number);
}

extern "C" void on_reload_signal(int) {
    reopen_log_file();
    if (NodeInstance* node = g_node.load()) node->reload_soon();
}

void handle(int signal, void (*handler)(int)) {
    struct sigaction action = {};
    action.sa_handler = handler;
    action.sa_flags = SA_RESTART | SA_ONSTACK;
    sigemptyset(&action.sa_mask);
    sigaction(signal, &action, nullptr);
}

}  // namespace

void survive_signals() {
    for (const int signal : {SIGPIPE, SIGUSR2}) handle(signal, SIG_IGN);
    handle(SIGUSR1, on_dump_signal);
    handle(SIGHUP, on_reload_signal);
    // A user's machine already runs while the state is opened.
    use_signal_stack();
    for (const int signal : kFaultSignals) handle(signal, on_crash_signal);
}

NodeSignals::NodeSignals(NodeInstance& node) {
    g_node = &node;
    for (const int signal : {SIGINT, SIGTERM, SIGQUIT}) handle(signal, on_stop_signal);
}

NodeSignals::~NodeSignals() {
    g_node = nullptr;
}

}  // namespace raftbus::node
