// SPDX-License-Identifier: MPL-2.0
// etcd's WAL. The first byte selects whether the rest is a whole file, or the data of one record
// with a correct checksum; in that case, it is the record's type. Type 6 stands for the data of a
// Raft snapshot.
#include "etcd/api/decoding.hpp"
#include "etcd/database/raft_members.hpp"
#include "etcd/database/wal_reader.hpp"
#include "tests/fuzz/fuzz.hpp"
#include "tests/testing/etcd_files.hpp"

namespace raftbus::fuzz {
namespace {

void check_etcd_wal(std::uint8_t type, const std::string& bytes) {
    using etcd_samples::proto_field;
    constexpr std::uint8_t kRaftSnapshot = 6;
    const etcd::database::Summary summary{.consistent_index = 10, .leases = {{3, 60}}};
    const etcd_samples::MemoryFile file(
        type == 0 ? bytes : etcd_samples::WalWriter().entry(10, "").record(type, bytes).bytes);
    etcd::database::WalReader reader(summary);
    etcd::database::WalSummary log;
    etcd::database::RaftMembers members;
    try {
        if (type == kRaftSnapshot) {
            members =
                etcd::database::RaftMembers(proto_field(1, crc32c(bytes)) + proto_field(2, bytes));
            ++accepted;
            return;
        }
        reader.read(file, /*last=*/true);
        log = reader.finish();
        for (const auto& [index, change] : log.member_changes) members.apply(change);
    } catch (const etcd::Malformed& error) {
        CHECK(*error.what() != '\0', "a refusal has a reason");
        return;
    }
    ++accepted;
    CHECK(log.member != 0, "every WAL has an owner");
    CHECK(summary.consistent_index <= log.applied.index && log.applied.index <= log.settled);
    for (const etcd::database::MissingWrite& write : log.missing)
        CHECK(write.index > log.applied.index && !write.kind.empty());
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(etcd_wal)(const std::uint8_t* data, std::size_t size) {
    if (size > 0)
        raftbus::fuzz::check_etcd_wal(data[0],
                                      std::string(raftbus::fuzz::view_of(data + 1, size - 1)));
    return 0;
}
