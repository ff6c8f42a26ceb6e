// SPDX-License-Identifier: MPL-2.0
// The time that a node gets for the first piece of a backup.
#include <gtest/gtest.h>

#include "node/backup/backup_file.hpp"

namespace raftbus::node {
namespace backup_timeout_test {

std::chrono::microseconds timeout_for(std::uint64_t keys) {
    return backup_begin_timeout(Value::Map{{"keys", keys}});
}

TEST(BackupTimeout, GrowsWithTheKeys) {
    EXPECT_EQ(timeout_for(0), std::chrono::minutes(1));
    EXPECT_GT(timeout_for(100'000'000), std::chrono::hours(1));
}

}  // namespace backup_timeout_test
}  // namespace raftbus::node
