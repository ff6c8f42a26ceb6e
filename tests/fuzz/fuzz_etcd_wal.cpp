// SPDX-License-Identifier: MPL-2.0
// etcd's WAL. The first byte selects whether the rest is a whole file, or the data of one record
// with a correct checksum; in that case, it is the record's type.
#include "etcd/api/decoding.hpp"
#include "etcd/database/wal_reader.hpp"
#include "tests/fuzz/fuzz.hpp"
#include "tests/testing/etcd_files.hpp"

namespace raftbus::fuzz {
namespace {

void check_etcd_wal(std::uint8_t type, const std::string& bytes) {
    const etcd::database::Summary summary{
        .consistent_index = 10, .leases = {{3, 60}}, .members = {{7}}};
    const etcd_samples::MemoryFile file(
        type == 0 ? bytes : etcd_samples::WalWriter().record(type, bytes).bytes);
    etcd::database::WalReader reader(summary);
    try {
        reader.read(file, /*last=*/true);
    } catch (const etcd::Malformed& error) {
        CHECK(*error.what() != '\0', "a refusal has a reason");
        return;
    }
    ++accepted;
    CHECK(reader.member() != 0, "every WAL has an owner");
    for (const etcd::database::MissingWrite& write : reader.missing())
        CHECK(write.index > summary.consistent_index && !write.kind.empty());
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(etcd_wal)(const std::uint8_t* data, std::size_t size) {
    if (size > 0)
        raftbus::fuzz::check_etcd_wal(data[0],
                                      std::string(raftbus::fuzz::view_of(data + 1, size - 1)));
    return 0;
}
