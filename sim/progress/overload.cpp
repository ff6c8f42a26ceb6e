// SPDX-License-Identifier: MPL-2.0
#include "sim/progress/overload.hpp"

#include <algorithm>
#include <utility>

#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"
#include "sim/clients/client_frames.hpp"
#include "storage/commands/command.hpp"

namespace raftbus::sim {
namespace {

class OverloadRun final : private ClientEvents {
public:
    OverloadRun(std::uint64_t seed, bool refine)
        : random_(splitmix(seed) + 19),
          write_time_(10ms + Duration(random_.below(10'000))),
          timeout_(3s + Duration(random_.below(1'000'000))),
          gateways_(1 + random_.below(kNodes)),
          cluster_(options_for(seed, refine)) {
        cluster_.listen(this);
        for (std::uint32_t node = 1; node <= kNodes; ++node)
            cluster_.node(node).disk().set_pace([this](SimDisk::Work work, std::uint64_t bytes) {
                if (work != SimDisk::Work::sync) return Duration::zero();
                return write_time_ * static_cast<Duration::rep>(bytes) / kValueBytes;
            });
    }

    Broken run() {
        cluster_.start();
        cluster_.run(2s);
        send({{"op", "LEASE"}, {"ttl_ms", 3'000}});
        cluster_.run(500ms);
        lease_ = calls_.back().reply[Field::lease].number();
        if (lease_ == 0) return "no lease was granted before the overload";
        const auto terms = cluster_.rules().terms_led();
        renew();

        const Span before = offer(2 * write_time_, 500ms);
        const Span flood = offer(write_time_ / static_cast<int>(3 + random_.below(8)), kFlood);
        cluster_.run(timeout_);
        const Span after = offer(2 * write_time_, 200ms);
        cluster_.run(timeout_);

        if (!all_quick(before)) return "writes are slow or refused at half the capacity";
        if (!all_quick(after)) return "writes are slow or refused one timeout after an overload";
        if (cluster_.rules().terms_led() != terms) return "an overload causes an election";
        if (!renewal_failure_.empty()) return "a renewal fails under overload: " + renewal_failure_;
        for (std::uint32_t node = 1; node <= kNodes && cluster_.options().node.refines; ++node)
            if (auto wrong = cluster_.node(node).refine()) return wrong;
        if (a_refused_write_is_committed()) return "a write was refused and executed";
        return judge(flood);
    }

private:
    static constexpr std::uint32_t kNodes = 3;
    static constexpr Duration::rep kValueBytes = 32 << 10;
    static constexpr Duration kFlood = 8s;

    struct Call {
        bool writes = false;
        Moment sent, answered = Moment::max();
        Value reply = {};

        // The condition of each write is false, so that the states stay small.
        bool executed() const { return client::error_in(reply) == ErrorCode::condition_failed; }
        bool refused() const { return !executed() && reply[Field::executed].text() == "no"; }
    };
    struct Span {
        Moment from, to;
        bool has(const Call& call) const {
            return call.writes && from <= call.sent && call.sent < to;
        }
    };

    static ClusterOptions options_for(std::uint64_t seed, bool refine) {
        ClusterOptions options{.nodes = kNodes, .seed = seed, .versions_told = true};
        options.node.segment_bytes = options.node.state.replay_bytes = 4 << 20;
        options.node.refines = refine;
        return options;
    }

    void send(Value::Map request) {
        request.emplace_back("id", calls_.size());
        request.emplace_back("timeout_ms", timeout_ / 1ms);
        calls_.push_back({.sent = cluster_.now()});
        cluster_.request(NodeId(static_cast<std::uint32_t>(1 + random_.below(gateways_))),
                         {SharedBytes::copy("flood"), SharedBytes::own(pack(request))});
    }

    void on_reply(const ClientFrame& frame) override {
        Value reply = unpack_reply(frame.body.value().view());
        Call& call = calls_.at(reply[Field::id].number());
        if (!call.writes && !reply[Field::ok].is_true()) renewal_failure_ = refusal_text(reply);
        call.answered = cluster_.now();
        call.reply = std::move(reply);
    }
    Heard on_stream(const StreamFrame&) override { return Heard::taken; }

    void renew() {
        send({{"op", "RENEW"}, {"lease", lease_}});
        cluster_.after(1s, [this] { renew(); });
    }

    // Sends writes at fixed times, whatever becomes of the earlier ones.
    Span offer(Duration interval, Duration length) {
        const Span span{cluster_.now(), cluster_.now() + length};
        const std::string value(kValueBytes, 'v');
        while (cluster_.now() < span.to) {
            send({{"op", "SET"},
                  {"key", std::to_string(calls_.size())},
                  {"value", value},
                  {"if_revision", 1}});
            calls_.back().writes = true;
            cluster_.run(interval);
        }
        return span;
    }

    bool all_quick(const Span& span) const {
        return std::ranges::all_of(calls_, [&](const Call& call) {
            return !span.has(call) || (call.executed() && call.answered < call.sent + 250ms);
        });
    }

    bool a_refused_write_is_committed() const {
        for (const Committed& committed : cluster_.rules().committed()) {
            if (committed.batch.header.kind != BatchKind::commands) continue;
            for (CommandReader reader(committed.batch.body.view()); !reader.done();) {
                const Command command = reader.next().value();
                if (command.kind == CommandKind::set &&
                    calls_.at(std::stoul(std::string(command.key))).refused())
                    return true;
            }
        }
        return false;
    }

    Broken judge(const Span& flood) const {
        std::int64_t all = 0, useful = 0, unknown = 0;
        for (const Call& call : calls_) {
            if (!flood.has(call)) continue;
            ++all;
            useful += call.executed() && call.answered <= flood.to;
            unknown += !call.executed() && !call.refused();
        }
        const std::int64_t capacity = kFlood / write_time_;
        if (10 * useful < 8 * capacity)
            return "under overload, " + std::to_string(useful) +
                   " writes succeed, but the disks can take " + std::to_string(capacity);
        if (100 * unknown >= all)
            return "under overload, " + std::to_string(unknown) + " of " + std::to_string(all) +
                   " writes have an unknown outcome";
        return std::nullopt;
    }

    Random random_;
    const Duration write_time_;  // A disk needs this time for one value.
    const Duration timeout_;
    const std::uint64_t gateways_;  // This many nodes receive the requests.
    Cluster cluster_;
    std::vector<Call> calls_;  // By ID.
    std::uint64_t lease_ = 0;
    std::string renewal_failure_;
};

}  // namespace

Broken check_progress_under_overload(std::uint64_t seed, bool refine) {
    return OverloadRun(seed, refine).run();
}

}  // namespace raftbus::sim
