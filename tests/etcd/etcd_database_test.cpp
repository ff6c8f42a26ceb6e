// SPDX-License-Identifier: MPL-2.0
// The readers and the writer of etcd's files. tests/system/etcd_takeover/etcd_takeover_test.py
// checks them against a real etcd.
#include <gtest/gtest.h>

#include <map>

#include "etcd/api/decoding.hpp"
#include "etcd/api/protobuf.hpp"
#include "etcd/database/bolt_reader.hpp"
#include "etcd/database/database_reader.hpp"
#include "etcd/database/raft_members.hpp"
#include "etcd/database/sha256.hpp"
#include "etcd/database/wal_reader.hpp"
#include "tests/testing/etcd_files.hpp"

namespace raftbus::etcd::database {
namespace etcd_database_test {

using raftbus::etcd_samples::etcd_database;
using raftbus::etcd_samples::member_change;
using raftbus::etcd_samples::MemoryFile;
using raftbus::etcd_samples::proto_field;
using raftbus::etcd_samples::raft_snapshot;
using raftbus::etcd_samples::WalWriter;
using Entries = std::map<std::string, std::string>;

constexpr std::size_t kPage = BoltWriter::kPageBytes;

void no_progress(std::uint64_t, std::uint64_t) {}

std::string bolt_file(const Entries& entries) {
    BoltWriter writer;
    writer.begin_bucket("b");
    for (const auto& [key, value] : entries) writer.add(key, value);
    const std::string head = BoltWriter::head(writer.finish());
    return head + writer.take();
}

Entries entries_in(const std::string& bytes) {
    const MemoryFile file(bytes);
    Entries entries;
    BoltReader(file).each("b", [&](auto key, auto value) { entries.emplace(key, value); });
    return entries;
}

// Long keys leave room for only three children in a branch, so the tree is deep.
Entries entries_of(std::size_t count, std::size_t key_bytes = 1'200) {
    Entries entries;
    for (std::size_t i = 0; i < count; ++i)
        entries[std::to_string(i) + std::string(key_bytes, 'k')] = std::string(i * 97 % 9'000, 'v');
    return entries;
}

TEST(BoltFile, TreesOfEverySizeAreReadBackAndNoBranchHasASingleChild) {
    for (std::size_t count = 0; count < 240; count += count < 20 ? 1 : 4) {
        const std::string bytes = bolt_file(entries_of(count));
        EXPECT_EQ(entries_in(bytes), entries_of(count));
        for (std::size_t at = 0; at < bytes.size();
             at += kPage * (1 + number_at<std::uint32_t>(bytes, at + kPageOverflowAt)))
            EXPECT_TRUE(number_at<PageKind>(bytes, at + kPageKindAt) != PageKind::branch ||
                        number_at<std::uint16_t>(bytes, at + kPageCountAt) >= 2);
    }
}

TEST(BoltFile, MeasuringFindsTheLayoutAndLittleOfTheFileIsPadding) {
    for (const std::size_t value_bytes : {100, 1'400, 2'100, 4'100, 70'000}) {
        BoltWriter writer, measurer(WriterMode::measure);
        constexpr std::size_t kAllValueBytes = 2'000'000;
        const std::size_t count = kAllValueBytes / value_bytes;
        for (BoltWriter* one : {&writer, &measurer}) {
            one->begin_bucket("b");
            for (std::size_t i = 0; i < count; ++i)
                one->add(std::to_string(100'000 + i), std::string(value_bytes, 'v'));
        }
        const BoltLayout layout = writer.finish();
        EXPECT_EQ(measurer.finish(), layout);
        EXPECT_EQ(measurer.take(), "");
        EXPECT_LT(layout.pages * kPage, count * (kElementBytes + 6 + value_bytes) * 11 / 10);
    }
}

TEST(BoltFile, OneValidMetaPageIsEnough) {
    std::string bytes = bolt_file(entries_of(3));
    bytes[kMetaRootAt] ^= 1;
    EXPECT_EQ(entries_in(bytes), entries_of(3));
    bytes[kPage + kMetaRootAt] ^= 1;
    EXPECT_THROW(entries_in(bytes), Malformed);
}

TEST(BoltFile, DamageToThePagesNeverLosesAKeySilently) {
    const Entries entries = entries_of(24, 1);
    const std::string intact = bolt_file(entries);
    EXPECT_THROW(entries_in(intact.substr(0, intact.size() - kPage)), Malformed);
    for (std::size_t page = 3 * kPage; page < intact.size(); page += kPage)
        for (std::size_t bit = 0; bit < 8 * (kPageHeaderBytes + kElementBytes); ++bit) {
            std::string bytes = intact;
            bytes[page + bit / 8] = static_cast<char>(bytes[page + bit / 8] ^ (1 << bit % 8));
            try {
                const MemoryFile file(bytes);
                if (BoltReader(file).has("b")) {
                    EXPECT_EQ(entries_in(bytes).size(), entries.size()) << page << " " << bit;
                }
            } catch (const Malformed&) {
                continue;
            }
        }
}

TEST(EtcdDatabase, KeepsKeysLeasesAndUsersAndIsCompactedAfterItsRevision) {
    const AuthRecords auth{true, {{"shop", "hash", {"b", "a"}}}, {{"a", {{2, "k", "l"}}}}};
    const MemoryFile file(
        etcd_database(50, {{"b", 2, 2, 1}, {"a", 7, 40, 3, "new", -5}}, {{9, 60}, {-5, 2}}, auth));
    DatabaseReader reader(file);
    std::vector<std::string> records;
    EXPECT_EQ(
        reader.each_change([&](auto, auto one, auto) { records.emplace_back(one); }, no_progress),
        51U);
    ASSERT_EQ(records.size(), 2U);
    const KeyVersion key = decode_key_version(records[1]);
    EXPECT_EQ(std::tie(key.key, key.value, key.create_revision, key.mod_revision, key.version),
              std::tuple("a", "new", 7U, 40U, 3U));
    const Summary& summary = reader.summary();
    EXPECT_EQ(summary.find_lease(key.lease)->ttl, 2);
    EXPECT_EQ(summary.find_lease(10), nullptr);
    EXPECT_TRUE(summary.auth.enabled);
    EXPECT_EQ(summary.auth.users.at(0).roles, (std::vector<Bytes>{"a", "b"}));
    EXPECT_EQ(summary.auth.roles.at(0).permissions.at(0).range_end, "l");
}

// A rehearsal reads the keys twice, while etcd continues to write.
TEST(EtcdDatabase, EachPassFindsTheNewestKeysAfterEtcdHasReusedTheirPage) {
    MemoryFile file(etcd_database(50, {{"a", 2, 2, 1, std::string(kPage, 'v')}}));
    DatabaseReader reader(file);
    file.fill_with_zeros();
    std::vector<std::string> keys;
    for (int pass = 0; pass < 2; ++pass)
        reader.each_change([&](auto key, auto, auto) { keys.emplace_back(key); }, no_progress);
    EXPECT_EQ(keys, (std::vector<std::string>{"a", "a"}));
}

TEST(EtcdDatabase, AKeyFromTheFutureIsRefused) {
    const std::string revision_50 = std::string(7, '\0') + "\x32_" + std::string(8, '\0');
    BoltWriter writer;
    writer.begin_bucket("key");
    writer.add(revision_50, protobuf::encode(KeyValue{"a", 7, 51, 3}));
    writer.begin_bucket("meta");
    const std::string head = BoltWriter::head(writer.finish());
    const MemoryFile file(head + writer.take());
    EXPECT_THROW(DatabaseReader(file).each_change([](auto, auto, auto) {}, no_progress), Malformed);
}

TEST(EtcdDatabase, TheHashOfASnapshotIsVerified) {
    const std::string bytes = etcd_database(1, {});
    Sha256 hash;
    hash.add(bytes);
    std::string snapshot = bytes + hash.finish();
    EXPECT_FALSE(verify_hash(MemoryFile(bytes), no_progress));
    EXPECT_TRUE(verify_hash(MemoryFile(snapshot), no_progress));
    EXPECT_THROW(verify_hash(MemoryFile(snapshot + "\n"), no_progress), Malformed);
    snapshot[kPage - 1] ^= 1;
    EXPECT_THROW(verify_hash(MemoryFile(snapshot), no_progress), Malformed);
}

class EtcdWal : public ::testing::Test {
protected:
    static std::string request(std::uint32_t field, const std::string& content = "x") {
        return proto_field(field, content) + proto_field(100, proto_field(1, 5));
    }
    WalSummary read(bool last = true) const {
        WalReader reader(summary);
        reader.read(MemoryFile(wal.bytes), last);
        return reader.finish();
    }
    std::vector<std::uint64_t> missing(bool last = true) const {
        const WalSummary log = read(last);
        EXPECT_EQ(std::pair(log.member, log.cluster), std::pair(7UL, 9UL));
        std::vector<std::uint64_t> indexes;
        for (const MissingWrite& write : log.missing) indexes.push_back(write.index);
        return indexes;
    }
    using Indexes = std::vector<std::uint64_t>;

    Summary summary{.consistent_index = 10, .leases = {{3, 60}}, .minor_version = 4};
    const std::string put = request(4, proto_field(1, "key"));
    WalWriter wal;
};

TEST_F(EtcdWal, OnlyWritesAfterTheConsistentIndexAreMissing) {
    wal.entry(10, put).entry(11, "").entry(12, request(2, "PUT")).entry(13, request(1012));
    wal.entry(14, put).entry(15, request(1100)).entry(16, request(50));
    EXPECT_EQ(missing(), (Indexes{14, 15, 16}));
}

TEST_F(EtcdWal, AnEntryThatALaterLeaderHasReplacedIsNotMissing) {
    wal.entry(11, put).entry(12, put).entry(13, put).entry(12, "");
    EXPECT_EQ(missing(), Indexes{11});
}

TEST_F(EtcdWal, OnlyGetsAndListsOfUsersAndRolesAreReads) {
    std::uint64_t index = 10;
    for (const std::uint32_t field : {1102, 1106, 1107, 1202, 1101, 1201})
        wal.entry(++index, request(field));
    EXPECT_EQ(missing(), (Indexes{15, 16}));
}

TEST_F(EtcdWal, TheDatabaseDecidesAboutCommittedLeasesAndAuthEnable) {
    const auto grant = [](std::uint64_t id) { return request(8, proto_field(2, id)); };
    wal.entry(11, grant(3)).entry(12, grant(4)).entry(13, request(9, proto_field(1, 4)));
    wal.entry(14, member_change(0, 8, "{}"), 1).entry(15, request(1000)).entry(16, grant(5));
    wal.commit(11);
    EXPECT_EQ(missing(), (Indexes{12, 13, 14, 15, 16}));
    wal.commit(16);
    EXPECT_EQ(missing(), (Indexes{15, 16}));
    summary.auth.enabled = true;
    EXPECT_EQ(missing(), Indexes{16});
    summary.minor_version = 6;
    EXPECT_EQ(missing(), (Indexes{14, 15, 16}));
}

TEST_F(EtcdWal, OnlyEtcd34MayHaveAppliedATransactionWithoutRecordingIt) {
    wal.entry(11, request(6)).entry(12, request(5)).entry(13, put).commit(13);
    EXPECT_EQ(std::pair(read().applied.index, read().settled), std::pair(10UL, 12UL));
    summary.minor_version = 5;
    EXPECT_EQ(read().settled, 10U);
}

TEST_F(EtcdWal, AWalThatEndsBeforeTheDatabaseIsDamaged) {
    wal.entry(9, put);
    EXPECT_THROW(read(), Malformed);
    wal.record(5, proto_field(1, 10));
    EXPECT_EQ(missing(), Indexes{});
}

TEST_F(EtcdWal, ASnapshotThatTheDatabaseLacksIsMissing) {
    wal.record(5, proto_field(1, 10)).record(5, proto_field(1, 500));
    EXPECT_EQ(missing(), Indexes{500});
}

TEST_F(EtcdWal, OnlyTheLastFileMayEndWithATornRecord) {
    wal.entry(11, put).entry(12, request(6, std::string(2'000, 'v')));
    wal.bytes.replace(1'024, 512, 512, '\0');
    EXPECT_EQ(missing(), Indexes{11});
    EXPECT_THROW(missing(/*last=*/false), Malformed);
}

TEST_F(EtcdWal, AChangedByteIsDamage) {
    wal.entry(11, request(6, std::string(2'000, 'v')));
    wal.bytes[1'000] = 'w';
    EXPECT_THROW(missing(), Malformed);
}

std::string roles_in(const RaftMembers& members) {
    std::string text;
    for (const MemberRecord& one : members.list())
        text += std::to_string(one.id) + (one.learner ? "L " : "V ") + one.peer_urls.at(0) + " ";
    return text;
}

TEST(EtcdMembers, RaftDecidesTheRolesInASnapshotAndMustAgreeOnTheIds) {
    EXPECT_EQ(roles_in(RaftMembers(raft_snapshot(proto_field(1, 7)))), "7V http://a:1 ");
    EXPECT_THROW(RaftMembers(raft_snapshot(proto_field(1, 7) + proto_field(1, 8))), Malformed);
    EXPECT_THROW(RaftMembers(raft_snapshot("")), Malformed);
    std::string changed = raft_snapshot(proto_field(1, 7));
    changed[changed.find("a:1")] = 'b';
    EXPECT_THROW(RaftMembers{changed}, Malformed);
}

TEST(EtcdMembers, ChangesThatEtcdRejectsHaveNoEffect) {
    const auto at = [](const std::string& host) { return R"({"peerURLs":[")" + host + R"("]})"; };
    RaftMembers members(raft_snapshot(proto_field(1, 7)));
    members.apply(member_change(3, 8, at("b")));
    members.apply(member_change(3, 9, at("second learner")));
    members.apply(member_change(0, 5, at("removed id")));
    members.apply(member_change(0, 8, at("existing id")));
    members.apply(member_change(0, 10, at("b")));
    members.apply(member_change(2, 7, at("b")));
    EXPECT_EQ(roles_in(members), "7V http://a:1 8L b ");
    members.apply(member_change(0, 8, R"({"peerURLs":null,"isPromote":true})"));
    members.apply(member_change(2, 8, at("c")));
    members.apply(member_change(1, 7, ""));
    EXPECT_EQ(roles_in(members), "8V c ");
}

}  // namespace etcd_database_test
}  // namespace raftbus::etcd::database
