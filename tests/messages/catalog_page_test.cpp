// SPDX-License-Identifier: MPL-2.0
// catalog.tsv lists every message with its fields in their wire order, or "-" if it has no fields.
// This test compares that table with the structs.

#include <gtest/gtest.h>

#include <fstream>

#include "messages/catalog.hpp"
#include "tests/testing/checkout.hpp"

namespace raftbus {
namespace catalog_page_test {

// Message name to fields, in the order of the file.
std::vector<std::pair<std::string, std::string>> page() {
    std::ifstream in(raftbus::testing::in_checkout("tests/messages/catalog.tsv"));
    std::vector<std::pair<std::string, std::string>> rows;
    for (std::string line; std::getline(in, line);) {
        if (line.starts_with("message\t")) continue;
        const std::string fields = line.substr(line.rfind('\t') + 1);
        rows.emplace_back(line.substr(0, line.find('\t')), fields == "-" ? "" : fields);
    }
    return rows;
}

template <class... M>
std::vector<std::pair<std::string, std::string>> code(Messages<M...>) {
    return {{std::string(M::kName), std::string(M::kFieldNames)}...};
}

TEST(MessageCatalog, ListsEveryMessageInOrderWithItsFields) {
    EXPECT_EQ(page(), code(AllMessages()));
}

}  // namespace catalog_page_test
}  // namespace raftbus
