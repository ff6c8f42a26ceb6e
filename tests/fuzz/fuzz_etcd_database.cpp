// SPDX-License-Identifier: MPL-2.0
// etcd's database. Most of a page is zeros, so the input has only the start of each page: two bytes
// for its length, and then the bytes. The target corrects the checksums of the meta pages.
#include "base/fnv.hpp"
#include "etcd/api/decoding.hpp"
#include "etcd/database/database_reader.hpp"
#include "tests/fuzz/fuzz.hpp"
#include "tests/testing/etcd_files.hpp"

namespace raftbus::fuzz {
namespace {

std::string database_of_pages(std::string_view input) {
    using namespace etcd::database;
    constexpr std::size_t kPagesMax = 256, kPageBytes = BoltWriter::kPageBytes;
    std::string bytes;
    for (std::size_t page = 0; input.size() >= 2 && page < kPagesMax; ++page) {
        const std::string_view start = input.substr(2, number_at<std::uint16_t>(input, 0));
        input.remove_prefix(2 + start.size());
        bytes.append(start).resize((page + 1) * kPageBytes);
        if (page >= 2) continue;
        char* const meta = &bytes[page * kPageBytes];
        put_number(meta + kMetaChecksumAt,
                   fnv1a({meta + kMetaMagicAt, kMetaChecksumAt - kMetaMagicAt}));
    }
    return bytes;
}

void check_etcd_database(std::string_view input) {
    const etcd_samples::MemoryFile file(database_of_pages(input));
    std::uint64_t visited_bytes = 0, newest = 0;
    const auto visit = [&](std::string_view key, std::string_view record, std::uint64_t) {
        CHECK(!key.empty(), "no key is empty");
        visited_bytes += record.size();
        if (record.empty()) return;
        const etcd::database::KeyVersion version = etcd::database::decode_key_version(record);
        CHECK(version.key == key && version.create_revision > 0 && version.version > 0);
        newest = std::max(newest, version.mod_revision);
    };
    const auto progress = [](std::uint64_t done, std::uint64_t all) { CHECK(done <= all); };
    try {
        etcd::database::DatabaseReader reader(file);
        const std::uint64_t revision = reader.each_change(visit, progress);
        CHECK(revision >= newest, "no key is newer than the store");
        for (const etcd::database::LeaseRecord& lease : reader.summary().leases)
            CHECK(reader.summary().find_lease(static_cast<std::uint64_t>(lease.id)) == &lease);
        ++accepted;
    } catch (const etcd::Malformed& error) {
        CHECK(*error.what() != '\0', "a refusal has a reason");
    }
    CHECK(visited_bytes <= file.size(), "no page is visited twice");
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(etcd_database)(const std::uint8_t* data, std::size_t size) {
    raftbus::fuzz::check_etcd_database(raftbus::fuzz::view_of(data, size));
    return 0;
}
