// SPDX-License-Identifier: MPL-2.0
#include "base/program/input/json_tokens.hpp"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>

#include "base/program/json.hpp"
#include "base/random.hpp"

namespace raftbus {
namespace json_tokens_test {

std::optional<std::string> bytes_in(std::string_view text) {
    JsonTokens tokens(text);
    std::optional<std::string> bytes = tokens.take_bytes();
    return tokens.rest().empty() ? bytes : std::nullopt;
}

void expect_as_parsed(const std::string& text) {
    const Result<Value> parsed = from_json(text);
    EXPECT_EQ(bytes_in(text), parsed ? std::optional(std::string(parsed->text())) : std::nullopt)
        << text;
}

TEST(JsonTokens, ReadEachByteAtEachPlaceOfAWordAsTheParserDoes) {
    for (int byte = 0; byte < 256; ++byte)
        for (std::size_t place = 0; place < 9; ++place)
            expect_as_parsed('"' + std::string(place, 'a') + static_cast<char>(byte) +
                             "0123456789\"");
}

TEST(JsonTokens, ReadRandomStringsAsTheParserDoes) {
    // clang-format off
    constexpr std::string_view kPieces[] = {
        "a", "plain text", "\\", "\\\\", "\\\"", "\\/", "\\b", "\\f", "\\n", "\\r", "\\t", "\\x",
        "\\u", "\\u0000", "\\u00e9", "\\u20AC", "\\uffff", "\\u-123", "\\u12", "\\ud83d", "\\ude00",
        "\\udbff\\udfff", "\n", "\x7f", "é", "€", "😀", "\xc3", "\x80", "\xc0\x80", "\xe0\x80\x80",
        "\xed\xa0\x80", "\xef\xbf\xbf", "\xf4\x90\x80\x80"};
    // clang-format on
    Random random(1);
    for (int round = 0; round < 5'000; ++round) {
        std::string text;
        for (std::uint64_t left = random.below(5); left > 0; --left)
            text += kPieces[random.below(std::size(kPieces))];
        expect_as_parsed('"' + text + '"');
    }
}

TEST(JsonTokens, ReadBase64) {
    EXPECT_EQ(bytes_in(R"({"base64": "AP8="})"), std::string("\0\xff", 2));
    EXPECT_EQ(bytes_in(R"({"base64":"AAAAA"})"), std::nullopt);
    EXPECT_EQ(bytes_in(R"({"base64":"AP8=","more":1})"), std::nullopt);
}

TEST(JsonTokens, ReadOnlyNumbersThatAreJsonAndFit) {
    EXPECT_EQ(JsonTokens(" 0}").take_number(), 0U);
    EXPECT_EQ(JsonTokens("18446744073709551615").take_number(), UINT64_MAX);
    for (const char* text : {"", "01", "-1", "18446744073709551616"})
        EXPECT_EQ(JsonTokens(text).take_number(), std::nullopt) << text;
}

TEST(JsonTokens, TellACutFromAMistake) {
    const std::string whole = R"({"base64": "0123456789abcdef\u0030123456789abcdef"})";
    for (std::size_t size = 0; size < whole.size(); ++size) {
        JsonTokens cut(std::string_view(whole).substr(0, size));
        EXPECT_FALSE(cut.take_bytes());
        EXPECT_TRUE(cut.may_be_cut()) << size;
    }
    JsonTokens wrong(R"("\x is no escape, whatever follows)");
    EXPECT_FALSE(wrong.take_bytes());
    EXPECT_FALSE(wrong.may_be_cut());
}

}  // namespace json_tokens_test
}  // namespace raftbus
