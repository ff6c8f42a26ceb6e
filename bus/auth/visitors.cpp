// SPDX-License-Identifier: MPL-2.0
#include "bus/auth/visitors.hpp"

#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "bus/descriptors.hpp"

namespace raftbus {
namespace {

constexpr Duration kToBeTold = 10s;  // that a connection with a bad key stays open
constexpr Duration kNearAStranger = 3s;
// libzmq keeps a message until it is whole. Suspects may each send a little, and together some
// more.
constexpr std::uint64_t kSuspectBytes = 8 << 10;
constexpr std::uint64_t kAllSuspectsBytes = 32 << 20;
// The greeting, WELCOME and ERROR: only READY takes a server beyond that (rfc.zeromq.org/spec/26).
constexpr std::uint64_t kSentBeforeReady = 64 + 170 + 16;

tcp_info traffic_of(int fd) {
    tcp_info info{};
    socklen_t size = sizeof info;
    ::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size);
    return info;
}

// libzmq's thread may close the descriptor at any time, and its number may be used again. A
// duplicate stays what it is. If no descriptor is free for one, closing matters more than that
// race.
void hang_up(int fd, std::uint64_t cookie) {
    const int held = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
    const int socket = held < 0 ? fd : held;
    if (cookie && cookie_of(socket) == cookie) ::shutdown(socket, SHUT_RDWR);
    if (held >= 0) ::close(held);
}

// `value` of ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL.
std::string protocol_failure(int value, bool has_keys) {
    if (value == ZMQ_PROTOCOL_ERROR_ZMTP_CRYPTOGRAPHIC)
        return "it uses the wrong server key, which belongs to another cluster or another port";
    if (value != ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH) return {};
    return has_keys ? "it has no key file and the port is encrypted, or it has one and the port is "
                      "unencrypted"
                    : "it uses a credential, but this node runs without --keys";
}

}  // namespace

void Visitors::on_event(int kind, int value, Moment now) {
    if (kind == ZMQ_EVENT_LISTENING) ports_.insert(local_name(value).port);
    if (kind == ZMQ_EVENT_ACCEPTED) accepted(value, now);
    if (kind == ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL)
        failure_ = protocol_failure(value, bool(keys_));
    if (kind == ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL && keys_ && failure_.empty())
        failure_ =
            "it did not complete the handshake: it has no credential, or is not a ZeroMQ program";
    if (kind != ZMQ_EVENT_DISCONNECTED) return;
    if (const std::string why = std::exchange(failure_, {}); !why.empty()) {
        const auto found = open_.find(value);
        refuse(found == open_.end() ? "an unknown address (already disconnected)"
                                    : found->second.address,
               why);
    }
    closed(value);
}

void Visitors::accepted(int fd, Moment now) {
    closed(fd);  // its end was missed
    const std::uint64_t cookie = cookie_of(fd);
    const std::string address = remote_name(fd).host;
    const bool ours = ports_.contains(local_name(fd).port);  // The descriptor may have been reused.
    if (ours && address.empty()) without_address_[fd] = cookie;
    if (!ours || address.empty())
        return handshakes_.spend(1, 2 * limits_.handshakes_per_second, now);
    open_[fd] = {address, cookie, now};
    if (keys_.guard_all_ports()) suspects_.insert(fd);
    Address& from = addresses_[address];
    const bool too_many = ++from.connections > limits_.connections && limits_.connections;
    if (too_many || !from.handshakes.left(now, kBurst)) {
        hang_up(fd, cookie);
        return refuse(address, too_many
                                   ? "it has too many connections (--connections-per-address-max)"
                                   : "it connects too often (--handshakes-per-second)");
    }
    from.handshakes.spend(1, limits_.handshakes_per_second, now);
    handshakes_.spend(1, 2 * limits_.handshakes_per_second, now);
}

void Visitors::reject(int fd) {
    const std::uint64_t cookie = cookie_of(fd);
    if (ports_.contains(local_name(fd).port)) hang_up(fd, cookie);
}

void Visitors::closed(int fd) {
    without_address_.erase(fd);
    suspects_.erase(fd);
    if (const auto gone = open_.extract(fd)) --addresses_.at(gone.mapped().address).connections;
}

void Visitors::refuse(const std::string& address, const std::string& why) {
    ++refused_;
    keys_.complain(whom_, address, why);
}

void Visitors::stranger_at(const std::string& address, Moment now) {
    addresses_[address].stranger = now;
}

void Visitors::heard(int fd, std::string_view key) {
    const auto found = open_.find(fd);
    if (found != open_.end()) found->second.key = key.empty() ? "plain" : key;
}

void Visitors::disconnect(int fd) {
    if (const auto found = open_.find(fd); found != open_.end()) hang_up(fd, found->second.cookie);
    if (const auto found = without_address_.find(fd); found != without_address_.end())
        hang_up(fd, found->second);
}

// A silent connection may be a stranger's neighbour. It loses nothing, and ZeroMQ connects again.
bool Visitors::unwelcome(const Visitor& visitor) const {
    if (!visitor.key.empty()) return visitor.key != "plain" && !keys_.refusal(visitor.key).empty();
    const auto stranger = addresses_.at(visitor.address).stranger;
    return visitor.unwelcome ||
           (stranger && std::chrono::abs(*stranger - visitor.since) < kNearAStranger);
}

void Visitors::look_at_suspects() {
    std::vector<int> heavy;
    std::uint64_t bytes = 0;
    std::erase_if(suspects_, [&](int fd) {
        const Visitor& visitor = open_.at(fd);
        const tcp_info traffic = traffic_of(fd);
        if (traffic.tcpi_bytes_acked > kSentBeforeReady && !unwelcome(visitor)) return true;
        if (traffic.tcpi_bytes_received > visitor.bytes_excused + kSuspectBytes) {
            bytes += traffic.tcpi_bytes_received - visitor.bytes_excused;
            heavy.push_back(fd);
        }
        return false;
    });
    if (bytes <= kAllSuspectsBytes) return;
    for (const int fd : heavy) {
        hang_up(fd, open_.at(fd).cookie);
        refuse(open_.at(fd).address, "it sent too much data without a valid credential");
    }
}

void Visitors::look(Moment now) {
    look_at_suspects();
    if (now < next_look_) return;
    next_look_ = now + 1s;
    for (auto& [fd, visitor] : open_) {
        if (!keys_ || !unwelcome(visitor))
            visitor.unwelcome.reset();
        else if (!visitor.unwelcome)
            visitor.unwelcome = now;
        else if (now - *visitor.unwelcome >= kToBeTold)
            hang_up(fd, visitor.cookie);
        if (visitor.unwelcome && keys_.guard_all_ports() && suspects_.insert(fd).second)
            visitor.bytes_excused = traffic_of(fd).tcpi_bytes_received;
    }
    std::erase_if(addresses_, [&](const auto& one) {
        const Address& address = one.second;
        return address.connections == 0 && address.handshakes.left(now, 0s) &&
               (!address.stranger || now - *address.stranger > kNearAStranger);
    });
}

}  // namespace raftbus
