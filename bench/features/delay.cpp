// SPDX-License-Identifier: MPL-2.0
// delay: a network with a fixed latency, for kernels without netem. round_trips.py runs it.
//
// usage: delay HOSTS MICROSECONDS
// Creates the TUN devices wan1, wan2, …, and prints "ready". An IPv4 packet whose destination ends
// in N leaves through wanN after the delay. The senders' TCP windows bound the queue.
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <string>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

struct Packet {
    Clock::time_point due;
    int device;
    std::string bytes;
};

int create_device(int number) {
    ifreq request{};
    request.ifr_flags = IFF_TUN | IFF_NO_PI;
    std::snprintf(request.ifr_name, sizeof request.ifr_name, "wan%d", number);
    const int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (device >= 0 && ioctl(device, TUNSETIFF, &request) == 0) return device;
    std::perror("delay: cannot create a TUN device, which needs root");
    std::exit(1);
}

// Reads one packet from each device that has one.
void receive(const std::vector<pollfd>& devices, Clock::duration delay, std::deque<Packet>& queue) {
    constexpr ssize_t kHeaderBytes = 20;  // An IPv4 header ends with the destination.
    static std::array<char, 65'536> buffer;
    for (const pollfd& device : devices) {
        if (device.revents == 0) continue;
        const ssize_t size = read(device.fd, buffer.data(), buffer.size());
        if (size < kHeaderBytes || buffer[0] >> 4 != 4) continue;
        const std::size_t host = static_cast<unsigned char>(buffer[kHeaderBytes - 1]);
        if (host < 1 || host > devices.size()) continue;
        queue.push_back({Clock::now() + delay, devices[host - 1].fd,
                         std::string(buffer.data(), static_cast<std::size_t>(size))});
    }
}

}  // namespace

int main(int count, char** words) {
    if (count != 3) {
        std::fputs("usage: delay HOSTS MICROSECONDS\n", stderr);
        return 2;
    }
    const std::chrono::microseconds delay(std::stol(words[2]));
    std::vector<pollfd> devices;
    for (int number = 1; number <= std::stoi(words[1]); ++number)
        devices.push_back({create_device(number), POLLIN, 0});
    prctl(PR_SET_TIMERSLACK, 1);
    std::puts("ready");
    std::fflush(stdout);

    std::deque<Packet> queue;
    for (;;) {
        const std::chrono::nanoseconds wait =
            queue.empty() ? std::chrono::seconds(1)
                          : std::max(queue.front().due - Clock::now(), Clock::duration::zero());
        const timespec timeout{wait.count() / 1'000'000'000, wait.count() % 1'000'000'000};
        if (ppoll(devices.data(), devices.size(), &timeout, nullptr) > 0)
            receive(devices, delay, queue);
        for (; !queue.empty() && queue.front().due <= Clock::now(); queue.pop_front()) {
            const Packet& packet = queue.front();
            // A device that is down loses the packet, as a network would.
            [[maybe_unused]] const ssize_t written =
                write(packet.device, packet.bytes.data(), packet.bytes.size());
        }
    }
}
