// SPDX-License-Identifier: MPL-2.0
// watch: a watch that continues from node to node.
//
// Owns: how far it has come. Must not know: sockets, sessions.
#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/feed.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kResumeAfter = Milliseconds(20);
constexpr std::size_t kUnreadBytesMax = 8 << 20;

class Watcher final : public Producer {
public:
    using Begun = Call<Stream<Change>>::Callback;

    Watcher(Core& core, const SharedEngine& engine, Body request, const WatchOptions& options,
            Begun begun)
        : Producer(core),
          request_(std::move(request)),
          feed_(std::make_shared<Feed<Change>>(engine)),
          deadline_(steady_now() + engine->time_for(options.timeout)),
          begun_(std::move(begun)),
          from_(options.after ? *options.after + 1 : 0),
          incarnation_(options.incarnation),
          exchange_(core.loop, Exchange::Replies::many,
                    [this](Outcome<Reply> reply) { on_reply(std::move(reply)); }),
          resume_(core.loop) {}

    void produce() override {
        if (!exchange_.open() && !resume_.running()) ask();
    }

    void stop(std::optional<Failure> why) override {
        const auto self = leave();
        exchange_.close();
        if (why) why->executed = Executed::no;
        if (begun_)
            begun_(why.value_or(closed_failure()));
        else
            feed_->end(std::move(why));
    }

private:
    void ask() {
        Link* link = core_.nodes.pick({}, compacted_);
        if (link == nullptr) link = core_.nodes.pick();
        if (link == nullptr) return on_failure(core_.nodes.why_none());
        Body request = request_;
        if (from_ != 0) request.add("from", from_).add("from_part", from_part_);
        request.add("incarnation", incarnation_);
        seq_ = 0;
        const Duration patience = begun_ ? std::min(kSilence, deadline_ - steady_now()) : kSilence;
        exchange_.begin(*link, std::move(request), patience);
    }

    void on_reply(Outcome<Reply> reply) {
        if (reply && reply.value()["seq"].number != seq_++) {
            exchange_.close();
            reply = Failure{Code::busy, "replies were lost on the way"};
        }
        if (reply) return on_progress(reply.value());
        core_.nodes.put_last(exchange_.link());
        if (reply.failure().code == Code::compacted) {
            compacted_.insert(exchange_.link().endpoint());
            if (core_.nodes.pick({}, compacted_) != nullptr) return ask();
        }
        on_failure(reply.failure());
    }

    void on_progress(const Reply& reply) {
        exchange_.expect(kSilence);
        if (reply["watching"].boolean) return on_watching(reply);
        compacted_.clear();
        if (reply["event"].kind == MsgpackKind::nil) return passed(read_revision(reply));
        Change change = read_change(reply);
        if (change.more) {
            from_ = change.revision;
            from_part_ = change.part + 1;
        } else {
            passed(change.revision);
        }
        if (feed_->push(std::move(change)) > kUnreadBytesMax && !feed_->awaited())
            exchange_.close();  // until produce()
    }

    void on_watching(const Reply& reply) {
        incarnation_ = reply["incarnation"].number;
        if (from_ == 0) from_ = read_revision(reply) + 1;
        if (!begun_) return;
        feed_->producer = std::static_pointer_cast<Producer>(shared_from_this());
        std::exchange(begun_, {})(Stream<Change>(feed_));
    }

    void passed(Revision revision) {
        if (revision < from_) return;  // a node that lags reports progress from before it
        from_ = revision + 1;
        from_part_ = 0;
    }

    void on_failure(const Failure& failure) {
        if (!is_passing(failure) || (begun_ && steady_now() >= deadline_)) return stop(failure);
        resume_.start(kResumeAfter, [this] { ask(); });
    }

    const Body request_;
    const std::shared_ptr<Feed<Change>> feed_;
    const Moment deadline_;  // for the beginning
    Begun begun_;            // empty once a node has begun
    Revision from_;          // 0: from now on
    std::uint64_t from_part_ = 0, incarnation_;
    std::uint64_t seq_ = 0;            // that the next reply must have
    std::set<std::string> compacted_;  // these nodes lack the changes; others may have longer logs
    Exchange exchange_;
    Timer resume_;
};

}  // namespace

Call<Stream<Change>> watch(const SharedEngine& engine, const char* field, std::string_view key,
                           const WatchOptions& options) {
    // With keepalive_ms a node stops sending to a program whose callback blocks.
    const Body request({{"op", "WATCH"},
                        {field, blob(key)},
                        {"timeout_ms", 2000},
                        {"progress_ms", 1000},
                        {"keepalive_ms", 5000}});
    return Call<Stream<Change>>([=](Watcher::Begun begun) {
        engine->post([=](Core* core) {
            if (core == nullptr) return begun(closed_failure());
            core->begin<Watcher>(engine, request, options, begun)->produce();
        });
    });
}

}  // namespace raftbus::v1::detail
