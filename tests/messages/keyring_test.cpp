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

class KeyringInvitations : public KeyringChanges {
protected:
    void SetUp() override {
        ASSERT_TRUE(takes({Action::add, "n1", key('b')}));
        ASSERT_TRUE(sent_by(key('a'), invitation));
    }
    // An empty key stands for a node. Returns true if the keyring has changed.
    bool sent_by(const std::string& sender, const KeyChange& change) {
        const Result<bool> changed = keyring.apply(
            change, {.index = LogIndex(2), .by = keyring.by_key(sender), .members = members});
        return changed.ok() && *changed;
    }

    const KeyChange invitation{.action = Action::invite,
                               .name = "n2",
                               .key = key('i'),
                               .life_ms = 1'000,
                               .replaces = NodeId(1)};
    std::vector<NodeId> members{NodeId(1), NodeId(2)};
};

TEST_F(KeyringInvitations, TheReplacedNodeKeepsItsKeyWhileItIsAMember) {
    ASSERT_TRUE(sent_by(key('i'), {Action::redeem, "n2", key('c')}));
    keyring = Keyring::decode(keyring.encode()).value();
    EXPECT_FALSE(sent_by("", {Action::conclude, "n2"}));
    members = {NodeId(2)};
    EXPECT_TRUE(sent_by("", {Action::conclude, "n2"}));
    EXPECT_EQ(keyring.nodes().of(NodeId(1)), nullptr);
    EXPECT_FALSE(keyring.redeemed_invitation(NodeId(2))->replaces);
}

TEST_F(KeyringInvitations, ARevocationEndsTheReplacementAndNoRepetitionUndoesIt) {
    ASSERT_TRUE(sent_by(key('a'), {Action::revoke, "invitation:n2"}));
    EXPECT_FALSE(sent_by(key('a'), invitation));
    EXPECT_NE(keyring.refusal(keyring.by_key(key('i')), {}), "");
    ASSERT_TRUE(takes({Action::add, "n2", key('c')}));
    members = {NodeId(2)};
    EXPECT_FALSE(sent_by("", {Action::conclude, "n2"}));
}

}  // namespace raftbus::auth
