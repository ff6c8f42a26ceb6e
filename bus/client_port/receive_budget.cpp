// SPDX-License-Identifier: MPL-2.0
#include "bus/client_port/receive_budget.hpp"

#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "base/os/clock.hpp"
#include "bus/descriptors.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kFrameOverhead = 64;  // The size of a slot in libzmq's queue.
// Even one short message keeps the whole buffer alive into which libzmq has read it.
constexpr std::uint64_t kReadOverhead = 20 << 10;

// A reservation is safe while its client averages 10 KB a second, with pauses of up to kGrace.
// Many clients may share one slow link, so both bounds are generous.
constexpr Duration kGrace = 10s;
constexpr Duration kTimePerByte = 100us;
constexpr Duration kLookInterval = 100ms;
constexpr useconds_t kPauseMicroseconds = 100;

bool has_input(int fd) {
    int bytes = 0;
    return ::ioctl(fd, FIONREAD, &bytes) == 0 && bytes > 0;
}

}  // namespace

ReceiveBudget::ReceiveBudget(const ClientPortOptions& options)
    : frame_max_(static_cast<std::uint64_t>(options.frame_bytes_max)),
      reserved_max_(std::max(options.partial_bytes_max, 2 * (frame_max_ + kUnreservedBytes))),
      queued_max_(options.queued_bytes_max) {}

void ReceiveBudget::add(int fd) {
    remove(fd);
    connections_[fd] = {.cookie = cookie_of(fd), .address = remote_name(fd).host};
}

void ReceiveBudget::remove(int fd) {
    if (auto removed = connections_.extract(fd)) release(fd, removed.mapped());
}

ssize_t ReceiveBudget::read(int fd, std::span<char> buffer) {
    Connection& connection = connections_.at(fd);
    if (connection.revoked) return 0;
    if (connection.needs_reservation() && !reserve(fd, connection)) return refuse(connection);
    if (!connection.withheld.empty()) {
        const std::size_t size = connection.withheld.copy(buffer.data(), buffer.size());
        connection.withheld.erase(0, size).shrink_to_fit();
        return static_cast<ssize_t>(size);
    }
    if (queue_full() && connection.reserved == 0 && connection.queued_in == round_)
        return refuse(connection);

    const ssize_t size = receive_bytes(fd, buffer.data(), buffer.size(), 0);
    if (size == 0) release(fd, connection);
    if (size <= 0) return size;
    ++progress_;
    if (connection.reserved > 0)
        connection.deadline =
            std::min(connection.deadline + size * kTimePerByte, steady_now() + kGrace);
    connection.identity_filter.apply(buffer.first(static_cast<std::size_t>(size)));
    const std::string_view bytes(buffer.data(), static_cast<std::size_t>(size));
    const std::size_t passed = account(fd, connection, bytes);
    if (passed < bytes.size()) connection.withheld = bytes.substr(passed);
    return passed > 0 ? static_cast<ssize_t>(passed) : refuse(connection);
}

// Returns how many of the bytes libzmq may see now. A header is withheld only if more of its frame
// is still to come, so the socket becomes readable again and libzmq asks for the rest.
std::size_t ReceiveBudget::account(int fd, Connection& connection, std::string_view bytes) {
    using enum FrameScanner::Found;
    std::size_t passed = bytes.size();
    std::uint64_t completed = 0;
    std::string_view rest = bytes;
    for (auto found = connection.scanner.scan(rest); found != nothing;
         found = connection.scanner.scan(rest)) {
        if (found == message) {
            completed += std::exchange(connection.needed, 0);
            release(fd, connection);
            continue;
        }
        const std::uint64_t length = connection.scanner.body_left();
        if (length > frame_max_) break;  // libzmq closes the connection, and allocates nothing.
        connection.needed += kFrameOverhead + length;
        if (length > rest.size() && connection.needs_reservation() && !reserve(fd, connection))
            passed = bytes.size() - rest.size() - 1;
    }
    // A request has at least two frames. A heartbeat has one short frame, and is never queued.
    if (completed >= 2 * kFrameOverhead) {
        queued_.fetch_add(completed + kReadOverhead, std::memory_order_relaxed);
        connection.queued_in = round_.load(std::memory_order_relaxed);
    }
    return passed;
}

bool ReceiveBudget::reserve(int fd, Connection& connection) {
    const Moment now = steady_now();
    const std::uint64_t bytes = connection.needed - connection.reserved;
    const bool first = priority_.fd == fd || now >= priority_.until;
    const std::uint64_t kept = first ? 0 : priority_.bytes;
    const auto of_address = reserved_by_address_.find(connection.address);
    const std::uint64_t share =
        (of_address == reserved_by_address_.end() ? 0 : of_address->second) +
        (priority_.address == connection.address ? kept : 0);
    if (queue_full() || share + bytes > reserved_max_ / 2 ||
        reserved_ + kept + bytes > reserved_max_) {
        if (first)
            priority_ = {fd, connection.address, std::min(bytes, frame_max_), now + kLookInterval};
        if (!queue_full()) revoke_stalled(now);
        return false;
    }
    if (priority_.fd == fd) priority_ = {};
    if (holders_.insert(fd).second) connection.deadline = now + kGrace;
    connection.reserved += bytes;
    reserved_by_address_[connection.address] += bytes;
    reserved_ += bytes;
    return true;
}

void ReceiveBudget::release(int fd, Connection& connection) {
    if (connection.reserved == 0) return;
    if ((reserved_by_address_[connection.address] -= connection.reserved) == 0)
        reserved_by_address_.erase(connection.address);
    reserved_ -= std::exchange(connection.reserved, 0);
    holders_.erase(fd);
}

// A client whose bytes wait in the socket is not stalled: this process was. The exception is a
// message of several frames whose reservation cannot grow.
void ReceiveBudget::revoke_stalled(Moment now) {
    if (now < next_revocation_) return;
    next_revocation_ = now + kLookInterval;
    for (auto next = holders_.begin(); next != holders_.end();) {
        const int fd = *next++;
        Connection& holder = connections_.at(fd);
        if (cookie_of(fd) == holder.cookie) {  // Otherwise libzmq has closed the connection.
            if (now < holder.deadline) continue;
            if (has_input(fd) && !holder.needs_reservation()) {
                holder.deadline = now + kGrace;
                continue;
            }
            ::shutdown(fd, SHUT_RDWR);
            ++disconnected_;
        }
        holder.revoked = true;
        release(fd, holder);
    }
}

// The socket stays readable, so libzmq asks again at once. A short pause after each fruitless pass
// over the connections keeps its thread from spinning.
ssize_t ReceiveBudget::refuse(Connection& connection) {
    if (connection.refused_at == progress_) {
        ::usleep(kPauseMicroseconds);
        ++progress_;
    }
    connection.refused_at = progress_;
    errno = EAGAIN;
    return -1;
}

void ReceiveBudget::on_queue_empty() {
    if (queued_.load(std::memory_order_relaxed) == 0) return;
    queued_.store(0, std::memory_order_relaxed);
    round_.fetch_add(1, std::memory_order_relaxed);
}

}  // namespace raftbus
