// SPDX-License-Identifier: MPL-2.0
#include "actors/replicator/vote_promise.hpp"

#include <algorithm>

#include "base/duration.hpp"

namespace raftbus {

// A node that has entered no term has followed no leader. An older release stored no length, so
// the present options are the best evidence of what it promised.
VotePromise::VotePromise(Context& context, const RaftOptions& options,
                         const RecoveredLog& recovered)
    : context_(context),
      options_(options),
      stored_(recovered.promise),
      inherited_(recovered.hard_state.term ? std::max(stored_, length()) : Duration()) {}

void VotePromise::start() {
    until_ = context_.now() + inherited_;
    if (stored_ > length()) next_save_ = until_;
    if (inherited_ > length())
        context_.log(LogLevel::info, "this node does not vote for " + in_words(inherited_) +
                                         ", because it ran with a leader lease before the restart");
    save_if_due();
}

void VotePromise::renew() {
    if (options_.lease) until_ = std::max(until_, context_.now() + length());
}

void VotePromise::save_if_due() {
    if (stored_ == length() || context_.now() < next_save_) return;
    next_save_ = Moment::max();
    context_.tell(ActorName::storage, SavePromise{length()});
}

void VotePromise::on(const PromiseSaved& saved) {
    constexpr Duration kRetryOnFullDisk = 1s;
    stored_ = saved.length;
    next_save_ = context_.now() + kRetryOnFullDisk;
}

}  // namespace raftbus
