// SPDX-License-Identifier: MPL-2.0
#include "bus/client_port/short_messages.hpp"

#include <algorithm>

#include "messages/protocol/route.hpp"

namespace raftbus {

zmq::message_t ShortMessages::sample(std::string_view route, std::string_view body) {
    until_sample_ += static_cast<std::int64_t>(kSampleBytes / 2 + random_() % kSampleBytes);
    if (sampled_ > bytes_max_ / 32) recount();
    Connection& connection = connections_[std::string(client_of(route))];
    connection.given += kSampleBytes;
    sampled_ += kSampleBytes;
    return counted_frame(SharedBytes::copy(body), kSampleBytes, connection.taken);
}

bool ShortMessages::lags(std::string_view client) const {
    if (!scarce()) return false;
    const auto found = connections_.find(client);
    return found != connections_.end() && found->second.unread() > 0;
}

void ShortMessages::heard(std::string_view client, int fd) {
    if (const auto found = connections_.find(client); found != connections_.end())
        found->second.fd = fd;
}

void ShortMessages::recount() {
    bytes_ = sampled_ = 0;
    std::erase_if(connections_, [&](const auto& entry) {
        const std::uint64_t unread = entry.second.unread();
        bytes_ += unread;
        return unread == 0;
    });
}

// A backlog that can no longer be attributed to a descriptor must not cost a client that merely has
// a few messages in transit its connection.
std::vector<int> ShortMessages::take_offenders() {
    constexpr std::uint64_t kBacklogMin = 2 * kSampleBytes;
    recount();
    std::vector<int> offenders;
    const auto backlog = [](const auto& entry) {
        return entry.second.fd < 0 ? 0 : entry.second.unread();
    };
    while (exceeded() && !connections_.empty()) {
        const auto worst = std::ranges::max_element(connections_, {}, backlog);
        const std::uint64_t unread = backlog(*worst);
        if (unread <= kBacklogMin) break;
        offenders.push_back(worst->second.fd);
        bytes_ -= unread;
        connections_.erase(worst);
    }
    return offenders;
}

}  // namespace raftbus
