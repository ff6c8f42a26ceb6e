// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/cluster_identity.hpp"

#include <algorithm>
#include <utility>

#include "base/os/clock.hpp"
#include "clients/cpp/core/warning.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::v1::detail {
namespace {

// A successor must answer for at least this long while the client's cluster does not.
constexpr Duration kMoveAfter = std::chrono::seconds(2);
// After a longer gap between two reports, the client's cluster may have answered unnoticed.
constexpr Duration kReportGapMax = std::chrono::seconds(5);

}  // namespace

// A node reports the cluster's name until the cluster has an id.
std::string_view cluster_id_in(const Value& status) {
    const std::string_view reported = status[Field::cluster].text();
    return reported != status[Field::cluster_name].text() ? reported : std::string_view();
}

void ClusterIdentity::choose(std::span<const std::string_view> reported, bool awaits_more) {
    const auto votes_for = [reported](std::string_view id) {
        return id.empty() ? 0 : std::ranges::count(reported, id);
    };
    const std::string_view best = std::ranges::max(reported, {}, votes_for);
    const bool has_majority = 2 * votes_for(best) > std::ssize(reported);
    if (id_.empty() && (has_majority || !awaits_more)) id_ = best;
}

bool ClusterIdentity::is_successor(const Value& status) const {
    const std::string_view reported = cluster_id_in(status);
    return reported != id_ && !left_.contains(reported) &&
           std::ranges::contains(status[Field::predecessors].list(), id_, &Value::text);
}

void ClusterIdentity::follow(std::span<const Value* const> statuses, bool served,
                             Duration failover_wait) {
    const auto generation = [this](const Value* status) {
        return is_successor(*status) ? (*status)[Field::predecessors].list().size() : 0;
    };
    const Value* const latest = std::ranges::max(statuses, {}, generation);
    const Moment now = steady_now();
    if (served || now - successor_seen_ > kReportGapMax) stranded_since_.reset();
    if (served || generation(latest) == 0) return;
    successor_seen_ = now;
    if (!stranded_since_) stranded_since_ = now;
    if (now - *stranded_since_ < std::max(kMoveAfter, failover_wait)) return;
    const std::string successor(cluster_id_in(*latest));
    warn("the cluster " + id_ + " no longer answers, so the client moves to its successor " +
         successor + "; its locks and watches end");
    left_.insert(std::exchange(id_, successor));
    stranded_since_.reset();
    ++timeline_;
    applied_ = 0;
    incarnation_ = 0;
}

// A node that lags may still report the incarnation from before a restore.
void ClusterIdentity::note(const Value& status) {
    const std::uint64_t applied = status[Field::applied].number();
    const std::uint64_t incarnation = status[Field::incarnation].number();
    if (cluster_id_in(status) != id_ || applied < applied_ || incarnation == 0) return;
    if (incarnation_ != 0 && incarnation_ != incarnation) ++timeline_;
    applied_ = applied;
    incarnation_ = incarnation;
}

}  // namespace raftbus::v1::detail
