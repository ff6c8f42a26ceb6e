// SPDX-License-Identifier: MPL-2.0
// scratch_map: a sorted map in temporary files, whose memory does not depend on its size.
//
// Owns: a directory, which the first put() creates and the caller removes. All methods throw
// DiskFailed. Must not know: what the entries mean.
#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace rocksdb {
class DB;
class Iterator;
}  // namespace rocksdb

namespace raftbus {

class ScratchMap {
public:
    // Visits the entries in the order of their keys. The views last until the cursor moves.
    class Cursor {
    public:
        // The map must outlive the cursor.
        Cursor(const ScratchMap& map, std::string_view first);
        ~Cursor();

        bool valid() const;
        std::string_view key() const;
        std::string_view value() const;
        void next();

    private:
        const ScratchMap& map_;
        std::unique_ptr<rocksdb::Iterator> at_;  // It is null if the map is empty.
    };

    explicit ScratchMap(std::string directory);
    ~ScratchMap();

    void put(std::string_view key, std::string_view value);
    bool contains(std::string_view key) const;

private:
    const std::string directory_;
    std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace raftbus
