// SPDX-License-Identifier: MPL-2.0
// Which of a peer's addresses is tried next.
#include "messages/peers/places.hpp"

#include <gtest/gtest.h>

namespace raftbus {
namespace places_test {

using namespace std::chrono_literals;

Endpoint at(const std::string& text) {
    return *parse_endpoint(text);
}
constexpr Moment kNow{1s};

TEST(PeerPlaces, TheConfigurationsAddressComesFirstAndOthersInTurn) {
    PeerPlaces places;
    EXPECT_EQ(places.current(), "");
    places.configure(at("tcp://10.0.0.1:1"));
    EXPECT_FALSE(places.several());
    EXPECT_TRUE(places.add(at("tcp://10.0.0.2:1")));
    EXPECT_FALSE(places.add(at("tcp://10.0.0.2:1"))) << "known";
    EXPECT_EQ(places.current(), "tcp://10.0.0.1:1");
    places.pass_on(kNow);
    EXPECT_EQ(places.current(), "tcp://10.0.0.2:1");
    places.pass_on(kNow);
    EXPECT_EQ(places.current(), "tcp://10.0.0.1:1");
}

TEST(PeerPlaces, AnAddressThatIsConfiguredAnewIsTriedNextAndTheOldOneStaysKnown) {
    PeerPlaces places;
    places.configure(at("tcp://10.0.0.1:1"));
    places.configure(at("tcp://10.0.0.2:1"));
    EXPECT_EQ(places.current(), "tcp://10.0.0.2:1");
    EXPECT_TRUE(places.is_configured("tcp://10.0.0.2:1"));
    EXPECT_FALSE(places.is_configured("tcp://10.0.0.1:1"));
    places.pass_on(kNow);
    EXPECT_EQ(places.current(), "tcp://10.0.0.1:1");
}

TEST(PeerPlaces, ANameStandsForTheAddressesThatWereFoundLast) {
    PeerPlaces places;
    places.configure(at("tcp://db1:7"));
    EXPECT_EQ(places.names(), std::vector<std::string>{"db1"});
    EXPECT_EQ(places.current(), "") << "not known yet";
    places.resolved("db1", {"10.0.0.1", "[::1]"});
    EXPECT_EQ(places.current(), "tcp://10.0.0.1:7");
    places.pass_on(kNow);
    EXPECT_EQ(places.current(), "tcp://[::1]:7");
    places.resolved("db1", {"10.0.0.9", "[::1]"});
    EXPECT_EQ(places.current(), "tcp://[::1]:7") << "it still counts";
    places.resolved("db1", {"10.0.0.9"});
    EXPECT_EQ(places.current(), "tcp://10.0.0.9:7") << "the host has another address now";
}

TEST(PeerPlaces, WhereAnotherNodeAnswersIsLeftOutForAWhile) {
    PeerPlaces places;
    places.configure(at("tcp://10.0.0.1:1"));
    places.mistaken("tcp://10.0.0.1:1", kNow);
    EXPECT_FALSE(places.is_mistaken("tcp://10.0.0.1:1", kNow)) << "there is no other";
    places.add(at("tcp://10.0.0.2:1"));
    places.mistaken("tcp://10.0.0.1:1", kNow);
    EXPECT_TRUE(places.is_mistaken("tcp://10.0.0.1:1", kNow));
    for (int i = 0; i < 3; ++i) {
        places.pass_on(kNow);
        EXPECT_EQ(places.current(), "tcp://10.0.0.2:1");
    }
    places.pass_on(kNow + 1min);
    EXPECT_EQ(places.current(), "tcp://10.0.0.1:1");
}

TEST(PeerPlaces, OfManyThatAreToldTheNewestAreKeptAndTheConfigurations) {
    PeerPlaces places;
    places.configure(at("tcp://10.0.0.1:1"));
    for (int port = 2; port < 100; ++port) places.add(at("tcp://10.0.0.1:" + std::to_string(port)));
    EXPECT_EQ(places.current(), "tcp://10.0.0.1:1");
    places.prefer(at("tcp://10.0.0.1:99"));
    EXPECT_EQ(places.current(), "tcp://10.0.0.1:99");
    int known = 0;
    do places.pass_on(kNow), ++known;
    while (places.current() != "tcp://10.0.0.1:99");
    EXPECT_EQ(known, 5);
}

}  // namespace places_test
}  // namespace raftbus
