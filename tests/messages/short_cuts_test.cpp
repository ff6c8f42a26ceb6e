// SPDX-License-Identifier: MPL-2.0
// short_cuts_test: the fast ways to write, read and copy give what the general ones do.
#include <gtest/gtest.h>

#include "base/short_copies.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/msgpack/sink.hpp"
#include "messages/protocol/fields.hpp"

namespace raftbus {
namespace short_cuts_test {

TEST(MsgpackSink, KeepsTheOrderOfPiecesOfAnySize) {
    std::string out = "before", expected = out;
    {
        MsgpackSink sink(out);
        for (std::size_t size = 0; size < 1'200; size += 1 + size / 8) {
            const std::string piece(size, static_cast<char>('a' + size % 26));
            sink.write(piece.data(), piece.size());
            expected += piece;
        }
        EXPECT_EQ(sink.flushed(), expected);
        sink.write("last", 4);
    }
    EXPECT_EQ(out, expected + "last");
}

// Each first byte, before each number of further bytes.
TEST(MsgpackReader, AShortCutReadsWhatEnterDoesOrNothing) {
    for (int first = 0; first < 256; ++first)
        for (std::size_t size = 0; size < 34; ++size) {
            const std::string bytes =
                (static_cast<char>(first) + std::string(33, 3)).substr(0, size);
            MsgpackReader general(bytes);
            MsgpackValue value;
            const bool whole = general.enter(value);
            const auto takes = [&](bool of_its_form, auto short_cut) {
                MsgpackReader reader(bytes);
                const bool taken = short_cut(reader);
                EXPECT_EQ(taken, whole && of_its_form) << first << ", " << size << " bytes";
                EXPECT_EQ(reader.left(), taken ? general.left() : size);
                return taken;
            };
            std::uint8_t number = 0;
            std::string_view content;
            takes(first == 0xc0, [](MsgpackReader& in) { return in.take_nil(); });
            if (takes(first < 0x80, [&](MsgpackReader& in) { return in.take_fixint(number); }) ||
                takes(first / 16 == 9,
                      [&](MsgpackReader& in) { return in.take_fixarray(number); })) {
                EXPECT_EQ(number, value.number);
            }
            if (takes(first / 32 == 5,
                      [&](MsgpackReader& in) { return in.take_fixstr(content); }) ||
                takes(first == 0xc4,
                      [&](MsgpackReader& in) { return in.take_short_bin(content); })) {
                EXPECT_EQ(content, value.bytes);
            }
        }
}

template <Field field>
constexpr bool kReadable =
    requires { typename std::integral_constant<Field, client::RequestField(field)>; };
static_assert(kReadable<Field::key> && !kReadable<Field::alarms> && !kReadable<Field::ok>);

template <std::size_t... positions>
consteval auto request_fields(std::index_sequence<positions...> /*all*/) {
    return std::array{client::RequestField(static_cast<Field>(positions))...};
}
constexpr auto kRequestFields = request_fields(std::make_index_sequence<client::kFieldCount>());

TEST(ClientFields, EachIsFoundByItsNameAndByNoOther) {
    const auto found_by = [](const std::string& name) {
        const std::string body = "\x81\xd9" + (static_cast<char>(name.size()) + name) + "\x01";
        const client::Fields fields(body);
        std::vector<std::size_t> found;
        for (std::size_t i = 0; i < client::kFieldCount; ++i)
            if (fields.has(kRequestFields[i])) found.push_back(i);
        return found;
    };
    EXPECT_TRUE(found_by("").empty());
    for (std::size_t i = 0; i < client::kFieldCount; ++i) {
        std::string name(to_string(static_cast<client::Field>(i)));
        EXPECT_EQ(found_by(name), std::vector{i}) << name;
        name[name.size() / 2] = '?';
        EXPECT_TRUE(found_by(name).empty()) << name;
    }
}

TEST(ShortCopies, OutliveTheirMakerAndDoNotOverlap) {
    const auto bytes_of = [](std::size_t i) { return std::string(i % 200, static_cast<char>(i)); };
    std::vector<SharedBytes> copies;
    {
        ShortCopies maker;
        for (std::size_t i = 0; i < 1'000; ++i) copies.push_back(maker.copy(bytes_of(i)));
    }
    for (std::size_t i = 0; i < copies.size(); ++i) EXPECT_EQ(copies[i].view(), bytes_of(i));
    EXPECT_EQ(copies[1].data() + 1, copies[2].data()) << "neighbours share their memory";
}

}  // namespace short_cuts_test
}  // namespace raftbus
