// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/traced_keys.hpp"

#include <gtest/gtest.h>

#include "messages/trace.hpp"

namespace raftbus {
namespace traced_keys_test {

using client::KeyUse;
using enum KeyUse::Extent;

bool includes(const std::vector<KeyUse>& uses, std::string_view wanted) {
    return traced_keys_include(encode_traced_keys(uses), wanted);
}

TEST(TracedKeys, AKeyMatchesOnlyItself) {
    const std::string shared(3'000, 'k'), one = shared + "1", other = shared + "2";
    EXPECT_TRUE(includes({{key, "a b"}, {key, one}}, one));
    EXPECT_FALSE(includes({{key, "a b"}, {key, one}}, other));
    EXPECT_FALSE(includes({{key, "a*"}, {key, "a..c"}}, "ab"));
    EXPECT_FALSE(includes({}, "-"));
}

TEST(TracedKeys, ARangeMatchesTheKeysInIt) {
    EXPECT_TRUE(includes({{prefix, "user/"}}, "user/\xff"));
    EXPECT_FALSE(includes({{prefix, "user/"}}, "user0"));
    EXPECT_TRUE(includes({{prefix, ""}}, "any"));
    EXPECT_TRUE(includes({{range, "b", "d"}}, "b"));
    EXPECT_FALSE(includes({{range, "b", "d"}}, "d"));
    EXPECT_TRUE(includes({{range, "b", std::nullopt}}, "\xff\xff"));
    EXPECT_FALSE(includes({{range, "", ""}}, "a"));
}

TEST(TracedKeys, APrefixMatchesTheKeysAndRangesThatTouchIt) {
    const auto touches = [](const KeyUse& use, std::string_view wanted) {
        return traced_keys_touch_prefix(encode_traced_keys({&use, 1}), wanted);
    };
    const std::string long_key(3'000, 'k');
    EXPECT_TRUE(touches({key, "app/a"}, "app/"));
    EXPECT_FALSE(touches({key, "app"}, "app/"));
    EXPECT_TRUE(touches({key, long_key}, long_key));
    EXPECT_TRUE(touches({prefix, "a"}, "app/"));
    EXPECT_TRUE(touches({prefix, "app/a/"}, "app/"));
    EXPECT_FALSE(touches({range, "a", "app/"}, "app/"));
    EXPECT_FALSE(touches({range, "app0", "b"}, "app/"));
}

TEST(TracedKeys, TheLargestTransactionIsBoundedAndMissesNoKey) {
    std::vector<std::string> names;
    names.reserve(client::kTxnPartsMax);
    std::vector<KeyUse> keys, prefixes;
    for (std::size_t i = 0; i < client::kTxnPartsMax; ++i) {
        keys.push_back({key, names.emplace_back(std::to_string(i) + std::string(4'000, '/'))});
        prefixes.push_back({prefix, names.back()});
    }
    EXPECT_TRUE(includes(keys, names.back()));
    EXPECT_FALSE(includes(keys, "absent"));
    EXPECT_TRUE(includes(prefixes, names.back()));
    EXPECT_TRUE(includes({prefixes.back()}, names.back()));
    EXPECT_LT(encode_traced_keys(prefixes).size(), 26U << 10);
}

TEST(TracedKeys, OnlyAnEventWithKeysHasTheAdditionalField) {
    constexpr char kArrayOf15 = '\x9f';
    TraceEvent event{.type = "Mark", .text = "Get a"};
    EXPECT_EQ(encode_trace(event).front(), kArrayOf15);
    event.facts.keys = "- ";
    EXPECT_EQ(decode_trace(encode_trace(event)).value(), event);
}

}  // namespace traced_keys_test
}  // namespace raftbus
