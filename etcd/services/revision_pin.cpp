// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/revision_pin.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

constexpr Duration kRenewPinEvery = std::chrono::seconds(10);
constexpr Duration kPinnedStallMax = std::chrono::minutes(10);

}  // namespace

std::shared_ptr<RevisionPin> RevisionPin::start(Exchange& exchange, CountCache::Range keys) {
    auto pin = std::make_shared<RevisionPin>(exchange, std::move(keys));
    pin->renew_later();
    return pin;
}

RevisionPin::RevisionPin(Exchange& exchange, CountCache::Range keys)
    : exchange_(exchange), keys_(std::move(keys)), progressed_at_(exchange.translator().now()) {}

void RevisionPin::renew_later() {
    exchange_.run_after(kRenewPinEvery, [weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->renew();
    });
}

void RevisionPin::renew() {
    if (exchange_.translator().now() - progressed_at_ > kPinnedStallMax)
        return exchange_.finish(own_error(
            Code::deadline_exceeded, "the response has stalled for ten minutes: repeat the call"));
    const client::Scan scan{.keys = native_range(keys_.key, keys_.range_end),
                            .limit = 1,
                            .keys_only = true,
                            .consistency = client::Consistency::local,
                            .as_of = native_revision(keys_.revision),
                            .pin = true};
    exchange_.try_to(scan, [](const ValueView&) {});
    renew_later();
}

RpcStatus status_of_pinned_read(const ValueView& failure) {
    if (!failed_with(failure, ErrorCode::compacted)) return status_of(failure);
    return own_error(Code::unavailable,
                     "the node has lost the revision that this call was reading: repeat the call, "
                     "and enlarge the history if that happens again");
}

}  // namespace raftbus::etcd
