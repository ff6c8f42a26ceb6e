// SPDX-License-Identifier: MPL-2.0
// `trace why` goes by the codes in a journal, and by the text only where a node sends no codes.
#include <gtest/gtest.h>

#include "observe/why/chain.hpp"

namespace raftbus::cli {
namespace why_test {

// The cause of a refusal that follows a state that differs, and a jump of the clock.
std::string_view cause_of(const Value& refusal) {
    Evidence evidence;
    evidence.add(
        NodeId(1),
        Value::List{Value::Map{{"kind", "state-wrong"}, {"ago_us", std::uint64_t{9}}},
                    Value::Map{{"kind", "clock-jumped"}, {"ago_us", std::uint64_t{9}}}, refusal},
        Moment(std::chrono::hours(1)));
    return why_refused(evidence, NodeId(1), {}).cause;
}

Value with_codes(const char* code, const char* reason, const char* text = "any wording") {
    return Value::Map{{"kind", "refused"}, {"code", code}, {"reason", reason}, {"text", text}};
}

Value of_older_release(const char* text) {
    return Value::Map{{"kind", "refused"}, {"text", text}};
}

TEST(Why, TheWordingOfARefusalDoesNotMatter) {
    EXPECT_EQ(cause_of(with_codes("BUSY", "state-wrong")), "state-wrong");
    EXPECT_EQ(cause_of(with_codes("UNAUTHORIZED", "key-expired")), "clock");
    EXPECT_EQ(cause_of(with_codes("BUSY", "", "BUSY: this node's state differs")), "busy");
    EXPECT_EQ(cause_of(with_codes("UNAUTHORIZED", "", "UNAUTHORIZED: x expired at y")), "key");
}

TEST(Why, JournalsOfOlderReleasesAreUnderstood) {
    EXPECT_EQ(cause_of(of_older_release("BUSY: this node's state differs from")), "state-wrong");
    EXPECT_EQ(cause_of(of_older_release("UNAUTHORIZED: the key of a expired at 2020")), "clock");
    EXPECT_EQ(cause_of(of_older_release("BUSY: too much is waiting")), "busy");
    const Value elected =
        Value::Map{{"kind", "elected"}, {"text", "leader of term 4: elected by n1, n12"}};
    EXPECT_EQ(clue_from({}, elected, {})->voters, (std::vector{NodeId(1), NodeId(12)}));
}

}  // namespace why_test
}  // namespace raftbus::cli
