// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/request_encoding.hpp"

#include <gtest/gtest.h>

#include "messages/protocol/codec.hpp"
#include "messages/protocol/key_change_encoding.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::client::request_encoding_test {

constexpr Limits kAllFeatures{.leases = true, .key_versions = true, .machine = true};
const Blob kA{"a"}, kB{"b"};

// An operation without an encoder does not compile here.
NativeRequest encoded(const auto& operation) {
    return operation;
}
NativeRequest encoded(const Get& get) {
    if (get.list.empty()) return get;
    return GetMany{read_keys(get), get};
}
NativeRequest encoded(const Renew& renew) {
    const std::vector<std::uint64_t> leases = read_renewal(renew);
    if (renew.many) return RenewMany{leases, renew.with_version};
    return RenewOne{leases.at(0)};
}
NativeRequest encoded(const ChangeKey& request) {
    const auth::KeyChange change = read_change(request, kAllFeatures);
    if (request.of_account) return change.account;
    return change;
}
NativeRequest encoded(const Txn& txn) {
    NativeRequest request;
    TxnWriter writer(request.fields());
    ListWriter conditions = writer.conditions();
    for (const TxnCondition& condition : txn.parts->conditions) conditions.add(condition);
    ListWriter steps = writer.otherwise();
    for (const TxnStep& step : txn.parts->otherwise) steps.add(std::get<Scan>(step));
    return request;
}

// Decodes the request as a node does, and expects the same fields from its struct.
void expect_round_trip(const char* op, Value::Map fields = {}) {
    fields.insert(fields.end(), {{"op", op}, {"id", 1}});
    const std::string body = pack(fields);
    SCOPED_TRACE(printable(body, body.size()));
    const Decoded decoded = decode_request(body, kAllFeatures);
    const auto* request = std::get_if<Request>(&decoded.outcome);
    ASSERT_TRUE(request) << std::get<Failure>(decoded.outcome).message;
    NativeRequest again =
        std::visit([](const auto& one) { return encoded(one); }, request->operation);
    const Value sent = again.add(Field::id, 1U).to_value();
    EXPECT_EQ(std::get<Value::Map>(sent.data).size(), fields.size());
    for (const auto& [name, value] : fields) EXPECT_EQ(pack(sent[name]), pack(value)) << name;
}

TEST(RequestEncoding, AddsNoOptionThatAnOlderNodeMightNotKnow) {
    for (const char* op : {"NO-OP", "STATUS", "HEARTBEAT", "ELECT", "MEMBERS", "SNAPSHOT",
                           "SESSION", "CANCEL", "BACKUP", "KEEPALIVE", "KEYS", "LEASES", "QUOTAS"})
        expect_round_trip(op);
    for (const char* op : {"GET", "DELETE", "WATCH"}) expect_round_trip(op, {{"key", kA}});
    for (const char* op : {"COUNT", "DELETE", "WATCH"}) expect_round_trip(op, {{"prefix", Blob{}}});
    for (const char* op : {"REMOVE", "PROMOTE", "DEMOTE"}) expect_round_trip(op, {{"node", 2}});
    for (const char* op : {"RENEW", "REVOKE"}) expect_round_trip(op, {{"lease", 2}});
    for (const char* op : {"APPLY", "QUERY"}) expect_round_trip(op, {{"value", Blob{}}});
    expect_round_trip("SET", {{"key", kA}, {"value", Blob{}}});
    expect_round_trip("SCAN", {{"start", Blob{}}, {"end", Blob{}}, {"limit", 1}});
}

TEST(RequestEncoding, KeepsTheFieldsOfWrites) {
    expect_round_trip(
        "SET",
        {{"key", kA}, {"value", kB}, {"if_revision", 0}, {"if_value", Blob{}}, {"ttl_ms", 2}});
    expect_round_trip(
        "SET", {{"key", kA}, {"value", kB}, {"lease", 2}, {"sequence", true}, {"prev", true}});
    for (const char* flag : {"keep_ttl", "existing", "with_version"})
        expect_round_trip("SET", {{"key", kA}, {"keep_value", true}, {flag, true}});
    expect_round_trip("DELETE",
                      {{"key", kA}, {"if_value", kB}, {"prev", true}, {"with_version", true}});
    expect_round_trip("DELETE", {{"start", kA}, {"no_end", true}, {"limit", 2}});
    expect_round_trip("INCREMENT", {{"key", kA}, {"by", -2}, {"if_revision", 3}});
    expect_round_trip("APPEND", {{"key", kA}, {"value", kB}, {"if_revision", 3}});
    expect_round_trip(
        "LOAD",
        {{"value", kA}, {"offset", 2}, {"image_bytes", 0}, {"time_us", 3}, {"image_info", kB}});
}

TEST(RequestEncoding, KeepsTheFieldsOfReadsAndWatches) {
    expect_round_trip("GET", {{"key", kA}, {"consistency", "lease"}, {"with_ttl", true}});
    expect_round_trip(
        "GET", {{"keys", Value::List{kA, kB}}, {"at", 2}, {"with_version", true}, {"pin", true}});
    expect_round_trip("SCAN", {{"prefix", kA},
                               {"limit", 2},
                               {"keys_only", true},
                               {"reverse", true},
                               {"with_version", true},
                               {"sort", "created"}});
    expect_round_trip("COUNT", {{"prefix", kA},
                                {"at", 2},
                                {"min_revision", 3},
                                {"max_revision", 0},
                                {"pin", true},
                                {"consistency", "local"}});
    expect_round_trip("HISTORY", {{"key", kA}, {"limit", 2}, {"offset", 0}, {"at", 3}});
    expect_round_trip("QUERY", {{"value", kA}, {"consistency", "local"}, {"confirm_ms", 2}});
    expect_round_trip(
        "WATCH", {{"start", kA}, {"end", kB}, {"from", 0}, {"from_part", 2}, {"incarnation", 3}});
    expect_round_trip("WATCH", {{"key", kA},
                                {"progress_ms", 200},
                                {"keepalive_ms", 3'000},
                                {"only", "delete"},
                                {"prev", true},
                                {"with_version", true}});
    expect_round_trip("KEEPALIVE", {{"with_progress", true}});
}

TEST(RequestEncoding, KeepsThePartsOfATransaction) {
    using Map = Value::Map;
    const Value::List conditions{
        Map{{"key", kA}, {"value", kB}},
        Map{{"key", kA}, {"revision", 0}},
        Map{{"key", kA}, {"present", false}},
        Map{{"prefix", kA}, {"count", 0}},
        Map{{"prefix", kA}, {"unchanged_since", 2}},
        Map{{"lease", 2}},
        Map{{"key", kA}, {"compare", "lease"}, {"is", "!="}, {"to", UINT64_MAX}},
        Map{{"key", kA}, {"compare", "version"}, {"is", ">"}, {"to", -1}},
        Map{{"start", kA}, {"no_end", true}, {"compare", "value"}, {"is", "<"}, {"to", kB}}};
    const Value::List steps{Map{{"op", "SCAN"}, {"prefix", kA}, {"whole", true}},
                            Map{{"op", "SCAN"}, {"prefix", kA}, {"limit", 1'000}, {"whole", true}}};
    expect_round_trip("TXN", {{"if", conditions}, {"else", steps}});
}

TEST(RequestEncoding, KeepsTheFieldsOfLeasesAndAdministration) {
    expect_round_trip("SESSION", {{"ttl_ms", 2}});
    expect_round_trip("LEASE", {{"ttl_ms", 2}, {"lease_id", UINT64_MAX}});
    expect_round_trip("LEASE", {{"ttl_ms", 2}, {"lease", 3}, {"left_ms", 4}, {"owner", 5}});
    expect_round_trip("RENEW", {{"leases", Value::List{2, 3}}, {"with_version", true}});
    expect_round_trip("LEASES", {{"lease", 2}, {"prefix", kA}, {"with_version", true}});
    expect_round_trip("LEASES",
                      {{"after", 2}, {"limit", 3}, {"all_ids", true}, {"consistency", "local"}});
    expect_round_trip("COMPACT", {{"revision", 2}});
    expect_round_trip("QUOTA", {{"prefix", Blob{}}, {"keys_max", 0}, {"bytes_max", 0}});
    expect_round_trip("QUOTA", {{"action", "set-backend"}, {"node", 2}, {"bytes_max", 3}});
    expect_round_trip("CONFIG", {{"name", "key-versions"}, {"value", 0}});
    expect_round_trip("AUDIT",
                      {{"from", 2}, {"offset", 0}, {"key", kA}, {"by", kB}, {"only", "refused"}});
    expect_round_trip("LOG", {{"from", 2}, {"limit", 3}});
    expect_round_trip("ELECT", {{"node", 2}, {"new_term", true}});
    expect_round_trip(
        "ADD",
        {{"node", 2}, {"peer", "p"}, {"client", "c"}, {"learner", true}, {"peer_urls", "u"}});
    expect_round_trip("DEMOTE", {{"node", 2}, {"learner", true}, {"disk", 3}});
    for (const char* field : {"peer", "client", "name", "peer_urls", "client_urls"})
        expect_round_trip("UPDATE", {{"node", 2}, {field, "new"}});
    expect_round_trip("INCARNATE", {{"above", 2}, {"skip_only", true}, {"epoch", 3}});
    expect_round_trip("BACKUP",
                      {{"backup", 2}, {"offset", 3}, {"consistency", "local"}, {"schedule", true}});
    expect_round_trip("KEYS", {{"name", "ada"}});
    expect_round_trip("CHANGE-KEY", {{"action", "grant"},
                                     {"name", "ada"},
                                     {"role", "app"},
                                     {"read", Value::List{kA}},
                                     {"write", Value::List{kB}},
                                     {"rate", 2},
                                     {"bytes_per_second", 3},
                                     {"expires_ms", 0}});
}

TEST(ErrorCodes, AnErrorOfANewerReleaseHasNoCodeAndIsNotRetried) {
    EXPECT_EQ(error_in(Value(Value::Map{{"error", "BUSY"}})), ErrorCode::busy);
    EXPECT_EQ(error_in(Value(Value::Map{{"error", "NEW"}})), std::nullopt);
    EXPECT_EQ(retry_after(std::nullopt), RetryWhen::never);
}

}  // namespace raftbus::client::request_encoding_test
