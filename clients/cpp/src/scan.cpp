// SPDX-License-Identifier: MPL-2.0
// scan: a scan that fetches the next page when the last one has been read.
//
// Owns: how far it has come. Must not know: sockets, retries.
#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/feed.hpp"

namespace raftbus::v1::detail {
namespace {

class Scanner final : public Producer {
public:
    Scanner(Core& core, SharedEngine engine, std::shared_ptr<Feed<KeyValue>> feed,
            std::string start, std::string end, const ScanOptions& options)
        : Producer(core),
          engine_(std::move(engine)),
          feed_(std::move(feed)),
          options_(options),
          end_(std::move(end)),
          start_(std::move(start)) {}

    void produce() override {
        if (std::exchange(fetching_, true)) return;
        Request request({{"op", "SCAN"},
                         {"start", blob(start_)},
                         {"end", blob(end_)},
                         {"limit", options_.page_size},
                         {"keys_only", options_.keys_only},
                         {"consistency", to_value(options_.consistency)}},
                        engine_->time_for(options_.timeout));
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
        if (!page->items.empty()) start_ = page->items.back().key + '\0';
        for (KeyValue& item : page->items) feed_->push(std::move(item));
        if (!page->more) return stop({});
        if (feed_->awaited()) produce();
    }

    const SharedEngine engine_;
    const std::shared_ptr<Feed<KeyValue>> feed_;
    const ScanOptions options_;
    const std::string end_;
    std::string start_;
    bool fetching_ = false;
};

}  // namespace

Stream<KeyValue> scan(const SharedEngine& engine, std::string start, std::string end,
                      const ScanOptions& options) {
    const auto feed = std::make_shared<Feed<KeyValue>>(engine);
    engine->post([=](Core* core) {
        if (core != nullptr)
            feed->producer = core->begin<Scanner>(engine, feed, start, end, options);
    });
    return Stream<KeyValue>(feed);
}

}  // namespace raftbus::v1::detail
