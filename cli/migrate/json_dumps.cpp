// SPDX-License-Identifier: MPL-2.0
#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/input/json_fields.hpp"
#include "base/program/input/json_reader.hpp"
#include "base/program/json.hpp"
#include "cli/migrate/dumps.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus::cli::moving {
namespace {

struct JsonFormat {
    std::string_view store;   // the value of --from
    std::string_view name;    // for messages
    std::string_view advice;  // how to get such a file
};

// The limits for one key. An escape takes up to six bytes for each byte of a value.
JsonLimits limits_for(const Intake& intake) {
    constexpr std::uint64_t kMiB = 1 << 20;
    return {.bytes = 8 * std::clamp(intake.value_bytes_max(), 4 * kMiB, 16 * kMiB),
            .values = 10'000};
}

// Calls `read` with the reader and its text at the start of each top-level object or array.
template <class Read>
void each_json_value(Input dump, const JsonFormat& format, const Intake& intake, Read read) {
    const FileKind kind = FileKind::of(dump);
    if (kind.binary || (!kind.store.empty() && kind.store != format.store))
        refuse_file_kind(dump, format.name, format.advice);
    Input text = Input::as_utf8(std::move(dump));
    JsonReader reader(text, limits_for(intake));
    try {
        while (reader.more()) {
            const std::string_view next = text.peek(40).substr(0, 40);
            if (next.front() != '{' && next.front() != '[')
                reader.fail(fmt::format("not JSON: expected an object, found {}",
                                        in_quotes(next.substr(0, next.find_first_of("\r\n")))));
            read(reader, text);
        }
    } catch (const JsonError& error) {
        throw Failure(Exit::refused, fmt::format("{}, {}", text.name(), error.what()),
                      fmt::format("nothing was written; {}", format.advice));
    }
}

const Value::Map& fields_of_record(const Value& record, const JsonReader& reader) {
    const auto* fields = std::get_if<Value::Map>(&record.data);
    if (!fields) reader.fail("not a JSON object");
    return *fields;
}

// Passes the next object to `take`, or each item if an array follows.
void read_records(JsonReader& reader, const std::function<void(const Value&)>& take) {
    const Value value = reader.read({.field = {}, .take = take});
    if (!std::holds_alternative<Value::List>(value.data)) take(value);
}

// ---- raftbus export

constexpr JsonFormat kExportFormat{
    "raftbus", "an export",
    R"(a line has the form {"key": …, "value": …}; --from reads dumps of other stores)"};

// Takes the usual object off the start of `line`: key, value and perhaps revision, in ASCII without
// escapes. nullopt for any other. With the JSON parser alone, reading took two thirds of an
// import's processor time.
std::optional<Pair> usual_pair(std::string_view& line) {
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
    if (!skip("}")) return std::nullopt;
    return pair;
}

// `unfinished` is the number of first lines of exports, less the number of last lines.
Pair exported_pair(const Value& record, const JsonReader& reader, std::int64_t& unfinished) {
    constexpr std::string_view kNames[] = {"key", "value", "ttl_ms", "revision", "first", "last"};
    Value::Map given;
    for (const auto& [spelling, field] : fields_of_record(record, reader)) {
        const std::string_view* name = std::ranges::find_if(
            kNames,
            [&given = spelling](std::string_view one) { return is_spelling_of(given, one); });
        if (name == std::end(kNames))
            reader.fail(fmt::format("unknown field {}; valid fields are {}",
                                    in_quotes(spelling.substr(0, 64)), fmt::join(kNames, ", ")));
        if (std::ranges::contains(given, *name, &Value::Map::value_type::first))
            reader.fail(fmt::format("the field '{}' occurs twice", *name));
        given.emplace_back(*name, field);
    }
    const Value line(std::move(given));
    const auto bytes = [&](std::string_view name) {
        if (line[name].empty()) reader.fail(fmt::format("the field '{}' is missing", name));
        std::optional<std::string> text = json_bytes(line[name]);
        if (!text) reader.fail(why_not_bytes(name, line[name]));
        return std::move(*text);
    };
    Pair pair{bytes("key"), bytes("value")};
    if (!line["ttl_ms"].empty()) {
        pair.ttl_ms = json_unsigned(line["ttl_ms"]).value_or(0);
        if (pair.ttl_ms == 0 || pair.ttl_ms >= kIndexEnd)
            reader.fail("the field 'ttl_ms' is not a whole number from 1 up");
    }
    // A revision in an unknown notation may be as high as any that is known.
    if (!line["revision"].empty())
        pair.revision = json_unsigned(line["revision"]).value_or(kIncarnationGap);
    unfinished += line["first"].is_true() - line["last"].is_true();
    return pair;
}

// ---- etcd

constexpr JsonFormat kEtcdFormat{
    "etcd", "a dump of etcd",
    "save a snapshot with etcdctl snapshot save, or make the dump with: "
    "etcdctl get '' --prefix -w json"};

// etcdctl leaves out a field that is empty.
std::string etcd_bytes(const Value& entry, std::string_view field, const JsonReader& reader) {
    const Value& text = entry[field];
    if (text.empty()) return {};
    const auto* encoded = std::get_if<std::string>(&text.data);
    if (std::string bytes; encoded && absl::Base64Unescape(*encoded, &bytes)) return bytes;
    reader.fail(fmt::format("a {} is not base64: {}", field, shortened(to_json(text), 40)));
}

// Reads one reply of etcd, and holds only one of its entries at a time. The gRPC gateway writes
// numbers as strings.
void read_etcd_reply(JsonReader& reader, Intake& intake) {
    std::uint64_t entries = 0, values = 0;
    const auto take = [&](const Value& entry) {
        Pair pair{etcd_bytes(entry, "key", reader), etcd_bytes(entry, "value", reader)};
        if (pair.key.empty()) reader.fail("an entry of 'kvs' has no key");
        ++entries;
        values += !pair.value.empty();
        if (!entry["lease"].empty() && json_unsigned(entry["lease"]) != 0U)
            return intake.take_ephemeral(std::move(pair), "the key has a lease");
        intake.take(pair);
    };
    const Value reply = reader.read({.field = "kvs", .take = take});
    if (reply["header"].empty()) reader.fail("no 'header': this is not from etcdctl get");
    if (!reply["kvs"].empty() && !std::holds_alternative<Value::List>(reply["kvs"].data))
        reader.fail("the field 'kvs' is not an array");
    for (const auto& [name, field] : fields_of_record(reply, reader))
        if (entries == 0 && name != "header" && name != "kvs" && name != "count" && name != "more")
            reader.fail(fmt::format("the field {} shows that this is not from etcdctl get",
                                    in_quotes(name.substr(0, 64))));
    intake.note_revision(
        std::min(json_unsigned(reply["header"]["revision"]).value_or(0), kIndexEnd));
    if (!reply["count"].empty() && json_unsigned(reply["count"]) != entries)
        reader.fail(
            fmt::format("the dump has {} of {} keys: it was made with --limit or --count-only",
                        entries, shortened(to_json(reply["count"]), 20)));
    if (json_boolean(reply["more"]) == true)
        reader.fail("the dump has only some of the keys: it was made with --limit");
    if (entries > 0 && values == 0)
        intake.doubt("all values in the dump are empty; was it made with --keys-only?");
}

// ---- ZooKeeper

constexpr JsonFormat kZookeeperFormat{
    "zookeeper", "a dump of ZooKeeper",
    "make the dump with zookeeper_dump.py HOST:PORT, since zkCli prints neither names nor binary "
    "data"};

bool znode_flag(const Value& znode, std::string_view name, const JsonReader& reader) {
    const std::optional<bool> flag = znode[name].empty() ? false : json_boolean(znode[name]);
    if (!flag) reader.fail(fmt::format("the field '{}' is not true or false", name));
    return *flag;
}

void take_znode(const Value& znode, const JsonReader& reader, Intake& intake) {
    if (znode["path"].text().empty()) reader.fail("the field 'path' is missing");
    // Earlier versions of zookeeper_dump.py kept the slashes as the user had typed them.
    const std::string path = fmt::format("/{}", fmt::join(split(znode["path"].text(), '/'), "/"));
    // Under a chroot, the name belongs to an ordinary znode.
    if (znode["chroot"].empty() && (path == "/zookeeper" || path.starts_with("/zookeeper/")))
        return intake.lose(path, "left out: ZooKeeper's own configuration and quotas");
    if (znode_flag(znode, "unreadable", reader))
        return intake.skip(path, "left out with all below it: the dump was not allowed to read it");
    const auto* encoded = std::get_if<std::string>(&znode["data"].data);
    std::string data;
    if (!encoded || !absl::Base64Unescape(*encoded, &data))
        reader.fail("the field 'data' is missing, or is not base64");
    if (path == "/" && data.empty()) return;
    if (!znode_flag(znode, "open", reader)) intake.lose(path, "its ACL is not carried over");
    Pair pair{path, std::move(data)};
    if (znode_flag(znode, "ephemeral", reader))
        intake.take_ephemeral(std::move(pair), "the znode is ephemeral");
    else
        intake.take(pair);
}

}  // namespace

std::uint64_t read_export(Input dump, Intake& intake) {
    const std::string name = dump.name();
    std::uint64_t records = 0;
    std::int64_t unfinished = 0;
    each_json_value(std::move(dump), kExportFormat, intake, [&](JsonReader& reader, Input& text) {
        const auto take = [&](const Pair& pair) {
            if (const std::string why = intake.obstacle(pair); !why.empty()) reader.fail(why);
            intake.take(pair);
            intake.note_revision(std::min(pair.revision, kIndexEnd));
            ++records;
        };
        const std::string_view ahead = text.peek(64 << 10);
        std::string_view rest = ahead;
        const std::optional<Pair> usual = usual_pair(rest);
        if (!usual)
            return read_records(reader, [&](const Value& record) {
                take(exported_pair(record, reader, unfinished));
            });
        take(*usual);
        reader.skip(ahead.size() - rest.size());
    });
    if (records == 0)
        throw Failure(Exit::refused, name + " has no keys",
                      "nothing was written; check that the export has succeeded");
    if (unfinished != 0)
        intake.doubt(fmt::format("{} is an export that was cut or filtered: its {} line is missing",
                                 name, unfinished > 0 ? "last" : "first"));
    return records;
}

void read_etcd_dump(Input dump, Intake& intake) {
    const std::string name = dump.name();
    bool found = false;
    each_json_value(std::move(dump), kEtcdFormat, intake, [&](JsonReader& reader, Input& text) {
        if (text.peek().front() == '[') reader.fail("an array is not from etcdctl get");
        read_etcd_reply(reader, intake);
        found = true;
    });
    if (!found)
        throw Failure(Exit::refused, name + " is empty",
                      fmt::format("nothing was written; {}", kEtcdFormat.advice));
}

void read_zookeeper(Input dump, Intake& intake) {
    const std::string name = dump.name();
    intake.note_revision(kIncarnationGap);  // zxids serve as tokens, and the dump has none
    bool complete = false;
    each_json_value(std::move(dump), kZookeeperFormat, intake, [&](JsonReader& reader, Input&) {
        read_records(reader, [&](const Value& znode) {
            fields_of_record(znode, reader);
            complete = znode_flag(znode, "end", reader);
            if (!complete) take_znode(znode, reader, intake);
        });
    });
    if (!complete)
        throw Failure(Exit::refused, name + " is cut short: its last line is missing",
                      "nothing was written; run zookeeper_dump.py again, and look at its errors");
}

}  // namespace raftbus::cli::moving
