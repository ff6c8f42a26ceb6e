// SPDX-License-Identifier: MPL-2.0
// The keyring refuses what would lock a cluster out, and remembers what must stay ended.
#include <gtest/gtest.h>

#include "messages/auth/key_files.hpp"

namespace raftbus::auth {

class KeyringChanges : public ::testing::Test {
protected:
    static std::string key(char letter) { return std::string(40, letter); }
    bool takes(const KeyChange& change) {
        return keyring.apply(change, {LogIndex(1), WallTime(1), {1}, {NodeId(1)}}).ok();
    }

    Keyring keyring = provisional_keyring({key('a')});
};

TEST_F(KeyringChanges, ASuspendedAdminDoesNotCountAsTheLastOne) {
    ASSERT_TRUE(takes({Action::add, "second", key('b'), {Role::admin}}));
    ASSERT_TRUE(takes({Action::suspend}));
    EXPECT_FALSE(takes({Action::revoke, "admin"}));
    ASSERT_TRUE(takes({Action::resume, "second"}));
    EXPECT_TRUE(takes({Action::revoke, "admin"}));
}

TEST_F(KeyringChanges, AVoterKeepsItsKey) {
    ASSERT_TRUE(takes({Action::add, "n1", key('b')}));
    ASSERT_TRUE(takes({Action::add, "n2", key('c')}));
    EXPECT_FALSE(takes({Action::revoke, "n1"}));
    EXPECT_TRUE(takes({Action::revoke, "n2"}));
}

TEST_F(KeyringChanges, AnAdminsOldKeysStayEnded) {
    for (const char next : {'b', 'c', 'd'})
        ASSERT_TRUE(takes({Action::rotate, "admin", key(next)}));
    EXPECT_TRUE(keyring.ended(key('a')));
    EXPECT_FALSE(keyring.ended(key('d')));
    EXPECT_FALSE(takes({Action::rotate, "admin", key('b')}));
}

TEST_F(KeyringChanges, ARepeatedRotationShortensTheGraceTime) {
    for (const std::uint64_t grace_ms : {1'000, 0}) {
        ASSERT_TRUE(takes({Action::rotate, "admin", key('b'), {}, {}, grace_ms}));
        EXPECT_EQ(keyring.refusal(keyring.by_key(key('a')), WallTime(2)).empty(), grace_ms > 0);
    }
}

}  // namespace raftbus::auth
