// SPDX-License-Identifier: MPL-2.0
// The segments of a log as a node finds them at its start, one after the other, each of the
// smallest size. If the first byte is odd the checksums are made right first: nearly every change
// would be noticed by them, and nothing behind them would be tested.
#include <algorithm>
#include <map>

#include "base/check.hpp"
#include "storage/log/recovery.hpp"
#include "tests/fuzz/fuzz.hpp"
#include "tests/testing/log_scene.hpp"

namespace raftbus::fuzz {
namespace {

using testing::all_of;
using testing::LogScene;

constexpr std::size_t kSegmentBytes = kSegmentBytesMin;
constexpr std::size_t kNumberAt = 24;  // in the segment's header; the others are in a record's
constexpr std::size_t kLengthAt = 4;
constexpr std::size_t kKindAt = 8;
constexpr std::size_t kGroupStartAt = 12;

std::uint32_t number_at(std::string_view bytes, std::size_t at) {
    std::uint32_t number = 0;
    for (std::size_t i = 4; i-- > 0;)
        number = number << 8 | static_cast<std::uint8_t>(bytes[at + i]);
    return number;
}

void correct_checksums(std::string& segment, const SegmentId& id) {
    constexpr std::size_t crc_at = kSegmentHeaderBytes - 4;
    const std::uint32_t crc = crc32c(std::string_view(segment).substr(0, crc_at));
    for (int i = 0; i < 4; ++i) segment[crc_at + i] = static_cast<char>(crc >> (8 * i));
    for (std::size_t at = kSegmentHeaderBytes; at + kRecordHeaderBytes <= segment.size();) {
        const std::uint64_t length = number_at(segment, at + kLengthAt);
        if (segment[at + kKindAt] == 0 || at + record_bytes(length) > segment.size()) return;
        RecordParts record;
        record.kind = static_cast<RecordKind>(segment[at + kKindAt]);
        record.head = segment.substr(at, kRecordHeaderBytes + length);
        const std::uint64_t group_start = number_at(segment, at + kGroupStartAt);
        finish_record(record, id, at, std::min<std::uint64_t>(group_start, at));
        record.head += record.padding();
        segment.replace(at, record.head.size(), record.head);
        at += record.head.size();
    }
}

void put_segments(LogScene& scene, std::string_view bytes, bool corrected) {
    // The oldest segments of a log may have been dropped.
    std::uint64_t number = bytes.size() < kSegmentBytes ? 1 : number_at(bytes, kNumberAt);
    for (number = std::max<std::uint64_t>(number, 1); !bytes.empty(); ++number) {
        std::string segment(bytes.substr(0, kSegmentBytes));
        bytes.remove_prefix(segment.size());
        segment.resize(kSegmentBytes);
        if (corrected) correct_checksums(segment, scene.id(number));
        scene.disk.create_file(segment_name(number), kSegmentBytes);
        scene.disk.overwrite(segment_name(number), 0, segment);
    }
}

std::map<std::string, std::string> files_of(sim::SimDisk& disk) {
    std::map<std::string, std::string> files;
    for (const std::string& name : disk.list()) files[name] = disk.content(name);
    return files;
}

// False: it is refused.
bool opens(LogScene& scene) {
    const auto files = files_of(scene.disk);
    const bool sound = judge_log(scene.disk, scene.options).ok();
    CHECK(files_of(scene.disk) == files, "judge_log() never changes a file");
    const auto opened = scene.try_open();
    CHECK(opened.ok() == sound, "judge_log() reaches the same verdict");
    if (sound) return true;
    CHECK(!opened.error().message.empty(), "a refusal says why");
    CHECK(files_of(scene.disk) == files, "an error leaves the files unchanged");
    return false;
}

void check_log(std::string_view segments, bool corrected) {
    LogScene scene(kSegmentBytes);
    put_segments(scene, segments, corrected);
    if (!opens(scene)) return;
    ++accepted;
    const std::vector<Batch> found = all_of(*scene.log);
    const HardState hard_state = scene.log->recovered().hard_state;
    CHECK(contiguous(found, scene.log->first()));
    CHECK(scene.log->last().index >= scene.log->before_first().index,
          "no log ends before it begins");

    const Log& again = scene.crash_and_open();
    CHECK(all_of(*scene.log) == found, "all that was found was durable");
    CHECK(again.recovered().hard_state == hard_state, "all that was found was durable");
    CHECK(again.recovered().torn_bytes == 0, "what was cut off does not come back");

    const EntryId last = again.last();
    if (last.index.value >= kIndexEnd) return;  // no cluster gets there
    const Batch next =
        testing::make_batch(last.index.value + 1, std::max<std::uint64_t>(last.term.value, 1));
    scene.append({next});
    CHECK(all_of(scene.crash_and_open()).back() == next, "the log goes on");
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(log_recovery)(const std::uint8_t* data, std::size_t size) {
    if (size > 0)
        raftbus::fuzz::check_log(raftbus::fuzz::view_of(data + 1, size - 1), data[0] % 2 == 1);
    return 0;
}
