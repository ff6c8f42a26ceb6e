// SPDX-License-Identifier: MPL-2.0
// The client protocol's requests and replies as bytes. Bodies are written by msgpack-c, or by hand
// where msgpack-c would not write them.
#include <gtest/gtest.h>

#include <map>
#include <msgpack.hpp>

#include "messages/protocol/codec.hpp"
#include "messages/protocol/fields.hpp"
#include "messages/protocol/replies.hpp"
#include "tests/messages/client_bodies.hpp"

namespace raftbus::client {
namespace client_codec_test {

TEST(ClientRequest, KeysAndValuesAreTakenAsStrAndAsBin) {
    const std::vector<char> bin{'r', '\0', '\xff'};
    const std::string body = op("SET").field("key", std::string("colour")).field("value", bin);
    const Set set = taken<Set>(body);
    EXPECT_EQ(set.key, "colour");
    EXPECT_EQ(set.value, std::string_view("r\0\xff", 3));
    EXPECT_EQ(set.condition, Condition{});
}

TEST(ClientRequest, ConditionsAreRead) {
    const std::string body = op("SET")
                                 .field("key", "k")
                                 .field("value", "")
                                 .field("if_revision", 0)
                                 .field("if_value", "old");
    EXPECT_EQ(taken<Set>(body).condition, (Condition{0, "old"}));
    const std::string erase = op("DELETE").field("key", "k").field("if_revision", 1ULL << 40);
    EXPECT_EQ(taken<Delete>(erase).condition, (Condition{1ULL << 40, std::nullopt}));
}

TEST(ClientRequest, DefaultsStandWhereNothingIsGiven) {
    const std::string get = op("GET").field("key", "k");
    EXPECT_EQ(taken<Get>(get).consistency, Consistency::linearizable);
    const std::string scan = op("SCAN").field("prefix", "");
    EXPECT_EQ(taken<Scan>(scan).limit, 1000u);
    EXPECT_FALSE(taken<Scan>(scan).keys_only);
    EXPECT_EQ(taken<Log>(op("LOG")).limit, 1000u);
    EXPECT_EQ(taken<Log>(op("LOG")).from, LogIndex(0));
    EXPECT_EQ(taken<Elect>(op("ELECT")).node, std::nullopt);
    const Decoded decoded = decode_request(std::string(op("STATUS")), kLimits);
    EXPECT_EQ(std::get<Request>(decoded.outcome).timeout_ms, std::nullopt);
    EXPECT_FALSE(std::get<Request>(decoded.outcome).trace);
}

TEST(ClientRequest, ManyFieldsStandThereInAnyOrder) {
    const auto all = op("SET")
                         .field("if_value", "old")
                         .field("if_revision", 3)
                         .field("ttl_ms", 5)
                         .field("session", 7)
                         .field("seq", 8)
                         .field("timeout_ms", 9)
                         .field("value", "v")
                         .field("key", "k")
                         .field("id", 1);
    const std::string body = all;
    const Decoded decoded = decode_request(body, kLimits);
    EXPECT_EQ(decoded.id, "\x01");
    const auto& request = std::get<Request>(decoded.outcome);
    const auto& set = std::get<Set>(request.operation);
    EXPECT_EQ(set.key, "k");
    EXPECT_EQ(set.value, "v");
    EXPECT_EQ(set.condition, (Condition{3, "old"}));
    EXPECT_EQ(set.ttl_ms, 5u);
    EXPECT_EQ(request.timeout_ms, 9u);
    ASSERT_TRUE(request.session);
    EXPECT_EQ(request.session->seq, 8u);
}

TEST(ClientRequest, NilIsAsGoodAsNothing) {
    const msgpack::type::nil_t nil;
    const std::string body = op("SET")
                                 .field("key", "k")
                                 .field("value", "v")
                                 .field("if_revision", nil)
                                 .field("timeout_ms", nil)
                                 .field("session", nil)
                                 .field("ttl_ms", nil);
    EXPECT_EQ(taken<Set>(body).condition, Condition{});
    expect_refused(op("GET").field("key", nil), "BAD_REQUEST", "'key'");
}

TEST(ClientRequest, BothSpellingsOfNoOpAreOne) {
    taken<NoOp>(op("NO-OP"));
    taken<NoOp>(op("NOOP"));
}

TEST(ClientRequest, ScanTakesAPrefixOrARange) {
    const std::string range = op("SCAN").field("start", "a").field("end", "b");
    EXPECT_EQ(std::get<Range>(taken<Scan>(range).keys).end, "b");
    expect_refused(op("SCAN"), "BAD_REQUEST", "'prefix'");
    expect_refused(op("SCAN").field("start", "a"), "BAD_REQUEST", "'end'");
    expect_refused(op("SCAN").field("end", "a"), "BAD_REQUEST", "'start'");
    expect_refused(op("SCAN").field("prefix", "a").field("start", "a").field("end", "b"),
                   "BAD_REQUEST", "either");
    expect_refused(op("SCAN").field("prefix", "a").field("limit", 0), "BAD_REQUEST", "'limit'");
}

TEST(ClientRequest, AMissingOrMistypedFieldIsNamedWithWhatItMustBe) {
    expect_refused(op("GET"), "BAD_REQUEST", "'key' (bin or str)");
    expect_refused(op("SET").field("key", "k"), "BAD_REQUEST", "'value' (bin or str)");
    expect_refused(op("GET").field("key", 5), "BAD_REQUEST",
                   "'key' must be bin or str, not an unsigned integer");
    expect_refused(op("GET").field("key", ""), "BAD_REQUEST", "'key' must not be empty");
    expect_refused(op("GET").field("key", "k").field("timeout_ms", -1), "BAD_REQUEST",
                   "'timeout_ms' must be an unsigned integer, not a negative integer");
    expect_refused(op("GET").field("key", "k").field("timeout_ms", 0), "BAD_REQUEST",
                   "'timeout_ms'");
    expect_refused(op("GET").field("key", "k").field("timeout_ms", 1.5), "BAD_REQUEST", "a float");
    expect_refused(op("GET").field("key", "k").field("consistency", "eventual"), "BAD_REQUEST",
                   "'linearizable', 'lease' or 'local', not 'eventual'");
    expect_refused(op("SCAN").field("prefix", "").field("keys_only", 1), "BAD_REQUEST",
                   "'keys_only' must be a boolean");
    expect_refused(op("ELECT").field("node", 1ULL << 32), "BAD_REQUEST", "'node'");
    expect_refused(op("STATUS").field("trace", "yes"), "BAD_REQUEST", "'trace'");
}

TEST(ClientRequest, AnUnknownOpIsNamedAndTheOpsAreListed) {
    expect_refused(op("get").field("key", "k"), "BAD_REQUEST unknown op 'get'", "GET, DELETE");
    expect_refused(op("\xff\n"), "BAD_REQUEST unknown op '\\xff\\x0a'");
    expect_refused(Body(), "BAD_REQUEST", "'op' (str) is missing");
    expect_refused(Body().field("op", 5), "BAD_REQUEST", "'op' must be str");
}

TEST(ClientRequest, AWatchNamesAKeyOrAPrefixAndBearsAnId) {
    const std::string of_a_key = op("WATCH").field("id", 1).field("key", "k");
    const Watch key = taken<Watch>(of_a_key);
    EXPECT_EQ(key.key, "k");
    EXPECT_FALSE(key.prefix || key.from || key.progress_ms);
    const std::string of_all =
        op("WATCH").field("id", "x").field("prefix", "").field("from", 7).field("progress_ms", 100);
    const Watch prefix = taken<Watch>(of_all);
    EXPECT_TRUE(prefix.prefix && prefix.key.empty());
    EXPECT_EQ(prefix.from, 7U);
    EXPECT_EQ(prefix.progress_ms, 100U);
    expect_refused(op("WATCH").field("key", "k"), "BAD_REQUEST", "'id'");
    expect_refused(op("WATCH").field("id", 1), "BAD_REQUEST", "'key' or 'prefix'");
    expect_refused(op("WATCH").field("id", 1).field("key", ""), "BAD_REQUEST", "'prefix'");
    expect_refused(op("WATCH").field("id", 1).field("key", "k").field("prefix", "k"), "BAD_REQUEST",
                   "not both");
    expect_refused(op("WATCH").field("id", 1).field("key", "k").field("progress_ms", 99),
                   "BAD_REQUEST", "'progress_ms'");
    taken<Cancel>(op("CANCEL").field("id", 1));
    expect_refused(op("CANCEL"), "BAD_REQUEST", "'id'");
}

TEST(ClientRequest, ChangesNameTheNode) {
    const Body add = op("ADD").field("node", 4).field("peer", "tcp://h:1");
    expect_refused(Body(add), "BAD_REQUEST", "'client'");
    const std::string whole = Body(add).field("client", "tcp://h:2").field("learner", true);
    EXPECT_EQ(taken<Add>(whole).node, NodeId(4));
    EXPECT_EQ(taken<Add>(whole).peer, "tcp://h:1");
    EXPECT_EQ(taken<Add>(whole).client, "tcp://h:2");
    EXPECT_TRUE(taken<Add>(whole).learner);
    for (const char* name : {"ADD", "REMOVE", "PROMOTE", "DEMOTE", "UPDATE"}) {
        expect_refused(op(name), "BAD_REQUEST", "'node'");
        expect_refused(op(name).field("node", 0), "BAD_REQUEST", "'node'");
        expect_refused(op(name).field("node", 1ULL << 32), "BAD_REQUEST", "'node'");
    }
    EXPECT_EQ(taken<Remove>(op("REMOVE").field("node", 2)).node, NodeId(2));
    EXPECT_EQ(taken<Promote>(op("PROMOTE").field("node", 2)).node, NodeId(2));
    const Demote demote = taken<Demote>(op("DEMOTE").field("node", 2));
    EXPECT_EQ(demote.node, NodeId(2));
    EXPECT_FALSE(demote.learner);
    EXPECT_TRUE(taken<Demote>(op("DEMOTE").field("node", 2).field("learner", true)).learner);
}

TEST(ClientRequest, AnUpdateSaysWhereAMemberIsNow) {
    expect_refused(op("UPDATE").field("node", 2), "BAD_REQUEST", "'peer' or 'client'");
    const std::string moves = op("UPDATE").field("node", 2).field("client", "tcp://h:2");
    EXPECT_EQ(taken<Update>(moves).node, NodeId(2));
    EXPECT_EQ(taken<Update>(moves).peer, "");
    EXPECT_EQ(taken<Update>(moves).client, "tcp://h:2");
}

TEST(ClientRequest, ABackupBeginsOrGoesOn) {
    EXPECT_EQ(taken<Backup>(op("BACKUP")).backup, 0u);
    const Backup next = taken<Backup>(op("BACKUP").field("backup", 7).field("offset", 9));
    EXPECT_EQ(next.backup, 7u);
    EXPECT_EQ(next.offset, 9u);
    expect_refused(op("BACKUP").field("offset", 9), "BAD_REQUEST", "'backup'");
}

TEST(ClientRequest, AViewBeginsWithAPrefixAndContinuesWithItsId) {
    EXPECT_FALSE(taken<Backup>(op("BACKUP")).of_view());
    EXPECT_TRUE(taken<Backup>(op("BACKUP").field("prefix", "")).of_view());
    EXPECT_EQ(taken<Backup>(op("BACKUP").field("view", 7).field("offset", 9)).view, 7u);
    expect_refused(op("BACKUP").field("prefix", "").field("view", 7), "BAD_REQUEST", "only one");
    expect_refused(op("BACKUP").field("backup", 1).field("view", 7), "BAD_REQUEST", "only one");
    expect_refused(op("BACKUP").field("prefix", "").field("sort", "key"), "BAD_REQUEST", "'sort'");
    expect_refused(op("BACKUP").field("sort", "revision"), "BAD_REQUEST", "'prefix'");
    expect_refused(op("BACKUP").field("close", true), "BAD_REQUEST", "'view'");
}

TEST(ClientRequest, LeaseReadsNeedLeases) {
    const std::string body = op("GET").field("key", "k").field("consistency", "lease");
    expect_refused(body, "UNSUPPORTED", "lease");
    EXPECT_EQ(taken<Get>(body, {.leases = true}).consistency, Consistency::lease);
}

TEST(ClientRequest, LimitsAreNamedWithTheSize) {
    taken<Get>(op("GET").field("key", "12345678"));
    expect_refused(op("GET").field("key", "123456789"), "TOO_LARGE",
                   "'key' is 9 bytes long; the limit is 8");
    expect_refused(op("SET").field("key", "k").field("value", std::string(17, 'x')), "TOO_LARGE",
                   "'value' is 17 bytes long; the limit is 16");
    expect_refused(op("DELETE").field("key", "k").field("if_value", std::string(17, 'x')),
                   "TOO_LARGE", "'if_value'");
    expect_refused(op("SCAN").field("prefix", "123456789"), "TOO_LARGE", "'prefix'");
    taken<Scan>(op("SCAN").field("start", "123456789").field("end", "9"));
}

TEST(ClientRequest, UnknownAndDoubleFieldsAreRefused) {
    expect_refused(op("GET").field("key", "k").field("colour", std::vector<int>{1, 2}),
                   "BAD_REQUEST", "has no field 'colour'");
    expect_refused(op("GET").field("key", "a").field("key", "b"), "BAD_REQUEST",
                   "'key' appears twice");
}

TEST(ClientRequest, TheIdIsKeptByteForByteEvenIfTheRestIsWrong) {
    const std::vector<std::string> ids{
        std::string("\x07"),
        std::string("\xd3\0\0\0\0\0\0\0\x07", 9),  // 7 too, in nine bytes
        std::string("\xc0"),
        std::string("\x82\xa1k\x93\x01\x02\xc4\x01\xff\x00\xca\0\0\0\0", 15),
        std::string("\xd6\x05"
                    "abcd"),
        std::string("\xa0"),
    };
    for (const std::string& id : ids) {
        const std::string good = op("STATUS").raw("id", id);
        EXPECT_EQ(decode_request(good, kLimits).id, id);
        const std::string unknown = Body().raw("id", id).field("op", "NOPE");
        EXPECT_EQ(decode_request(unknown, kLimits).id, id);
        const std::string cut = std::string(Body().raw("id", id).field("op", "STATUS"));
        const Decoded decoded =
            decode_request(std::string_view(cut).substr(0, cut.size() - 1), kLimits);
        EXPECT_EQ(decoded.id, id);
        EXPECT_TRUE(std::holds_alternative<Failure>(decoded.outcome));
    }
}

TEST(ClientRequest, WhatIsNotOneMapIsRefused) {
    expect_refused("", "BAD_REQUEST", "empty");
    expect_refused("\xc1", "BAD_REQUEST");
    expect_refused("\x81", "BAD_REQUEST");
    expect_refused("\x90", "BAD_REQUEST", "an array");
    expect_refused("{\"op\": \"GET\"}", "BAD_REQUEST", "JSON");
    expect_refused(std::string(op("STATUS")) + '\0', "BAD_REQUEST", "1 bytes follow");
    expect_refused("\x81\x01\x02", "BAD_REQUEST", "str");
}

TEST(ClientRequest, ClaimsOfSizeAndDepthCostNothing) {
    expect_refused("\xdf\xff\xff\xff\xff", "BAD_REQUEST");
    expect_refused("\x81\xa2op\xdd\xff\xff\xff\xff", "BAD_REQUEST");
    expect_refused("\x81\xa2op\xdb\xff\xff\xff\xff", "BAD_REQUEST");
    expect_refused("\x81\xa2op" + std::string(1 << 20, '\x91') + "\xc0", "BAD_REQUEST", "'op'");
    expect_refused("\x81\xa2op" + std::string(1 << 20, '\x91'), "BAD_REQUEST");
}

// What a SET says, in one line; empty if the request is refused, or another one.
std::string read_as_set(const Decoded& decoded) {
    const auto* request = std::get_if<Request>(&decoded.outcome);
    const auto* set = request ? std::get_if<Set>(&request->operation) : nullptr;
    if (!set) return {};
    std::string line(decoded.id);
    for (const std::string_view part : {set->key, set->value}) line += "|" + std::string(part);
    for (const auto& number : {set->condition.if_revision, request->timeout_ms})
        line += "|" + (number ? std::to_string(*number) : "none");
    return line;
}

// Every beginning of a request is refused, and a changed byte makes it another request, or none. No
// byte outside of it is touched (which the sanitizers watch).
TEST(ClientRequest, NoBytesAreTooStrange) {
    const std::string body = op("SET")
                                 .field("key", "k")
                                 .field("value", std::vector<char>{'v'})
                                 .field("if_revision", 70000)
                                 .field("id", std::vector<double>{1.5})
                                 .field("timeout_ms", 100);
    for (std::size_t length = 0; length < body.size(); ++length)
        expect_refused(std::string(body.data(), length), "BAD_REQUEST");
    const std::string meant = read_as_set(decode_request(body, kLimits));
    ASSERT_FALSE(meant.empty());
    std::size_t alike = 0;
    for (std::size_t place = 0; place < body.size(); ++place) {
        for (int byte = 0; byte < 256; ++byte) {
            std::string changed = body;
            changed[place] = static_cast<char>(byte);
            const std::unique_ptr<char[]> exact(new char[changed.size()]);
            std::copy(changed.begin(), changed.end(), exact.get());
            const Decoded decoded = decode_request({exact.get(), changed.size()}, kLimits);
            if (const auto* failure = std::get_if<Failure>(&decoded.outcome)) {
                EXPECT_FALSE(failure->message.empty());
            }
            alike += read_as_set(decoded) == meant;
        }
    }
    // Each byte as it was; the value as str, not bin; the revision as int32, not uint32.
    EXPECT_EQ(alike, body.size() + 2);
}

// ---- replies

msgpack::object_handle unpacked(const std::string& bytes) {
    return msgpack::unpack(bytes.data(), bytes.size());
}

template <class Reply>
std::map<std::string, msgpack::object> fields(const Reply& reply, msgpack::object_handle& handle,
                                              ReplyHead head = {}) {
    std::string bytes;
    append_reply(bytes, head, reply);
    handle = unpacked(bytes);
    return handle.get().as<std::map<std::string, msgpack::object>>();
}

TEST(ClientReply, FailuresSayWhetherTheRequestMayHaveBeenExecuted) {
    msgpack::object_handle handle;
    auto no = fields(Failure{ErrorCode::busy, "full", {}}, handle, {"\x05", {}});
    EXPECT_EQ(no.at("ok").as<bool>(), false);
    EXPECT_EQ(no.at("id").as<int>(), 5);
    EXPECT_EQ(no.at("error").as<std::string>(), "BUSY");
    EXPECT_EQ(no.at("message").as<std::string>(), "full");
    EXPECT_EQ(no.at("executed").as<std::string>(), "no");
    auto unknown = fields(Failure{ErrorCode::timeout, "late", {}}, handle);
    EXPECT_EQ(unknown.at("executed").as<std::string>(), "unknown");
    EXPECT_FALSE(unknown.contains("id"));
}

TEST(ClientReply, AFailedConditionTellsWhatStands) {
    msgpack::object_handle handle;
    auto map = fields(Failure{ErrorCode::condition_failed, "no", ConditionFailed{true, 7}}, handle);
    EXPECT_EQ(map.at("revision").as<int>(), 7);
    EXPECT_EQ(map.at("found").as<bool>(), true);
}

TEST(ClientReply, ValuesAreBinAndAbsentOnesNil) {
    msgpack::object_handle handle;
    const GetAnswer there{Item{{}, SharedBytes::copy("red"), 9}};
    auto found = fields(GetReply{there, std::nullopt}, handle);
    EXPECT_EQ(found.at("value").type, msgpack::type::BIN);
    EXPECT_EQ(found.at("revision").as<int>(), 9);
    EXPECT_FALSE(found.contains("applied"));
    auto absent = fields(GetReply{GetAnswer{}, LogIndex(4)}, handle);
    EXPECT_EQ(absent.at("found").as<bool>(), false);
    EXPECT_TRUE(absent.at("value").is_nil());
    EXPECT_EQ(absent.at("applied").as<int>(), 4);
}

TEST(ClientReply, TheDigestIsSixteenHexDigits) {
    msgpack::object_handle handle;
    auto map = fields(StatusReply{.digest = 0xabc, .members = {}}, handle, {{}, "n1-7f3a-42"});
    EXPECT_EQ(map.at("digest").as<std::string>(), "0000000000000abc");
    EXPECT_EQ(map.at("request").as<std::string>(), "n1-7f3a-42");
}

TEST(ClientReply, AFailureMayBeUnknownWhateverItsCode) {
    msgpack::object_handle handle;
    auto map = fields(Failure{ErrorCode::bad_request, "old", {}, true}, handle);
    EXPECT_EQ(map.at("executed").as<std::string>(), "unknown");
    EXPECT_EQ(map.at("error").as<std::string>(), "BAD_REQUEST");
}

}  // namespace client_codec_test
}  // namespace raftbus::client
