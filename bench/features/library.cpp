// SPDX-License-Identifier: MPL-2.0
// library: the load of `raftbus bench --to leader --prefix key`, sent through libraftbus.
//
// usage: library set|get|watch IN_FLIGHT COUNT, with $RAFTBUS_ENDPOINTS. `watch` writes, and then
// measures how fast a watch reads these changes. It leaves its keys behind.
#include <cstdio>
#include <ctime>
#include <raftbus/client.hpp>
#include <random>

namespace {

using Clock = std::chrono::steady_clock;

// Runs on the client's thread from its first request on, as all the others do.
raftbus::Task load(const raftbus::Client& client, bool reads, long& left) {
    static std::minstd_rand random;
    const std::string value(64, 'v');
    std::string key = "key0000000000000";
    (co_await client.noop()).value();
    while (left-- > 0) {
        auto number = static_cast<unsigned>(random());
        for (std::size_t digit = key.size() - 5; digit < key.size(); ++digit, number /= 10)
            key[digit] = static_cast<char>('0' + number % 10);
        if (reads)
            (co_await client.get(key)).value();
        else
            (co_await client.set(key, value)).value();
    }
}

template <class Work>
void measure(const char* what, long count, const Work& work) {
    const auto began = Clock::now();
    const std::clock_t used = std::clock();
    work();
    const double seconds = std::chrono::duration<double>(Clock::now() - began).count();
    std::printf("%.0f %s a second, %.2f µs of processor time each\n", count / seconds, what,
                1e6 * static_cast<double>(std::clock() - used) / CLOCKS_PER_SEC / count);
}

}  // namespace

int main(int words, char** word) {
    if (words != 4) return std::fputs("usage: library set|get|watch IN_FLIGHT COUNT\n", stderr), 2;
    const std::string op = word[1];
    const long in_flight = std::stol(word[2]), count = std::stol(word[3]);
    const auto client = raftbus::Client::open().value();
    const raftbus::Revision before = client.noop().wait().value();
    measure("requests", count, [&] {
        long left = count;
        std::vector<raftbus::Task> tasks;
        while (std::ssize(tasks) < in_flight) tasks.push_back(load(client, op == "get", left));
        for (raftbus::Task& task : tasks) task.wait();
    });
    if (op != "watch") return 0;
    measure("changes", count, [&] {
        const auto changes = client.watch_prefix("key", {.after = before}).wait().value();
        for (long seen = 0; seen < count; ++seen) changes.next().wait().value();
    });
}
