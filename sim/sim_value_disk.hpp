// SPDX-License-Identifier: MPL-2.0
// sim_value_disk: value files on a simulated disk. Background jobs use it, whose time is drawn as a
// whole: so nothing here takes any, except what the log asks for.
#pragma once

#include "sim/sim_disk.hpp"
#include "storage/log/format.hpp"
#include "storage/values/value_disk.hpp"

namespace raftbus::sim {

class SimValueDisk final : public ValueDisk {
public:
    // The disk outlives it.
    explicit SimValueDisk(SimDisk& disk) : disk_(disk) {}

    std::map<FileNumber, std::uint64_t> list() override {
        std::map<FileNumber, std::uint64_t> files;
        for (const std::string& name : disk_.list())
            if (const auto number = value_file_number(name))
                files[*number] = disk_.content(name).size();
        return files;
    }
    void read(std::span<ValueRead> reads) override {
        for (ValueRead& read : reads) {
            const auto [file, offset] = read.ref.place;
            std::string name = segment_name(file);
            if (!disk_.has(name)) name = value_file_name(file);
            if (!disk_.has(name) || offset > disk_.content(name).size()) continue;
            read.got = static_cast<std::uint32_t>(
                disk_.content(name).copy(read.into, read.ref.size, offset));
        }
    }
    bool write(FileNumber file, std::string_view bytes, std::uint64_t) override {
        if (!disk_.room_for_flush()) return false;
        disk_.put_at_once(value_file_name(file), std::string(bytes));
        return true;
    }
    bool sideload(FileNumber file, std::string_view bytes) override {
        return disk_.has_room(bytes.size()) && write(file, bytes, 0);
    }
    // A received snapshot is not on the simulated disk, so its files take their room only now.
    bool adopt(FileNumber file, const std::string&, std::string_view bytes) override {
        return write(file, bytes, 0);
    }
    void retire(FileNumber segment) override {
        disk_.move(segment_name(segment), value_file_name(segment));
    }
    void remove(FileNumber file, OldFile) override { disk_.remove_at_once(value_file_name(file)); }

private:
    SimDisk& disk_;
};

}  // namespace raftbus::sim
