// SPDX-License-Identifier: MPL-2.0
// The length of a promise survives a restart, and an interrupted change never shortens it.
#include "storage/log/stored_promise.hpp"

#include <gtest/gtest.h>

#include "sim/sim_disk.hpp"

namespace raftbus {
namespace stored_promise_test {

using namespace std::chrono_literals;

TEST(StoredPromise, TheLastSavedLengthIsLoaded) {
    sim::SimDisk disk;
    EXPECT_EQ(load_promise(disk), 0s);
    for (const Duration length : {Duration(5s), Duration(300ms), Duration(0)}) {
        ASSERT_TRUE(save_promise(disk, length));
        EXPECT_EQ(load_promise(disk), length);
    }
    EXPECT_TRUE(disk.list().empty());
}

TEST(StoredPromise, AnInterruptedChangeLeavesTheLongerLength) {
    sim::SimDisk disk;
    ASSERT_TRUE(save_promise(disk, 5s));
    ASSERT_TRUE(disk.replace("promise-300000us", {}));
    EXPECT_EQ(load_promise(disk), 5s);
}

TEST(StoredPromise, FilesWithSimilarNamesAreNeitherReadNorRemoved) {
    sim::SimDisk disk;
    for (const char* name : {"promise", "promise-7", "promise-7us.bak", "seg-7us"})
        ASSERT_TRUE(disk.replace(name, {}));
    EXPECT_EQ(load_promise(disk), 0s);
    ASSERT_TRUE(save_promise(disk, 0s));
    EXPECT_EQ(disk.list().size(), 4U);
}

}  // namespace stored_promise_test
}  // namespace raftbus
