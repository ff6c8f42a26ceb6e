// SPDX-License-Identifier: MPL-2.0
// What is wrong with a node, according to its STATUS.
#include "node/http/trouble.hpp"

#include <gtest/gtest.h>

namespace raftbus::node {
namespace trouble_test {

using Texts = std::vector<std::string>;

TEST(Trouble, EachKindHasItsWords) {
    const Value::Map refused{{"node", std::uint64_t(2)}, {"reason", "connection refused"}};
    const Value::Map status{{"member", false},
                            {"diverged", Value::Map{{"index", std::uint64_t(9)}}},
                            {"storage_answers", false},
                            {"storage_full", true},
                            {"unreachable", Value::List{refused}}};
    EXPECT_EQ(troubles_of(status),
              (Texts{"removed from the cluster", "diverged at index 9", "disk not responding",
                     "disk full", "cannot reach n2: connection refused"}));
}

TEST(Trouble, ANodeThatIsKeptOutWasNotRemoved) {
    EXPECT_EQ(
        troubles_of(Value::Map{{"member", false}, {"kept_out", true}}),
        Texts{"kept out: the cluster has a different data directory on record for this node"});
}

TEST(Trouble, AHealthyOrAnOlderNodeHasNone) {
    EXPECT_EQ(troubles_of(Value::Map{{"member", true},
                                     {"storage_answers", true},
                                     {"storage_full", false},
                                     {"unreachable", Value::List{}}}),
              Texts{});
    EXPECT_EQ(troubles_of(Value::Map{{"role", "follower"}}), Texts{});
}

}  // namespace trouble_test
}  // namespace raftbus::node
