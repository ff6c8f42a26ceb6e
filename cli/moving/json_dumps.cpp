// SPDX-License-Identifier: MPL-2.0
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/json.hpp"
#include "cli/moving/dumps.hpp"
#include "client/display.hpp"
#include "client/failure.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus::cli::moving {
namespace {

// Calls `take` with each line that is not empty; it returns what is wrong with the line.
template <class Take>
std::uint64_t each_dump_line(const Dump& dump, std::string_view advice, Take take) {
    std::uint64_t number = 0, taken = 0;
    for (std::string line; std::getline(dump.in, line);) {
        ++number;
        if (line.empty()) continue;
        if (const std::string wrong = take(line); !wrong.empty())
            throw Failure(Exit::refused, fmt::format("{}, line {}: {}", dump.name, number, wrong),
                          fmt::format("nothing was written; {}", advice));
        ++taken;
    }
    return taken;
}

Result<Value> object_in(std::string_view line) {
    auto value = from_json(line);
    if (value && !std::holds_alternative<Value::Map>(value->data))
        return Error{"not a JSON object"};
    return value;
}

// ---- raftbus export

// Reads the usual line: key, value and perhaps revision, in ASCII without escapes. nullopt for any
// other. With the JSON parser alone, reading took two thirds of an import's processor time.
std::optional<Pair> usual_pair(std::string_view line) {
    const auto skip = [&](std::string_view word) {
        if (line.starts_with(' ')) line.remove_prefix(1);
        const bool there = line.starts_with(word);
        if (there) line.remove_prefix(word.size());
        return there;
    };
    const auto run_of = [&](auto belongs) {
        const std::string_view run(line.begin(), std::ranges::find_if_not(line, belongs));
        line.remove_prefix(run.size());
        return run;
    };
    const auto text = [&](std::string& into) {
        if (!skip("\"")) return false;
        into =
            run_of([](unsigned char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; });
        return skip("\"");
    };
    Pair pair;
    if (!skip(R"({"key":)") || !text(pair.key) || !skip(",") || !skip(R"("value":)") ||
        !text(pair.value))
        return std::nullopt;
    if (skip(",")) {
        if (!skip(R"("revision":)") || !skip("")) return std::nullopt;
        const auto revision = number_from(run_of([](char c) { return c >= '0' && c <= '9'; }));
        if (!revision) return std::nullopt;
        pair.revision = *revision;
    }
    if (line != "}") return std::nullopt;
    return pair;
}

Result<Pair> exported_pair(std::string_view text) {
    if (auto usual = usual_pair(text)) return std::move(*usual);
    const auto object = object_in(text);
    if (!object) return object.error();
    const Value& line = *object;
    Pair pair;
    for (const auto& [name, field] : std::get<Value::Map>(line.data)) {
        if (name == "key" || name == "value") {
            if (!std::holds_alternative<std::string>(field.data) &&
                !std::holds_alternative<Blob>(field.data))
                return Error{
                    fmt::format("the field '{}' is neither a string nor {{\"base64\": …}}", name)};
            (name == "key" ? pair.key : pair.value) = field.text();
        } else if (name == "ttl_ms") {
            pair.ttl_ms = field.number();
            if (pair.ttl_ms == 0 || pair.ttl_ms >= kIndexEnd)
                return Error{"the field 'ttl_ms' is not a whole number from 1 up"};
        } else if (name == "revision") {
            pair.revision = field.number();
        } else {
            return Error{fmt::format("unknown field {}", in_quotes(name))};
        }
    }
    for (const char* needed : {"key", "value"})
        if (line[needed].empty()) return Error{fmt::format("the field '{}' is missing", needed)};
    return pair;
}

// ---- etcd

using EtcdJson = nlohmann::json;

[[noreturn]] void refuse_etcd(const Dump& dump, std::string_view why) {
    throw Failure(Exit::refused, fmt::format("{}: {}", dump.name, why),
                  "nothing was written; make the dump with: etcdctl get '' --prefix -w json");
}

// etcdctl leaves out a field that is empty.
std::string etcd_bytes(const Dump& dump, const EtcdJson& entry, const char* field) {
    const auto text = entry.find(field);
    if (text == entry.end()) return {};
    if (text->is_string())
        if (auto bytes = from_base64(text->get_ref<const std::string&>())) return *bytes;
    refuse_etcd(dump, fmt::format("a {} is not base64: {}", field, shortened(text->dump(), 40)));
}

void take_etcd_entry(const Dump& dump, const EtcdJson& entry, Intake& intake) {
    Pair pair{etcd_bytes(dump, entry, "key"), etcd_bytes(dump, entry, "value")};
    if (pair.key.empty()) refuse_etcd(dump, "an entry of 'kvs' has no key");
    if (entry.contains("lease") && entry["lease"] != 0)
        return intake.take_ephemeral(std::move(pair), "the key has a lease");
    intake.take(pair);
}

// ---- ZooKeeper

std::string take_znode(const Value& znode, Intake& intake) {
    const std::string path(znode["path"].text());
    if (!path.starts_with('/')) return "the field 'path' is missing, or does not begin with /";
    if (path == "/zookeeper" || path.starts_with("/zookeeper/")) {
        intake.lose(path, "left out: ZooKeeper's own configuration and quotas");
        return {};
    }
    if (znode["unreadable"].is_true()) {
        intake.lose(path, "left out with all below it: the dump was not allowed to read it");
        return {};
    }
    auto data = from_base64(znode["data"].text());
    if (!data || !std::holds_alternative<std::string>(znode["data"].data))
        return "the field 'data' is missing, or is not base64";
    if (path == "/" && data->empty()) return {};
    if (!znode["open"].is_true()) intake.lose(path, "its ACL is not carried over");
    Pair pair{path, std::move(*data)};
    if (znode["ephemeral"].is_true())
        intake.take_ephemeral(std::move(pair), "the znode is ephemeral");
    else
        intake.take(pair);
    return {};
}

}  // namespace

std::uint64_t read_export(const Dump& dump, Intake& intake) {
    const std::uint64_t lines = each_dump_line(
        dump, R"(a line has the form {"key": …, "value": …}; --from reads dumps of other stores)",
        [&](std::string_view line) {
            const auto pair = exported_pair(line);
            std::string wrong = pair ? intake.obstacle(*pair) : pair.error().message;
            if (!wrong.empty()) return wrong;
            intake.take(*pair);
            intake.note_revision(std::min(pair->revision, kIndexEnd));
            return wrong;
        });
    // A cluster without keys has handed out fencing tokens all the same.
    if (lines == 0) intake.note_revision(kIncarnationGap);
    return lines;
}

// The dump is one JSON document. Each entry is dropped from it as soon as it has been parsed.
void read_etcd(const Dump& dump, Intake& intake) {
    using Event = EtcdJson::parse_event_t;
    std::uint64_t entries = 0;
    bool in_kvs = false;
    const auto on_event = [&](int depth, Event event, const EtcdJson& parsed) {
        if (depth > 8) refuse_etcd(dump, "this JSON is nested too deeply for etcdctl's");
        if (depth == 1 && event == Event::key) in_kvs = parsed == "kvs";
        if (!in_kvs || depth != 2 || event != Event::object_end) return true;
        take_etcd_entry(dump, parsed, intake);
        ++entries;
        return false;
    };
    EtcdJson rest;
    try {
        rest = EtcdJson::parse(dump.in, on_event);
    } catch (const EtcdJson::parse_error& wrong) {
        refuse_etcd(dump, fmt::format("not JSON, or cut short, at byte {}", wrong.byte));
    } catch (const EtcdJson::out_of_range&) {
        refuse_etcd(dump, "JSON with a number that is too large");
    }
    if (!rest.contains("header")) refuse_etcd(dump, "no 'header': this is not from etcdctl get");
    const EtcdJson& header = rest["header"];
    if (header.contains("revision") && header["revision"].is_number_unsigned())
        intake.note_revision(std::min(header["revision"].get<std::uint64_t>(), kIndexEnd));
    if (rest.contains("count") && rest["count"] != entries)
        refuse_etcd(dump, fmt::format("it has {} of {} keys: it was made with --limit or "
                                      "--count-only",
                                      entries, shortened(rest["count"].dump(), 20)));
}

void read_zookeeper(const Dump& dump, Intake& intake) {
    constexpr std::string_view kAdvice =
        "make the dump with zookeeper_dump.py HOST:PORT, since zkCli prints neither names nor "
        "binary data";
    intake.note_revision(kIncarnationGap);  // zxids serve as tokens, and the dump has none
    bool complete = false;
    each_dump_line(dump, kAdvice, [&](std::string_view line) {
        const auto znode = object_in(line);
        if (!znode) return znode.error().message;
        complete = (*znode)["end"].is_true();
        return complete ? std::string() : take_znode(*znode, intake);
    });
    if (!complete)
        throw Failure(Exit::refused, dump.name + " is cut short: its last line is missing",
                      "nothing was written; run zookeeper_dump.py again, and look at its errors");
}

}  // namespace raftbus::cli::moving
