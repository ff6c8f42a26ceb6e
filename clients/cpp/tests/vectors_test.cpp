// SPDX-License-Identifier: MPL-2.0
// vectors_test: the library and its C functions against protocol-vectors.json, which
// tests/system/client_libraries/library_test.py has turned into msgpack.
//
// Owns: what each kind of reply has to be read as.
#include <gtest/gtest.h>
#include <raftbus.h>

#include <fstream>
#include <set>

#include "clients/cpp/src/c_values.hpp"
#include "clients/cpp/src/wire.hpp"
#include "messages/protocol/value_codec.hpp"

namespace {

using namespace raftbus;

// The client cannot say these.
const std::set<std::string_view> kUnsayable{"a field given twice",
                                            "an array",
                                            "JSON",
                                            "broken off in the middle; the id came before",
                                            "something after the map",
                                            "a watch without an id"};

std::string bytes_of(const Value& hex) {
    std::string bytes;
    for (std::size_t at = 0; at < hex.text().size(); at += 2)
        bytes += static_cast<char>(std::stoi(std::string(hex.text().substr(at, 2)), nullptr, 16));
    return bytes;
}

Value::List vectors(std::string_view kind) {
    std::ifstream file("protocol-vectors.msgpack");
    const std::string bytes{std::istreambuf_iterator<char>(file), {}};
    const Value whole = unpack(bytes).value();
    Value::List all = whole[kind].list();
    for (const Value& step : whole["dialogue"].list()) {
        if (kind == "requests") all.push_back(step);
        for (const Value& reply : step[kind].list()) all.push_back(reply);
    }
    std::erase_if(all, [](const Value& one) { return kUnsayable.contains(one["about"].text()); });
    EXPECT_FALSE(all.empty());
    return all;
}

Value::Map fields_of(const Value& vector) {
    return std::get<Value::Map>(unpack(bytes_of(vector["hex"])).value().data);
}

// The same request, made with the functions of raftbus.h.
raftbus_value* in_c(const Value::Map& fields) {
    raftbus_value* map = raftbus_map(nullptr);
    for (const auto& [name, value] : fields) {
        if (const auto* text = std::get_if<std::string>(&value.data))
            raftbus_put_text(map, name.c_str(), text->c_str());
        if (const auto* blob = std::get_if<Blob>(&value.data))
            raftbus_put_bytes(map, name.c_str(), blob->bytes.data(), blob->bytes.size());
        if (const auto* number = std::get_if<std::uint64_t>(&value.data))
            raftbus_put_number(map, name.c_str(), *number);
        if (const auto* number = std::get_if<std::int64_t>(&value.data))
            raftbus_put_signed(map, name.c_str(), *number);
        if (const auto* truth = std::get_if<bool>(&value.data))
            raftbus_put_bool(map, name.c_str(), *truth);
        for (const Value& item : value.list()) {
            if (const auto* inner = std::get_if<Value::Map>(&item.data))
                raftbus_append(map, name.c_str(), in_c(*inner));
            else if (const auto* text = std::get_if<std::string>(&item.data))
                raftbus_append_text(map, name.c_str(), text->c_str());
            else
                raftbus_append_number(map, name.c_str(), item.number());
        }
    }
    return map;
}

TEST(Vectors, RequestsArePackedByteForByteAfterTheCountOfTheirFields) {
    for (const Value& vector : vectors("requests")) {
        Value::Map fields = fields_of(vector);
        detail::Body body(fields);
        EXPECT_EQ(body.bytes().substr(5), bytes_of(vector["hex"]).substr(1));
        fields.emplace_back("epoch", UINT64_MAX - 1);
        EXPECT_EQ(unpack(body.add(Field::epoch, UINT64_MAX - 1).bytes()).value(), Value(fields));
    }
}

TEST(Vectors, CCanSayEachRequest) {
    for (const Value& vector : vectors("requests")) {
        Value::Map fields = fields_of(vector);
        std::erase_if(fields, [](auto& field) { return field.first == "id"; });  // the library's
        raftbus_value* request = in_c(fields);
        EXPECT_EQ(pack(detail::value_of(request)), pack(fields)) << vector["about"].text();
        raftbus_free(request);
    }
}

TEST(Vectors, RefusalsReachTheCaller) {
    const auto client = Client::open().value();
    raftbus_client* c_client = nullptr;
    ASSERT_EQ(raftbus_open(nullptr, nullptr, 0, 0, &c_client, nullptr), RAFTBUS_OK);
    for (const Value& vector : vectors("requests")) {
        if (vector["error"].empty()) continue;
        const Failure failure = client.request(fields_of(vector)).wait().failure();
        EXPECT_TRUE(Failure{failure.code}.text().starts_with(vector["error"].text()));
        EXPECT_NE(failure.message.find(vector["names"].text()), std::string::npos)
            << failure.text();
        raftbus_value* request = in_c(fields_of(vector));
        raftbus_error error;
        EXPECT_EQ(raftbus_call(c_client, request, nullptr, 0, nullptr, &error),
                  static_cast<int>(failure.code));
        EXPECT_EQ(error.message, failure.text());
        raftbus_free(request);
    }
    raftbus_close(c_client);
}

void expect_read(std::string_view kind, const detail::Reply& reply, const Value& meant) {
    const Revision revision = meant["revision"].number();
    if (kind == "write") {
        EXPECT_EQ(detail::read_deleted(reply), (Deleted{revision, meant["found"].is_true()}));
    } else if (kind == "get") {
        std::optional<KeyValue> item;
        if (meant["found"].is_true()) item = {"k", bytes_of(meant["value_hex"]), revision};
        EXPECT_EQ(detail::read_item("k", reply), item);
    } else if (kind == "scan") {
        Page page{.more = meant["more"].is_true(), .at = meant["at"].number()};
        for (const Value& item : meant["items_hex"].list())
            page.items.push_back({bytes_of(item[0]), bytes_of(item[1]), item[2].number()});
        EXPECT_EQ(detail::read_page(reply), page);
    } else if (kind == "event") {
        const Change::Event event = meant["event"].text() == "delete"   ? Change::Event::erase
                                    : meant["event"].text() == "expire" ? Change::Event::expire
                                                                        : Change::Event::set;
        EXPECT_EQ(
            detail::read_change(reply),
            (Change{event, std::string(meant["key"].text()), std::string(meant["value"].text()),
                    revision, meant["part"].number(), meant["more"].is_true()}));
    } else if (kind == "txn") {
        EXPECT_EQ(detail::read_txn(Txn().then(Op::set("stock", "2")).then(Op::get("price")), reply),
                  (TxnResult{true, revision, {revision, KeyValue{"price", "12", 7}}}));
    } else if (kind == "failure") {
        const Failure failure = detail::read_failure(reply);
        EXPECT_TRUE(Failure{failure.code}.text().starts_with(meant["error"].text()));
        EXPECT_EQ(failure.message, meant["message"].text());
        EXPECT_EQ(failure.executed == Executed::unknown, failure.code == Code::timeout);
    } else {
        for (const auto& [name, value] : std::get<Value::Map>(meant.data))
            EXPECT_EQ(reply.whole()[name].number(), value.number());
    }
}

TEST(Vectors, RepliesAreRead) {
    for (const Value& vector : vectors("replies")) {
        SCOPED_TRACE(vector["about"].text());
        const std::string bytes = bytes_of(vector["hex"]);
        expect_read(vector["kind"].text(), ParsedReply(bytes).root(), vector["reply"]);
    }
}

TEST(Vectors, AnUnknownCodeKeepsItsNameAndItsDoubt) {
    const std::string bytes =
        pack(Value::Map{{"error", "NEW"}, {"message", "m"}, {"executed", "unknown"}});
    const Failure failure = detail::read_failure(ParsedReply(bytes).root());
    EXPECT_EQ(failure.code, Code::other);
    EXPECT_EQ(failure.text(), "NEW: m (executed: unknown)");
}

}  // namespace
