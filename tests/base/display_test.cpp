// SPDX-License-Identifier: MPL-2.0
#include "base/program/display.hpp"

#include <gtest/gtest.h>

#include "base/program/json.hpp"

namespace raftbus {
namespace display_test {

TEST(Display, EscapesWhatDoesNotPrint) {
    EXPECT_EQ(escaped("plain grün"), "plain grün");
    EXPECT_EQ(escaped(std::string_view("a\0b\n", 4)), "a\\x00b\\x0a");
    EXPECT_EQ(escaped("\xff\x80"), "\\xff\\x80");
    EXPECT_EQ(escaped("back\\slash"), "back\\\\slash");
}

TEST(Display, KnowsUtf8FromOtherBytes) {
    EXPECT_TRUE(is_utf8("grün 🙂"));
    EXPECT_FALSE(is_utf8("\xc0\x80"));          // overlong
    EXPECT_FALSE(is_utf8("\xed\xa0\x80"));      // a surrogate
    EXPECT_FALSE(is_utf8("\xf4\x90\x80\x80"));  // beyond the last code point
    EXPECT_FALSE(is_utf8("cut \xe2\x82"));
}

TEST(Json, BytesAreAStringWhenTheyAreUtf8AndBase64Otherwise) {
    EXPECT_EQ(to_json(Blob{"grün"}), "\"grün\"");
    EXPECT_EQ(to_json(Blob{"\xff"}), R"({"base64":"/w=="})");
    EXPECT_EQ(to_json(Blob{std::string("\xff\x00", 2)}), R"({"base64":"/wA="})");
    EXPECT_EQ(to_json(Blob{""}), "\"\"");
}

TEST(Json, KeepsTheOrderOfFields) {
    const Value value = Value::Map{{"z", 1}, {"a", Value::List{true, Value(), "x"}}};
    EXPECT_EQ(to_json(value), R"({"z":1,"a":[true,null,"x"]})");
}

TEST(Display, CountsTheColumnsOfATerminal) {
    EXPECT_EQ(width("grün"), 4U);
    EXPECT_EQ(width("gru\u0308n"), 4U);
    EXPECT_EQ(width("鍵🙂"), 4U);
    EXPECT_EQ(width("किताबें"), 5U);
    EXPECT_EQ(width("\u1112\u1161\u11ab"), 2U);
    EXPECT_EQ(width("\xff\xe2\x82"), 3U);
}

}  // namespace display_test
}  // namespace raftbus
