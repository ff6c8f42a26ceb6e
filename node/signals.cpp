// SPDX-License-Identifier: MPL-2.0
#include "node/signals.hpp"

#include <signal.h>
#include <unistd.h>

#include "node/machine/call_watch.hpp"
#include "os/thread.hpp"

namespace raftbus::cli {
namespace {

// Signal handlers can reach only globals. There is one node in this process.
std::atomic<Node*> g_node{nullptr};
std::atomic<Inspector*> g_inspector{nullptr};
std::atomic<EtcdPort*> g_etcd_port{nullptr};
std::atomic<bool> g_stopping{false};

extern "C" void on_stop_signal(int signal) {
    if (g_stopping.exchange(true)) _exit(128 + signal);
    EtcdPort* const port = g_etcd_port.load();
    if (port == nullptr || !port->drain()) NodeSignals::stop_node();
}

extern "C" void on_dump_signal(int) {
    if (Inspector* inspector = g_inspector.load()) inspector->dump_soon();
}

// Then the signal ends the process as it would have, with a core file if those are on.
extern "C" void on_crash_signal(int number) {
    signal(number, SIG_DFL);
    CallWatch::report_crash();
    if (Node* node = g_node.load()) node->silence();
    if (Inspector* inspector = g_inspector.load()) inspector->dump_crash();
    raise(number);
}

extern "C" void on_reload_signal(int) {
    reopen_log_file();
    if (Inspector* inspector = g_inspector.load()) inspector->reload_soon();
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
    handle(SIGABRT, on_crash_signal);
}

NodeSignals::NodeSignals(Node& node, Inspector& inspector, EtcdPort& etcd_port) {
    g_etcd_port = &etcd_port;
    g_node = &node;
    g_inspector = &inspector;
    for (const int signal : {SIGINT, SIGTERM, SIGQUIT}) handle(signal, on_stop_signal);
}

NodeSignals::~NodeSignals() {
    g_node = nullptr;
    g_inspector = nullptr;
    g_etcd_port = nullptr;
}

void NodeSignals::stop_node() {
    if (Node* node = g_node.load()) node->stop();
}

}  // namespace raftbus::cli
