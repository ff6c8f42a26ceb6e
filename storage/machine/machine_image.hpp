// SPDX-License-Identifier: MPL-2.0
// machine_image: turns a user's machine into bytes, and an image and a journal into a machine.
//
// Owns: the form of the journal, and the messages that report exceptions of the user's code.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/machine/chunks.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus {

struct MachineCommand {
    std::uint64_t index = 0;
    WallTime time;
    std::uint32_t version = 1;
    std::string_view bytes;
};

struct MachineReply {
    std::string value;
    bool rejected = false;

    bool operator==(const MachineReply&) const = default;
};

// All these functions throw MachineFailed if the user's code throws or exceeds a limit.
std::unique_ptr<Machine> make_machine(const MachineType& type);
MachineReply apply_to_machine(const MachineType& type, Machine& machine,
                              const MachineCommand& command);
Chunks save_machine(const MachineType& type, const Machine& machine);
// Loads the image into a new machine, and applies the journal's commands.
std::unique_ptr<Machine> load_machine(const MachineType& type, Chunks image, Chunks journal = {});

void append_to_journal(std::string& journal, const MachineCommand& command);

}  // namespace raftbus
