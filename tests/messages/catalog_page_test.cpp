// SPDX-License-Identifier: MPL-2.0
// catalog.md lists every message with its fields. This test compares that table with the structs.

#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <sstream>

#include "messages/catalog.hpp"
#include "tests/testing/checkout.hpp"

namespace raftbus {
namespace catalog_page_test {

// The cells of a table row, without the spaces around them.
std::vector<std::string> cells(const std::string& row) {
    std::vector<std::string> found;
    std::istringstream in(row.substr(1));
    for (std::string cell; std::getline(in, cell, '|');) {
        const auto first = cell.find_first_not_of(" `");
        const auto last = cell.find_last_not_of(" `");
        found.push_back(first == cell.npos ? "" : cell.substr(first, last - first + 1));
    }
    return found;
}

// Message name to fields, in the order of the page.
std::vector<std::pair<std::string, std::string>> page() {
    std::ifstream in(raftbus::testing::in_checkout("tests/messages/catalog.md"));
    std::vector<std::pair<std::string, std::string>> rows;
    bool inside = false;
    for (std::string line; std::getline(in, line);) {
        if (line == "## All messages") inside = true;
        if (!inside || line.empty() || line.front() != '|') continue;
        const auto row = cells(line);
        if (row.at(0) == "message" || row.at(0).starts_with("---")) continue;
        rows.emplace_back(row.at(0), row.back());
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
