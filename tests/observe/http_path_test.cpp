// SPDX-License-Identifier: MPL-2.0
// The spellings of a path that the HTTP ports accept.
#include <gtest/gtest.h>

#include "observe/page/http_connection.hpp"

namespace raftbus::cli::http {

TEST(HttpPath, EquivalentSpellingsGiveOnePath) {
    for (const char* target :
         {"/metrics", "//metrics", "/./metrics", "/a/../metrics", "/../metrics", "/%6detrics",
          "http://host:1/metrics", "http://host//metrics"})
        EXPECT_EQ(normalized_path(target), "/metrics") << target;
    for (const char* target : {"/", "//", "", "/..", "http://host"})
        EXPECT_EQ(normalized_path(target), "/") << target;
}

TEST(HttpPath, OtherPathsStayDifferent) {
    for (const char* target : {"/metrics/", "/api/keys", "/%zz", "/a%", "/a%4"})
        EXPECT_EQ(normalized_path(target), target);
}

}  // namespace raftbus::cli::http
