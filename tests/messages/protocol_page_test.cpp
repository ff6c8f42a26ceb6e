// SPDX-License-Identifier: MPL-2.0
// The client protocol's page, docs/reference/protocol.md, against the code; and
// docs/protocol-vectors.json, the bodies that every client's author can check against.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

#include "messages/protocol/codec.hpp"
#include "messages/protocol/fields.hpp"
#include "messages/protocol/op_kinds.hpp"
#include "messages/protocol/replies.hpp"
#include "tests/testing/checkout.hpp"

namespace raftbus::client {
namespace protocol_page_test {

// ---- docs/protocol-vectors.json

std::string from_hex(const std::string& hex) {
    std::string bytes;
    for (std::size_t i = 0; i + 1 < hex.size(); i += 2)
        bytes += static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16));
    return bytes;
}
std::string to_hex(std::string_view bytes) {
    std::string hex;
    for (const unsigned char byte : bytes) {
        constexpr char digits[] = "0123456789abcdef";
        hex += {digits[byte >> 4], digits[byte & 15]};
    }
    return hex;
}

nlohmann::json vectors(const char* part) {
    std::ifstream file(raftbus::testing::in_checkout("docs/protocol-vectors.json"));
    return nlohmann::json::parse(file).at(part);
}

// The words of `text` that consist of capitals and hyphens, as the names of operations do.
std::set<std::string> names_in(std::string text) {
    std::ranges::replace_if(text, [](char c) { return c == ',' || c == '.'; }, ' ');
    std::istringstream words(text);
    std::set<std::string> names;
    for (std::string word; words >> word;)
        if (word.size() > 1 && word.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ-") == word.npos)
            names.insert(word);
    return names;
}

// The sections "operations" and "errors", exactly as the file must contain them.
std::string tables_text() {
    constexpr const char* kRetryNames[] = {"in_session", "read", "idempotent", "once"};
    std::string text;
    const auto add = [&](const nlohmann::ordered_json& row) {
        text += (text.ends_with('[') ? "\n    " : ",\n    ") + row.dump();
    };
    text += "  \"operations\": [";
    for (const OpInfo& op : kOperations.rows)
        if (!op.has(kInternal))
            add({{"name", op.name},
                 {"role", to_string(op.role)},
                 {"retry", kRetryNames[static_cast<std::size_t>(op.retry)]},
                 {"since", std::max(op.since, kVersions.oldest)},
                 {"in_txn", names_in(step_names()).contains(std::string(op.name))}});
    text += "\n  ],\n  \"errors\": [";
    for (std::uint8_t code = 0; code < std::uint8_t{std::size(kErrors)}; ++code)
        add({{"name", kErrors[code].name},
             {"executed", may_be_executed(ErrorCode{code}) ? "unknown" : "no"}});
    return text + "\n  ],\n";
}

// RAFTBUS_REWRITE=1 writes the tables into the file.
TEST(ProtocolVectors, ListTheOperationsAndErrorsOfTheNode) {
    const std::filesystem::path path = raftbus::testing::in_checkout("docs/protocol-vectors.json");
    std::ifstream file(path);
    std::string text(std::istreambuf_iterator<char>(file), {});
    const std::size_t start = text.find("  \"operations\": [");
    const std::size_t size = text.find("  \"requests\": [") - start;
    if (std::getenv("RAFTBUS_REWRITE") != nullptr)
        std::ofstream(path) << text.replace(start, size, tables_text());
    else
        EXPECT_EQ(text.substr(start, size), tables_text());
}

TEST(Operations, ExactlyTheWritesAreRetriedInASessionAndQueriesAreReads) {
    for (std::uint8_t row = 0; row < std::uint8_t{std::size(kOperations.rows)}; ++row) {
        const OpInfo& info = info_of(Op{row});
        EXPECT_EQ(info.retry == Retry::in_session, takes_session(Op{row})) << info.name;
        EXPECT_TRUE(info.retry == Retry::read || !is_read(Op{row})) << info.name;
    }
}

TEST(ProtocolVectors, RequestsAreReadAsWritten) {
    const nlohmann::json all = vectors("requests");
    ASSERT_GT(all.size(), 20u);
    for (const auto& vector : all) {
        const std::string body = from_hex(vector.at("hex"));
        const Decoded decoded = decode_request(body, {});
        EXPECT_EQ(to_hex(decoded.id), vector.value("id_hex", "")) << vector;
        if (vector.contains("error")) {
            const auto* failure = std::get_if<Failure>(&decoded.outcome);
            ASSERT_NE(failure, nullptr) << vector;
            EXPECT_EQ(to_string(failure->code), vector.at("error").get<std::string>()) << vector;
            EXPECT_NE(failure->message.find(vector.at("names")), std::string::npos)
                << vector << failure->message;
        } else {
            const auto* request = std::get_if<Request>(&decoded.outcome);
            ASSERT_NE(request, nullptr) << vector;
            EXPECT_EQ(to_text(request->operation), vector.at("reads").get<std::string>()) << vector;
        }
    }
}

// The reply that a vector describes.
std::string reply_of(const nlohmann::json& vector) {
    const std::string id = from_hex(vector.value("id_hex", ""));
    const ReplyHead head{id, {}};
    const nlohmann::json& reply = vector.at("reply");
    const std::string kind = vector.at("kind");
    std::string bytes;
    if (kind == "write") {
        WriteReply write{reply.at("revision"), std::nullopt};
        if (reply.contains("found")) write.found = reply.at("found").get<bool>();
        append_reply(bytes, head, write);
    } else if (kind == "get") {
        GetAnswer answer;
        if (reply.at("found"))
            answer.item =
                Item{{}, SharedBytes::own(from_hex(reply.at("value_hex"))), reply.at("revision")};
        const GetReply get{answer, std::nullopt, LogIndex(reply.at("at"))};
        if (reply.contains("ttl_ms"))
            append_reply(bytes, head, TtlReply{get, {reply.at("ttl_ms"), reply.at("lease")}});
        else
            append_reply(bytes, head, get);
    } else if (kind == "scan") {
        ScanAnswer answer{{}, reply.at("more")};
        for (const auto& item : reply.at("items_hex"))
            answer.items.push_back({SharedBytes::own(from_hex(item.at(0))),
                                    SharedBytes::own(from_hex(item.at(1))), item.at(2)});
        append_reply(bytes, head, ScanReply{answer, std::nullopt, LogIndex(reply.at("at"))});
    } else if (kind == "heartbeat") {
        append_reply(bytes, head,
                     HeartbeatReply{NodeId(reply.at("leader")), Term(reply.at("term")),
                                    reply.at("round_trip_us")});
    } else if (kind == "watching") {
        append_reply(bytes, head,
                     WatchingReply{LogIndex(reply.at("revision")), reply.at("incarnation")});
    } else if (kind == "event") {
        WatchEvent event{reply.at("revision"), {}};
        std::string pairs;
        append_event(pairs, KeyEvent::set, reply.at("key").get<std::string>(),
                     reply.at("value").get<std::string>(), event.revision);
        event.pairs = SharedBytes::own(std::move(pairs));
        append_reply(bytes, head, WatchEventReply{event});
    } else if (kind == "session") {
        append_reply(bytes, head, SessionReply{reply.at("session")});
    } else if (kind == "txn") {
        TxnReplyWriter writer(true, reply.at("revision"), 2);
        writer.set(reply.at("revision"));
        writer.got("12", 7);
        append_reply(bytes, head, TxnReply{writer.finish()});
    } else if (kind == "failure") {
        Failure failure{ErrorCode::bad_request, reply.at("message"), {}};
        for (int code = 0; to_string(failure.code) != reply.at("error").get<std::string>();)
            failure.code = static_cast<ErrorCode>(++code);
        if (reply.contains("revision"))
            failure.current = ConditionFailed{reply.at("found"), reply.at("revision")};
        append_reply(bytes, head, failure);
    }
    return bytes;
}

TEST(ProtocolVectors, RepliesAreWrittenAsTheySay) {
    const nlohmann::json all = vectors("replies");
    ASSERT_GT(all.size(), 5u);
    for (const auto& vector : all)
        EXPECT_EQ(to_hex(reply_of(vector)), vector.at("hex").get<std::string>()) << vector;
}

// ---- docs/reference/protocol.md, and the note that continues it

std::string text_of(const char* path) {
    std::ifstream file(raftbus::testing::in_checkout(path));
    return {std::istreambuf_iterator<char>(file), {}};
}

std::string page() {
    return text_of("docs/reference/protocol.md");
}

std::string administration() {
    return text_of("messages/protocol/administration.md");
}

TEST(ProtocolPage, NamesEveryFieldAndEveryError) {
    const std::string text = page() + administration();
    for (std::size_t i = 0; i < kProtocolFieldNames.size(); ++i) {
        const std::string name = '`' + std::string(to_string(static_cast<Field>(i))) + '`';
        EXPECT_NE(text.find(name), std::string::npos) << name;
    }
    for (std::size_t i = 0; i < std::size(kErrors); ++i) {
        const auto code = static_cast<ErrorCode>(i);
        const std::size_t row = text.find("\n| `" + std::string(to_string(code)) + "` |");
        ASSERT_NE(row, std::string::npos) << to_string(code);
        const std::string line = text.substr(row + 1, text.find('\n', row + 1) - row - 1);
        const char* executed = may_be_executed(code) ? "| unknown |" : "| no |";
        EXPECT_NE(line.find(executed), std::string::npos) << line;
    }
}

// The part of `text` between `from` and the next `to`.
std::string between(const std::string& text, std::string_view from, std::string_view to) {
    const std::string rest = text.substr(text.find(from)).substr(from.size());
    return rest.substr(0, rest.find(to));
}

TEST(ProtocolPage, ItsListsOfOperationsMatchTheTable) {
    const std::string text = page();
    std::istringstream section(between(text, "\n## Operations\n", "\n## ") + administration());
    std::string headings;
    for (std::string line; std::getline(section, line);)
        if (line.starts_with("### ")) headings += line + " ";
    EXPECT_EQ(names_in(headings), names_in(operation_names() + " NOOP"));

    std::set<std::string> in_session;
    for (const OpInfo& op : kOperations.rows)
        if (op.kind == OpKind::write && !op.has(kInternal)) in_session.emplace(op.name);
    EXPECT_EQ(names_in(between(text, "| `session`, `seq` |", "\n")), in_session);
    EXPECT_EQ(names_in(between(text, "An operation is a map with `op`", ".")),
              names_in(step_names()));
}

TEST(ProtocolPage, EveryHexDumpIsATestVector) {
    std::set<std::string> known;
    for (const char* part : {"requests", "replies"})
        for (const auto& vector : vectors(part)) known.insert(vector.at("hex"));
    std::istringstream lines(page());
    std::size_t dumps = 0;
    for (std::string line; std::getline(lines, line);) {
        if (line != "```hex") continue;
        std::string hex;
        while (std::getline(lines, line) && line != "```")
            for (const char c : line.substr(0, line.find('|')))
                if (c != ' ') hex += c;
        EXPECT_TRUE(known.contains(hex)) << hex;
        ++dumps;
    }
    EXPECT_GE(dumps, 2u) << "the page shows a request and its reply";
}

}  // namespace protocol_page_test
}  // namespace raftbus::client
