// SPDX-License-Identifier: MPL-2.0
// key_checksums: checksums of etcd's keys at past revisions, with which members compare their data
// although they have stopped at different revisions (design.md).
//
// The checksum at a revision is the sum of the CRCs of the versions that were current then, so it
// does not depend on compactions. Peers depend on that definition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/run_sorter.hpp"

namespace raftbus::etcd::takeover {

// The checksums at the revisions newest, newest - step, newest - 2 * step, and so on.
struct ChecksumSeries {
    std::uint64_t newest = 0, step = 0;
    std::string checksums = {};  // Each has four bytes.

    static void fields(auto& self, auto&& use) {
        use(1, "newest", self.newest);
        use(2, "step", self.step);
        use(3, "checksums", self.checksums);
    }
};
using KeyChecksums = std::vector<ChecksumSeries>;

struct KeyComparison {
    std::uint64_t revision = 0;
    bool equal = false;
};

// Compares at the newest revision that both sides have, if there is one. Accepts any series.
std::optional<KeyComparison> compare_keys(const KeyChecksums& a, const KeyChecksums& b);

// Computes the checksums of one database in bounded memory. Throws DiskFailed.
class KeyChecksummer {
public:
    explicit KeyChecksummer(const std::string& scratch_directory);

    // `record` is empty for a deletion. Of a key's changes in one revision, the last one counts.
    void add(std::string_view key, std::string_view record, std::uint64_t revision);
    // The changes must determine the keys at all revisions from `oldest` to `newest`.
    KeyChecksums finish(std::uint64_t oldest, std::uint64_t newest);

private:
    RunSorter changes_;  // It maps a hash of the key and the revision to the record's CRC.
    std::string entry_;  // It is kept to reuse its memory.
};

}  // namespace raftbus::etcd::takeover
