// SPDX-License-Identifier: MPL-2.0
// bolt_reader: reads the buckets of a bbolt file, in the order of their keys.
//
// The reader accepts any bytes, and throws Malformed if they break the format. It holds two pages
// for each level of a tree, and reads at most the size of the file for each bucket. Pages have no
// checksums, so a changed byte inside a key or a value can pass. Must not know: what buckets hold.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "etcd/database/file.hpp"

namespace raftbus::etcd::database {

class BoltReader {
public:
    // Reads the meta pages and the list of buckets. The file must outlive the reader.
    explicit BoltReader(const File& file);

    // Returns the bytes of all pages. The file may have unused space after them.
    std::uint64_t bytes() const { return meta_.pages * meta_.page_bytes; }
    // Returns the bytes of the pages that were read so far.
    std::uint64_t bytes_read() const { return bytes_read_; }
    // Returns a number that changes with every commit to the file.
    std::uint64_t commit_id() const { return meta_.checksum; }

    bool has(std::string_view bucket) const { return buckets_.contains(bucket); }
    // Visits the entries of a bucket. A missing bucket is empty. The views last for one call.
    using Visit = std::function<void(std::string_view key, std::string_view value)>;
    void each(std::string_view bucket, const Visit& visit);
    // Reads the pages that lead to the bucket's last entry now, and uses these copies in every
    // later pass. A running etcd appends to its keys, and soon reuses exactly these pages.
    void keep_end_of(std::string_view bucket);

private:
    struct Meta {
        std::uint64_t page_bytes = 0, root = 0, pages = 0, transaction = 0, checksum = 0;
    };
    struct Walk;

    static Meta newest_meta(const File& file);
    std::string read_page(std::uint64_t id, Walk& walk);
    void walk_page(std::uint64_t id, std::size_t depth, Walk& walk);
    void walk_branch(std::string_view page, std::size_t depth, Walk& walk);
    static void walk_leaf(std::string_view page, Walk& walk);

    const File& file_;
    const Meta meta_;
    std::map<std::string, std::string, std::less<>> buckets_;  // The entries of the root bucket.
    std::map<std::uint64_t, std::string> kept_pages_;          // By their ids.
    std::uint64_t bytes_read_ = 0;
};

}  // namespace raftbus::etcd::database
