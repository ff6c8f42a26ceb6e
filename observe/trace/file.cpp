// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/file.hpp"

#include <algorithm>

#include "messages/crc32c.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/protocol/value_codec.hpp"
#include "toolkit/display.hpp"
#include "toolkit/failure.hpp"
#include "toolkit/files.hpp"
#include "toolkit/ids.hpp"
#include "toolkit/input/file_kind.hpp"

namespace raftbus::cli {
namespace {

constexpr std::string_view kTraceFormat = "raftbus-trace";
// observe/page/web/recording.js reads these files, too.
constexpr std::uint64_t kTraceVersion = 3;  // 1 has no recordings, 2 none of data actors
constexpr std::string_view kMarkKeysType = "MarkKeys";
constexpr std::size_t kRecordingPieceBytes = 256 << 10;

}  // namespace

TraceWriter::TraceWriter(std::string path) : path_(std::move(path)) {
    create_private_file(path_);
    Value::List actors;
    for (std::size_t i = 0; i < kActorCount; ++i) actors.emplace_back(to_string(ActorName(i)));
    file_.open(path_, std::ios::binary);
    file_ << pack(Value::Map{{"format", kTraceFormat},
                             {"version", kTraceVersion},
                             {"release", RAFTBUS_VERSION},
                             {"build", build_id()},
                             {"actors", actors}});
    flush();
}

// Released readers expect a fixed number of fields, so the keys precede their mark as an event.
void TraceWriter::add(TraceEvent event) {
    if (!event.keys.empty())
        file_ << encode_trace({.node = event.node,
                               .wall = event.wall,
                               .actor = event.actor,
                               .type = std::string(kMarkKeysType),
                               .text = std::exchange(event.keys, {})});
    file_ << encode_trace(event);
}

void TraceWriter::add_steps(Whose whose, std::string_view build, std::string_view steps) {
    Recording& recording = unwritten_[whose];
    recording.build = build;
    while (!steps.empty()) {
        const std::string_view fits =
            steps.substr(0, kRecordingPieceBytes - recording.steps.size());
        recording.steps += fits;
        steps.remove_prefix(fits.size());
        if (recording.steps.size() == kRecordingPieceBytes) write_piece(whose, recording);
    }
}

void TraceWriter::write_piece(Whose whose, Recording& recording) {
    const std::uint64_t crc = crc32c(recording.steps);
    file_ << pack(Value::Map{{"node", std::uint64_t{whose.node.value}},
                             {"part", name_of_part(whose.part)},
                             {"build", recording.build},
                             {"crc32c", crc},
                             {"steps", Blob{std::exchange(recording.steps, {})}}});
}

void TraceWriter::flush() {
    for (auto& [whose, recording] : std::exchange(unwritten_, {})) write_piece(whose, recording);
    if (!file_.flush())
        throw Failure(Exit::refused, with_reason("cannot write " + path_),
                      "the events written so far are readable");
}

TraceReader::TraceReader(const std::string& path) : file_(Input::of_file(path)) {
    const std::string_view bytes = next_value();
    const Result<Value> head = unpack(bytes);
    if (!head || (*head)["format"].text() != kTraceFormat)
        refuse_file_kind(file_, "a trace file", "create one with raftbus trace record -w FILE");
    if ((*head)["version"].number() > kTraceVersion)
        throw Failure(Exit::refused, path + " was written by a newer release",
                      "read it with that release");
    file_.skip(bytes.size());
}

// Empty if there is no whole one.
std::string_view TraceReader::next_value() {
    constexpr std::size_t kEventBytesMax = 1 << 20;
    MsgpackValue value;
    return MsgpackReader(file_.peek(kEventBytesMax)).read(value) ? value.raw : "";
}

// False if it is no piece.
bool TraceReader::take_piece(std::string_view bytes) {
    MsgpackValue value;
    if (!MsgpackReader(bytes).enter(value) || value.kind != MsgpackKind::map) return false;
    if (!recordings_) return true;
    const Result<Value> piece = unpack(bytes);
    if (!piece) return false;
    if ((*piece)["format"].text() == kTraceFormat)
        throw Failure(Exit::refused, file_.name() + " consists of several trace files",
                      "recordings cannot be joined; use each file on its own");
    Whose whose{NodeId(NodeId::rep((*piece)["node"].number()))};
    for (const recording::Part part : recording::kParts)
        if ((*piece)["part"].text() == name_of_part(part)) whose.part = part;
    Recording& recording = (*recordings_)[whose];
    recording.build = escaped((*piece)["build"].text());
    if (crc32c((*piece)["steps"].text()) != (*piece)["crc32c"].number()) recording.damaged = true;
    if (!recording.damaged) recording.steps += (*piece)["steps"].text();
    return true;
}

std::map<Whose, Recording> TraceReader::recordings() {
    recordings_.emplace();
    while (next()) continue;
    return *std::exchange(recordings_, std::nullopt);
}

std::optional<TraceEvent> TraceReader::next() {
    std::string keys;
    std::optional<TraceEvent> event = next_stored();
    for (; event && event->type == kMarkKeysType; event = next_stored()) keys = event->text;
    if (event) event->keys = std::move(keys);
    return event;
}

std::optional<TraceEvent> TraceReader::next_stored() {
    std::string_view bytes = next_value();
    for (; take_piece(bytes); bytes = next_value()) file_.skip(bytes.size());
    Result<TraceEvent> event = decode_trace(bytes);
    if (!event) return std::nullopt;
    file_.skip(bytes.size());
    // A node writes printable ASCII, but the file may be anybody's.
    for (std::string* text : {&event->type, &event->text})
        if (std::ranges::any_of(*text, [](unsigned char c) { return c < ' ' || c > '~'; }))
            *text = escaped(*text);
    return std::move(*event);
}

}  // namespace raftbus::cli
