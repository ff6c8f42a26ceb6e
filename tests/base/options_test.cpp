// SPDX-License-Identifier: MPL-2.0
#include "base/program/options.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "base/os/text_file.hpp"
#include "base/program/failure.hpp"
#include "base/program/parsing/config_file.hpp"
#include "base/suggest.hpp"

namespace raftbus {
namespace options_test {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;

const std::vector<OptionSpec> kSpecs = {
    {.name = "endpoints", .value = "LIST", .help = "", .letter = 'e', .from_surroundings = true},
    {.name = "heartbeat", .value = "TIME", .help = "", .from_surroundings = true},
    {.name = "output", .value = "FORMAT", .help = "", .letter = 'o', .choices = "text|json|table"},
    {.name = "insecure-bind", .value = "", .help = "", .from_surroundings = true},
    {.name = "keys-only", .value = "", .help = ""},
};

Environment environment(std::map<std::string, std::string> variables) {
    return [variables](const std::string& name) -> std::optional<std::string> {
        const auto found = variables.find(name);
        if (found == variables.end()) return std::nullopt;
        return found->second;
    };
}

// Both lines of the refusal.
template <class Action>
std::string refusal(Action action) {
    try {
        action();
    } catch (const Failure& failure) {
        EXPECT_EQ(failure.exit, Exit::refused);
        return std::string(failure.what()) + " | " + failure.next;
    }
    return "not refused";
}

TEST(Options, FlagWinsOverEnvironmentOverFile) {
    Options options = parse_arguments(kSpecs, {"--endpoints", "flag"});
    add_environment(options, kSpecs,
                    environment({{"RAFTBUS_ENDPOINTS", "env"}, {"RAFTBUS_HEARTBEAT", "60"}}));
    add_file(options, kSpecs, "conf", "endpoints = file\nheartbeat = 70\ninsecure-bind = yes\n");
    EXPECT_EQ(options.text("endpoints"), "flag");
    EXPECT_EQ(options.duration("heartbeat", 1ms), 60ms);
    EXPECT_TRUE(options.on("insecure-bind"));
    EXPECT_EQ(options.find("heartbeat")->where, "RAFTBUS_HEARTBEAT");
    EXPECT_EQ(options.find("insecure-bind")->where, "insecure-bind in conf");
}

TEST(Options, OptionsMayStandBetweenWords) {
    const Options options = parse_arguments(kSpecs, {"k", "--keys-only", "v", "-ojson"});
    EXPECT_THAT(options.words, ElementsAre("k", "v"));
    EXPECT_TRUE(options.on("keys-only"));
    EXPECT_EQ(options.text("output"), "json");
}

TEST(Options, NegativeNumbersAndALoneDashAreWords) {
    EXPECT_THAT(parse_arguments(kSpecs, {"k", "-5"}).words, ElementsAre("k", "-5"));
    EXPECT_THAT(parse_arguments(kSpecs, {"-.5", "-"}).words, ElementsAre("-.5", "-"));
    EXPECT_THAT(parse_arguments(kSpecs, {"k", "--", "--keys-only"}).words,
                ElementsAre("k", "--keys-only"));
}

TEST(Options, AnAbbreviationIsNotGuessed) {
    const std::string said = refusal([] { parse_arguments(kSpecs, {"--endp", "x"}); });
    EXPECT_THAT(said, HasSubstr("unknown option --endp"));
    EXPECT_THAT(said, HasSubstr("did you mean --endpoints?"));
}

TEST(Options, ATypoIsNamedWithASuggestion) {
    EXPECT_THAT(refusal([] { parse_arguments(kSpecs, {"--ouptut=json"}); }),
                HasSubstr("did you mean --output?"));
    EXPECT_THAT(refusal([] { parse_arguments(kSpecs, {"-o", "jsn"}); }),
                HasSubstr("--output jsn: is not one of text, json, table | did you mean json?"));
    EXPECT_THAT(refusal([] {
                    Options options;
                    add_file(options, kSpecs, "conf", "hartbeat = 50\n");
                }),
                HasSubstr("unknown option hartbeat in conf, line 1 | did you mean heartbeat?"));
}

TEST(Options, TheRefusalOfAValueNamesItsSource) {
    Options options;
    add_environment(options, kSpecs, environment({{"RAFTBUS_HEARTBEAT", "soon"}}));
    EXPECT_THAT(refusal([&] { options.duration("heartbeat", 1ms); }),
                HasSubstr("RAFTBUS_HEARTBEAT soon: is not a duration"));
}

TEST(Options, TheSameOptionTwiceIsRefused) {
    EXPECT_THAT(refusal([] { parse_arguments(kSpecs, {"-e", "a", "-e", "b"}); }),
                HasSubstr("--endpoints is given twice"));
}

TEST(Options, DurationsAndSizesKnowUnits) {
    EXPECT_EQ(duration_from("50", 1ms), 50ms);
    EXPECT_EQ(duration_from("1.5s", 1ms), 1500ms);
    EXPECT_EQ(duration_from("2m", 1ms), 2min);
    EXPECT_EQ(duration_from("5 apples", 1ms), std::nullopt);
    EXPECT_EQ(duration_from("", 1ms), std::nullopt);
    EXPECT_EQ(bytes_from("4096"), 4096U);
    EXPECT_EQ(bytes_from("32MiB"), 32U << 20);
    EXPECT_EQ(bytes_from("1K"), 1024U);
    EXPECT_EQ(bytes_from("-1"), std::nullopt);
}

TEST(Options, DurationsAreReadAsPeopleWriteThem) {
    EXPECT_EQ(duration_from("10 s", 1ms), 10s);
    EXPECT_EQ(duration_from("1m30s", 1ms), 90s);
    EXPECT_EQ(duration_from(" 1h 30 min ", 1ms), 90min);
    EXPECT_EQ(duration_from("90 Days", 1ms), 90 * 24h);
    EXPECT_EQ(duration_from("2w", 1ms), 14 * 24h);
    for (const char* wrong : {"1m30", "30s1m", "1s1s", "1 2", "1,5s", "6M", "1.2.3s", "s", "-1s",
                              "1e3s", "1y", "99999d"})
        EXPECT_EQ(duration_from(wrong, 1ms), std::nullopt) << wrong;
}

TEST(Options, SizesAreReadAsPeopleWriteThem) {
    for (const char* gibibyte : {"1G", "1g", "1Gi", "1 GiB", "1024mib", "1,073,741,824"})
        EXPECT_EQ(bytes_from(gibibyte), 1U << 30) << gibibyte;
    EXPECT_EQ(bytes_from("1GB"), 1'000'000'000U);
    EXPECT_EQ(bytes_from("1.5GiB"), 3U << 29);
    EXPECT_EQ(bytes_from("10000000000"), 10'000'000'000U);
    for (const char* wrong : {"", "GiB", "1.5", "1.000", "1.5B", "1,5GiB", "1,500MiB", "1G1M",
                              "1 2", "16777216TiB", "16777216.5TiB", "18446744073709551615"})
        EXPECT_EQ(bytes_from(wrong), std::nullopt) << wrong;
}

TEST(Options, CountsMayHaveGroupsOfThreeDigits) {
    EXPECT_EQ(count_from("100,000"), 100'000U);
    EXPECT_EQ(count_from("1_000_000"), 1'000'000U);
    for (const char* wrong : {"1,5", "1,00,000", "1000,000", "0,100", ",100", "1,000_000", "1.000"})
        EXPECT_EQ(count_from(wrong), std::nullopt) << wrong;
}

TEST(Options, VariablesMayKeepTheQuotesAndLineEndsOfTheirFile) {
    Options options;
    add_environment(
        options, kSpecs,
        environment({{"RAFTBUS_ENDPOINTS", "\"db1\"\r"}, {"RAFTBUS_INSECURE_BIND", "''"}}));
    EXPECT_EQ(options.text("endpoints"), "db1");
    EXPECT_FALSE(options.on("insecure-bind"));
}

TEST(ConfigFile, PrintedValuesAreReadBackUnchanged) {
    for (const char* value : {"a b", "disk#1", "a ; b", " a", "\"a\"", "it's #1", "a=b"})
        EXPECT_EQ(parse_config_lines("data = " + as_config_value(value) + " # c", "f").at(0).value,
                  value);
}

TEST(TextFile, Utf16IsConvertedAndBrokenUtf16IsRefused) {
    using namespace std::string_view_literals;
    EXPECT_EQ(*decode_text("\xff\xfe\xe9\x00\xac\x20\x3d\xd8\x00\xde\r\0\n\0"sv), "é€😀\n");
    EXPECT_EQ(*decode_text("\xfe\xff\0i\0d"sv), "id");
    EXPECT_FALSE(decode_text("\0i\0d"sv).ok());
    for (const auto broken : {"\xff\xfei"sv, "\xff\xfe\x3d\xd8"sv, "\xff\xfe\x00\xde"sv, "id\0"sv})
        EXPECT_FALSE(decode_text(broken).ok());
}

TEST(Suggest, FindsWhatWasMeant) {
    const std::vector<std::string> verbs = {"set",    "get",     "delete",
                                            "status", "members", "heartbeat"};
    EXPECT_EQ(nearest("staus", verbs), "status");
    EXPECT_EQ(nearest("dleete", verbs), "delete");
    EXPECT_EQ(nearest("mem", verbs), "members");
    EXPECT_EQ(nearest("frobnicate", verbs), "");
    EXPECT_EQ(edit_distance("abcd", "abdc"), 1U);
}

}  // namespace options_test
}  // namespace raftbus
