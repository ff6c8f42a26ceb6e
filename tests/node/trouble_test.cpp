// SPDX-License-Identifier: MPL-2.0
// What is wrong with a node, according to its STATUS.
#include "node/http/trouble.hpp"

#include <gtest/gtest.h>

namespace raftbus::node {
namespace trouble_test {

using Texts = std::vector<std::string>;

Texts faults_of(Value::Map status) {
    status.emplace_back("leader", 1);
    Texts faults;
    for (const HealthCheck& check : readiness_of(status))
        if (!check.fault.empty()) faults.push_back(check.fault);
    return faults;
}

TEST(Trouble, EachKindHasItsWords) {
    EXPECT_EQ(faults_of({{"member", false},
                         {"diverged", Value::Map{{"index", std::uint64_t(9)}}},
                         {"storage_answers", false},
                         {"storage_full", true}}),
              (Texts{"removed from the cluster", "disk not responding", "disk full",
                     "diverged at index 9"}));
}

TEST(Trouble, ANodeThatIsKeptOutWasNotRemoved) {
    EXPECT_EQ(
        faults_of({{"member", false}, {"kept_out", true}}),
        Texts{"kept out: the cluster has a different data directory on record for this node"});
}

TEST(Trouble, AHealthyOrAnOlderNodeHasNone) {
    EXPECT_EQ(faults_of({{"member", true}, {"storage_answers", true}, {"storage_full", false}}),
              Texts{});
    EXPECT_EQ(faults_of({{"role", "follower"}}), Texts{});
}

}  // namespace trouble_test
}  // namespace raftbus::node
