// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/node_view.hpp"

#include <charconv>

#include "etcd/translator/failures.hpp"
#include "messages/peers/converted_cluster.hpp"

namespace raftbus::etcd {
namespace {

// A node whose log lacks more committed entries than this would keep its clients waiting.
constexpr std::uint64_t kMissingEntriesMax = 20'000;

// The first read of a distant follower needs several round trips.
constexpr std::uint64_t kCatchUpTimeoutMs = 2'000;

bool is_able(const ValueView& status) {
    const bool removed = !status[Field::member].empty() && !status[Field::member].is_true();
    const std::uint64_t committed =
        status[Field::applied].number() + status[Field::behind].number();
    // A cluster that has taken over from etcd begins with data, which this node has yet to receive.
    const bool lacks_data = status[Field::applied].number() == 0 &&
                            status[Field::cluster_name].text().starts_with(kConvertedClusterPrefix);
    return !removed && !lacks_data && status[Field::damaged].empty() &&
           status[Field::diverged].empty() && status[Field::snapshot_bytes].empty() &&
           committed <= status[Field::last].number() + kMissingEntriesMax;
}

}  // namespace

void NodeView::refresh() {
    if (std::exchange(asking_, true)) return;
    native_.send({}, client::Status{},
                 [this, served = std::exchange(waiting_, {})](const ValueView& status) {
                     asking_ = false;
                     on_reply_(status);
                     for (const OnReply& then : served) then(status);
                     if (!waiting_.empty()) refresh();
                 });
}

void NodeView::with_status(OnReply then) {
    waiting_.push_back(std::move(then));
    refresh();
}

void NodeView::take(const ValueView& status, Moment now) {
    const std::string_view cluster = status[Field::cluster].text();
    std::from_chars(cluster.data(), cluster.data() + cluster.size(), header_.cluster_id, 16);
    header_.member_id = status[Field::node].number();
    header_.raft_term = status[Field::term].number();
    const std::uint64_t applied = status[Field::applied].number();
    log_end_ = std::min(log_end_, status[Field::last].number());
    recovered_ = recovered_ || applied >= log_end_;
    if (recovered_) note_revision(std::max(revision_in(status, Field::applied), StoreRevision(1)));
    status_at_ = now;
    able_ = is_able(status);
    if (status[Field::leader].number() != 0)
        leaderless_since_.reset();
    else if (!leaderless_since_)
        leaderless_since_ = now;
}

bool NodeView::check_caught_up() {
    if (caught_up_ || checking_) return caught_up_;
    checking_ = true;
    NativeRequest barrier = read_barrier();
    barrier.add(Field::timeout_ms, kCatchUpTimeoutMs);
    native_.send({}, std::move(barrier), [this](const ValueView& reply) {
        checking_ = false;
        caught_up_ = succeeded(reply);
    });
    return false;
}

void NodeView::note_revision(StoreRevision revision) {
    header_.revision = std::max(header_.revision, static_cast<std::int64_t>(revision.value));
}

ResponseHeader NodeView::header(StoreRevision revision) {
    note_revision(revision);
    ResponseHeader header = header_;
    if (revision) header.revision = static_cast<std::int64_t>(revision.value);
    return header;
}

std::optional<Duration> NodeView::leaderless_for() const {
    if (!leaderless_since_ || !status_at_) return std::nullopt;
    return *status_at_ - *leaderless_since_;
}

}  // namespace raftbus::etcd
