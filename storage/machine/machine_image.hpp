// SPDX-License-Identifier: MPL-2.0
// machine_image: turns a user's machine into bytes, and an image and a journal into a machine.
//
// Owns: the calls of the user's code, and the messages that report its exceptions.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/machine/chunks.hpp"
#include "storage/machine/machine_journal.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus {

struct MachineEvent {
    static constexpr std::string_view kKeyPrefix = "machine/";  // The topic follows it.

    std::string topic;
    std::string value;

    bool operator==(const MachineEvent&) const = default;
};

struct MachineReply {
    std::string value;
    bool rejected = false;
    std::vector<MachineEvent> events = {};

    // The checksum covers all three members, and is never 0.
    std::uint32_t checksum() const;
    bool operator==(const MachineReply&) const = default;
};

// All these functions throw MachineFailed if the user's code throws or exceeds a limit.
std::unique_ptr<Machine> make_machine(const MachineType& type);
MachineReply apply_to_machine(const MachineType& type, Machine& machine,
                              const MachineCommand& command);
// `index` is the last executed entry, for messages.
Chunks save_machine(const MachineType& type, const Machine& machine, std::uint64_t index = 0);
std::optional<WallTime> wake_time_of(const MachineType& type, const Machine& machine,
                                     std::uint64_t index = 0);
std::uint64_t hash_of(const MachineType& type, const Machine& machine, std::uint64_t index = 0);
// Loads the image into a new machine, and applies the journal's commands. Calls `on_new_reply`,
// unless it is empty, with the index of each command that gets another reply than the first time.
std::unique_ptr<Machine> load_machine(const MachineType& type, Chunks image, Chunks journal = {},
                                      const std::function<void(std::uint64_t)>& on_new_reply = {});

}  // namespace raftbus
