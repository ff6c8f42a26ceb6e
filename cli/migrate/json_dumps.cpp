// SPDX-License-Identifier: MPL-2.0
#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/input/file_kind.hpp"
#include "base/program/input/json_fields.hpp"
#include "base/program/input/json_reader.hpp"
#include "base/program/input/json_tokens.hpp"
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

// Returns the record with each field under the one of these names that it spells.
Value with_known_fields(const Value& record, std::span<const std::string_view> names,
                        const JsonReader& reader) {
    Value::Map given;
    for (const auto& [spelling, field] : fields_of_record(record, reader)) {
        const auto name = std::ranges::find_if(names, [&given = spelling](std::string_view one) {
            return is_spelling_of(given, one);
        });
        if (name == names.end())
            reader.fail(fmt::format("unknown field {}; valid fields are {}",
                                    in_quotes(spelling.substr(0, 64)), fmt::join(names, ", ")));
        if (std::ranges::contains(given, *name, &Value::Map::value_type::first))
            reader.fail(fmt::format("the field '{}' occurs twice", *name));
        given.emplace_back(*name, field);
    }
    return given;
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

// Takes an object with the fields that export writes for most keys. Returns nullopt for any other.
std::optional<Pair> usual_pair(JsonTokens& line) {
    if (!line.take(R"({"key":)")) return std::nullopt;
    std::optional<std::string> key = line.take_bytes();
    if (!key || !line.take(",") || !line.take(R"("value":)")) return std::nullopt;
    std::optional<std::string> value = line.take_bytes();
    if (!value) return std::nullopt;
    std::optional<std::uint64_t> revision, ttl_ms;
    while (line.take(",")) {
        if (!revision && line.take(R"("revision":)")) {
            revision = line.take_number();
            if (!revision) return std::nullopt;
        } else if (!ttl_ms && line.take(R"("ttl_ms":)")) {
            ttl_ms = line.take_number().value_or(0);
            if (*ttl_ms == 0 || *ttl_ms >= kIndexEnd) return std::nullopt;
        } else {
            return std::nullopt;
        }
    }
    if (!line.take("}")) return std::nullopt;
    return Pair{.key = std::move(*key),
                .value = std::move(*value),
                .ttl_ms = ttl_ms.value_or(0),
                .revision = revision.value_or(0)};
}

// Parses the next line in memory, which is many times faster than `reader`. Consumes nothing unless
// the line is a usual one.
std::optional<Pair> read_usual_line(JsonReader& reader, Input& text) {
    constexpr std::size_t kLookaheadMin = 64 << 10, kLookaheadMax = 4 << 20;
    for (std::size_t lookahead = kLookaheadMin; lookahead <= kLookaheadMax; lookahead *= 8) {
        const std::string_view ahead = text.peek(lookahead);
        JsonTokens line(ahead);
        if (std::optional<Pair> pair = usual_pair(line)) {
            reader.skip(ahead.size() - line.rest().size());
            return pair;
        }
        if (!line.may_be_cut()) break;
    }
    return std::nullopt;
}

// `unfinished` is the number of first lines of exports, less the number of last lines.
Pair exported_pair(const Value& record, const JsonReader& reader, std::int64_t& unfinished) {
    constexpr std::string_view kNames[] = {"key", "value", "ttl_ms", "revision", "first", "last"};
    if (!record["flags"].empty())
        reader.fail("unknown field \"flags\"; an export of Consul needs --from consul");
    const Value line = with_known_fields(record, kNames, reader);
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

// ---- Consul

constexpr JsonFormat kConsulFormat{"consul", "an export of Consul",
                                   "make the file with consul kv export, which encodes each value "
                                   "in base64"};

// Like Consul, this requires the padding, without which many plain words would pass as base64.
std::string consul_value(const Value& field, const JsonReader& reader) {
    if (field.empty()) return {};
    const auto* encoded = std::get_if<std::string>(&field.data);
    const auto is_digit = [](char c) { return c > ' '; };
    if (std::string bytes; encoded && std::ranges::count_if(*encoded, is_digit) % 4 == 0 &&
                           absl::Base64Unescape(*encoded, &bytes))
        return bytes;
    reader.fail(fmt::format("a value is not base64: {}", shortened(to_json(field), 40)));
}

void take_consul_entry(const Value& record, const JsonReader& reader, Intake& intake) {
    constexpr std::string_view kNames[] = {"key", "flags", "value", "namespace", "partition"};
    // Consul's client library marks the keys of its locks and semaphores with these flags.
    constexpr std::uint64_t kLockFlags[] = {0x2ddccbc058a50c18, 0xe0f69a2baa414de0};
    const Value entry = with_known_fields(record, kNames, reader);
    if (entry["key"].text().empty()) reader.fail("the field 'key' is missing, or is not a string");
    Pair pair{std::string(entry["key"].text()), consul_value(entry["value"], reader)};
    const std::optional<std::uint64_t> flags =
        entry["flags"].empty() ? 0 : json_unsigned(entry["flags"]);
    if (!flags) reader.fail("the field 'flags' is not a whole number");
    if (std::ranges::contains(kLockFlags, *flags))
        return intake.take_ephemeral(std::move(pair), "the key is a lock");
    if (*flags != 0) intake.lose(pair.key, "its flags are not carried over");
    intake.take(pair);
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
        if (const std::optional<Pair> usual = read_usual_line(reader, text)) return take(*usual);
        read_records(reader,
                     [&](const Value& record) { take(exported_pair(record, reader, unfinished)); });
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

void read_consul(Input dump, Intake& intake) {
    const std::string name = dump.name();
    bool found = false;
    each_json_value(std::move(dump), kConsulFormat, intake, [&](JsonReader& reader, Input&) {
        read_records(reader, [&](const Value& record) {
            take_consul_entry(record, reader, intake);
            found = true;
        });
    });
    if (!found)
        throw Failure(Exit::refused, name + " has no keys",
                      "nothing was written; check that the export has succeeded");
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
