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
#include "storage/machine/image_info.hpp"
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

struct MachineLoadOptions {
    std::optional<ImageInfo> info = ImageInfo();  // It is unset for an image of an older release.
    // It runs if the version that has saved the image loads a state with another hash.
    std::function<void()> on_new_state = {};
    // It receives the index of each command that gets another reply than the first time.
    std::function<void(std::uint64_t)> on_new_reply = {};
};

// All these functions throw MachineFailed if the user's code throws or exceeds a limit.
std::unique_ptr<Machine> make_machine(const MachineType& type);
MachineReply apply_to_machine(const MachineType& type, Machine& machine,
                              const MachineCommand& command);
// `index` is the last executed entry, for messages. The image gets the punctuation of `info`.
Chunks save_machine(const MachineType& type, const Machine& machine, std::uint64_t index = 0,
                    const ImageInfo& info = {});
std::optional<WallTime> wake_time_of(const MachineType& type, const Machine& machine,
                                     std::uint64_t index = 0);
std::uint64_t hash_of(const MachineType& type, const Machine& machine, std::uint64_t index = 0);
// Loads the image into a new machine, and applies the journal's commands.
std::unique_ptr<Machine> load_machine(const MachineType& type, Chunks image, Chunks journal = {},
                                      const MachineLoadOptions& options = {});

}  // namespace raftbus
