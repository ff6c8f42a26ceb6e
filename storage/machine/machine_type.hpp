// SPDX-License-Identifier: MPL-2.0
// machine_type: the kind of user's machine that a program replicates, and how such a machine fails.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>

#include "base/types.hpp"

namespace raftbus {

class Machine;
class MachineHost;

struct FakeSystem {
    Duration time;  // All clocks show this time.
    int process_id = 0;
};

struct MachineType {
    std::string name;
    std::uint32_t version = 1;  // The newest version that this program supports.
    std::function<std::unique_ptr<Machine>()> make;

    std::uint64_t reply_bytes_max = 1 << 20;  // All nodes must have the same limit.
    std::uint64_t saved_bytes_max = 16ULL << 30;
    std::uint64_t chunk_bytes = 1 << 20;  // The size of one stored record.

    std::string program = "raftbus";  // The word with which the user runs the program.
    // Runs `call` while the C library returns the fake values to this thread. The simulator uses
    // this function, which may be empty.
    std::function<void(const FakeSystem&, const std::function<void()>& call)> with_system = {};

    // A node saves once the unsaved commands have taken this long, unless saving is slow too.
    Duration replay_time_max = std::chrono::seconds(5);
    MachineHost* host = nullptr;  // It is null outside a real node.
};

// The user's code has failed, or is too old for the state. The node must stop: the entries remain
// in its log, and a corrected program applies them.
class MachineFailed : public std::runtime_error {
public:
    explicit MachineFailed(
        const std::string& why,
        const std::string& remedy = "restart the node with a corrected or newer program")
        : std::runtime_error(why + ". No data is lost: " + remedy + " (docs/reference/machine.md)"),
          cause(why) {}

    std::string cause;  // The message without the advice.
};

// Returns the message of the exception that is being handled.
inline std::string current_exception_text() {
    try {
        throw;
    } catch (const std::exception& error) {
        return error.what();
    } catch (...) {
        return "an exception that is not a std::exception";
    }
}

}  // namespace raftbus
