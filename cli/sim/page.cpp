// SPDX-License-Identifier: MPL-2.0
#include "cli/sim/page.hpp"

#include <fmt/format.h>

#include "actors/election/election.hpp"
#include "actors/replicator/replicator.hpp"
#include "observe/page/client_page.hpp"

namespace raftbus::cli {
namespace {

observe::NodeLook look_at(const sim::SimNode& node) {
    observe::NodeLook look{
        {.node = node.id().value,
         .reason = node.state() == sim::SimNode::State::paused ? "it is paused" : "it is down",
         .refused = node.state() != sim::SimNode::State::paused && !node.alive()}};
    if (!node.alive() || node.state() == sim::SimNode::State::paused) return look;
    look.reason.clear();
    const RaftLog& log = node.replicator().log();
    const RoleName role = node.election().role();
    look.status =
        Value::Map{{"role", role == RoleName::pre_candidate ? "candidate" : to_string(role)},
                   {"term", node.election().term().value},
                   {"leader", std::uint64_t{node.election().leader().value}},
                   {"last", log.last().index.value},
                   {"durable", log.durable().value},
                   {"commit", log.commit().value},
                   {"applied", node.kv().applied().index.value},
                   {"storage_full", log.out_of_space()}};
    Value::List terms;
    for (const Term term : log.end_report().terms) terms.emplace_back(term.value);
    look.vitals.value = Value::Map{{"terms", terms}};
    return look;
}

// The members are those that the longest committed log names.
observe::Look look_at(const sim::Cluster& cluster, Duration elapsed) {
    const RaftLog* best = nullptr;
    for (std::uint32_t n = 1; n <= cluster.size(); ++n) {
        if (!cluster.born(n) || !cluster.node(n).alive()) continue;
        const RaftLog& log = cluster.node(n).replicator().log();
        if (!best || best->commit() < log.commit()) best = &log;
    }
    observe::Look look{.at = elapsed};
    for (std::uint32_t n = 1; n <= cluster.size(); ++n) {
        const Member* member =
            best ? best->configurations().in_force().configuration.find(NodeId(n)) : nullptr;
        if (!cluster.born(n) || (best && !member)) continue;
        look.nodes.push_back(look_at(cluster.node(n)));
        look.nodes.back().kind = !member || member->voter ? "voter" : "learner";
    }
    return look;
}

}  // namespace

SimPage::SimPage()
    : site_(feed_, {.mode = "sim"}),
      server_(observe::page::kAnyLocalPort, std::bind_front(&observe::page::Site::answer, &site_)) {
}

void SimPage::on_message(TraceEvent event) {
    constexpr std::size_t kOfAFrame = 2'000;
    event.wall = WallTime(time_of(event).count());
    if (happenings_.events.size() <
        kOfAFrame * (observe::page::tells_of_elections(event.type) ? 2 : 1))
        happenings_.events.push_back(std::move(event));
    else
        ++happenings_.not_shown;
}

void SimPage::on_news(const SimNews& news) {
    if (!news.detail) happenings_.news.emplace_back(WallTime(news.at.count()), news.text);
}

void SimPage::show(const sim::Cluster& cluster, Duration elapsed, bool last) {
    if (!last && std::chrono::steady_clock::now() < next_frame_) return;
    next_frame_ = std::chrono::steady_clock::now() + observe::page::kFrameEvery;
    if (looks_.size() > 200) looks_.pop_front();  // in slow motion
    looks_.add(look_at(cluster, elapsed));
    feed_.add(WallTime(elapsed.count()), looks_, std::exchange(happenings_, {}));
}

void SimPage::end(const sim::Cluster& cluster, Duration elapsed, const sim::RunResult& result) {
    on_news({elapsed, result.ending == sim::Ending::passed
                          ? "The run has ended, and has passed."
                          : fmt::format("The run has ended with the result \"{}\": {}",
                                        to_string(result.ending), result.what)});
    show(cluster, elapsed, true);
}

}  // namespace raftbus::cli
