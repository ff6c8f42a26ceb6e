// SPDX-License-Identifier: MPL-2.0
// scan: a scan that fetches the next page when the last one has been read.
//
// Owns: how far it has come. Must not know: sockets, retries.
#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/feed.hpp"

namespace raftbus::v1::detail {
namespace {

template <class T>
class Scanner final : public Producer {
public:
    Scanner(Core& core, SharedEngine engine, std::shared_ptr<Feed<T>> feed, std::string start,
            std::string end, const ScanOptions& options)
        : Producer(core),
          engine_(std::move(engine)),
          feed_(std::move(feed)),
          options_(options),
          start_(std::move(start)),
          end_(std::move(end)) {}

    void produce() override {
        if (std::exchange(fetching_, true)) return;
        Request request({{"op", "SCAN"},
                         {"start", blob(start_)},
                         {"end", blob(end_)},
                         {"limit", options_.page_size},
                         {"keys_only", options_.keys_only},
                         {"reverse", if_true(options_.reverse)},
                         {"at", if_given(options_.at)},
                         {"consistency", to_value(options_.consistency)}},
                        engine_->time_for(options_.timeout));
        request.favourite = favourite_;
        call(engine_, std::move(request), read_page)
            .then([this, alive = weak_from_this()](Outcome<Page> page) {
                if (const auto self = alive.lock()) on_page(std::move(page));
            });
    }

    void stop(std::optional<Failure> why) override {
        const auto self = leave();
        feed_->end(std::move(why));
    }

private:
    void on_page(Outcome<Page> page) {
        fetching_ = false;
        if (!page) return stop(page.failure());
        const bool more = page->more && !page->items.empty();
        if (more && options_.reverse) end_ = page->items.back().key;
        if (more && !options_.reverse) start_ = page->items.back().key + '\0';
        if (options_.one_revision) options_.at = page->at;
        if constexpr (std::is_same_v<T, Page>)
            feed_->push(std::move(page).value());
        else
            for (KeyValue& item : page->items) feed_->push(std::move(item));
        if (!more) return stop({});
        if (feed_->awaited()) produce();
    }

    const SharedEngine engine_;
    const std::shared_ptr<Feed<T>> feed_;
    ScanOptions options_;
    std::string start_, end_;
    // Only the node that has sent a page keeps its revision for the next one.
    const std::shared_ptr<std::string> favourite_ = std::make_shared<std::string>();
    bool fetching_ = false;
};

}  // namespace

template <class T>
Stream<T> scan(const SharedEngine& engine, std::string start, std::string end,
               const ScanOptions& options) {
    const auto feed = std::make_shared<Feed<T>>(engine);
    engine->post([=](Core* core) {
        if (core != nullptr)
            feed->producer = core->begin<Scanner<T>>(engine, feed, start, end, options);
    });
    return Stream<T>(feed);
}

template Stream<KeyValue> scan(const SharedEngine&, std::string, std::string, const ScanOptions&);
template Stream<Page> scan(const SharedEngine&, std::string, std::string, const ScanOptions&);

}  // namespace raftbus::v1::detail
