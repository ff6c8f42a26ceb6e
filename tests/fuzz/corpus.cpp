// SPDX-License-Identifier: MPL-2.0
#include "tests/fuzz/corpus.hpp"

#include <filesystem>
#include <fstream>

#include "etcd/api/json.hpp"
#include "etcd/api/protobuf.hpp"
#include "etcd/translator/methods.hpp"
#include "messages/codec.hpp"
#include "messages/protocol/value_codec.hpp"
#include "storage/commands/transaction.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"
#include "tests/testing/commands.hpp"
#include "tests/testing/etcd_files.hpp"
#include "tests/testing/log_scene.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus::fuzz {
namespace {

using Inputs = std::vector<std::string>;

// ---- peer_message

Inputs peer_messages() {
    const Batch batch = testing::batch_of(LogIndex(10), Term(7), {testing::set("key", "value")});
    const Batch large = testing::make_batch(11, 7, std::string(2 * kInlineBytesMax, 'x'));
    const Member member{NodeId(2), true, "tcp://127.0.0.1:1", "tcp://127.0.0.1:2"};
    const EntryId last{LogIndex(9), Term(6)};
    std::vector<AnyMessage> messages;
    for (MessageType type = 0; type < kMessageCount; ++type) messages.emplace_back(type);
    messages.insert(
        messages.end(),
        {AppendEntries{Term(7), last, LogIndex(8), {batch, large}},
         AppendEntriesReply{Term(7), Conflict{LogIndex(9), {LogIndex(4), Term(2)}}},
         InstallSnapshot{Term(7), {last, 5, 1'000}, 100, 3, SharedBytes::copy("some files")},
         Propose{Term(7), ProposalNumber(4), 1, batch.header.body_crc, batch.body},
         ChangeMembers{ChangeNumber(1), {ChangeKind::add, member}},
         MembersChanged{ChangeNumber(1), {member, member}, LogIndex(70'000)},
         Fenced{Term(3), LogStatus{last, configuration_of({member}), Duration(77), false}},
         StateRead{ReadNumber(1),
                   LogIndex(2),
                   {GetAnswer{Item{{}, SharedBytes::copy("v"), 2}}, ScanAnswer{{}, true}}}});
    const Envelope envelope{.from = {NodeId(1), ActorName::replicator},
                            .to = {NodeId(2), ActorName::replicator},
                            .number = 881,
                            .cause = {{NodeId(1), ActorName::gateway}, 7},
                            .request = {NodeId(1), (0x7f3aULL << 32) | 42},
                            .sent = WallTime(1'700'000'000'000'000)};
    Inputs inputs;
    for (const AnyMessage& message : messages) inputs.push_back(encode(envelope, message).head);
    return inputs;
}

// ---- client_request

Inputs client_requests() {
    using Map = Value::Map;
    using List = Value::List;
    const List steps{Map{{"op", "SET"}, {"key", Blob{"k"}}, {"value", Blob{"v"}}, {"ttl_ms", 9}},
                     Map{{"op", "GET"}, {"key", "k"}}, Map{{"op", "DELETE"}, {"key", "k"}},
                     Map{{"op", "SCAN"}, {"prefix", "k"}, {"limit", 3}, {"keys_only", true}}};
    const List conditions{Map{{"key", "a"}, {"revision", 70'000}},
                          Map{{"key", "b"}, {"value", "v"}}, Map{{"key", "c"}, {"present", false}}};
    const Map requests[] = {
        {{"op", "SET"},
         {"key", Blob{"k"}},
         {"value", Blob{"v"}},
         {"if_revision", 3},
         {"if_value", "old"},
         {"session", 5},
         {"seq", 1}},
        {{"op", "GET"}, {"key", "k"}, {"consistency", "lease"}, {"id", List{1, 1.5, "x"}}},
        {{"op", "DELETE"}, {"key", "k"}, {"timeout_ms", 100}, {"trace", true}},
        {{"op", "NO-OP"}, {"needs_version", 2}},
        {{"op", "SCAN"}, {"start", "a"}, {"end", "b"}, {"limit", 10}, {"consistency", "local"}},
        {{"op", "TXN"}, {"if", conditions}, {"then", steps}, {"else", steps}, {"id", 7}},
        {{"op", "WATCH"}, {"id", 1}, {"prefix", "k"}, {"from", 7}, {"progress_ms", 100}},
        {{"op", "TXN"},
         {"if", List{Map{{"start", "a"}, {"end", "b"}, {"compare", "revision"}, {"to", 5}}}},
         {"then", List{Map{{"op", "TXN"}, {"if", conditions}, {"else", steps}}}}},
        {{"op", "CANCEL"}, {"id", 1}},
        {{"op", "ADD"}, {"node", 4}, {"peer", "tcp://h:1"}, {"client", "tcp://h:2"}},
        {{"op", "DEMOTE"}, {"node", 4}, {"learner", true}, {"disk", 99}},
        {{"op", "UPDATE"}, {"node", 4}, {"client", "tcp://h:2"}},
        {{"op", "BACKUP"}, {"backup", 7}, {"offset", 4096}},
        {{"op", "LOG"}, {"from", 5}, {"limit", 2}},
        {{"op", "INCARNATE"}, {"above", 500}},
        {{"op", "STATUS"}},
        {{"parcel", steps}},
    };
    Inputs inputs;
    for (const Map& request : requests) inputs.push_back(pack(request));
    return inputs;
}

// ---- etcd_call

// Returns an HTTP/2 frame whose payload is shorter than 256 bytes.
std::string http2_frame(char type, char flags, char stream, const std::string& payload) {
    CHECK(payload.size() < 256);
    return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} +
           payload;
}

std::string grpc_call(std::string_view method, const std::string& message) {
    constexpr char kData = 0, kHeaders = 1, kSettings = 4, kEndStream = 1, kEndHeaders = 4;
    std::string headers;
    for (const auto& [name, value] :
         {std::pair<std::string_view, std::string_view>{":method", "POST"},
          {":scheme", "http"},
          {":authority", "node"},
          {":path", method},
          {"content-type", "application/grpc"},
          {"grpc-timeout", "5S"}}) {
        headers += '\0';
        for (const std::string_view text : {name, value})
            headers.append(1, static_cast<char>(text.size())).append(text);
    }
    return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + http2_frame(kSettings, 0, 0, "") +
           http2_frame(kHeaders, kEndHeaders, 1, headers) +
           http2_frame(kData, kEndStream, 1,
                       std::string{0, 0, 0, 0, static_cast<char>(message.size())} + message);
}

Inputs etcd_calls() {
    Inputs inputs;
    const auto add = [&](std::string_view path, const auto& request) {
        const etcd::Method* method = etcd::find_json_method(path);
        const std::string text = etcd::json::encode(request);
        const std::string bytes = etcd::protobuf::encode(request);
        inputs.push_back("POST " + std::string(path) + " HTTP/1.1\r\nContent-Length: " +
                         std::to_string(text.size()) + "\r\n\r\n" + text);
        inputs.push_back(grpc_call(method->grpc_name, bytes));
        const auto position = static_cast<char>(method - etcd::all_methods().data());
        inputs.push_back(std::string{0, position} + bytes);
        inputs.push_back(std::string{1, position} + text);
    };
    add("/v3/kv/range", etcd::RangeRequest{"a", "b", 2, 7, etcd::SortOrder::descend});
    add("/v3/kv/put", etcd::PutRequest{"k", "v", -5, true});
    add("/v3/kv/deleterange", etcd::DeleteRangeRequest{"a", "b", true});
    add("/v3/kv/compaction", etcd::CompactionRequest{9});
    add("/v3/lease/grant", etcd::LeaseGrantRequest{5, 6});
    add("/v3/lease/keepalive", etcd::LeaseId{6});
    add("/v3/election/campaign", etcd::CampaignRequest{"job", 6, "v"});
    add("/v3/watch", etcd::WatchRequest{etcd::WatchCreateRequest{
                         "a", "b", 3, true, {etcd::FilterType::no_delete}, true, 4, true}});
    etcd::TxnRequest txn;
    txn.compare.push_back({.target = etcd::CompareTarget::mod, .key = "a", .mod_revision = 7});
    etcd::content_of(txn.success.emplace_back().request_put).key = "a";
    etcd::TxnRequest& nested = etcd::content_of(txn.failure.emplace_back().request_txn);
    etcd::content_of(nested.success.emplace_back().request_range) = {"a", "c"};
    add("/v3/kv/txn", txn);
    return inputs;
}

// ---- batch_body

Inputs batch_bodies() {
    const Transaction transaction{
        .items_max = 100,
        .bytes_max = 1'000,
        .conditions = {{.key = "a", .value = "1"}, {.key = "c", .revision = 0}},
        .then = {{.kind = StepKind::set, .key = "c", .value = "3", .ttl_ms = 1'000},
                 {.kind = StepKind::get, .key = "c"},
                 {.kind = StepKind::scan, .key = "a", .end = "z", .limit = 10}},
        .otherwise = {{.kind = StepKind::erase, .key = "a"},
                      {.kind = StepKind::scan, .limit = 10, .keys_only = true}}};
    std::string packed;
    append_transaction(packed, transaction);
    using testing::set;
    const std::vector<Command> bodies[] = {
        {set("a", "2"), set("k", std::string_view("some value")), testing::erase("a")},
        {testing::if_revision(2, set("a", "3")), testing::if_value("2", testing::erase("b"))},
        {testing::open_session(), testing::ttl(70'000, set("t", "v")), Command{}},
        {testing::in_session(1, 1, set("s", "v")), testing::in_session(1, 1, set("s", "w"))},
        {testing::transaction(packed), testing::in_session(1, 2, testing::transaction(packed))},
    };
    Inputs inputs;
    for (const std::vector<Command>& commands : bodies) {
        const Batch batch = testing::batch_of(LogIndex(1), Term(1), commands);
        inputs.push_back(static_cast<char>(commands.size()) + std::string(batch.body.view()));
    }
    return inputs;
}

// ---- log_recovery

class SmallLog : public testing::LogScene {
public:
    SmallLog() : LogScene(kSegmentBytesMin) {
        options.keep_bytes = 2 * kSegmentBytesMin;
        open();
        save(1, 2);
    }
    void write(int batches) {
        for (int i = 0; i < batches; ++i)
            append({testing::make_batch(log->last().index.value + 1, 1, std::string(70, 'r'))});
    }
    // All segments, with checksums as they are, and to be corrected.
    void add_to(Inputs& inputs) {
        std::string segments;
        for (const std::string& name : disk.list()) segments += disk.content(name);
        inputs.push_back('\0' + segments);
        inputs.push_back('\1' + segments);
    }
};

Inputs logs() {
    Inputs inputs;
    SmallLog truncated;
    truncated.write(8);
    truncated.log->seal();
    CHECK(
        truncated.log->stage(LogIndex(5), {testing::make_batch(5, 2), testing::make_batch(6, 2)}));
    truncated.log->sync();
    truncated.save(3, 1);
    truncated.add_to(inputs);

    SmallLog restarted;
    restarted.write(2);
    CHECK(restarted.log->restart_after({LogIndex(50), Term(4)}));
    Batch config = testing::make_batch(51, 4, "members");
    config.header.kind = BatchKind::config;
    restarted.append({config, testing::make_batch(52, 4, "three commands", 3)});
    Batch gap = testing::make_batch(55, 4, "");
    gap.header.kind = BatchKind::tick;
    gap.header.count = std::uint64_t{1} << 40;
    restarted.append({gap});
    restarted.add_to(inputs);

    SmallLog recycled;
    recycled.write(25);
    recycled.log->compact(recycled.log->last().index, Log::Keep::tail);
    recycled.write(6);
    recycled.add_to(inputs);
    return inputs;
}

// ---- snapshot

Inputs snapshots() {
    const testing::TempDirectory place;
    Inputs inputs;
    for (const char piece : {'\0', '\x1f', '\xff'}) {
        const std::string directory = place.path() + "/sent";
        std::filesystem::create_directory(directory);
        std::ofstream(directory + "/000007.sst") << std::string(300, 'k') << "end";
        std::ofstream(directory + "/CURRENT") << "MANIFEST-000005\n";
        std::ofstream(directory + "/EMPTY") << "";
        std::ofstream(directory + "/MANIFEST-000005") << "edits";
        DirectorySnapshot snapshot(directory, {});
        inputs.push_back(piece + snapshot.read(0, snapshot.size()));
    }
    return inputs;
}

// ---- etcd_database

std::string starts_of_pages(std::string_view file) {
    constexpr std::size_t kPageBytes = etcd::database::BoltWriter::kPageBytes;
    std::string input;
    for (; !file.empty(); file.remove_prefix(kPageBytes)) {
        const std::size_t used = file.substr(0, kPageBytes).find_last_not_of('\0') + 1;
        input += {static_cast<char>(used), static_cast<char>(used >> 8)};
        input += file.substr(0, used);
    }
    return input;
}

// etcd, unlike the writer of snapshots, also stores deletions and members.
std::string database_with_deletion() {
    const std::string revision = std::string(7, '\0') + "\5_" + std::string(8, '\0');
    etcd::database::BoltWriter writer;
    writer.begin_bucket("key");
    writer.add(revision + "t", etcd_samples::proto_field(1, "gone"));
    writer.begin_bucket("members");
    writer.add("7", R"({"id":7,"peerURLs":["http://127.0.0.1:1"],"name":"m","isLearner":true})");
    writer.begin_bucket("meta");
    const std::string head = etcd::database::BoltWriter::head(writer.finish());
    return head + writer.take();
}

Inputs etcd_databases() {
    std::vector<etcd::KeyValue> keys;  // Zeros fill several pages, but take no room in the input.
    for (std::int64_t i = 1; i <= 7; ++i)
        keys.push_back({std::to_string(i), 2, 2 + i, i, std::string(i % 2 ? 5 : 5'000, '\0'), 3});
    const etcd::database::AuthRecords auth{
        true, {{"root", "hash", {"a", "root"}}}, {{"a", {{2, "k", "l"}}}}};
    return {starts_of_pages(etcd_samples::etcd_database(1, {})),
            starts_of_pages(etcd_samples::etcd_database(9, keys, {{3, 60}, {-1, 5, 2}}, auth)),
            starts_of_pages(database_with_deletion())};
}

// ---- etcd_wal

Inputs etcd_wals() {
    using etcd_samples::proto_field;
    const std::string header = proto_field(100, proto_field(1, 5));
    const std::string put = proto_field(4, proto_field(1, "key")) + header;
    const auto entry = [](std::uint64_t type, const std::string& data) {
        return '\2' + proto_field(1, type) + proto_field(3, 11) + proto_field(4, data);
    };
    return {'\0' + etcd_samples::WalWriter().entry(10, put).entry(11, put).entry(11, "").bytes,
            entry(0, put),
            entry(0, proto_field(8, proto_field(2, 3)) + header),
            entry(0, proto_field(9, proto_field(1, 3)) + header),
            entry(1, proto_field(2, 1) + proto_field(3, 7)),
            entry(1, etcd_samples::member_change(3, 8, R"({"peerURLs":["http://b:1"]})")),
            '\6' + proto_field(1, R"({"Root":{"Children":{"0":{"Children":null}}}})"),
            '\5' + proto_field(1, 500)};
}

}  // namespace

std::map<std::string, std::vector<std::string>> corpora() {
    return {{"batch_body", batch_bodies()},    {"client_request", client_requests()},
            {"etcd_call", etcd_calls()},       {"etcd_database", etcd_databases()},
            {"etcd_wal", etcd_wals()},         {"log_recovery", logs()},
            {"peer_message", peer_messages()}, {"snapshot", snapshots()}};
}

}  // namespace raftbus::fuzz
