// SPDX-License-Identifier: MPL-2.0
// This node's address: which changes of the command line are news.
#include "storage/log/own_address.hpp"

#include <gtest/gtest.h>

#include "sim/sim_disk.hpp"

namespace raftbus {
namespace own_address_test {

const OwnAddress kFirst{
    .listed = "tcp://a:1", .peer = {}, .client = "tcp://a:2", .at = "tcp://a:1"};

TEST(OwnAddress, UnchangedAndMissingOptionsAreNotNews) {
    EXPECT_EQ(follow_command_line(kFirst, "tcp://a:1", "", "tcp://a:2"), kFirst);
    EXPECT_EQ(follow_command_line(kFirst, "", "", ""), kFirst);
}

TEST(OwnAddress, AnotherEntryInTheListOfPeersIsWhereTheNodeIs) {
    // --peer is then only where the node listens, for example behind a name or NAT.
    const OwnAddress now =
        follow_command_line(kFirst, "tcp://b:1", "tcp://10.0.0.2:1", "tcp://a:2");
    EXPECT_EQ(now.at, "tcp://b:1");
    EXPECT_TRUE(now.news);
}

TEST(OwnAddress, AnotherPeerOptionIsWhereTheNodeIsIfTheListIsTheOldOne) {
    EXPECT_EQ(follow_command_line(kFirst, "tcp://a:1", "tcp://b:1", "").at, "tcp://b:1");
    EXPECT_EQ(follow_command_line(kFirst, "", "tcp://b:1", "").at, "tcp://b:1");
    const OwnAddress bound = follow_command_line(kFirst, "tcp://a:1", "tcp://0.0.0.0:1", "");
    EXPECT_EQ(bound.at, "tcp://a:1") << "peers cannot connect to 0.0.0.0";
    EXPECT_FALSE(bound.news);
}

TEST(OwnAddress, AnotherAddressForClientsIsNewsOnceOneWasKnown) {
    EXPECT_TRUE(follow_command_line(kFirst, "", "", "tcp://a:3").news);
    OwnAddress unknown = kFirst;
    unknown.client.clear();
    EXPECT_FALSE(follow_command_line(unknown, "", "", "tcp://a:3").news);
}

TEST(OwnAddress, ItIsRememberedWithItsNews) {
    sim::SimDisk disk;
    EXPECT_EQ(load_own_address(disk), OwnAddress());
    const OwnAddress moved = follow_command_line(kFirst, "tcp://[::1]:7", "", "tcp://[::1]:8");
    ASSERT_TRUE(save_own_address(disk, moved));
    EXPECT_EQ(load_own_address(disk), moved);
    ASSERT_TRUE(disk.replace("address", "listed=x\nat=tcp://b:1\nnews=yes\n"));
    EXPECT_EQ(load_own_address(disk), OwnAddress()) << "damaged";
}

}  // namespace own_address_test
}  // namespace raftbus
