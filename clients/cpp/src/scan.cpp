// SPDX-License-Identifier: MPL-2.0
// scan: a scan that fetches the next page when the last one has been read.
//
// Owns: how far it has come. Must not know: sockets, retries.
#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/feed.hpp"

namespace raftbus::v1::detail {
namespace {

const std::string& key_of(const KeyValue& item) {
    return item.key;
}

const std::string& key_of(const VersionedKey& versioned) {
    return versioned.item.key;
}

template <class T>
class Scanner final : public Producer {
public:
    Scanner(Core& core, SharedEngine engine, std::shared_ptr<Feed<T>> feed, const KeyRange& keys,
            const ScanOptions& options, std::uint64_t limit)
        : Producer(core),
          engine_(std::move(engine)),
          feed_(std::move(feed)),
          options_(options),
          keys_left_(limit),
          start_(keys.start()),
          end_(end_of(keys)) {}

    void produce() override {
        if (std::exchange(fetching_, true)) return;
        client::Scan scan{.keys = client::Range{start_, end_},
                          .limit = std::min(options_.page_size, keys_left_),
                          .keys_only = options_.keys_only,
                          .consistency = on_wire(options_.consistency),
                          .reverse = options_.reverse,
                          .as_of = LogIndex(options_.at),
                          .with_version = kVersioned};
        Request request(scan, engine_->time_for(options_.timeout));
        request.favourite = favourite_;
        call(engine_, std::move(request), &read)
            .then([this, alive = weak_from_this()](Outcome<Fetched> page) {
                if (const auto self = alive.lock()) on_page(std::move(page));
            });
    }

    void stop(std::optional<Failure> why) override {
        const auto self = leave();
        feed_->end(std::move(why));
    }

private:
    static constexpr bool kVersioned =
        std::is_same_v<T, VersionedKey> || std::is_same_v<T, VersionedPage>;
    using Fetched = std::conditional_t<kVersioned, VersionedPage, Page>;

    static Fetched read(const Reply& reply) {
        if constexpr (kVersioned)
            return read_versioned_page(reply);
        else
            return read_page(reply);
    }

    void on_page(Outcome<Fetched> page) {
        fetching_ = false;
        if (!page) return stop(page.failure());
        keys_left_ -= std::min<std::uint64_t>(keys_left_, page->items.size());
        const bool more = page->more && !page->items.empty() && keys_left_ > 0;
        if (more && options_.reverse) end_ = key_of(page->items.back());
        if (more && !options_.reverse) start_ = key_of(page->items.back()) + '\0';
        if (options_.one_revision) options_.at = page->at;
        if constexpr (std::is_same_v<T, Fetched>)
            feed_->push(std::move(page).value());
        else
            for (T& item : page->items) feed_->push(std::move(item));
        if (!more) return stop({});
        if (feed_->awaited()) produce();
    }

    const SharedEngine engine_;
    const std::shared_ptr<Feed<T>> feed_;
    ScanOptions options_;
    std::uint64_t keys_left_;
    std::string start_;
    std::optional<std::string> end_;
    // Only the node that has sent a page keeps its revision for the next one.
    const std::shared_ptr<std::string> favourite_ = std::make_shared<std::string>();
    bool fetching_ = false;
};

}  // namespace

template <class T>
Stream<T> scan(const SharedEngine& engine, const KeyRange& keys, const ScanOptions& options,
               std::uint64_t limit) {
    const auto feed = std::make_shared<Feed<T>>(engine);
    engine->post([=](Core* core) {
        if (core != nullptr)
            feed->producer = core->begin<Scanner<T>>(engine, feed, keys, options, limit);
    });
    return Stream<T>(feed);
}

template Stream<KeyValue> scan(const SharedEngine&, const KeyRange&, const ScanOptions&,
                               std::uint64_t);
template Stream<Page> scan(const SharedEngine&, const KeyRange&, const ScanOptions&, std::uint64_t);
template Stream<VersionedKey> scan(const SharedEngine&, const KeyRange&, const ScanOptions&,
                                   std::uint64_t);
template Stream<VersionedPage> scan(const SharedEngine&, const KeyRange&, const ScanOptions&,
                                    std::uint64_t);

}  // namespace raftbus::v1::detail
