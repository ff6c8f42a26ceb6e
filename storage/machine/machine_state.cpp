// SPDX-License-Identifier: MPL-2.0
#include "storage/machine/machine_state.hpp"

#include "storage/disk/disk.hpp"
#include "storage/kv/table.hpp"
#include "storage/machine/machine.hpp"

namespace raftbus {
namespace {

// Removes the first `bytes` of the chunks, which must have that many, and returns them.
Chunks take_front(Chunks& chunks, std::uint64_t bytes) {
    Chunks front;
    for (; bytes > 0 && chunks.front().size() <= bytes; chunks.pop_front()) {
        bytes -= chunks.front().size();
        front.push_back(std::move(chunks.front()));
    }
    if (bytes == 0) return front;
    front.push_back(chunks.front().substr(0, bytes));
    chunks.front().erase(0, bytes);
    return front;
}

}  // namespace

// ---- stored records

void MachineState::Records::loaded(std::string_view content) {
    kept = ++stored;
    bytes += content.size();
}

void MachineState::Records::clear() {
    kept = added_bytes = bytes = 0;
    added.clear();
}

MachineState::Records MachineState::Records::take() {
    Records changes{kind, stored, kept, std::exchange(added, {})};
    stored = kept += changes.added.size();
    added_bytes = 0;
    return changes;
}

void MachineState::Records::write_to(KvTable& table) {
    std::uint64_t number = kept;
    for (std::string& chunk : added)
        table.note(machine_record_name(kind, number++), std::move(chunk));
    for (; number < stored; ++number) table.note(machine_record_name(kind, number), std::nullopt);
}

void MachineState::load(const std::function<void(char space, const UseNote& use)>& each_note) {
    if (!exists()) return;
    Chunks image, journal;
    each_note(kMachineSpace, [&](std::string_view name, std::string_view content) {
        const auto add = [&](Records& records, Chunks& chunks) {
            if (name != machine_record_name(records.kind, records.stored)) return false;
            records.loaded(content);
            chunks.emplace_back(content);
            return true;
        };
        const bool is_head = name == machine_record_name(MachineRecord::head);
        if (is_head ? !head_.read(content)
                    : !add(image_, image) && !add(journal_, journal) && !add(restore_, restored_))
            throw StateDamaged("the state is damaged: a record of its machine cannot be read");
    });
    expect_supported_version();
    instance_ = head_.commands == 0 ? make_machine(*type_)
                                    : load_machine(*type_, std::move(image), std::move(journal));
}

// ---- commands and queries

MachineReply MachineState::apply(std::string_view command, std::uint64_t index, WallTime clock) {
    CHECK(!saving(), "applying pauses while the machine is saved");
    const MachineCommand entry{index, clock, head_.versions.in_force(), command};
    MachineReply reply = apply_to_machine(*type_, *instance_, entry);
    ++head_.commands;
    if (!save_due_) add_to_journal(entry);
    return reply;
}

void MachineState::add_to_journal(const MachineCommand& command) {
    if (journal_.added.empty() || journal_.added.back().size() >= type_->chunk_bytes)
        journal_.added.emplace_back();
    std::string& chunk = journal_.added.back();
    const std::uint64_t before = chunk.size();
    append_to_journal(chunk, command);
    journal_.added_bytes += chunk.size() - before;
    journal_.bytes += chunk.size() - before;
    save_due_ = journal_.bytes >= image_.bytes;
    if (save_due_) journal_.clear();
}

MachineAnswer MachineState::query(std::string_view question) const try {
    Machine::Reply reply = instance_->query(question);
    if (reply.value.size() > type_->reply_bytes_max)
        return {.bytes = reply.value.size(), .bytes_max = type_->reply_bytes_max};
    return {SharedBytes::own(std::move(reply.value)), reply.rejected};
} catch (...) {
    constexpr std::size_t kKeptBytes = 1'000;
    return {.value = SharedBytes::own(current_exception_text().substr(0, kKeptBytes)),
            .threw = true};
}

void MachineState::drop_restore() {
    restore_.clear();
    restored_.clear();
}

MachineReply MachineState::restore(const MachinePiece& piece) {
    CHECK(!saving(), "applying pauses while the machine is saved");
    if (piece.offset == 0) drop_restore();
    if (piece.offset != restore_.bytes) return {"another restore has begun meanwhile", true};
    const std::uint64_t bytes = restore_.bytes + piece.bytes.size();
    // A journal is smaller than its image.
    if (bytes > 2 * type_->saved_bytes_max || piece.image_bytes > bytes) {
        drop_restore();
        return {"the pieces exceed the size of a saved machine, or lack a part of it", true};
    }
    restored_.emplace_back(piece.bytes);
    if (!piece.image_bytes) {
        restore_.added.emplace_back(piece.bytes);
        restore_.added_bytes += piece.bytes.size();
        restore_.bytes = bytes;
        return {};
    }
    Chunks image = take_front(restored_, *piece.image_bytes);
    Chunks journal = std::exchange(restored_, {});
    drop_restore();
    try {
        instance_ = load_machine(*type_, std::move(image), std::move(journal));
    } catch (const MachineFailed& failed) {
        return {failed.cause, true};
    }
    ++head_.commands;
    save_due_ = true;
    journal_.clear();
    return {};
}

// ---- versions

void MachineState::follow(const StoredConfiguration& stored) {
    if (!exists()) return;
    if (const auto configuration = decode_configuration(stored.body.view()))
        head_.versions.follow(*configuration);
    expect_supported_version();
}

void MachineState::expect_supported_version() const {
    if (head_.versions.in_force() <= type_->version) return;
    throw MachineFailed("the cluster uses version " + std::to_string(head_.versions.in_force()) +
                        " of the machine \"" + type_->name + "\", but this program has version " +
                        std::to_string(type_->version));
}

// ---- flushes

// One call of save(). The state reads `chunks` and `bytes` after the job, and the flush takes
// `image`, so the two never touch the same member.
struct MachineState::Save {
    const MachineType& type;
    std::shared_ptr<const Machine> instance;  // It is null once the machine is saved.
    Records image;
    std::uint64_t chunks = 0, bytes = 0;

    void run() {
        if (!instance) return;
        image.added = save_machine(type, *std::exchange(instance, nullptr));
        chunks = image.added.size();
        for (const std::string& chunk : image.added) bytes += chunk.size();
    }
};

std::function<void(KvTable&)> MachineState::freeze() {
    if (!exists()) return [](KvTable&) {};
    CHECK(!saving(), "one flush at a time");
    if (std::exchange(save_due_, false))
        save_ = std::make_shared<Save>(Save{*type_, instance_, {image_.kind, image_.stored}});
    return [head = head_.encode(), save = save_, journal = journal_.take(),
            restore = restore_.take()](KvTable& table) mutable {
        table.note(machine_record_name(MachineRecord::head), std::move(head));
        journal.write_to(table);
        restore.write_to(table);
        if (!save) return;
        save->run();
        save->image.write_to(table);
    };
}

std::function<void()> MachineState::begin_save() const {
    if (!saving()) return {};
    return [save = save_] { save->run(); };
}

void MachineState::end_save() {
    if (!saving()) return;
    image_.stored = image_.kept = save_->chunks;
    image_.bytes = save_->bytes;
    ++saves_;
    save_.reset();
}

MachineCounts MachineState::counts() const {
    if (!exists()) return {};
    return {head_.versions.in_force(), head_.commands, image_.bytes, journal_.bytes, saves_};
}

}  // namespace raftbus
