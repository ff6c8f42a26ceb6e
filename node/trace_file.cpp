// SPDX-License-Identifier: MPL-2.0
#include "node/trace_file.hpp"

#include <algorithm>

#include "base/crc32c.hpp"
#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/ids.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/json.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::node {
namespace {

constexpr std::string_view kTraceFormat = "raftbus-trace";
// observe/page/web/recording.js reads these files, too.
constexpr std::uint64_t kTraceVersion = 3;  // 1 has no recordings, 2 none of data actors
constexpr std::string_view kMarkKeysType = "MarkKeys";
constexpr std::size_t kRecordingPieceBytes = 256 << 10;
// The `sequence` of a MarkKeys event tells what its text is.
constexpr std::uint64_t kHoldsKeys = 0, kHoldsFacts = 1;

// A node writes printable ASCII, but the file may be anybody's.
std::string stored_text(std::string_view text) {
    const bool plain = std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
    return plain ? std::string(text) : escaped(text);
}

MarkFacts stored_facts(std::string_view json) {
    const Result<Value> fields = from_json(json);
    if (!fields) return {};
    const auto text = [&](const char* name) { return stored_text((*fields)[name].text()); };
    return {.sender = sender_in(*fields),
            .revision = (*fields)["revision"].number(),
            .error = text("error"),
            .explanation = text("explanation"),
            .subject = text("subject")};
}

}  // namespace

Value::Map fact_fields(const MarkFacts& facts) {
    Value::Map fields{{"protocol", facts.sender.protocol},
                      {"client", facts.sender.address},
                      {"user", facts.sender.user},
                      {"program", facts.sender.program},
                      {"error", facts.error},
                      {"explanation", facts.explanation},
                      {"subject", facts.subject}};
    std::erase_if(fields, [](const auto& field) { return field.second.text().empty(); });
    if (facts.sender.pid != 0) fields.emplace_back("pid", facts.sender.pid);
    if (facts.revision != 0) fields.emplace_back("revision", facts.revision);
    return fields;
}

RequestSender sender_in(const Value& fields) {
    const auto text = [&](const char* name) { return stored_text(fields[name].text()); };
    return {text("protocol"), text("client"), text("user"), text("program"),
            fields["pid"].number()};
}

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

// Released readers expect a fixed number of fields, so the facts precede their mark as events.
// Those readers skip all MarkKeys events, and take the text of the last one for the keys.
void TraceWriter::add(TraceEvent event) {
    const auto precede = [&](std::uint64_t content, const std::string& text) {
        file_ << encode_trace({.node = event.node,
                               .sequence = content,
                               .wall = event.wall,
                               .actor = event.actor,
                               .type = std::string(kMarkKeysType),
                               .text = text});
    };
    if (const MarkFacts facts = std::exchange(event.facts, {}); facts != MarkFacts()) {
        precede(kHoldsFacts, to_json(fact_fields(facts)));
        precede(kHoldsKeys, facts.keys);
    }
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
    MarkFacts facts;
    std::optional<TraceEvent> event = next_stored();
    for (; event && event->type == kMarkKeysType; event = next_stored()) {
        if (event->sequence == kHoldsFacts) facts = stored_facts(event->text);
        if (event->sequence == kHoldsKeys) facts.keys = event->text;
    }
    if (event) event->facts = std::move(facts);
    return event;
}

std::optional<TraceEvent> TraceReader::next_stored() {
    std::string_view bytes = next_value();
    for (; take_piece(bytes); bytes = next_value()) file_.skip(bytes.size());
    Result<TraceEvent> event = decode_trace(bytes);
    if (!event) return std::nullopt;
    file_.skip(bytes.size());
    for (std::string* text : {&event->type, &event->text}) *text = stored_text(*text);
    return std::move(*event);
}

}  // namespace raftbus::node
