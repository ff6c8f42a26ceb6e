// SPDX-License-Identifier: MPL-2.0
// Which scheduled backups are kept, with real files.
#include <gtest/gtest.h>

#include <cstdlib>
#include <sstream>

#include "node/backup/retention.hpp"

namespace raftbus::node {
namespace backup_retention_test {

// A directory is described by one letter for each file, the oldest first: i is intact, d damaged,
// t truncated, and n of a newer format. In a result, a dot is a deleted file.
class Retention : public ::testing::Test {
protected:
    Retention() { EXPECT_NE(::mkdtemp(directory.data()), nullptr); }
    ~Retention() override { std::filesystem::remove_all(directory); }

    void create(std::string_view letters) {
        kinds = letters;
        for (const char kind : kinds) {
            std::ostringstream bytes;
            BackupWriter writer("-", bytes);
            BackupHead head;
            head.size = 1'000;
            writer.begin(head);
            writer.add(std::string(1'000, 'x'));
            writer.finish();
            std::string content = bytes.str();
            if (kind == 'd') content[500] = 'y';
            if (kind == 't') content.pop_back();
            if (kind == 'n') content[8] = kBackupVersion + 1;
            const std::string path = directory + "/" + std::to_string(files.size());
            std::ofstream(path) << content;
            files.push_back(
                {std::ssize(files), 1'000, path, std::filesystem::last_write_time(path)});
        }
    }
    std::string left() const {
        std::string letters = kinds;
        for (std::size_t i = 0; i < files.size(); ++i)
            if (!std::filesystem::exists(files[i].path)) letters[i] = '.';
        return letters;
    }

    std::string directory = ::testing::TempDir() + "retention-XXXXXX";
    std::string kinds;
    std::vector<BackupDirectory::File> files;
    spdlog::logger log{"test"};
    BackupRetention retention{2, std::chrono::seconds(1), [] {}, log};
};

TEST_F(Retention, CountsOnlyIntactFiles) {
    create("dniidtni");
    retention.prune(files);
    EXPECT_EQ(left(), ".n.idtni");
}

TEST_F(Retention, KeepsOnlyTheNewestExtraBackupBesideTheRegularOnes) {
    create("iiiiiiiii");
    BackupRetention(2, std::chrono::seconds(3), [] {}, log).prune(files);
    EXPECT_EQ(left(), "...i..i.i");
}

TEST_F(Retention, ReadsAFileAgainAfterItHasChanged) {
    create("iii");
    ASSERT_TRUE(retention.revision_of(files[1]).ok());
    std::filesystem::resize_file(files[1].path, files[1].bytes = 10);
    retention.prune(files);
    EXPECT_EQ(left(), "iii");
}

TEST_F(Retention, MakesRoomWithDamagedFilesFirst) {
    create("iidi");
    retention.make_room(files, 1'001);
    EXPECT_EQ(left(), ".i.i");
}

TEST_F(Retention, KeepsTheLastGoodBackupAndNewerFormats) {
    create("niidt");
    retention.make_room(files, 3'000);
    EXPECT_EQ(left(), "n.i..");
}

TEST_F(Retention, OnlyPrunesIfDeletingCannotMakeEnoughRoom) {
    create("iii");
    retention.make_room(files, 2'001);
    EXPECT_EQ(left(), ".ii");
}

}  // namespace backup_retention_test
}  // namespace raftbus::node
