// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/bulk.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/program/display.hpp"
#include "clients/cpp/blocking/core.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/errors.hpp"

namespace raftbus::blocking {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kWindowMax = 1'024;  // of one session
constexpr auto kCallTimeout = 5s;
constexpr auto kPause = 50ms;
constexpr auto kTurnEvery = 20ms;
constexpr auto kPatience = 30s;

core::Cluster preferred_first(const Client& client) {
    core::Cluster cluster = Core::cluster_of(client);
    std::ranges::rotate(cluster.seeds, std::ranges::find(cluster.seeds, client.preferred()));
    return cluster;
}

}  // namespace

struct BulkWriter::Write {
    Write(core::Loop& loop, NativeRequest request, OnReply on_reply)
        : body(std::move(request)), on_reply(std::move(on_reply)), again(loop) {}

    core::Body body;
    OnReply on_reply;
    core::Attempt last;
    core::Timer again;
    bool doubtful = false;  // an attempt may have been executed
};

BulkWriter::BulkWriter(Client& client, std::uint64_t window)
    : client_(client),
      window_(std::clamp<std::uint64_t>(window, 1, kWindowMax)),
      core_(std::make_unique<Core>(preferred_first(client))),
      progressed_at_(Clock::now()) {}

BulkWriter::~BulkWriter() = default;

void BulkWriter::write(NativeRequest request, OnReply on_reply) {
    if (session_ == 0) session_ = client_.ask(client::OpenSession{})[Field::session].number();
    request.add({{Field::session, session_}, {Field::seq, last_seq_ + 1}});
    start(std::move(request), std::move(on_reply));
}

void BulkWriter::read(NativeRequest request, OnReply on_reply) {
    start(std::move(request), std::move(on_reply));
}

void BulkWriter::start(NativeRequest request, OnReply on_reply) {
    const std::uint64_t seq = ++last_seq_;
    if (under_way_.empty()) progressed_at_ = Clock::now();
    under_way_[seq] = std::make_unique<Write>(core_->loop, std::move(request), std::move(on_reply));
    send(seq);
    // A turn costs more than a write.
    if (core_->nodes.pick() == nullptr || Clock::now() - turned_at_ >= kTurnEvery) pump(false);
    while (full()) pump(true);
}

void BulkWriter::wait_until(const std::function<bool()>& done) {
    while (!done()) pump(true);
}

void BulkWriter::finish() {
    while (!under_way_.empty()) pump(true);
}

// The session forgets a number that is too far behind the newest one, so the window begins at the
// oldest write without a reply.
bool BulkWriter::full() const {
    return !under_way_.empty() && last_seq_ + 1 - under_way_.begin()->first >= window_;
}

// Under its number a write may be repeated for ever.
void BulkWriter::send(std::uint64_t seq) {
    Write& write = *under_way_.at(seq);
    core::Request request(core::Request::Kind::repeatable, write.body, kCallTimeout);
    request.last = &write.last;
    core_->calls.start(std::move(request), [this, seq, &write](const Outcome<core::Reply>& reply) {
        if (!reply && reply.failure().reply.empty()) obstacle_ = reply.failure().message;
        write.doubtful |= !reply && reply.failure().executed == Executed::unknown;
        ended_.push_back({seq, {body_of(reply), write.last.endpoint}});
    });
}

void BulkWriter::pump(bool wait) {
    turn(core_->loop, wait && ended_.empty() ? Duration::max() : Duration(),
         "interrupted: only some of the keys were written");
    turned_at_ = Clock::now();
    while (!ended_.empty()) {
        const Ended ended = std::move(ended_.front());
        ended_.pop_front();
        settle(ended);
    }
    if (turned_at_ - progressed_at_ > std::max<Duration>(kPatience, client_.timeout()))
        throw Failure(Exit::unknown,
                      fmt::format("no write was acknowledged before the timeout: {}",
                                  obstacle_.empty() ? "no node responds" : obstacle_),
                      "see `raftbus status`; the command can be repeated");
}

void BulkWriter::settle(const Ended& ended) {
    const auto& [seq, reply] = ended;
    const auto error = reply.error();
    if (reply.ok() || error == ErrorCode::condition_failed) {
        progressed_at_ = Clock::now();
        const auto write = std::move(under_way_.extract(seq).mapped());
        if (write->on_reply) write->on_reply(reply.body);
        return;
    }
    const client::RetryWhen retry = client::retry_after(error);
    if (retry == client::RetryWhen::soon || retry == client::RetryWhen::with_free_space)
        obstacle_ = fmt::format("{}: {}", short_form(reply.endpoint), reply.error_name());
    else if (!reply.body.empty())
        throw_refused(*under_way_.at(seq), reply);
    under_way_.at(seq)->again.start(kPause, [this, seq = seq] { send(seq); });
}

// A refusal describes only the last attempt of one write, but the user reads it as the outcome of
// the whole command.
void BulkWriter::throw_refused(const Write& write, const Reply& reply) const {
    if (!write.doubtful && last_seq_ == 1) succeeded(reply);
    const Exit exit = exit_of(reply.body);
    throw Failure(
        write.doubtful || exit == Exit::not_executed ? Exit::unknown : exit,
        fmt::format("{}: {}", reply.error_name(), escaped(reply.body[Field::message].text())),
        write.doubtful ? "an earlier attempt of this write may have been executed"
                       : "other writes of this command may have been executed");
}

}  // namespace raftbus::blocking
