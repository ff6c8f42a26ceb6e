// SPDX-License-Identifier: MPL-2.0
// A client must not notice whether its reply was encoded in advance, or shares bytes with others.
#include <gtest/gtest.h>

#include "messages/protocol/replies.hpp"

namespace raftbus::client::shared_replies_test {

template <class Reply>
std::string bytes_of(const Reply& reply) {
    std::string bytes;
    append_reply(bytes, {"\x07", {}}, reply);
    return bytes;
}

TEST(SharedReplies, APackedScanGivesTheReplyOfItsItems) {
    for (const bool with_version : {false, true}) {
        ScanAnswer scan{.more = true, .as_of = LogIndex(9), .with_version = with_version};
        for (const std::size_t size : {0, 300, 70'000})
            scan.items.push_back({SharedBytes::own(std::to_string(size)),
                                  SharedBytes::own(std::string(size, 'v')),
                                  5,
                                  {2, 3},
                                  UINT64_MAX});
        const PackedScan packed = pack_scan(scan);
        EXPECT_EQ(packed.as_of, scan.as_of);
        EXPECT_EQ(packed.with_version, with_version);
        EXPECT_TRUE(bytes_of(PackedScanReply{packed, LogIndex(10), LogIndex(9)}) ==
                    bytes_of(ScanReply{scan, LogIndex(10), LogIndex(9)}));
    }
}

TEST(SharedReplies, AnEventWithEveryFieldIsJoinedToTheSameBytes) {
    std::string pairs;
    const VersionFields version{{2, 3}, 4};
    append_event(pairs, KeyEvent::set, "k", "new", 8, "00-trace", {true, "old", 6, version},
                 version);
    const WatchEvent event{8, SharedBytes::own(std::move(pairs)), true, true};
    const WatchEventReply reply{event, true, 1, 300};
    std::string own = "an earlier message";
    const SharedFields shared = write_sharing_reply(own, {"\x07", {}}, reply);
    EXPECT_EQ(shared.joined_with(SharedBytes::own(own)).view(), bytes_of(reply));
}

}  // namespace raftbus::client::shared_replies_test
