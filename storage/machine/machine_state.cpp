// SPDX-License-Identifier: MPL-2.0
#include "storage/machine/machine_state.hpp"

#include <bit>

#include "base/crc32c.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/table.hpp"
#include "storage/machine/machine.hpp"
#include "storage/machine/machine_host.hpp"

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

std::string new_reply_text(const MachineType& type, std::uint64_t index) {
    return "the machine \"" + type.name + "\" gives entry " + std::to_string(index) +
           " another reply than it gave the first time";
}

std::string new_state_text(const MachineType& type) {
    return "the machine \"" + type.name +
           "\" loads another state than it has saved: hash() differs after load()";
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
    const MachineLoadOptions options{
        .info = head_.image,
        .on_new_state = [this] { on_new_state(); },
        .on_new_reply = [this](std::uint64_t index) { on_new_reply(index); }};
    instance_ = head_.commands == 0
                    ? make_machine(*type_)
                    : load_machine(*type_, std::move(image), std::move(journal), options);
}

// ---- commands and queries

MachineReply MachineState::apply(std::string_view command, std::uint64_t index, WallTime clock,
                                 WallTime wall_time) {
    if (wall_time) head_.wall_offset = Duration(wall_time.value - clock.value);
    return execute({index, clock, head_.versions.in_force(), command, wall_time});
}

// The command arrives with the cluster's time.
MachineReply MachineState::execute(MachineCommand command) {
    CHECK(!saving(), "applying pauses while the machine is saved");
    const WallTime clock = command.time;
    command.time = WallTime(clock.value + head_.time_offset.count());
    hash_if_due(clock);
    MachineReply reply = apply_to_machine(*type_, *instance_, command);
    const std::uint32_t checksum = reply.checksum();
    check_reply(command.index, checksum);
    if (!save_due_) add_to_journal({command, checksum, /*initial=*/head_.commands == 0});
    executed(command.index, clock);
    events_ += reply.events.size();
    effects_ = command.wakes || !reply.events.empty() ? checksum : 0;
    return reply;
}

void MachineState::executed(std::uint64_t index, WallTime clock) {
    ++head_.commands;
    head_.last_index = index;
    head_.last_time = clock;
    knows_wake_time_ = false;
}

void MachineState::check_reply(std::uint64_t index, std::uint32_t checksum) {
    constexpr std::size_t kRecentRepliesMax = 128 << 10;
    if (type_->host != nullptr && type_->host->replied(index, checksum) != checksum)
        on_new_reply(index);
    replies_.emplace_back(LogIndex(index), checksum);
    if (replies_.size() > kRecentRepliesMax) replies_.pop_front();
}

void MachineState::on_new_reply(std::uint64_t index) {
    if (type_->host == nullptr || !type_->host->accepts_new_reply(index))
        throw MachineFailed(
            new_reply_text(*type_, index) + ", so this node would change acknowledged results",
            "start the earlier program, or one that makes its changes only from a new "
            "entry.version on. If the new replies are right, or apply() is not deterministic, "
            "start the node once with --accept-new-replies");
    has_new_replies_ = true;
}

void MachineState::on_new_state() {
    if (type_->host == nullptr || !type_->host->accepts_new_state())
        throw MachineFailed(
            new_state_text(*type_),
            "correct load(), or raise the machine's version if hash() has changed. To continue "
            "with the loaded state, start the node once with --accept-new-replies");
    has_new_replies_ = true;
}

void MachineState::add_to_journal(const JournalRecord& record) {
    if (journal_.added.empty() || journal_.added.back().size() >= type_->chunk_bytes)
        journal_.added.emplace_back();
    std::string& chunk = journal_.added.back();
    const std::uint64_t before = chunk.size();
    record.append_to(chunk);
    journal_.added_bytes += chunk.size() - before;
    journal_.bytes += chunk.size() - before;
    if (!defers_saves_ && journal_.bytes >= image_.bytes) save_soon();
}

MachineAnswer MachineState::query(std::string_view question) const try {
    const HostedCall call(*type_, MachineMethod::query, head_.last_index);
    Machine::Reply reply = instance_->query(question);
    if (reply.value.size() > type_->reply_bytes_max)
        return {.bytes = reply.value.size(), .bytes_max = type_->reply_bytes_max};
    return {SharedBytes::own(std::move(reply.value)), reply.rejected};
} catch (...) {
    constexpr std::size_t kKeptBytes = 1'000;
    return {.value = SharedBytes::own(current_exception_text().substr(0, kKeptBytes)),
            .threw = true};
}

// ---- timers

std::optional<WallTime> MachineState::wake_time() {
    if (!std::exchange(knows_wake_time_, true)) {
        wake_time_ = wake_time_of(*type_, *instance_, head_.last_index);
        if (wake_time_)
            wake_time_->value =
                std::max<std::int64_t>(wake_time_->value - head_.time_offset.count(), 1);
    }
    return wake_time_;
}

// A program may have a timer that the version in force lacks, so its peers may not call wake() at
// this entry. The nodes therefore compare only the events. Older releases also compare the call
// itself; among those, a newer program omits a call that has changed nothing.
MachineReply MachineState::wake(std::uint64_t index, WallTime clock, bool peers_count_calls) {
    woken_for_ = wake_time().value();
    woken_at_ = clock;
    ++wakes_;
    const bool may_be_new = peers_count_calls && head_.versions.in_force() < type_->version;
    const std::uint32_t before = may_be_new ? checksum_of_small_state() : 0;
    // A tick has no proposer, so the wall clock of the last one is extrapolated.
    const WallTime wall_time(clock.value + head_.wall_offset.count());
    MachineReply reply =
        execute({index, clock, head_.versions.in_force(), {}, wall_time, /*wakes=*/true});
    if (!reply.events.empty()) return reply;
    if (!peers_count_calls ||
        (may_be_new && wake_time() == woken_for_ && checksum_of_small_state() == before)) {
        effects_ = 0;
        replies_.pop_back();
    }
    return reply;
}

// Returns 0 if the last image is too large to save the machine at each tick.
std::uint32_t MachineState::checksum_of_small_state() const {
    constexpr std::uint64_t kSmallImageBytes = 4 << 20;
    if (image_.bytes > kSmallImageBytes) return 0;
    std::uint32_t checksum = 0;
    for (const std::string& chunk : save_machine(*type_, *instance_, head_.last_index))
        checksum = crc32c(chunk, checksum);
    return checksum;
}

// Without the pause, a wake() that leaves its time unchanged would fill the log with ticks.
std::optional<WallTime> MachineState::tick_time() {
    constexpr Duration kPause = std::chrono::milliseconds(500);
    const std::optional<WallTime> time = wake_time();
    return time == woken_for_ ? WallTime(woken_at_.value + kPause.count()) : time;
}

// ---- hashes

// A hash of 200 MB/s takes at most 1% of the time. Each period consists of whole shorter ones, so
// nodes whose images differ in size still have common states.
Duration MachineState::hash_period() const {
    constexpr std::uint64_t kBytesPerSecond = 2 << 20;
    return std::chrono::seconds(std::bit_ceil(1 + image_.bytes / kBytesPerSecond));
}

// A program whose version is not in force yet may have another hash function than its peers.
void MachineState::hash_if_due(WallTime clock) {
    if (!may_hash_ || hashed_index_ == head_.last_index) return;
    const std::int64_t period = hash_period().count();
    if (clock.value / period == head_.last_time.value / period ||
        head_.versions.in_force() != type_->version)
        return;
    may_hash_ = false;
    hashed_index_ = head_.last_index;
    if (const std::uint64_t hash = hash_of(*type_, *instance_, hashed_index_))
        hashed_ = MachineHashed{LogIndex(hashed_index_), hash};
}

// ---- restores

void MachineState::drop_restore() {
    restore_.clear();
    restored_.clear();
}

MachineReply MachineState::restore(const MachinePiece& piece, std::uint64_t index, WallTime clock,
                                   bool checks_replies) {
    CHECK(!saving(), "applying pauses while the machine is saved");
    MachineReply reply = take_piece(piece, checks_replies);
    check_reply(index, reply.checksum());
    if (!piece.image_bytes || reply.rejected) return reply;
    // A machine must never see its time decrease.
    const Duration ahead(static_cast<std::int64_t>(piece.time_us) - clock.value);
    head_.time_offset = std::max(ahead, Duration());
    executed(index, clock);
    return reply;
}

MachineReply MachineState::take_piece(const MachinePiece& piece, bool checks_replies) {
    if (piece.offset == 0) drop_restore();
    if (piece.offset != restore_.bytes) return {"another restore has begun meanwhile", true};
    const std::uint64_t bytes = restore_.bytes + piece.bytes.size();
    // A journal is not much larger than the largest image.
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
    // The outcome is replicated, so it must not depend on the options of a node.
    const auto refuse = [&](std::uint64_t index) {
        if (checks_replies) throw MachineFailed(new_reply_text(*type_, index));
    };
    const MachineLoadOptions options{
        .info = ImageInfo::decode(piece.image_info),
        .on_new_state = [this] { throw MachineFailed(new_state_text(*type_)); },
        .on_new_reply = refuse};
    if (!options.info && !piece.image_info.empty()) return {"field 'image_info' is damaged", true};
    try {
        instance_ = load_machine(*type_, std::move(image), std::move(journal), options);
    } catch (const MachineFailed& failed) {
        return {failed.cause, true};
    }
    save_soon();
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
    std::uint64_t index = 0;  // The last executed entry.
    ImageInfo info;
    std::uint64_t chunks = 0, bytes = 0;

    void run() {
        if (!instance) return;
        image.added = save_machine(type, *std::exchange(instance, nullptr), index, info);
        chunks = image.added.size();
        for (const std::string& chunk : image.added) bytes += chunk.size();
    }
};

// A journal that is already on disk may be replaced at once, but one in memory only when it is
// large, because each save causes a flush. A slow save lengthens the permitted replay.
bool MachineState::wants_save() const {
    constexpr std::uint64_t kLargeJournalBytes = 32 << 20;
    constexpr int kReplayPerSave = 5;
    if (has_new_replies_) return true;
    // Without its record, the image depends on the locale of the next start.
    if (image_.bytes > 0 && !head_.image) return true;
    if (head_.replay_time >= std::max(type_->replay_time_max, kReplayPerSave * head_.last_save))
        return true;
    const std::uint64_t stored = journal_.bytes - journal_.added_bytes;
    return (stored > 0 && stored >= image_.bytes) ||
           journal_.bytes >= std::max(image_.bytes, kLargeJournalBytes);
}

void MachineState::save_soon() {
    save_due_ = true;
    journal_.clear();
}

// A version that is not in force yet saves the older format, which may lack a part of its hash.
ImageInfo MachineState::describe_image() const {
    ImageInfo info{.version = type_->version};
    if (head_.versions.in_force() == type_->version)
        info.hash = hash_of(*type_, *instance_, head_.last_index);
    return info;
}

std::function<void(KvTable&)> MachineState::freeze() {
    if (!exists()) return [](KvTable&) {};
    CHECK(!saving(), "one flush at a time");
    if (std::exchange(save_due_, false)) {
        head_.image = describe_image();
        save_ = std::make_shared<Save>(
            Save{*type_, instance_, {image_.kind, image_.stored}, head_.last_index, *head_.image});
        head_.replay_time = {};
        has_new_replies_ = false;
    }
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
    return {.version = head_.versions.in_force(),
            .commands = head_.commands,
            .image_bytes = image_.bytes,
            .journal_bytes = journal_.bytes,
            .saves = saves_,
            .wakes = wakes_,
            .events = events_,
            .replay_time = head_.replay_time,
            .last_save = head_.last_save,
            .saving = saving()};
}

}  // namespace raftbus
