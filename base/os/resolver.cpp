// SPDX-License-Identifier: MPL-2.0
#include "base/os/resolver.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <poll.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <set>
#include <system_error>
#include <thread>
#include <utility>

#include "base/os/thread.hpp"
#include "base/os/wakeup.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kThreadsMax = 8;
constexpr std::size_t kAddressesMax = 16;  // of one name

std::string text_of(const addrinfo& found) {
    char text[INET6_ADDRSTRLEN] = {};
    if (found.ai_family == AF_INET) {
        const auto* v4 = reinterpret_cast<const sockaddr_in*>(found.ai_addr);
        return inet_ntop(AF_INET, &v4->sin_addr, text, sizeof text) != nullptr ? text : "";
    }
    if (found.ai_family != AF_INET6) return {};
    const auto* v6 = reinterpret_cast<const sockaddr_in6*>(found.ai_addr);
    if (inet_ntop(AF_INET6, &v6->sin6_addr, text, sizeof text) == nullptr) return {};
    const std::string scope = v6->sin6_scope_id == 0 ? "" : "%" + std::to_string(v6->sin6_scope_id);
    return "[" + (text + scope) + "]";
}

}  // namespace

Resolved resolve_host(const std::string& host) {
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* list = nullptr;
    if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &list); error != 0)
        return {{}, gai_strerror(error)};
    Resolved resolved;
    for (const addrinfo* found = list; found != nullptr; found = found->ai_next) {
        const std::string text = text_of(*found);
        const bool fresh = !std::ranges::contains(resolved.addresses, text);
        if (!text.empty() && fresh && resolved.addresses.size() < kAddressesMax)
            resolved.addresses.push_back(text);
    }
    freeaddrinfo(list);
    if (resolved.addresses.empty()) resolved.fault = "it has no address";
    return resolved;
}

Resolved resolve_within(const std::string& host, Duration patience) {
    Resolver resolver([] {});
    resolver.ask(host);
    pollfd answer{resolver.source().fd(), POLLIN, 0};
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(patience).count();
    poll(&answer, 1, static_cast<int>(ms));
    const auto answers = resolver.take();
    const auto found = answers.find(host);
    return found == answers.end() ? Resolved{{}, "no name server answers"} : found->second;
}

struct Resolver::State {
    State(std::function<void()> answered, Resolve with)
        : resolve(std::move(with)), wakeup(std::move(answered)) {}

    // A thread's work: resolves one name after the other. The last thread stays for later names,
    // because the system may refuse to start another one then.
    static void run(const std::shared_ptr<State>& state);

    const Resolve resolve;
    std::mutex mutex;
    std::set<std::string> under_way;  // asked for, and not answered yet
    std::deque<std::string> waiting;  // of those: not taken by a thread yet
    std::map<std::string, Resolved> answers;
    std::size_t threads = 0;
    bool has_idle_thread = false;
    bool closed = false;  // The Resolver is gone.
    std::condition_variable changed;
    Wakeup wakeup;
};

void Resolver::State::run(const std::shared_ptr<State>& state) {
    enter_thread("raftbus-names");
    std::unique_lock lock(state->mutex);
    for (;;) {
        while (state->waiting.empty() && state->threads == 1 && !state->closed) {
            state->has_idle_thread = true;
            state->changed.wait(lock, [&] { return state->closed || !state->has_idle_thread; });
        }
        if (state->waiting.empty()) break;
        const std::string host = std::move(state->waiting.front());
        state->waiting.pop_front();
        lock.unlock();
        Resolved resolved = state->resolve(host);
        lock.lock();
        state->under_way.erase(host);
        state->answers[host] = std::move(resolved);
        state->wakeup.wake();
    }
    --state->threads;
}

Resolver::Resolver(std::function<void()> answered, Resolve resolve)
    : state_(std::make_shared<State>(std::move(answered), std::move(resolve))) {}

Resolver::~Resolver() {
    const std::lock_guard lock(state_->mutex);
    state_->waiting.clear();
    state_->closed = true;
    state_->changed.notify_all();
}

void Resolver::ask(const std::string& host) {
    const std::lock_guard lock(state_->mutex);
    if (!state_->under_way.insert(host).second) return;
    state_->waiting.push_back(host);
    if (std::exchange(state_->has_idle_thread, false)) return state_->changed.notify_all();
    if (state_->threads == kThreadsMax) return;
    try {
        // Detached: a name server may still hold it when the node ends.
        std::thread([state = state_] { State::run(state); }).detach();
        ++state_->threads;
    } catch (const std::system_error&) {  // the system starts no further thread
        if (state_->threads > 0) return;  // a running thread will resolve it
        state_->waiting.clear();
        state_->under_way.clear();
        state_->answers[host] = {{}, "the system starts no thread to resolve it"};
        state_->wakeup.wake();
    }
}

std::map<std::string, Resolved> Resolver::take() {
    const std::lock_guard lock(state_->mutex);
    return std::exchange(state_->answers, {});
}

EventSource& Resolver::source() {
    return state_->wakeup;
}

}  // namespace raftbus
