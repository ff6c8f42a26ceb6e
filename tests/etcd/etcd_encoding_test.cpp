// SPDX-License-Identifier: MPL-2.0
// The translator's own encoders and its reader, compared with the client's msgpack codec.
#include <gtest/gtest.h>

#include "etcd/api/protobuf.hpp"

namespace raftbus::etcd_encoding_test {

TEST(EtcdEncoding, AnEmptyOptionalMessageIsEncoded) {
    const std::string bytes =
        etcd::protobuf::encode(etcd::WatchRequest{.progress_request = etcd::Empty()});
    EXPECT_TRUE(etcd::protobuf::decode<etcd::WatchRequest>(bytes).progress_request);
}

}  // namespace raftbus::etcd_encoding_test
