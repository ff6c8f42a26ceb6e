// SPDX-License-Identifier: MPL-2.0
// Host names that take long to look up.
#include "base/os/resolver.hpp"

#include <gtest/gtest.h>
#include <poll.h>

#include <algorithm>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace raftbus {
namespace resolver_test {

// A name server that answers when it is told to. Shared with the threads that wait for it.
class SlowNames {
public:
    Resolved resolve(const std::string& host) {
        std::unique_lock lock(mutex_);
        ++asked_;
        most_ = std::max(most_, asked_ - answered_);
        changed_.notify_all();
        changed_.wait(lock, [&] { return answered_ < allowed_; });
        ++answered_;
        return {{host}, ""};
    }
    void allow(int more) {
        const std::lock_guard lock(mutex_);
        allowed_ += more;
        changed_.notify_all();
    }
    // Waits until it was asked so often, in all.
    bool wait_until_asked(int times) {
        std::unique_lock lock(mutex_);
        return changed_.wait_for(lock, std::chrono::seconds(30), [&] { return asked_ >= times; });
    }
    int asked() {
        const std::lock_guard lock(mutex_);
        return asked_;
    }
    // How many names were being looked up at the same time, at most.
    int most() {
        const std::lock_guard lock(mutex_);
        return most_;
    }

private:
    std::mutex mutex_;
    std::condition_variable changed_;
    int asked_ = 0, answered_ = 0, allowed_ = 0, most_ = 0;
};

TEST(Resolver, LooksUpEightNamesAtATimeAndEachOfThemOnce) {
    constexpr int kNames = 20;
    const auto names = std::make_shared<SlowNames>();
    Resolver resolver([] {}, [names](const std::string& host) { return names->resolve(host); });
    for (int times = 0; times < 3; ++times)
        for (int i = 0; i < kNames; ++i) resolver.ask("host" + std::to_string(i));
    for (int asked = 8; asked < kNames; ++asked) {
        ASSERT_TRUE(names->wait_until_asked(asked));
        names->allow(1);
    }
    ASSERT_TRUE(names->wait_until_asked(kNames));
    names->allow(kNames);
    std::map<std::string, Resolved> answers;
    while (answers.size() < kNames) {
        pollfd answer{resolver.source().fd(), POLLIN, 0};
        ASSERT_EQ(poll(&answer, 1, 30'000), 1);
        resolver.source().take(1);
        answers.merge(resolver.take());
    }
    EXPECT_EQ(answers.at("host19").addresses, std::vector<std::string>{"host19"});
    EXPECT_EQ(names->most(), 8);
    EXPECT_EQ(names->asked(), kNames);
}

}  // namespace resolver_test
}  // namespace raftbus
