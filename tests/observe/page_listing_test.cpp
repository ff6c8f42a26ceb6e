// SPDX-License-Identifier: MPL-2.0
// Pages of folders and keys for the web UI, against a store in memory.
#include <gtest/gtest.h>

#include <set>

#include "observe/page/listing.hpp"

namespace raftbus::observe::page {
namespace page_listing_test {

using namespace std::chrono_literals;
using Names = std::vector<std::string>;

// The value of each key is the key itself. Like a node, the store ends a long SCAN early.
struct Store {
    std::set<std::string> keys;
    std::size_t keys_read = 0;

    Value operator()(const NativeRequest& asked) {
        const Value request = asked.to_value();
        if (request["op"].text() == "GET")
            return Value::Map{{"found", true}, {"value", request["key"]}};
        Value::List items;
        for (const std::string& key : keys) {
            if (!key.starts_with(request["prefix"].text()) || key < request["start"].text() ||
                (!request["end"].empty() && key >= request["end"].text()))
                continue;
            if (items.size() == std::min<std::uint64_t>(request["limit"].number(), 25))
                return Value::Map{{"items", items}, {"more", true}};
            items.emplace_back(Value::List{Blob{key}, Blob{}, 1});
            ++keys_read;
        }
        return Value::Map{{"items", items}};
    }

    // Returns the names on all pages.
    Names list(const Value::Map& request, const ListingLimits& limits) {
        Names names;
        for (Value start = ""; !start.empty();) {
            Value::Map fields = request;
            fields.emplace_back("start", start);
            const Value page = list_keys(std::ref(*this), fields, limits);
            EXPECT_LE(page["rows"].list().size(), limits.rows);
            for (const Value& row : page["rows"].list())
                names.emplace_back(row[row["key"].empty() ? "folder" : "key"].text());
            start = page["next"];
        }
        return names;
    }
};

TEST(PageListing, EveryRowAppearsOnceAtAnyLimit) {
    Store store{
        {"a", "a/", "a//x", "a/b", "a/c/1", "a/c/2", "a/c0", "a0", "\xff/1", "\xff/2", "\xff\xff"}};
    for (const std::size_t rows : {1, 2, 50})
        for (const std::uint64_t keys : {1, 2, 3, 128})
            for (const auto time : {0ms, 60'000ms}) {
                const ListingLimits limits{
                    .rows = rows, .browse_keys = keys, .sweep_keys = keys, .time = time};
                EXPECT_EQ(store.list({}, limits), (Names{"a", "a/", "a0", "\xff/", "\xff\xff"}));
                EXPECT_EQ(store.list({{"prefix", "a/"}}, limits),
                          (Names{"a/", "a//", "a/b", "a/c/", "a/c0"}));
                EXPECT_EQ(store.list({{"prefix", "\xff"}}, limits), (Names{"\xff/", "\xff\xff"}));
                EXPECT_EQ(store.list({{"prefix", "a"}, {"contains", "c"}}, limits),
                          (Names{"a/c/1", "a/c/2", "a/c0"}));
            }
}

TEST(PageListing, ASearchAlsoMatchesWithinThePrefix) {
    Store store{{"users/u19", "users/u29"}};
    EXPECT_EQ(store.list({{"prefix", "users/u"}, {"contains", "u19"}}, {}), Names{"users/u19"});
}

TEST(PageListing, AFullLastPageHasNoNextPage) {
    Store store{{"a/1", "a/2", "a/3"}};
    const ListingLimits limits{.rows = 1, .browse_keys = 2, .time = 1h};
    EXPECT_TRUE(list_keys(std::ref(store), {}, limits)["next"].empty());
}

TEST(PageListing, ALargeFolderIsSkippedAndCountedInSteps) {
    Store store{{"small/1", "small/2"}};
    for (int i = 0; i < 100; ++i) store.keys.insert("large/" + std::to_string(i));
    const ListingLimits limits{.browse_keys = 4, .sweep_keys = 60, .time = 1h};
    const Value rows = list_keys(std::ref(store), {}, limits)["rows"];
    EXPECT_EQ(store.keys_read, 6U);
    EXPECT_FALSE(rows[0]["exact"].is_true());
    EXPECT_TRUE(rows[1]["exact"].is_true());
    EXPECT_EQ(rows[1]["count"].number(), 2U);

    const Value first = count_keys(std::ref(store), Value::Map{{"prefix", "large/"}}, limits);
    const Value rest = count_keys(
        std::ref(store), Value::Map{{"prefix", "large/"}, {"start", first["next"]}}, limits);
    EXPECT_EQ(first["count"].number(), 60U);
    EXPECT_EQ(rest["count"].number(), 40U);
    EXPECT_TRUE(rest["next"].empty());
}

TEST(PageListing, DetailsEndAtTheLimitOfBytes) {
    Store store{{"aéz", "b"}};
    const Value rows =
        list_keys(std::ref(store), {}, {.value_bytes = 1, .preview_bytes = 2, .time = 1h})["rows"];
    EXPECT_EQ(rows[0]["size"].number(), 4U);
    EXPECT_EQ(rows[0]["preview"].text(), "a");
    EXPECT_TRUE(rows[1]["size"].empty());
}

}  // namespace page_listing_test
}  // namespace raftbus::observe::page
