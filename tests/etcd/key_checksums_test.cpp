// SPDX-License-Identifier: MPL-2.0
// The comparison of two members of etcd that have stopped at different revisions.
#include "etcd/switch/key_checksums.hpp"

#include <gtest/gtest.h>

namespace raftbus::etcd::takeover {
namespace key_checksums_test {

// Revision 2 writes the account. Each later revision writes or deletes one of five other keys.
KeyChecksums copy_of(std::uint64_t compacted, std::uint64_t newest,
                     std::string_view account = "1000") {
    constexpr std::uint64_t kKeys = 5;
    KeyChecksummer checksummer(::testing::TempDir());
    checksummer.add("account", account, 2);
    for (std::uint64_t revision = 3; revision <= newest; ++revision) {
        const bool deletes = revision % 3 == 0;
        if (revision + (deletes ? 0 : kKeys) <= compacted) continue;
        checksummer.add(std::to_string(revision % kKeys), deletes ? "" : std::to_string(revision),
                        revision);
    }
    return checksummer.finish(compacted, newest);
}

std::string outcome(const KeyChecksums& a, const KeyChecksums& b) {
    const std::optional<KeyComparison> found = compare_keys(a, b);
    if (!found) return "unknown";
    return (found->equal ? "equal at " : "different at ") + std::to_string(found->revision);
}

TEST(KeyComparisons, UseTheOlderMembersRevisionWhateverWasCompactedBeforeIt) {
    for (std::uint64_t compacted = 1; compacted <= 20; ++compacted) {
        EXPECT_EQ(outcome(copy_of(7, 20), copy_of(compacted, 90)), "equal at 20");
        EXPECT_EQ(outcome(copy_of(compacted, 90, "9000"), copy_of(7, 20)), "different at 20");
    }
    EXPECT_EQ(outcome(copy_of(7, 20), copy_of(21, 90)), "unknown");
}

TEST(KeyComparisons, UseAnEarlierRevisionForAMemberThatIsFarBehind) {
    EXPECT_EQ(outcome(copy_of(1, 200), copy_of(1, 17'000)), "equal at 192");
    EXPECT_EQ(outcome(copy_of(1, 200), copy_of(195, 17'000, "9000")), "different at 195");
}

TEST(KeyComparisons, IgnoreMissingAndInvalidSeries) {
    EXPECT_EQ(outcome(copy_of(1, 20), {}), "unknown");
    EXPECT_EQ(outcome(copy_of(1, 20), {{20, 0, "abcd"}, {20, 1, "abc"}, {UINT64_MAX, 1, "abcd"}}),
              "unknown");
}

}  // namespace key_checksums_test
}  // namespace raftbus::etcd::takeover
