// SPDX-License-Identifier: MPL-2.0
// torture: the driver that tests/system/client_libraries/torture.py describes. Owns: the load; not
// the verdict.
#include <atomic>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <raftbus/client.hpp>
#include <thread>

namespace {

using raftbus::Op;

template <class T>
T must(raftbus::Outcome<T> outcome) {
    if (outcome) return std::move(outcome).value();
    std::fprintf(stderr, "%s\n", outcome.failure().text().c_str());
    std::_Exit(1);
}

void say(const char* verb, const std::string& key, const std::string& value, std::uint64_t at) {
    std::printf("%s %s %s %" PRIu64 "\n", verb, key.c_str(), value.c_str(), at);
}

raftbus::Task write_keys(const raftbus::Client& client, int writer, const std::atomic<bool>& stop) {
    const std::string a = "t/" + std::to_string(writer) + "/a";
    const std::string b = "t/" + std::to_string(writer) + "/b";
    for (std::uint64_t count = 1; count == 1 || !stop; ++count) {
        const std::string value = std::to_string(count);
        if (writer % 2 == 0) {
            say("wrote", a, value, must(co_await client.set(a, value)));
            continue;
        }
        raftbus::Txn txn;
        txn.then(Op::set(a, value)).then(Op::set(b, value));
        const raftbus::TxnResult done = must(co_await client.txn(txn));
        for (const std::string* key : {&a, &b}) say("wrote", *key, value, done.revision);
    }
}

}  // namespace

int main(int, char** arguments) {
    const auto client = must(
        raftbus::Client::open({.endpoints = arguments[1], .timeout = std::chrono::seconds(30)}));
    const auto changes = must(client.watch_prefix("t/").wait());
    const std::jthread watcher([&] {
        for (const auto& next : changes) {
            const raftbus::Change change = must(next);
            if (change.event == raftbus::Change::Event::erase) return;
            say("saw", change.key, change.value, change.revision);
        }
    });
    std::atomic<bool> stop = false;
    std::vector<raftbus::Task> writers;
    for (int writer = 0; writer < std::stoi(arguments[2]); ++writer)
        writers.push_back(write_keys(client, writer, stop));
    std::getchar();
    stop = true;
    for (raftbus::Task& writer : writers) writer.wait();
    must(client.erase("t/0/a").wait());
}
