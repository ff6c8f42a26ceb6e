// SPDX-License-Identifier: MPL-2.0
// limits_test: the library against a cluster whose limits are lowered, and calls that it refuses.
// tests/system/client_libraries/library_test.py runs it.
#include <gtest/gtest.h>
#include <raftbus.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <raftbus/client.hpp>

namespace {

using namespace raftbus;
using namespace std::chrono_literals;
using Keys = std::vector<std::string>;

template <class T>
T got(Call<T> call) {
    return std::move(call).wait().value();
}

struct Limits : testing::Test {
    const Client client = Client::open({.timeout = 30s}).value();

    Keys scanned(const std::string& prefix, bool reverse) const {
        Keys keys;
        for (const auto& item : client.scan(prefix, {.page_size = 1, .reverse = reverse}))
            keys.push_back(item->key);
        if (reverse) std::ranges::reverse(keys);
        return keys;
    }
};

TEST_F(Limits, AChildProcessNeitherHangsNorReleasesItsParentsLock) {
    std::optional<Lock> lock = got(client.lock("forked"));
    const pid_t child = fork();
    if (child == 0) {
        alarm(30);
        const bool refused = client.get("k").wait().failure().code == Code::closed && !lock->held();
        lock.reset();
        client.close();
        _exit(refused ? 0 : 1);
    }
    int status = -1;
    waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
    EXPECT_TRUE(lock->release().wait());
}

TEST_F(Limits, TheCInterfaceRefusesUnknownFlags) {
    raftbus_client* opened = nullptr;
    raftbus_stream* stream = nullptr;
    EXPECT_EQ(raftbus_open(nullptr, nullptr, 0, 2, &opened, nullptr), RAFTBUS_BAD_CALL);
    ASSERT_EQ(raftbus_open(nullptr, nullptr, 0, 0, &opened, nullptr), RAFTBUS_OK);
    EXPECT_EQ(raftbus_pages(opened, "", 0, RAFTBUS_ONLY_SETS, 0, &stream, nullptr),
              RAFTBUS_BAD_CALL);
    EXPECT_EQ(raftbus_watch(opened, "k", 1, 16, 0, &stream, nullptr), RAFTBUS_BAD_CALL);
    raftbus_close(opened);
}

TEST_F(Limits, ARefusedRetryLeavesTheWriteUnknown) {
    const Client proxied = Client::open({std::getenv("SHRINKING_PROXY"), "", 30s, false}).value();
    const Failure retried = proxied.append("doubt", "12345678").wait().failure();
    EXPECT_EQ(retried.code, Code::too_large);
    EXPECT_EQ(retried.executed, Executed::unknown);
    EXPECT_EQ(retried.reply["executed"].text(), "unknown");
    EXPECT_EQ(got(client.take("doubt")).previous.value().value, "12345678");
    EXPECT_EQ(proxied.append("doubt", "12345678").wait().failure().executed, Executed::no);
}

TEST_F(Limits, AllKeysAreScannedUnderALowerKeyLimit) {
    got(client.request({{"op", "CONFIG"}, {"name", "key-bytes-max"}, {"value", 48}}));
    const Keys keys{"a", "b", "\xff", std::string(48, '\xff')};
    for (const std::string& key : keys) got(client.set(key, ""));
    for (const bool reverse : {false, true}) {
        EXPECT_EQ(scanned("", reverse), keys);
        EXPECT_EQ(scanned("\xff", reverse), Keys(keys.begin() + 2, keys.end()));
    }
}

}  // namespace
