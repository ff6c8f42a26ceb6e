// SPDX-License-Identifier: MPL-2.0
// Clients with locks: they take turns, and notice when a lock's promises are broken.

#include "sim/clients/lock_clients.hpp"

#include <gtest/gtest.h>

namespace raftbus::sim {
namespace lock_clients_test {

using namespace std::chrono_literals;

ClusterOptions quiet() {
    ClusterOptions options;
    options.versions_told = true;
    return options;
}

class Locks : public ::testing::Test, private ClientEvents {
protected:
    Locks() {
        cluster_.listen(this);
        cluster_.start();
        clients_.start();
    }
    ~Locks() override { cluster_.listen(nullptr); }

    // Sends it to the leader, and lets it be answered.
    void ask(const Ask& ask, const std::string& key) {
        cluster_.request(*cluster_.leader(),
                         {SharedBytes::copy("somebody"),
                          SharedBytes::own(pack_request(1, ask, key, Reading::linearizable, 1s))});
        cluster_.run(50ms);
    }

    Cluster cluster_{quiet()};
    LockClients clients_{cluster_, {.clients = 4}};

private:
    void on_reply(const ClientFrame& frame) override {
        if (LockClients::own(frame.route)) clients_.on_reply(frame);
    }
    Heard on_stream(const StreamFrame& frame) override { return clients_.on_stream(frame); }
};

TEST_F(Locks, AreTakenInTurnAndGivenBack) {
    cluster_.run(30s);
    EXPECT_GT(clients_.taken(), 20u);
    clients_.calm_down();
    EXPECT_TRUE(cluster_.run_until([&] { return clients_.idle(); }, 20s));
}

TEST_F(Locks, ALockThatIsLostEarlyIsNoticed) {
    cluster_.run(5s);
    const auto meddle = [&] {
        for (int i = 0; i < 200; ++i) ask(Erase{}, "lock/0");
    };
    EXPECT_THROW(meddle(), RuleBroken);
}

}  // namespace lock_clients_test
}  // namespace raftbus::sim
