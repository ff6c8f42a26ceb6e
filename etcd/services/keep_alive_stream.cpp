// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/keep_alive_stream.hpp"

#include <deque>

#include "etcd/services/keys.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

// A renewal waits for others for at most this time, and at most a hundredth of the TTL. A renewed
// lease of etcd's shortest TTL outlives that TTL by more than this time.
constexpr Duration kGatherMax = 200ms;
constexpr int kGatherDivisor = 100;
// A stream sends its renewals at once when it holds this many.
constexpr std::uint64_t kGatheredMax = 256;
// A client that renews this soon after its last answer probably waits for each answer.
constexpr Duration kPromptFollowUp = 5ms;

// Renews the leases of one stream, and answers the requests in their order.
//
// A log entry costs as much for one renewal as for a hundred. Periodic renewals therefore wait for
// the next multiple of a short interval, at which all streams of the port send theirs. The first
// renewal of a stream never waits.
//
// Invariant: answered_ <= sent_ <= answered_ + renewals_.size(). The exchange's handlers own the
// stream.
class KeepAliveStream {
public:
    explicit KeepAliveStream(Exchange& exchange) : exchange_(exchange) {}

    void renew(const LeaseId& lease) {
        const Moment now = exchange_.translator().now();
        const bool follows_answer = renewals_.empty() && now - answered_at_ < kPromptFollowUp;
        renewals_.push_back({lease.id});
        if (!interval_ || follows_answer || gathered() >= kGatheredMax) return send_gathered();
        if (gathered() == 1)
            exchange_.run_after(*interval_ - (now - Moment()) % *interval_,
                                [this] { send_gathered(); });
    }
    void end() {
        ended_ = true;
        send_gathered();
        answer();
    }

private:
    struct Renewal {
        std::int64_t id;
        std::optional<std::chrono::seconds> ttl = {};  // It is 0 if the lease is gone.
        std::optional<RpcStatus> failure = {};
    };

    std::uint64_t gathered() const {
        CHECK(answered_ <= sent_ && sent_ <= answered_ + renewals_.size());
        return answered_ + renewals_.size() - sent_;
    }

    void send_gathered() {
        while (gathered() > 0) {
            const std::uint64_t number = sent_++;
            NativeRequest renewal{{Field::op, "RENEW"}, {Field::with_version, true}};
            renewal.fields()
                .add_list(Field::leases)
                .add(native_number(renewals_.at(number - answered_).id));
            exchange_.try_to(std::move(renewal),
                             std::bind_front(&KeepAliveStream::on_reply, this, number));
        }
    }

    void on_reply(std::uint64_t number, const ValueView& reply) {
        Renewal& renewal = renewals_.at(number - answered_);
        if (succeeded(reply)) {
            exchange_.translator().view().note_applied(reply[Field::applied].number());
            const std::chrono::milliseconds ttl(signed_in(reply[Field::leases][0][Field::ttl_ms]));
            renewal.ttl = std::chrono::floor<std::chrono::seconds>(ttl);
            if (ttl > 0ms) shorten_interval(ttl / kGatherDivisor);
        } else {
            renewal.failure = status_of(reply);
        }
        answer();
    }

    // Halving keeps the moments of a longer interval among those of each shorter one.
    void shorten_interval(std::chrono::milliseconds longest) {
        Duration interval = interval_.value_or(kGatherMax);
        while (interval > std::clamp<std::chrono::milliseconds>(longest, 1ms, 1s)) interval /= 2;
        interval_ = interval;
    }

    // A failure ends the stream only after the earlier renewals are answered. The client would
    // otherwise give up their leases too.
    void answer() {
        for (; !renewals_.empty() && renewals_.front().ttl; renewals_.pop_front(), ++answered_) {
            const Renewal& renewal = renewals_.front();
            exchange_.send(LeaseResponse{exchange_.header(), renewal.id, renewal.ttl->count()});
            answered_at_ = exchange_.translator().now();
        }
        if (!renewals_.empty() && renewals_.front().failure)
            return exchange_.finish(*renewals_.front().failure);
        if (ended_ && renewals_.empty()) exchange_.finish();
    }

    Exchange& exchange_;
    std::deque<Renewal> renewals_;  // These requests are not answered yet.
    std::uint64_t answered_ = 0, sent_ = 0;
    Moment answered_at_;
    // It suits the shortest TTL that the stream has renewed; nullopt if there was none.
    std::optional<Duration> interval_;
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
