// SPDX-License-Identifier: MPL-2.0
// Released versions have stored these bytes, so no expectation here may ever change.
#include "storage/commands/actions.hpp"

#include <gtest/gtest.h>

#include "storage/commands/command_body.hpp"
#include "storage/commands/numbers.hpp"
#include "tests/testing/commands.hpp"

namespace raftbus {
namespace actions_test {

using namespace commands;
using namespace std::string_literals;
using Numbers = std::vector<std::uint64_t>;

std::string packed(const Command& command) {
    std::string body;
    append_command(body, command);
    return body;
}

template <class T>
void expect_bytes(const T& action, const std::string& bytes) {
    EXPECT_EQ(packed(testing::encoded(action)), bytes);
    const Action read = decode(CommandReader(bytes).next().value()).value();
    ASSERT_TRUE(std::holds_alternative<T>(read));
    EXPECT_EQ(packed(testing::encoded(std::get<T>(read))), bytes);
}

template <class T>
bool is_decoded_as(const std::string& bytes) {
    return std::holds_alternative<T>(decode(CommandReader(bytes).next().value()).value());
}

std::string varints(const Numbers& numbers) {
    std::string bytes;
    for (const std::uint64_t number : numbers) append_varint(bytes, number);
    return bytes;
}

bool is_valid(Command command, const Numbers& numbers) {
    const std::string value = varints(numbers);
    command.value = value;
    const char* const fault = validate(command);
    if (fault) {
        EXPECT_STREQ(fault, "a lease, quota or setting without its numbers");
    }
    return !fault;
}

bool is_readable(const Transaction& transaction) {
    const bool readable = decode(testing::encoded(transaction)).has_value();
    EXPECT_EQ(transaction.valid(), readable);
    return readable;
}

TEST(Actions, OnLeasesKeepTheirBytes) {
    expect_bytes(GrantLease{.ttl_ms = 9}, "\x96\x07\xc0\xc4\x00\xc0\xc0\x09"s);
    expect_bytes(GrantLease{.ttl_ms = 9, .session_life_ms = 300},
                 "\x96\x07\xc0\xc4\x02\xac\x02\xc0\xc0\x09");
    expect_bytes(GrantChosenLease{.id = UINT64_MAX, .ttl_ms = 9},
                 "\x96\x07\xc0\xc4\x0b\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x00\xc0\xc0\x09"s);
    expect_bytes(RestoreLease{.id = 5, .ttl_ms = 9, .left_ms = 6, .owner = 2},
                 "\x96\x07\xc0\xc4\x03\x05\x06\x02\xc0\xc0\x09");
    expect_bytes(RenewLeases{}, "\x93\x08\xc0\xc4\x00"s);
    expect_bytes(RenewLeases{{3, 2}}, "\x93\x08\xc0\xc4\x02\x03\x02");
    expect_bytes(RevokeLease{5}, "\x93\x09\xc0\xc4\x01\x05");
}

TEST(Actions, OfOperatorsKeepTheirBytes) {
    expect_bytes(SetQuota{.prefix = "p", .keys_max = 4, .bytes_max = 5},
                 "\x93\x0a\xc4\x01p\xc4\x02\x04\x05");
    expect_bytes(SetBackendQuota{5, NodeId(7)}, "\x93\x0a\xc4\x00\xc4\x04\x00\x05\x01\x07"s);
    expect_bytes(RaiseAlarm{NodeId(7)}, "\x93\x0a\xc4\x00\xc4\x04\x00\x00\x02\x07"s);
    expect_bytes(DisarmAlarms{}, "\x93\x0a\xc4\x00\xc4\x04\x00\x00\x03\x00"s);
    expect_bytes(ChangeSetting{"n", 0}, "\x93\x0b\xc4\x01n\xc4\x01\x00"s);
    expect_bytes(ChangeSetting{"n"}, "\x93\x0b\xc4\x01n\xc4\x00"s);
    expect_bytes(CompactHistory{5}, "\x93\x0c\xc0\xc4\x01\x05");
}

TEST(Actions, OnTheMachineKeepTheirBytes) {
    expect_bytes(AnnounceMachine{NodeId(7), 2}, "\x93\x0e\xc0\xc4\x02\x07\x02");
    expect_bytes(MachinePiece{.offset = 4, .bytes = "x"}, "\x93\x0f\xc0\xc4\x04\x04\x00\x01x"s);
    expect_bytes(MachinePiece{4, 2, "x", 6, "i"}, "\x93\x0f\xc0\xc4\x07\x04\x03\x01x\x06\x01i");
}

TEST(Actions, ATransactionKeepsItsBytes) {
    expect_bytes(Transaction{.items_max = 1,
                             .bytes_max = 2,
                             .conditions = {{.key = "k", .revision = 3}},
                             .then = {{.kind = StepKind::set, .key = "k", .value = "v"}}},
                 "\x93\x05\xc0\xc4\x19\x95\x01\x02\x91\x94\xc4\x01k\xc0\x03\xc0"
                 "\x91\x97\x01\xc4\x01k\xc4\x01v\x00\xc0\x00\xc2\x90"s);
}

TEST(Actions, WithAnOpaqueValueOrNoneFollowFromTheKind) {
    EXPECT_TRUE(is_decoded_as<SetKey>("\x93\x01\xc4\x01k\xc4\x01v"));
    EXPECT_TRUE(is_decoded_as<EraseKey>("\x92\x02\xc4\x01k"));
    EXPECT_TRUE(is_decoded_as<NoOp>("\x91\x03"));
    EXPECT_TRUE(is_decoded_as<OpenSession>("\x96\x04\xc0\xc0\xc0\xc0\x09"));
    EXPECT_TRUE(is_decoded_as<ApplyToMachine>("\x93\x0d\xc0\xc4\x01\xff"));
}

TEST(Actions, OnAlarmsIgnoreTheirSecondNumber) {
    EXPECT_TRUE(is_decoded_as<RaiseAlarm>("\x93\x0a\xc4\x00\xc4\x04\x00\x05\x02\x07"s));
    EXPECT_TRUE(is_decoded_as<DisarmAlarms>("\x93\x0a\xc4\x00\xc4\x04\x00\x05\x03\x00"s));
}

TEST(Actions, WithWrongNumbersAreRefused) {
    using enum CommandKind;
    constexpr std::uint64_t kWide = std::uint64_t{1} << 32;
    const Command grant{.kind = lease, .ttl_ms = 9};
    const std::vector<std::pair<Command, std::vector<Numbers>>> cases = {
        {grant, {{0}, {kIndexEnd}, {0, 0}, {5, 1}, {0, 6, 0}, {5, 0, 0}, {5, kIndexEnd, 0}}},
        {grant, {{5, 6, kIndexEnd}, {5, 6, 0, 0}}},
        {testing::in_session(1, 1, grant), {{5}}},
        {{lease}, {Numbers{}}},
        {{renew}, {Numbers(client::kRenewedMax + 1, 1)}},
        {testing::in_session(1, 1, {renew}), {{5}}},
        {{revoke}, {Numbers{}, {5, 6}}},
        {{quota}, {Numbers{}, {1}, {1, 2, 3}, {kIndexEnd, 0}, {0, 0, 1, 7, 0}, {1, 0, 1, 7}}},
        {{quota}, {{0, 0, 0, 7}, {0, 0, 4, 7}, {0, 0, 257, 7}, {0, 0, 1, 0}, {0, 0, 2, 0}}},
        {{quota}, {{0, 0, 3, 7}, {0, 0, 3, kWide}, {0, 0, 1, kWide + 1}}},
        {{quota, "p"}, {{0, 0, 1, 7}}},
        {{setting, "n"}, {{1, 2}, {kIndexEnd}}},
        {{compact}, {Numbers{}, {5, 6}, {kIndexEnd}}},
        {{announce}, {{7}, {7, 2, 0}, {kWide, 2}, {7, kWide}}}};
    for (const auto& [command, lists] : cases)
        for (const Numbers& numbers : lists)
            EXPECT_FALSE(is_valid(command, numbers))
                << info_of(command.kind).name << ' ' << ::testing::PrintToString(numbers);
    EXPECT_TRUE(is_valid({renew}, {0, UINT64_MAX}));
    EXPECT_TRUE(is_valid({revoke}, {UINT64_MAX}));
    EXPECT_TRUE(is_valid(testing::in_session(1, 1, grant), {UINT64_MAX, 6, 0}));
}

TEST(Actions, ThatCannotBeExecutedAreSkippedButWrongNumbersEndTheBody) {
    const auto next_is_read_after = [](const std::string& bytes) {
        const std::string both = bytes + packed(Command{});
        CommandBody body(both);
        EXPECT_FALSE(body.next());
        return body.next().has_value();
    };
    EXPECT_TRUE(next_is_read_after(packed({.kind = CommandKind::transaction, .value = "x"})));
    EXPECT_TRUE(next_is_read_after(packed({.kind = CommandKind::keys, .value = "x"})));
    EXPECT_TRUE(next_is_read_after(packed(testing::encoded(ChangeSetting{"unknown"}))));
    EXPECT_TRUE(next_is_read_after(packed(testing::encoded(ChangeSetting{"txn-parts-max", 1}))));
    EXPECT_FALSE(next_is_read_after("\x93\x09\xc0\xc4\x01\x80")) << "a number that is cut short";
    EXPECT_FALSE(next_is_read_after("\x93\x0f\xc0\xc4\x01\x04")) << "a piece that is cut short";
}

TEST(Actions, ATransactionIsValidExactlyIfItCanBeRead) {
    using enum StepKind;
    const std::vector<TransactionStep> wrong = {
        {.kind = set, .ttl_ms = kIndexEnd + 1},
        {.kind = set, .ttl_ms = 1, .lease = 1},
        {.kind = erase, .lease = 1},
        {.kind = touch, .sequence = true, .existing = true},
        {.kind = set, .lease = 1, .keep_ttl = true},
        {.kind = set, .with_ttl = true},
        {.kind = get, .whole = true},
        {.kind = scan, .whole = true, .up_to_limit = true},
        {.kind = scan, .existing = true},
        {.kind = touch},
        {.kind = erase_range, .limit = 1},
        {.kind = nested, .nested = {.group = 1, .then = 1}}};
    for (const TransactionStep& step : wrong)
        EXPECT_FALSE(is_readable({.then = {step}})) << &step - wrong.data();
    EXPECT_TRUE(is_readable({.then = {{.kind = touch, .lease = 1, .existing = true}}}));
    EXPECT_TRUE(is_readable({.then = {{.kind = erase_range, .limit = 1}}, .alone = true}));
    EXPECT_FALSE(is_readable({.alone = true}));
}

}  // namespace actions_test
}  // namespace raftbus
