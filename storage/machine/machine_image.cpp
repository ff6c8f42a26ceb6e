// SPDX-License-Identifier: MPL-2.0
#include "storage/machine/machine_image.hpp"

#include <algorithm>
#include <locale>

#include "base/crc32c.hpp"
#include "messages/protocol/protocol.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/machine/machine.hpp"
#include "storage/machine/machine_host.hpp"

namespace raftbus {
namespace {

// Call it while an exception of the user's code is being handled.
[[noreturn]] void throw_machine_failed(const MachineType& type, const std::string& where) {
    constexpr std::size_t kShownBytes = 1'000;
    throw MachineFailed("the machine \"" + type.name + "\" threw an exception in " + where + ": " +
                        client::printable(current_exception_text(), kShownBytes));
}

// Collects the events of one call, within the limits that Entry::publish() states.
class EventCollector final : public Machine::Publisher {
public:
    bool publish(std::string_view topic, std::string_view value) override {
        constexpr std::size_t kTopicBytesMax = 1'024, kEventsMax = 4'096, kBytesMax = 1 << 20;
        const std::size_t bytes = bytes_ + topic.size() + value.size();
        if (topic.size() > kTopicBytesMax || events_.size() == kEventsMax || bytes > kBytesMax)
            return false;
        bytes_ = bytes;
        events_.push_back({std::string(topic), std::string(value)});
        return true;
    }
    std::vector<MachineEvent> take() { return std::move(events_); }

private:
    std::vector<MachineEvent> events_;
    std::size_t bytes_ = 0;
};

std::chrono::system_clock::time_point time_point_of(WallTime time) {
    return std::chrono::system_clock::time_point(Duration(time.value));
}

class ImagePunctuation final : public std::numpunct<char> {
public:
    explicit ImagePunctuation(ImageInfo::Punctuation signs) : signs_(std::move(signs)) {}

private:
    char do_decimal_point() const override { return signs_.decimal_point; }
    char do_thousands_sep() const override { return signs_.thousands_separator; }
    std::string do_grouping() const override { return signs_.grouping; }

    const ImageInfo::Punctuation signs_;
};

std::locale locale_of_image(const ImageInfo& info) {
    if (!info.punctuation) return std::locale::classic();
    return {std::locale(), new ImagePunctuation(*info.punctuation)};  // A locale owns its facets.
}

// Returns false if the hash shows that the loaded state is not the saved one.
bool load_image(const MachineType& type, Machine& machine, Chunks image,
                const std::optional<ImageInfo>& info) {
    ChunkReader reader(std::move(image));
    std::istream in(&reader);
    if (info) in.imbue(locale_of_image(*info));
    try {
        const HostedCall call(type, MachineMethod::load, 0);
        machine.load(in);
        return !info || info->hash == 0 || info->version != type.version ||
               machine.hash() == info->hash;
    } catch (const std::bad_alloc&) {
        throw;  // Other nodes may have enough memory, so this failure must not become an outcome.
    } catch (...) {
        throw_machine_failed(type, "load()");
    }
}

}  // namespace

std::uint32_t MachineReply::checksum() const {
    std::uint32_t sum = crc32c(value, rejected ? 1 : 2);
    for (const MachineEvent& event : events) {
        std::string head;
        append_sized(head, event.topic);
        append_varint(head, event.value.size());
        sum = crc32c(event.value, crc32c(head, sum));
    }
    return std::max(sum, 1U);
}

std::unique_ptr<Machine> make_machine(const MachineType& type) try {
    std::unique_ptr<Machine> machine = type.make();
    if (!machine) throw std::invalid_argument("the function that makes it has returned null");
    return machine;
} catch (...) {
    throw_machine_failed(type, "its constructor");
}

MachineReply apply_to_machine(const MachineType& type, Machine& machine,
                              const MachineCommand& command) try {
    EventCollector events;
    const Machine::Entry entry{command.index, time_point_of(command.time), command.version,
                               time_point_of(command.wall_time ? command.wall_time : command.time),
                               &events};
    const HostedCall call(type, command.wakes ? MachineMethod::wake : MachineMethod::apply,
                          command.index);
    if (command.wakes) {
        machine.wake(entry);
        return {.events = events.take()};
    }
    Machine::Reply reply = machine.apply(command.bytes, entry);
    return {std::move(reply.value), reply.rejected, events.take()};
} catch (...) {
    throw_machine_failed(type, (command.wakes ? "wake() at entry " : "apply() at entry ") +
                                   std::to_string(command.index));
}

// The result is rounded up, so that wake() never sees a time before the one that was asked for.
std::optional<WallTime> wake_time_of(const MachineType& type, const Machine& machine,
                                     std::uint64_t index) try {
    const HostedCall call(type, MachineMethod::wake_time, index);
    const auto time = machine.wake_time();
    if (!time) return std::nullopt;
    const auto exact = time->time_since_epoch();
    const auto whole = std::chrono::duration_cast<Duration>(exact);
    return WallTime(std::max<std::int64_t>(whole.count() + (whole < exact ? 1 : 0), 1));
} catch (...) {
    throw_machine_failed(type, "wake_time() after entry " + std::to_string(index));
}

std::uint64_t hash_of(const MachineType& type, const Machine& machine, std::uint64_t index) try {
    const HostedCall call(type, MachineMethod::hash, index);
    return machine.hash();
} catch (...) {
    throw_machine_failed(type, "hash() after entry " + std::to_string(index));
}

Chunks save_machine(const MachineType& type, const Machine& machine, std::uint64_t index,
                    const ImageInfo& info) {
    ChunkWriter writer(type.chunk_bytes, type.saved_bytes_max);
    std::ostream out(&writer);
    out.imbue(locale_of_image(info));
    try {
        const HostedCall call(type, MachineMethod::save, index);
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

std::unique_ptr<Machine> load_machine(const MachineType& type, Chunks image, Chunks journal,
                                      const MachineLoadOptions& options) {
    std::unique_ptr<Machine> machine = make_machine(type);
    bool begun = false;
    const auto begin = [&](bool initial) {
        if (std::exchange(begun, true) || initial) return;
        const bool same = load_image(type, *machine, std::exchange(image, {}), options.info);
        if (!same && options.on_new_state) options.on_new_state();
    };
    const auto replay = [&](const JournalRecord& record) {
        begin(record.initial);
        const MachineReply reply = apply_to_machine(type, *machine, record.command);
        if (options.on_new_reply && record.checksum != 0 && record.checksum != reply.checksum())
            options.on_new_reply(record.command.index);
    };
    JournalReader reader;
    for (; !journal.empty(); journal.pop_front()) reader.read(journal.front(), replay);
    begin(/*initial=*/false);
    if (!reader.complete())
        throw MachineFailed("the journal of the machine \"" + type.name + "\" ends in a command");
    return machine;
}

}  // namespace raftbus
