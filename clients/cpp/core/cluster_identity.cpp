// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/cluster_identity.hpp"

#include <algorithm>

#include "messages/protocol/field.hpp"

namespace raftbus::v1::detail {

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
    const bool is_first_choice = id_.empty() && !awaits_more;
    if (best == id_ || (!has_majority && !is_first_choice)) return;
    if (!id_.empty()) ++timeline_;
    id_ = best;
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
