// SPDX-License-Identifier: MPL-2.0
// The C++ program for tests/system/client_libraries/scenarios.py, which describes each scenario.
#include <functional>
#include <future>
#include <iostream>
#include <map>
#include <raftbus/client.hpp>
#include <sstream>
#include <string>
#include <thread>
#include <type_traits>
#include <vector>

namespace {

using namespace std::chrono_literals;
using raftbus::Client, raftbus::Outcome, raftbus::When;

void print(const std::string& line) {
    std::cout << line << std::endl;
}

std::string read_line() {
    std::string line;
    std::getline(std::cin, line);
    return line;
}

void await_harness() {
    read_line();
}

std::string code_of(const raftbus::Failure& failure) {
    const std::string text = failure.text();
    return text.substr(0, text.find(':'));
}

template <class T>
void print_outcome(const Outcome<T>& outcome) {
    print(outcome ? "ok" : code_of(outcome.failure()));
}

template <class T>
void print_failure(const Outcome<T>& outcome) {
    print(code_of(outcome.failure()) + " " + outcome.failure().message);
}

void print_state(const raftbus::Lock& lock) {
    print(lock.held() ? "held" : "lost");
}

void print_value(const Client& client, const std::string& key) {
    print(client.get(key).wait().value().value().value);
}

raftbus::Lock take_job(const Client& client, raftbus::Milliseconds ttl = 600s) {
    return client.lock("job", {.ttl = ttl}).wait().value();
}

void lock_outlasts_own_writes(const Client& client) {
    const raftbus::Lock lock = take_job(client, 4s);
    std::vector<std::future<Outcome<raftbus::Revision>>> writes(1'500);
    for (std::size_t row = 0; row < writes.size(); ++row)
        writes[row] = client.set("row/" + std::to_string(row), std::string(10'000, '~')).future();
    for (auto& write : writes) write.get().value();
    print_state(lock);
    print_outcome(lock.release().wait());
}

void default_ttl_follows_failover(const Client& client) {
    const raftbus::Lock usual = client.lock("default").wait().value();
    const raftbus::Lock chosen = client.lock("explicit", {.ttl = 60s}).wait().value();
    print_state(usual);
    await_harness();
}

void lock_excludes_raw_holder(const Client& client) {
    print_failure(client.lock("job", {.wait = 0s}).wait());
    const raftbus::Lock lock = take_job(client);
    print_state(lock);
    await_harness();
}

void restore_ends_lock(const Client& client) {
    const raftbus::Lock lock = take_job(client);
    print_state(lock);
    if (!lock.ended().wait()) print_state(lock);
    print_outcome(lock.release().wait());
}

void hold_job_across_a_pause(const Client& client) {
    const raftbus::Lock lock = take_job(client);
    print_state(lock);
    await_harness();
    print_state(lock);
}

void lock_after_restore_holds(const Client& client) {
    client.set("k", "1").wait().value();
    print("ready");
    await_harness();
    hold_job_across_a_pause(client);
}

void ordering_refuses_number(const Client& client) {
    client.set("n", "9").wait().value();
    const auto test = [&](const char* relation, const raftbus::Value& operand) {
        const When condition = When::compare("n", "value", relation, operand);
        return client.txn(raftbus::Txn().when(condition)).wait();
    };
    print_outcome(test("<", 10));
    print_outcome(test(">", 10));
    print(test("=", 9)->succeeded ? "true" : "false");
    print(test("<", "10")->succeeded ? "true" : "false");
}

// The compiler refuses these calls. set() and erase() take the same options.
void condition_without_value(const Client& /*client*/) {
    using raftbus::WriteOptions;
    constexpr bool kAccepted[] = {
        std::is_convertible_v<std::optional<raftbus::Revision>,
                              decltype(WriteOptions::if_revision)>,
        std::is_convertible_v<std::optional<std::string>, decltype(WriteOptions::if_value)>,
        std::is_convertible_v<std::nullopt_t, decltype(WriteOptions::if_revision)>,
        std::is_convertible_v<std::nullopt_t, decltype(WriteOptions::if_value)>};
    for (const bool accepted : kAccepted) print(accepted ? "ok" : "refused");
}

void watch_starts_at_its_call(const Client& client) {
    for (int number = 0; number < 20; ++number) {
        const std::string key = "k/" + std::to_string(number);
        const auto changes = client.watch(key).wait().value();
        client.set(key, "first").wait().value();
        client.set(key, "second").wait().value();
        print(changes.next().wait().value().value().value);
    }
}

void client_stays_with_its_cluster(const Client& client) {
    client.set("k", "mine").wait().value();
    print("ready");
    await_harness();
    print_failure(client.get("k", {.timeout = 3s}).wait());
    await_harness();
    print_value(client, "k");
}

void client_follows_successor(const Client& client) {
    const raftbus::Lock lock = take_job(client);
    const auto changes = client.watch("k").wait().value();
    print("ready");
    if (!lock.ended().wait()) print_state(lock);
    print_outcome(changes.next().wait());
    print_outcome(client.set("k", "moved").wait());
}

void client_precedes_its_cluster(const Client& client) {
    print_outcome(client.request({{"op", "STATUS"}}).wait());
    hold_job_across_a_pause(client);
}

void scan_has_limit(const Client& client) {
    const auto print_keys = [&](std::uint64_t limit, const raftbus::ScanOptions& options) {
        std::string keys;
        for (const auto& item : client.scan_first(raftbus::KeyRange::prefix("p/"), limit, options))
            keys += (keys.empty() ? "" : " ") + item->key;
        print(keys);
    };
    print_keys(3, {});
    print_keys(3, {.page_size = 2});
    print_keys(2, {.reverse = true});
    print_keys(100, {});
}

void set_if_absent(const Client& client) {
    print_outcome(client.set_if_absent("k", "first").wait());
    print_outcome(client.set_if_absent("k", "second").wait());
    print_value(client, "k");
}

void wrong_port_is_not_blamed_on_key(const Client& client) {
    print_failure(client.get("k", {.timeout = 2s}).wait());
}

void empty_prefix_deletes_nothing(const Client& client) {
    using raftbus::Op, raftbus::Txn;
    print_outcome(client.erase_prefix("").wait());
    const Txn nested = Txn().when(When::present("absent")).otherwise(Op::erase_prefix(""));
    print_outcome(client.txn(Txn().then(Op::txn(nested))).wait());
    await_harness();
    print_outcome(client.erase_range(raftbus::KeyRange::from("")).wait());
}

void application(const Client& client) {
    const std::string key = "shop/cpp";
    const auto take = [&] { return client.lock(key, {.ttl = 600s}).wait().value(); };
    raftbus::Lock lock = take();
    auto changes = client.watch(key).wait().value();
    print("ready");
    for (std::string value; std::getline(std::cin, value); print("works")) {
        for (;;) {
            while (!client.set(key, value).wait()) std::this_thread::sleep_for(100ms);
            auto change = changes.next().wait();
            while (change && change.value().value().value != value) change = changes.next().wait();
            if (change) break;
            print_outcome(change);
            changes = client.watch(key).wait().value();
        }
        if (lock.held()) continue;
        print("lost");
        (void)lock.release().wait();
        lock = take();
    }
}

void contender(const Client& client) {
    std::string mode;
    std::int64_t ttl_ms = 0, wait_ms = 0;
    std::istringstream(read_line()) >> mode >> ttl_ms >> wait_ms;
    raftbus::LockOptions options{.ttl = ttl_ms * 1ms};
    if (wait_ms >= 0) options.wait = wait_ms * 1ms;
    const auto take = [&] {
        if (mode == "exclusive") return client.lock("job", options);
        if (mode == "shared") return client.shared_lock("job", options);
        return client.semaphore("job", std::stoll(mode.substr(mode.find('=') + 1)), options);
    };
    const Outcome<raftbus::Lock> lock = take().wait();
    if (!lock) return print_failure(lock);
    print("held " + std::to_string(lock->token()));
    if (read_line() == "loss") (void)lock->ended().wait();
    print_outcome(lock->release().wait());
}

// The holder's lock is passed to the main thread, because the client's thread must not pause.
void crowd(const Client& client) {
    const int contenders = std::stoi(read_line());
    std::vector<std::promise<raftbus::Lock>> turns(contenders);
    std::vector<std::future<raftbus::Lock>> holders;
    for (auto& turn : turns) holders.push_back(turn.get_future());
    std::size_t admitted = 0;
    for (int number = 0; number < contenders; ++number)
        client.semaphore("job", 1, {.ttl = 600s}).then([&](Outcome<raftbus::Lock> lock) {
            turns[admitted++].set_value(std::move(lock).value());
        });
    for (auto& holder : holders) {
        const raftbus::Lock lock = holder.get();
        print_state(lock);
        await_harness();
    }
}

}  // namespace

int main(int count, char** arguments) {
    const std::map<std::string, std::function<void(const Client&)>> scenarios{
        {"lock_outlasts_own_writes", lock_outlasts_own_writes},
        {"default_ttl_follows_failover", default_ttl_follows_failover},
        {"lock_excludes_raw_holder", lock_excludes_raw_holder},
        {"restore_ends_lock", restore_ends_lock},
        {"lock_after_restore_holds", lock_after_restore_holds},
        {"ordering_refuses_number", ordering_refuses_number},
        {"condition_without_value", condition_without_value},
        {"watch_starts_at_its_call", watch_starts_at_its_call},
        {"client_stays_with_its_cluster", client_stays_with_its_cluster},
        {"client_follows_successor", client_follows_successor},
        {"client_precedes_its_cluster", client_precedes_its_cluster},
        {"scan_has_limit", scan_has_limit},
        {"empty_prefix_deletes_nothing", empty_prefix_deletes_nothing},
        {"application", application},
        {"contender", contender},
        {"crowd", crowd},
        {"set_if_absent", set_if_absent},
        {"wrong_port_is_not_blamed_on_key", wrong_port_is_not_blamed_on_key}};
    if (count != 2) return 2;
    scenarios.at(arguments[1])(Client::open({.timeout = 60s}).value());
}
