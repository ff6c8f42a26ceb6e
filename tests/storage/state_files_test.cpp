// SPDX-License-Identifier: MPL-2.0
// A state on a failing file system: this program replaces functions of the C library, which fail on
// demand.
#include "storage/kv/rocksdb/state_files.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "storage/kv/rocksdb/rocksdb_state.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/temp_directory.hpp"

namespace {
int g_link_error = 0, g_sync_error = 0;

int failed_or(int error, long done) {
    if (error == 0) return static_cast<int>(done);
    errno = error;
    return -1;
}
}  // namespace

extern "C" int link(const char* from, const char* to) noexcept {
    return g_link_error ? failed_or(g_link_error, 0)
                        : failed_or(0, syscall(SYS_linkat, AT_FDCWD, from, AT_FDCWD, to, 0));
}
extern "C" int fsync(int fd) {
    return g_sync_error ? failed_or(g_sync_error, 0) : failed_or(0, syscall(SYS_fsync, fd));
}
extern "C" int fdatasync(int fd) {
    return g_sync_error ? failed_or(g_sync_error, 0) : failed_or(0, syscall(SYS_fdatasync, fd));
}

namespace raftbus {
namespace state_files_test {

class StateFilesTest : public ::testing::Test {
protected:
    ~StateFilesTest() override { g_link_error = g_sync_error = 0; }
    std::unique_ptr<KvRocksdb> open(const std::string& name) {
        return std::move(KvRocksdb::open(directory.path() + "/" + name, options).value());
    }
    static void write(KvState& state, const std::string& key) {
        state.apply(
            testing::batch_of(state.applied().index.next(), Term(1), {testing::set(key, "v")}),
            nullptr);
        state.begin_flush()();
        ASSERT_TRUE(state.end_flush());
    }

    testing::TempDirectory directory;
    KvRocksdbOptions options;
};

TEST_F(StateFilesTest, AFlushThatMayOpenNoFileIsPutOff) {
    const auto state = open("state");
    state->apply(testing::batch_of(LogIndex(1), Term(1), {testing::set("a", "v")}), nullptr);
    rlimit limit{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &limit), 0);
    rlimit none = limit;
    none.rlim_cur = 0;
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
    state->begin_flush()();
    const bool written = state->end_flush();
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
    EXPECT_FALSE(written);
    state->begin_flush()();
    EXPECT_TRUE(state->end_flush());
    EXPECT_EQ(state->flushed().index, LogIndex(1));
}

// FAT and others return EPERM, network file systems other errors, too.
TEST_F(StateFilesTest, WhereThereAreNoHardLinksFilesAreCopied) {
    for (const int error : {EPERM, EXDEV, EMLINK, EOPNOTSUPP}) {
        const auto from = open("from" + std::to_string(error)),
                   to = open("to" + std::to_string(error));
        g_link_error = error;
        write(*from, "a");
        write(*from, "b");
        const auto snapshot = from->make_snapshot();
        ASSERT_TRUE(snapshot);
        auto incoming = to->receive_snapshot();
        ASSERT_TRUE(incoming->append(snapshot->read(0, snapshot->size())));
        const Status done = to->begin_install(std::move(incoming), snapshot->last())();
        ASSERT_TRUE(done.ok()) << done.error().message;
        to->end_install(true);
        EXPECT_TRUE(to->get("a") && to->get("b")) << error;
        g_link_error = 0;
    }
}

TEST_F(StateFilesTest, AFailedSyncIsReportedWithItsCauseBeforeAnythingElseHappens) {
    ::testing::FLAGS_gtest_death_test_style = "threadsafe";
    options.failed = [](const std::string& what) {
        std::fputs(what.c_str(), stderr);
        std::_Exit(70);
    };
    const auto state = open("state");
    EXPECT_EXIT(
        {
            g_sync_error = EIO;
            write(*state, "a");
        },
        ::testing::ExitedWithCode(70),
        "the state in .*/state cannot be read or written: .*check that");
}

}  // namespace state_files_test
}  // namespace raftbus
