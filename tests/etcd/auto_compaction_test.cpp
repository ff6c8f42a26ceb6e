// SPDX-License-Identifier: MPL-2.0
// The revisions at which the etcd port compacts automatically.
#include "etcd/translator/auto_compaction.hpp"

#include <gtest/gtest.h>

#include "etcd/translator/translator.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::auto_compaction_test {
namespace {

using namespace std::chrono_literals;
using Revisions = std::vector<std::uint64_t>;

// The test plays a leader that appends a tick every second.
class AutomaticCompaction : public ::testing::Test, public LocalSender {
protected:
    void write(int count) {
        for (int i = 0; i < count; ++i) changes.push_back(++applied);
    }
    void run(std::chrono::seconds time) {
        for (; time > 0s; --time) {
            ++applied;
            translator.advance(translator.now() + 1s);
            while (!requests_.empty())
                for (const Value& request : std::exchange(requests_, {})) answer(request);
        }
    }

    std::uint64_t applied = 1;
    Revisions changes, compactions;

private:
    void send(const LocalRoute&, std::string request) override {
        requests_.push_back(unpack(request).value());
    }
    void set_flow(std::uint64_t, LocalFlow) override {}
    void answer(const Value& request) {
        if (request["op"].text() == "COMPACT") compactions.push_back(request["revision"].number());
        translator.on_reply(
            SharedBytes::own(pack(Value::Map{{"ok", true},
                                             {"id", request["id"]},
                                             {"role", "leader"},
                                             {"leader", 1},
                                             {"applied", applied},
                                             {"last", applied},
                                             {"last_change", changes.empty() ? 1 : changes.back()},
                                             {"changes", std::uint64_t{changes.size()}}})));
    }

    std::vector<Value> requests_;

protected:
    etcd::Translator translator{*this, {}, Moment()};
};

TEST_F(AutomaticCompaction, ByTimeStopsAtTheLastChange) {
    etcd::AutoCompaction compaction(translator, {.time = 10s});
    run(1min);
    write(3);
    run(1min);
    EXPECT_EQ(compactions, Revisions{changes.back()});
}

TEST_F(AutomaticCompaction, ByRevisionsCountsNeitherTicksNorJumps) {
    etcd::AutoCompaction compaction(translator, {.revisions = 10});
    write(5);
    run(6min);
    applied += 1'000'000'000'000;
    write(5);
    run(6min);
    EXPECT_EQ(compactions, Revisions());
    write(13);
    run(11min);
    EXPECT_EQ(compactions, Revisions{changes[changes.size() - 11]});
}

TEST_F(AutomaticCompaction, ByRevisionsKeepsEnoughChangesAfterARestart) {
    for (int i = 0; i < 100; ++i, ++applied) write(1);
    etcd::AutoCompaction compaction(translator, {.revisions = 10});
    run(6min);
    ASSERT_EQ(compactions.size(), 1U);
    EXPECT_LE(compactions[0], changes[changes.size() - 11]);
}

}  // namespace
}  // namespace raftbus::auto_compaction_test
