// SPDX-License-Identifier: MPL-2.0
#include "observe/why/mismatch.hpp"

#include <gtest/gtest.h>

namespace raftbus::observe {
namespace mismatch_test {

Value status_of(int node, const char* lease, Value::Map more = {}) {
    more.emplace_back("node", node);
    if (lease != nullptr)
        more.emplace_back("options",
                          Value::List{Value::Map{{"name", "lease-duration"}, {"value", lease}}});
    return more;
}

std::string report(const std::vector<Value>& statuses) {
    std::vector<const Value*> pointers;
    pointers.reserve(statuses.size());
    for (const Value& status : statuses) pointers.push_back(&status);
    std::string text;
    for (const auto& [node, mismatch] : mismatches_among(pointers))
        text += std::to_string(node) + ": " + mismatch + "\n";
    return text;
}

TEST(Mismatch, TheNodeThatDiffersFromMostOthersIsReported) {
    EXPECT_EQ(report({status_of(1, "5s"), status_of(2, "off"), status_of(3, "5s")}),
              "2: lease-duration is off instead of 5s as on n1, n3\n");
}

TEST(Mismatch, OlderReleasesAndRemovedNodesAreLeftOut) {
    EXPECT_EQ(report({status_of(1, "5s"), status_of(2, nullptr),
                      status_of(3, "off", {{"member", false}})}),
              "");
}

TEST(Mismatch, ALimitCountsUnlessTheClusterHasSetIt) {
    const auto node = [](int id, int limit, int revision) {
        const Value::Map setting{
            {"name", "value-bytes-max"}, {"value", limit}, {"revision", revision}};
        return status_of(id, "off", {{"settings", Value::List{setting}}});
    };
    EXPECT_EQ(report({node(1, 4096, 0), node(2, 1024, 0), node(3, 4096, 0)}),
              "2: value-bytes-max is 1024 bytes instead of 4096 bytes as on n1, n3\n");
    EXPECT_EQ(report({node(1, 4096, 7), node(2, 1024, 0), node(3, 4096, 7)}), "");
}

TEST(Mismatch, PeersAreComparedOnlyUntilTheClusterIsFormed) {
    const auto node = [](int id, const char* cluster) {
        const Value::Map member{{"node", id}, {"peer", "p"}};
        return status_of(
            id, "off",
            {{"cluster", cluster}, {"cluster_name", "shop"}, {"members", Value::List{member}}});
    };
    EXPECT_EQ(report({node(1, "shop"), node(2, "shop")}),
              "2: peers is 2=p instead of 1=p as on n1\n");
    EXPECT_EQ(report({node(1, "00f1"), node(2, "00f1")}), "");
}

}  // namespace mismatch_test
}  // namespace raftbus::observe
