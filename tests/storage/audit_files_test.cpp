// SPDX-License-Identifier: MPL-2.0
// The audit's files: what survives a crash, what is removed, and that nothing goes missing
// silently.
#include <gtest/gtest.h>

#include <fstream>

#include "storage/audit/files.hpp"
#include "storage/audit/page.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus::testing::audit_files_test {

class AuditOnDisk : public ::testing::Test {
protected:
    static AuditRecord record(std::uint64_t revision) {
        return {LogIndex(revision), WallTime(5'000), "shop", "set",
                SharedBytes::copy("\\x41\t\xff\n# through 9\n")};
    }
    static void add(AuditFiles& files, std::uint64_t revision, WallTime now = {}) {
        std::string line;
        append_line(line, record(revision));
        ASSERT_TRUE(files.append({LogIndex(revision), LogIndex(revision), line}, now).ok());
    }
    std::vector<AuditRecord> all() const {
        std::vector<AuditRecord> records;
        for (ReadAudit query{.from = LogIndex(1)};;) {
            const AuditRead page = read_audit_files(directory.path(), query).value();
            if (std::exchange(query.from, page.next) == page.next) return records;
            records.append_range(page.records);
        }
    }

    TempDirectory directory;
    AuditOptions options{directory.path(), 1'000, std::chrono::hours(1)};
};

TEST_F(AuditOnDisk, AnUnfinishedWriteIsDroppedAndSkippedRevisionsAreAGap) {
    add(AuditFiles::open(options, "n1").value(), 1);
    std::ofstream(directory.path() + "/audit-0000000000000001.tsv", std::ios::app)
        << "2\t5\tshop\tset\tk\n# through 2";
    add(AuditFiles::open(options, "n1").value(), 4);
    EXPECT_EQ(all(), (std::vector{record(1), audit_gap(LogIndex(2), LogIndex(3)), record(4)}));
}

TEST_F(AuditOnDisk, AWriteInPiecesCountsOnlyOnceItHasThemAll) {
    auto files = AuditFiles::open(options, "n1");
    std::string line;
    append_line(line, record(2));
    const auto piece = [&](std::uint64_t number, bool more) {
        return files->append({LogIndex(2), LogIndex(2), line, number * line.size(), more}, {}).ok();
    };
    add(*files, 1);
    ASSERT_TRUE(piece(0, true) && piece(1, true));
    EXPECT_EQ(all(), std::vector{record(1)});
    EXPECT_FALSE(piece(3, false)) << "a piece is missing";
    ASSERT_TRUE(piece(0, true) && piece(1, false));
    EXPECT_EQ(all(), (std::vector{record(1), record(2), record(2)}));
}

TEST_F(AuditOnDisk, APageContinuesWithinARevisionThatIsTooLargeForIt) {
    const std::vector records{record(1), record(2), record(2), record(2), record(3)};
    std::vector<std::size_t> sizes;
    for (ReadAudit query{.from = LogIndex(1), .offset = 0}; query.from < LogIndex(4);) {
        AuditPage page(query, 100);  // two records
        for (const AuditRecord& one : records) page.add(one);
        const AuditRead read = std::move(page).finish(LogIndex(4));
        sizes.push_back(read.records.size());
        query.from = read.next;
        query.offset = read.offset;
    }
    EXPECT_EQ(sizes, (std::vector<std::size_t>{1, 2, 2}));
}

TEST_F(AuditOnDisk, TheOldestFilesGoBySizeAndByAge) {
    auto files = AuditFiles::open(options, "n1");
    for (std::uint64_t revision = 1; revision <= 40; ++revision) add(*files, revision);
    const std::vector<AuditRecord> kept = all();
    ASSERT_GT(kept.size(), 12u);
    EXPECT_LT(kept.size(), 20u);
    EXPECT_EQ(kept.front(), audit_gap(LogIndex(1), LogIndex(41 - kept.size())));
    add(*files, 41, WallTime(std::int64_t{1} << 53));
    EXPECT_LE(all().size(), 4u);
    EXPECT_EQ(all().back(), record(41));
}

TEST_F(AuditOnDisk, AnotherNodesDirectoryIsRefused) {
    ASSERT_TRUE(AuditFiles::open(options, "n1").ok());
    EXPECT_FALSE(AuditFiles::open(options, "n2").ok());
}

}  // namespace raftbus::testing::audit_files_test
