// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/poller.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include "base/check.hpp"

namespace raftbus {

Poller::Poller() : epoll_(epoll_create1(EPOLL_CLOEXEC)) {
    if (!epoll_) throw std::system_error(errno, std::generic_category(), "epoll_create1");
}

Poller::Entry& Poller::add(EventSource& source, int rank, std::optional<ActorName> actor) {
    const auto after =
        std::ranges::upper_bound(entries_, rank, {}, [](auto& e) { return e->rank; });
    Entry& entry = **entries_.insert(
        after, std::make_unique<Entry>(Entry{.source = &source, .rank = rank, .actor = actor}));
    watch(source);
    return entry;
}

void Poller::remove(EventSource& source) {
    unwatch(source);
    forget(source);
}

void Poller::forget(EventSource& source) {
    std::erase_if(entries_, [&](const auto& entry) { return entry->source == &source; });
}

Poller::Entry& Poller::entry_of(EventSource& source) {
    const auto it = std::ranges::find(entries_, &source, [](auto& e) { return e->source; });
    CHECK(it != entries_.end());
    return **it;
}

void Poller::unwatch(EventSource& source) {
    Entry& entry = entry_of(source);
    if (entry.fd < 0) return;
    CHECK(epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, entry.fd, nullptr) == 0);
    entry.fd = -1;
}

void Poller::watch(EventSource& source) {
    Entry& entry = entry_of(source);
    entry.fd = source.fd();
    source.set_ready(true);
    if (entry.fd < 0) return;
    epoll_event event{.events = EPOLLIN, .data = {.ptr = &entry}};
    CHECK(epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, entry.fd, &event) == 0);
}

bool Poller::any_ready() const {
    return std::ranges::any_of(entries_, [](auto& e) { return e->source->ready(); });
}

void Poller::poll() {
    std::array<epoll_event, 32> events;
    const int count = epoll_wait(epoll_.get(), events.data(), static_cast<int>(events.size()), 0);
    for (int i = 0; i < count; ++i)
        static_cast<Entry*>(events[i].data.ptr)->source->set_ready(true);
}

}  // namespace raftbus
