// SPDX-License-Identifier: MPL-2.0
// The translator's own encoders and its reader, compared with the client's msgpack codec.
#include <gtest/gtest.h>

#include "etcd/api/protobuf.hpp"
#include "etcd/translator/native_request.hpp"
#include "etcd/translator/value_view.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::etcd_encoding_test {

TEST(EtcdEncoding, ARequestWithNestedListsIsTheValueThatAClientWouldSend) {
    const std::string value(100'000, 'v');
    etcd::NativeRequest request{{"op", "TXN"}};
    etcd::ListWriter steps = request.fields().add_list("then");
    steps.add_map({{"value", etcd::Binary{value}}}).add("to", std::int64_t{-1});
    steps.add_map().add_list("leases").add(std::uint64_t{UINT64_MAX});
    request.fields().add_list("else");
    request.add("prev", true);

    const Value::List then{Value::Map{{"value", Blob{value}}, {"to", -1}},
                           Value::Map{{"leases", Value::List{std::uint64_t{UINT64_MAX}}}}};
    const Value expected =
        Value::Map{{"op", "TXN"}, {"then", then}, {"else", Value::List()}, {"prev", true}};
    EXPECT_TRUE(unpack(std::move(request).bytes()).value() == expected);
}

TEST(EtcdEncoding, AViewReadsALongReplyAndTreatsOtherTypesAsEmpty) {
    const std::string name(40, 'n');
    const Value::List items(1'000, Value::List{Blob{"key"}, std::uint64_t{7}});
    const std::string bytes = pack(Value::Map{{"ok", true}, {"items", items}, {name, -5}});
    const etcd::ParsedReply parsed(bytes);
    const etcd::ValueView& reply = parsed.root();
    EXPECT_TRUE(reply["ok"].is_true());
    ASSERT_EQ(reply["items"].list().size(), items.size());
    EXPECT_EQ(reply["items"][999][0].text(), "key");
    EXPECT_EQ(reply["items"][999][1].number(), 7U);
    EXPECT_FALSE(reply[name].empty());
    EXPECT_EQ(reply[name].number() + reply["ok"].number() + reply["items"].number(), 0U);
    EXPECT_TRUE(reply["items"][1'000].empty() && reply["absent"]["deeper"].empty());
    EXPECT_TRUE(reply.list().empty());
}

TEST(EtcdEncoding, AnEmptyOptionalMessageIsEncoded) {
    const std::string bytes =
        etcd::protobuf::encode(etcd::WatchRequest{.progress_request = etcd::Empty()});
    EXPECT_TRUE(etcd::protobuf::decode<etcd::WatchRequest>(bytes).progress_request);
}

}  // namespace raftbus::etcd_encoding_test
