// SPDX-License-Identifier: MPL-2.0
// The body of a batch, as a faulty peer may send it: its commands and transactions, and what a
// state machine does with them. The first byte is the number of commands that the header claims.
#include <memory>
#include <utility>

#include "base/check.hpp"
#include "sim/sim_base.hpp"
#include "storage/commands/actions.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/commands/transaction.hpp"
#include "storage/kv/layers.hpp"
#include "tests/fuzz/fuzz.hpp"
#include "tests/testing/commands.hpp"

namespace raftbus::fuzz {
namespace {

constexpr std::uint64_t kLittleWork = 100;  // a few commands
constexpr int kTurnsMax = 1'000'000;

void check_transaction(std::string_view bytes) {
    const auto transaction = read_transaction(bytes);
    if (!transaction) return;
    // Those that test several things, or nothing, are read but never written.
    for (const TransactionCondition& c : transaction->conditions)
        if (c.value.has_value() + c.revision.has_value() + c.present.has_value() != 1) return;
    std::string written;
    append_transaction(written, *transaction);
    CHECK(*read_transaction(written) == *transaction, "what was read can be written");
}

void check_commands(std::string_view body) {
    for (CommandReader reader(body); !reader.done();) {
        const Result<Command> command = reader.next();
        if (!command) return;
        std::string written;
        append_command(written, *command);
        CHECK(*CommandReader(written).next() == *command, "what was read can be written");
        if (command->kind == CommandKind::transaction)
            check_transaction(command->value);
        else if (command->kind != CommandKind::keys)
            CHECK(commands::decode(*command).has_value(), "what was read can be decoded");
    }
}

struct Applied {
    std::vector<CommandOutcome> outcomes;
    ScanAnswer keys;
    std::uint64_t digest = 0;
    bool operator==(const Applied&) const = default;
};

// Applies the batch after `before`, with this much work in each turn.
Applied apply(const Batch& before, const Batch& batch, std::uint64_t work_in_a_turn) {
    KvLayers state(std::make_shared<sim::SimBase>(), {});
    state.apply(before, nullptr);
    Applied applied;
    for (int turns = 1;; ++turns) {
        Work work(work_in_a_turn);
        if (state.apply_some(batch, &applied.outcomes, work)) break;
        CHECK(turns < kTurnsMax, "every batch comes to its end");
        if (const auto skip = state.begin_skip_tombstones()) {
            skip();
            state.end_skip_tombstones();
        }
    }
    CHECK(state.applied() == batch.last(), "every command takes its index");
    CHECK(applied.outcomes.size() == batch.header.count, "every command has an outcome");
    ScanQuery all;
    all.limit = all.bytes_max = 1 << 30;
    applied.keys = state.scan(all);
    applied.digest = state.digest();
    return applied;
}

void check_body(std::uint32_t count, std::string_view body) {
    check_commands(body);
    accepted += holds_commands(body, count);

    const Batch before = testing::batch_of(
        LogIndex(1), Term(1),
        {testing::open_session(), testing::set("a", "1"), testing::ttl(5, testing::set("b", "2"))});
    Batch batch;
    batch.header = {.first = before.header.end(),
                    .count = count,
                    .term = Term(1),
                    .time = WallTime(1'700'000'000'000'000),
                    .body_crc = crc32c(body)};
    batch.body = SharedBytes(nullptr, body);
    if (!intact(batch)) return;  // no node takes it
    const Applied in_one_turn = apply(before, batch, UINT64_MAX);
    CHECK(apply(before, batch, kLittleWork) == in_one_turn, "turns make no difference");
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(batch_body)(const std::uint8_t* data, std::size_t size) {
    if (size > 0) raftbus::fuzz::check_body(data[0], raftbus::fuzz::view_of(data + 1, size - 1));
    return 0;
}
