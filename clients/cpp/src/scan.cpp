// SPDX-License-Identifier: MPL-2.0
// scan: a scan that fetches the next page when the last one has been read.
//
// Owns: how far it has come. Must not know: sockets, retries.
#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/feed.hpp"

namespace raftbus::v1::detail {
namespace {

// Nodes that do not know ranges without an end need a bound above the longest key they accept.
std::string end_for_older_node(const Reply& reply) {
    const Value status = reply.whole();
    std::uint64_t longest = 4096;
    for (const Value& setting : status["settings"].list())
        if (setting["name"].text() == "key-bytes-max") longest = setting["value"].number();
    return std::string(longest + 1, '\xff');
}

template <class T>
class Scanner final : public Producer {
public:
    Scanner(Core& core, SharedEngine engine, std::shared_ptr<Feed<T>> feed, std::string start,
            std::optional<std::string> end, const ScanOptions& options)
        : Producer(core),
          engine_(std::move(engine)),
          feed_(std::move(feed)),
          options_(options),
          start_(std::move(start)),
          end_(std::move(end)) {}

    void produce() override {
        if (std::exchange(fetching_, true)) return;
        Request request({{"op", "SCAN"},
                         {first_page_ && !end_ ? "prefix" : "start", blob(start_)},
                         {"end", end_ ? blob(*end_) : Value()},
                         {"no_end", if_true(!first_page_ && !end_)},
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
        if (!page && page.failure().code == Code::bad_request && !first_page_ && !end_)
            return retry_with_end();
        if (!page) return stop(page.failure());
        first_page_ = false;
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

    void retry_with_end() {
        fetching_ = true;
        call(engine_, {Value::Map{{"op", "STATUS"}}, engine_->time_for(options_.timeout)},
             end_for_older_node)
            .then([this, alive = weak_from_this()](Outcome<std::string> end) {
                const auto self = alive.lock();
                if (!self) return;
                if (!end) return stop(end.failure());
                end_ = std::move(end).value();
                fetching_ = false;
                produce();
            });
    }

    const SharedEngine engine_;
    const std::shared_ptr<Feed<T>> feed_;
    ScanOptions options_;
    std::string start_;
    std::optional<std::string> end_;
    bool first_page_ = true;
    // Only the node that has sent a page keeps its revision for the next one.
    const std::shared_ptr<std::string> favourite_ = std::make_shared<std::string>();
    bool fetching_ = false;
};

}  // namespace

template <class T>
Stream<T> scan(const SharedEngine& engine, std::string start, std::optional<std::string> end,
               const ScanOptions& options) {
    const auto feed = std::make_shared<Feed<T>>(engine);
    engine->post([=](Core* core) {
        if (core != nullptr)
            feed->producer = core->begin<Scanner<T>>(engine, feed, start, end, options);
    });
    return Stream<T>(feed);
}

template Stream<KeyValue> scan(const SharedEngine&, std::string, std::optional<std::string>,
                               const ScanOptions&);
template Stream<Page> scan(const SharedEngine&, std::string, std::optional<std::string>,
                           const ScanOptions&);

}  // namespace raftbus::v1::detail
