// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/native_request.hpp"

#include <gtest/gtest.h>

#include "messages/protocol/value_codec.hpp"
#include "messages/protocol/value_view.hpp"

namespace raftbus::native_request_test {

TEST(NativeRequest, WithNestedListsIsTheValueThatAClientWouldSend) {
    const std::string value(100'000, 'v');
    NativeRequest request;
    request.add(Field::op, "TXN");
    ListWriter steps = request.fields().add_list(Field::then);
    FieldWriter first = steps.add_map();
    first.add(Field::value, Binary{value});
    first.add(Field::to, std::int64_t{-1});
    steps.add_map().add_list(Field::leases).add(std::uint64_t{UINT64_MAX});
    request.fields().add_list(Field::else_);
    request.add(Field::prev, true);

    const Value::List then{Value::Map{{"value", Blob{value}}, {"to", -1}},
                           Value::Map{{"leases", Value::List{std::uint64_t{UINT64_MAX}}}}};
    const Value expected =
        Value::Map{{"op", "TXN"}, {"then", then}, {"else", Value::List()}, {"prev", true}};
    EXPECT_TRUE(unpack(request.bytes()).value() == expected);
}

TEST(ValueView, ReadsALongReplyAndTreatsOtherTypesAsEmpty) {
    const Value::List items(1'000, Value::List{Blob{"key"}, std::uint64_t{7}});
    const std::string bytes =
        pack(Value::Map{{"ok", true}, {std::string(40, 'n'), 1}, {"items", items}, {"by", -5}});
    const ParsedReply parsed(bytes);
    const ValueView& reply = parsed.root();
    EXPECT_TRUE(reply[Field::ok].is_true());
    ASSERT_EQ(reply[Field::items].list().size(), items.size());
    EXPECT_EQ(reply[Field::items][999][0].text(), "key");
    EXPECT_EQ(reply[Field::items][999][1].number(), 7U);
    EXPECT_FALSE(reply[Field::by].empty());
    for (const Field other : {Field::by, Field::ok, Field::items})
        EXPECT_EQ(reply[other].number(), 0U);
    EXPECT_TRUE(reply[Field::items][1'000].empty() && reply[Field::key][Field::end].empty());
    EXPECT_TRUE(reply.list().empty());
}

TEST(ValueView, BecomesTheValueThatUnpackReturns) {
    const std::string bytes =
        pack(Value::Map{{"a", Value::List{Value(), true, -5, 0.25, "text", Blob{"bytes"},
                                          std::uint64_t{UINT64_MAX}}},
                        {"b", Value::Map{{"c", Value::List()}}}});
    EXPECT_TRUE(ParsedReply(bytes).root().whole() == unpack(bytes).value());
}

TEST(ValueView, HasTheFieldsBeforeABreak) {
    const std::string bytes = pack(Value::Map{{"id", 1}, {"seq", 2}, {"part", 3}});
    const ParsedReply broken(std::string_view(bytes).substr(0, bytes.size() - 1));
    EXPECT_EQ(broken.root()[Field::seq].number(), 2U);
    EXPECT_TRUE(broken.root()[Field::part].empty());
}

TEST(ValueView, SurvivesAnyDepthAndAnyClaimedSize) {
    EXPECT_TRUE(ParsedReply(std::string(1'000'000, '\x91')).root().list().empty());
    EXPECT_TRUE(ParsedReply("\xdd\xff\xff\xff\xff").root().list().empty());
}

}  // namespace raftbus::native_request_test
