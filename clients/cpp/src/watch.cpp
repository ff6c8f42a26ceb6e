// SPDX-License-Identifier: MPL-2.0
// watch: a watch as a stream.
//
// Owns: how much of it may be unread. Must not know: nodes, how far it has come.
#include "clients/cpp/core/watch.hpp"

#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/feed.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr std::size_t kUnreadBytesMax = 8 << 20;

class Watcher final : public Producer, Watch::Listener {
public:
    using Begun = Call<Stream<Change>>::Callback;

    Watcher(Core& core, const SharedEngine& engine, Body request, const WatchOptions& options,
            Begun begun)
        : Producer(core),
          feed_(std::make_shared<Feed<Change>>(engine)),
          begun_(std::move(begun)),
          watch_(core.loop, core.nodes, *this, std::move(request),
                 {.from = options.after ? std::optional(*options.after + 1) : std::nullopt,
                  .incarnation = options.incarnation},
                 engine->time_for(options.timeout)) {}

    void produce() override { watch_.resume(); }

    void stop(std::optional<Failure> why) override {
        const auto self = leave();
        watch_.pause();
        if (why) why->executed = Executed::no;
        if (begun_)
            begun_(why.value_or(closed_failure()));
        else
            feed_->end(std::move(why));
    }

private:
    void on_begun() override {
        feed_->producer = std::static_pointer_cast<Producer>(shared_from_this());
        std::exchange(begun_, {})(Stream<Change>(feed_));
    }

    void on_change(const Reply& reply) override {
        if (feed_->push(read_change(reply)) > kUnreadBytesMax && !feed_->awaited())
            watch_.pause();  // until produce()
    }

    void on_end(const Failure& failure) override { stop(failure); }

    const std::shared_ptr<Feed<Change>> feed_;
    Begun begun_;  // empty once a node has begun
    Watch watch_;
};

}  // namespace

Call<Stream<Change>> watch(const SharedEngine& engine, const Value::Map& keys,
                           const WatchOptions& options) {
    // With keepalive_ms a node stops sending to a program whose callback blocks.
    Value::Map fields{
        {"op", "WATCH"}, {"timeout_ms", 2000}, {"progress_ms", 1000}, {"keepalive_ms", 5000}};
    fields.insert(fields.end(), keys.begin(), keys.end());
    if (options.previous) fields.emplace_back("prev", true);
    if (options.only != WatchOptions::Only::all)
        fields.emplace_back("only", options.only == WatchOptions::Only::set ? "set" : "delete");
    const Body request(std::move(fields));
    return Call<Stream<Change>>([=](Watcher::Begun begun) {
        engine->post([=](Core* core) {
            if (core == nullptr) return begun(closed_failure());
            core->begin<Watcher>(engine, request, options, begun)->produce();
        });
    });
}

}  // namespace raftbus::v1::detail
