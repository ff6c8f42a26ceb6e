// SPDX-License-Identifier: MPL-2.0
// machine_state: the user's machine as a part of the replicated state.
//
// Owns: the instance, its versions, and when it is saved. Must not know: sessions, threads, files.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "messages/local/reads.hpp"
#include "messages/local/reports.hpp"
#include "storage/machine/machine_image.hpp"
#include "storage/machine/machine_records.hpp"
#include "storage/machine/machine_versions.hpp"

namespace raftbus {

class KvTable;

// Every flush stores the whole machine, but most flushes only extend its journal. A flush calls
// save() once the commands since the last save are as large as that save, so saving never costs
// much more than the log that it replaces.
//
// Invariants: the stored image, the stored journal and `journal_.added` reproduce the instance,
// unless a save is due. No command is applied while saving() is true.
//
// The methods that run the user's code throw MachineFailed.
class MachineState {
public:
    MachineState() = default;  // The program has no machine.
    // `type` may be null, and must otherwise outlive this object. Call load() next.
    explicit MachineState(const MachineType* type) : type_(type) {}

    bool exists() const { return type_ != nullptr; }
    const MachineType& type() const { return *type_; }

    // Calls `each_note` for the stored records. Throws StateDamaged if one cannot be read.
    using UseNote = std::function<void(std::string_view name, std::string_view content)>;
    void load(const std::function<void(char space, const UseNote& use)>& each_note);

    // The following four methods require a machine.
    MachineReply apply(std::string_view command, std::uint64_t index, WallTime clock);
    MachineAnswer query(std::string_view question) const;
    // Takes a piece of a restore. The last piece replaces the instance, unless it is rejected.
    MachineReply restore(const MachinePiece& piece);
    void announce(NodeId node, std::uint32_t version) { head_.versions.announce(node, version); }
    // Call it after each announcement, and with each new configuration.
    void follow(const StoredConfiguration& stored);

    // Returns a function that adds the changes since the last call to a flush. That function may
    // run on another thread, and calls save() unless the job of begin_save() has done so.
    std::function<void(KvTable&)> freeze();
    // Returns true from a freeze() that needs a save until end_save().
    bool saving() const { return save_ != nullptr; }
    // Returns the job that calls save(), or an empty function if no save is needed.
    std::function<void()> begin_save() const;
    // Call it after either function has returned.
    void end_save();

    std::uint64_t unflushed_bytes() const { return journal_.added_bytes + restore_.added_bytes; }
    MachineCounts counts() const;

private:
    // The numbered records of one kind, and their changes since the last flush.
    struct Records {
        MachineRecord kind;
        std::uint64_t stored = 0;  // This many records exist when the last flush is written.
        std::uint64_t kept = 0;    // This many of those records are still valid.
        Chunks added = {};         // These chunks follow the valid records.
        std::uint64_t added_bytes = 0;
        std::uint64_t bytes = 0;  // The size of the valid and the added chunks.

        void loaded(std::string_view content);
        void clear();
        // Returns the changes, which then count as stored.
        Records take();
        void write_to(KvTable& table);
    };
    struct Save;

    void add_to_journal(const MachineCommand& command);
    void drop_restore();
    void expect_supported_version() const;

    const MachineType* type_ = nullptr;
    std::shared_ptr<Machine> instance_;  // The job that saves it shares it.
    MachineHead head_;
    Records image_{MachineRecord::image};
    Records journal_{MachineRecord::journal};
    Records restore_{MachineRecord::restore};
    Chunks restored_;  // All pieces of the restore under way, including the stored ones.
    bool save_due_ = false;
    std::shared_ptr<Save> save_;
    std::uint64_t saves_ = 0;  // Since the state was opened or installed.
};

}  // namespace raftbus
