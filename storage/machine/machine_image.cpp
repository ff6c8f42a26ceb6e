// SPDX-License-Identifier: MPL-2.0
#include "storage/machine/machine_image.hpp"

#include "messages/protocol/protocol.hpp"
#include "storage/kv/numbers.hpp"
#include "storage/machine/machine.hpp"

namespace raftbus {
namespace {

// Call it while an exception of the user's code is being handled.
[[noreturn]] void throw_machine_failed(const MachineType& type, const std::string& where) {
    constexpr std::size_t kShownBytes = 1'000;
    throw MachineFailed("the machine \"" + type.name + "\" threw an exception in " + where + ": " +
                        client::printable(current_exception_text(), kShownBytes));
}

void replay_journal(const MachineType& type, Machine& machine, Chunks journal) {
    std::string rest;
    for (; !journal.empty(); journal.pop_front()) {
        rest += journal.front();
        VarintReader in(rest);
        std::size_t incomplete = rest.size();
        while (!in.done()) {
            const MachineCommand command{in.number(),
                                         WallTime(static_cast<std::int64_t>(in.number())),
                                         static_cast<std::uint32_t>(in.number()), in.sized()};
            if (!in.ok()) break;
            apply_to_machine(type, machine, command);
            incomplete = in.left();
        }
        rest.erase(0, rest.size() - incomplete);
    }
    if (!rest.empty())
        throw MachineFailed("the journal of the machine \"" + type.name + "\" ends in a command");
}

}  // namespace

std::unique_ptr<Machine> make_machine(const MachineType& type) try {
    std::unique_ptr<Machine> machine = type.make();
    if (!machine) throw std::invalid_argument("the function that makes it has returned null");
    return machine;
} catch (...) {
    throw_machine_failed(type, "its constructor");
}

MachineReply apply_to_machine(const MachineType& type, Machine& machine,
                              const MachineCommand& command) try {
    const std::chrono::system_clock::time_point time{Duration(command.time.value)};
    Machine::Reply reply = machine.apply(command.bytes, {command.index, time, command.version});
    return {std::move(reply.value), reply.rejected};
} catch (...) {
    throw_machine_failed(type, "apply() at entry " + std::to_string(command.index));
}

Chunks save_machine(const MachineType& type, const Machine& machine) {
    ChunkWriter writer(type.chunk_bytes, type.saved_bytes_max);
    std::ostream out(&writer);
    try {
        machine.save(out);
    } catch (...) {
        throw_machine_failed(type, "save()");
    }
    if (writer.bytes() > type.saved_bytes_max)
        throw MachineFailed("save() of the machine \"" + type.name +
                            "\" wrote more than the limit of " +
                            std::to_string(type.saved_bytes_max) + " bytes");
    // A stream ignores all output after a failure, so the image would be incomplete.
    if (out.fail())
        throw MachineFailed("save() of the machine \"" + type.name +
                            "\" left its stream in a failed state, or ran out of memory");
    return writer.finish();
}

std::unique_ptr<Machine> load_machine(const MachineType& type, Chunks image, Chunks journal) {
    std::unique_ptr<Machine> machine = make_machine(type);
    ChunkReader reader(std::move(image));
    std::istream in(&reader);
    try {
        machine->load(in);
    } catch (const std::bad_alloc&) {
        throw;  // Other nodes may have enough memory, so this failure must not become an outcome.
    } catch (...) {
        throw_machine_failed(type, "load()");
    }
    replay_journal(type, *machine, std::move(journal));
    return machine;
}

void append_to_journal(std::string& journal, const MachineCommand& command) {
    append_varint(journal, command.index);
    append_varint(journal, static_cast<std::uint64_t>(command.time.value));
    append_varint(journal, command.version);
    append_sized(journal, command.bytes);
}

}  // namespace raftbus
