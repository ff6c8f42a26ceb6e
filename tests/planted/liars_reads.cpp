// SPDX-License-Identifier: MPL-2.0
// liars_reads: lies about whether a read may be answered.
#include <map>

#include "tests/planted/bug.hpp"
#include "tests/planted/liar.hpp"

namespace raftbus::planted {
namespace {

using sim::Fault;
using sim::SimNode;

// A leader answers without asking whether it still leads.
class ReadUnconfirmed : public Liar {
    bool on_receive(SimNode& node, Envelope& envelope, AnyMessage& message) override {
        auto* read = message.get_if<ReadIndex>();
        if (!read || !node.replicator().leads()) return true;
        send(node, envelope.to, envelope.from,
             ReadIndexReply{read->read, node.replicator().log().commit(),
                            node.replicator().fence()});
        return false;
    }
};

// All questions of a gateway have the same number, so a late answer to an old one answers the
// newest.
class ReadNumberReused : public Liar {
    bool on_send(SimNode& node, Envelope&, AnyMessage& message) override {
        if (auto* read = message.get_if<ReadIndex>()) newest_[node.id()] = read->read;
        return true;
    }
    bool on_receive(SimNode& node, Envelope&, AnyMessage& message) override {
        if (auto* reply = message.get_if<ReadIndexReply>()) reply->read = newest_[node.id()];
        return true;
    }
    std::map<NodeId, ReadNumber> newest_;
};

// The state machine answers before it has applied what the leader named.
class ReadBeforeApplied : public Liar {
    bool on_send(SimNode&, Envelope&, AnyMessage& message) override {
        if (auto* read = message.get_if<ReadState>()) read->at = LogIndex();
        return true;
    }
};

// Answers to an older term's heartbeats confirm reads of this one.
class OldHeartbeatsCounted : public Liar {
    bool on_receive(SimNode& node, Envelope&, AnyMessage& message) override {
        if (auto* reply = message.get_if<HeartbeatReply>(); reply && node.replicator().leads())
            reply->term = node.replicator().fence();
        return true;
    }
};

// Node 1 leads twice. What node 2 has answered the first time arrives the second time.
void answered_a_term_late(Script& script) {
    const auto elect = [&](std::uint32_t node) {
        script.time_out(node);
        script.settle();
        script.beat(node);
        script.settle();
    };
    script.hold(replicator(2), replicator(1));
    elect(1);
    script.hold_entries(1, {2});
    elect(4);
    elect(1);
    script.release(replicator(2), replicator(1));
    script.settle();
}

// All rounds have the same number, so a late answer to an old one confirms the newest.
class RoundReused : public Liar {
    bool on_send(SimNode& node, Envelope&, AnyMessage& message) override {
        if (auto* beat = message.get_if<Heartbeat>()) newest_[node.id()] = beat->round;
        return true;
    }
    bool on_receive(SimNode& node, Envelope&, AnyMessage& message) override {
        if (auto* reply = message.get_if<HeartbeatReply>()) reply->round = newest_[node.id()];
        return true;
    }
    std::map<NodeId, Round> newest_;
};

}  // namespace

std::vector<Bug> liars_of_reads() {
    return {
        {"read_unconfirmed",
         "a leader answers reads without asking whether it still leads",
         "message",
         50,
         {},
         make<ReadUnconfirmed>},
        {"read_number_reused", "a late answer to an earlier question answers a later one",
         "message", 100, only({Fault::delay, Fault::clog, Fault::cut}), make<ReadNumberReused>},
        {"round_reused", "a late answer to an old round of heartbeats confirms a new one",
         "message", 400, only({Fault::delay, Fault::clog, Fault::cut, Fault::partition}),
         make<RoundReused>},
        {"old_heartbeats_counted",
         "answers to an earlier term's heartbeats confirm reads",
         "message, by script",
         1,
         {},
         make<OldHeartbeatsCounted>,
         answered_a_term_late},
        {"read_before_applied",
         "a read is answered before its index is applied",
         "message",
         50,
         {},
         make<ReadBeforeApplied>},
    };
}

}  // namespace raftbus::planted
