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

template <class T>
class Watcher final : public Producer, Watch::Listener {
public:
    using Begun = typename Call<Stream<T>>::Callback;

    Watcher(Core& core, const SharedEngine& engine, Body request, const WatchOptions& options,
            Begun begun)
        : Producer(core),
          feed_(std::make_shared<Feed<T>>(engine)),
          begun_(std::move(begun)),
          watch_(core.loop, core.nodes, *this, std::move(request),
                 {.from = options.after ? std::optional(*options.after + 1) : std::nullopt,
                  .incarnation = options.incarnation},
                 engine->time_for(options.timeout).time) {
        if (options.previous || std::is_same_v<T, VersionedChange>) watch_.set_needs_history();
    }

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
    static T read(const Reply& reply) {
        if constexpr (std::is_same_v<T, VersionedChange>)
            return read_versioned_change(reply);
        else
            return read_change(reply);
    }

    void on_begun() override {
        feed_->producer = std::static_pointer_cast<Producer>(shared_from_this());
        std::exchange(begun_, {})(Stream<T>(feed_));
    }

    void on_change(const Reply& reply) override {
        if (feed_->push(read(reply)) > kUnreadBytesMax && !feed_->awaited())
            watch_.pause();  // until produce()
    }

    void on_end(const Failure& failure) override { stop(failure); }

    const std::shared_ptr<Feed<T>> feed_;
    Begun begun_;  // empty once a node has begun
    Watch watch_;
};

}  // namespace

template <class T>
Call<Stream<T>> watch(const SharedEngine& engine, const client::Watch& keys,
                      const WatchOptions& options) {
    client::Watch wanted = keys;
    wanted.progress_ms = 1'000;
    // With keepalive_ms a node stops sending to a program whose callback blocks.
    wanted.keepalive_ms = 5'000;
    if (options.only != WatchOptions::Only::all)
        wanted.only =
            options.only == WatchOptions::Only::set ? WatchOnly::sets : WatchOnly::deletes;
    wanted.previous = options.previous;
    wanted.with_version = std::is_same_v<T, VersionedChange>;
    Body request = wanted;
    request.add(Field::timeout_ms, 2'000U);
    return Call<Stream<T>>([=](typename Watcher<T>::Begun begun) {
        engine->post([=](Core* core) {
            if (core == nullptr) return begun(closed_failure());
            core->begin<Watcher<T>>(engine, request, options, begun)->produce();
        });
    });
}

template Call<Stream<Change>> watch(const SharedEngine&, const client::Watch&, const WatchOptions&);
template Call<Stream<VersionedChange>> watch(const SharedEngine&, const client::Watch&,
                                             const WatchOptions&);

}  // namespace raftbus::v1::detail
