// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/keep_alive_stream.hpp"

#include <deque>

#include "etcd/services/keys.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

// Renews the leases of one stream, and answers the requests in their order. Each renewal is sent at
// once; the gateway lets concurrent ones share a log entry. The exchange's handlers own the stream.
class KeepAliveStream {
public:
    explicit KeepAliveStream(Exchange& exchange) : exchange_(exchange) {}

    void renew(const LeaseId& lease) {
        const std::uint64_t number = answered_ + renewals_.size();
        renewals_.push_back({lease.id});
        const std::uint64_t leases[] = {native_number(lease.id)};
        exchange_.try_to(client::RenewMany{.leases = leases, .with_version = true},
                         std::bind_front(&KeepAliveStream::on_reply, this, number));
    }
    void end() {
        ended_ = true;
        answer();
    }

private:
    struct Renewal {
        std::int64_t id;
        std::optional<std::chrono::seconds> ttl = {};  // It is 0 if the lease is gone.
        std::optional<RpcStatus> failure = {};
    };

    void on_reply(std::uint64_t number, const ValueView& reply) {
        Renewal& renewal = renewals_.at(number - answered_);
        if (succeeded(reply)) {
            exchange_.translator().view().note_revision(revision_in(reply, Field::applied));
            const std::chrono::milliseconds ttl(signed_in(reply[Field::leases][0][Field::ttl_ms]));
            renewal.ttl = std::chrono::floor<std::chrono::seconds>(ttl);
        } else {
            renewal.failure = status_of(reply);
        }
        answer();
    }

    // A failure ends the stream only after the earlier renewals are answered. The client would
    // otherwise give up their leases too.
    void answer() {
        for (; !renewals_.empty() && renewals_.front().ttl; renewals_.pop_front(), ++answered_) {
            const Renewal& renewal = renewals_.front();
            exchange_.send(LeaseResponse{exchange_.header(), renewal.id, renewal.ttl->count()});
        }
        if (!renewals_.empty() && renewals_.front().failure)
            return exchange_.finish(*renewals_.front().failure);
        if (ended_ && renewals_.empty()) exchange_.finish();
    }

    Exchange& exchange_;
    std::deque<Renewal> renewals_;  // These requests are not answered yet.
    std::uint64_t answered_ = 0;
    bool ended_ = false;
};

}  // namespace

void begin_keep_alive(Exchange& exchange) {
    const auto stream = std::make_shared<KeepAliveStream>(exchange);
    exchange.on_request = [&exchange, stream](std::string_view request) {
        stream->renew(exchange.decode<LeaseId>(request));
    };
    exchange.on_requests_end = [stream] { stream->end(); };
}

}  // namespace raftbus::etcd
