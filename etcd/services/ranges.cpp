// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/ranges.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/services/long_range.hpp"
#include "etcd/services/revision_pin.hpp"
#include "etcd/services/selection.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

// The other calls of the port wait while one page is converted.
constexpr std::int64_t kPageKeysMax = 4'096;
constexpr std::int64_t kFirstPageKeys = 32;

// The functions that wait for its native replies keep a read alive.
class RangeRead : public std::enable_shared_from_this<RangeRead> {
public:
    RangeRead(Exchange& exchange, RangeRequest request, OnRange then, RangeHooks hooks)
        : exchange_(exchange),
          request_(std::move(request)),
          then_(std::move(then)),
          hooks_(std::move(hooks)),
          rest_{std::max<std::int64_t>(request_.revision, 0), request_.key, request_.range_end},
          memory_(exchange.translator().budget(), Pool::lists) {}

    void start() {
        if (request_.range_end.empty())
            return ask(with_view(client::Get{.key = rest_.key}), &RangeRead::on_key);
        exchange_.allow_long_work();
        request_.count_only ? ask_count() : ask_page();
    }

private:
    // The first reply fixes the revision. This node has it from then on, so no leader is needed.
    template <class Read>
    Read with_view(Read read) const {
        read.consistency = local_if(request_.serializable || answered_);
        read.as_of = native_revision(rest_.revision);
        read.with_version = true;
        read.pin = hooks_.pinned || answered_;
        return read;
    }

    client::Scan scan_of(std::string_view key, std::string_view range_end) const {
        return with_view(client::Scan{.keys = native_range(key, range_end)});
    }

    void ask(NativeRequest request, void (RangeRead::*handler)(const ValueView&)) {
        exchange_.try_to(std::move(request),
                         [self = shared_from_this(), handler](const ValueView& reply) {
                             if (!succeeded(reply)) return self->on_failure(reply);
                             self->fix_revision(reply);
                             (*self.*handler)(reply);
                         });
    }

    // A read that takes several turns ends when the node has applied later entries, so `applied`
    // describes only the node, and never the result.
    void fix_revision(const ValueView& reply) {
        answered_ = true;
        if (rest_.revision == 0) rest_.revision = revision_of_read(reply);
        exchange_.translator().view().note_revision(revision_in(reply, Field::applied));
    }

    // etcd's empty store has revision 1. A revision that the client has named may exceed the
    // store's, so the view must not learn it.
    ResponseHeader header() {
        ResponseHeader read = exchange_.header();
        read.revision = std::max<std::int64_t>(rest_.revision, 1);
        return read;
    }

    void on_failure(const ValueView& failure) {
        if (hooks_.on_compacted && failed_with(failure, ErrorCode::compacted))
            return hooks_.on_compacted();
        const bool named_by_client = request_.revision > 0 && !hooks_.pinned;
        exchange_.finish(named_by_client ? status_of(failure) : status_of_pinned_read(failure));
    }

    void on_key(const ValueView& reply) {
        std::vector<KeyView> keys;
        if (reply[Field::found].is_true())
            keys.push_back(key_value_of<std::string_view>(request_.key, reply));
        if (take_keys(std::move(keys), /*complete=*/true)) finish(0);
    }

    // The response has the keys in the order of their arrival.
    bool encodes_pages() const {
        return hooks_.on_encoded && !request_.range_end.empty() && selection_.arrives_in_order();
    }

    bool stops_at_limit() const { return request_.limit > 0 && selection_.follows_keys(); }
    bool has_reached_limit() const {
        return stops_at_limit() && selection_.count() >= request_.limit;
    }

    // A large list that has to wait discards its keys. While others wait, a read therefore begins
    // with small pages, which show cheaply whether the list is large.
    std::int64_t page_keys_max() const {
        if (!hooks_.refusable || !exchange_.is_behind_lists()) return kPageKeysMax;
        return std::clamp(2 * selection_.count(), kFirstPageKeys, kPageKeysMax);
    }

    void ask_page() {
        const std::int64_t wanted =
            stops_at_limit() ? request_.limit - selection_.count() : kPageKeysMax;
        client::Scan scan = scan_of(rest_.key, rest_.range_end);
        scan.limit = native_number(std::min(wanted, page_keys_max()));
        scan.keys_only = hooks_.checksums || !selection_.needs_values();
        scan.with_crc = hooks_.checksums;
        scan.reverse = selection_.reversed();
        ask(scan, &RangeRead::on_page);
    }

    void on_page(const ValueView& page) {
        const std::span<const ValueView> items = page[Field::items].list();
        std::vector<KeyView> keys;
        keys.reserve(items.size());
        for (const ValueView& item : items) keys.push_back(key_value_of<std::string_view>(item));
        if (lacks_room_for_page()) return ask_page_with_room();
        if (!take_keys(std::move(keys), !page[Field::more].is_true())) return;
        if (!page[Field::more].is_true()) return finish(0);
        const Bytes last(items.back()[0].text());
        if (selection_.reversed() && is_open_end(last)) return finish(0);  // No key is below it.
        if (selection_.reversed())
            rest_.range_end = last;
        else
            rest_.key = last + '\0';
        if (has_reached_limit()) return count_rest();
        if (memory_.bytes() > exchange_.translator().budget().share()) return on_too_large();
        if (!hooks_.on_keys) return ask_page();
        if (is_streamed()) return ask_page_with_room();
        keep_revision();
        exchange_.await_reader([self = shared_from_this()] { self->ask_page(); });
    }

    void keep_revision() {
        if (!pin_)
            pin_ =
                RevisionPin::start(exchange_, {rest_.revision, request_.key, request_.range_end});
        pin_->note_progress();
    }

    // Each page becomes responses of a stream, which share their memory with events.
    bool is_streamed() const { return hooks_.on_keys && exchange_.call().method->streams(); }

    // A stream asks for its first page at once, so that a small range waits for no other call.
    bool lacks_room_for_page() {
        return is_streamed() && !awaited_room_ &&
               exchange_.translator().native().current_reply().size() > Budget::kSmallBytes &&
               exchange_.translator().budget().full(Pool::events);
    }
    void ask_page_with_room() {
        awaited_room_ = true;
        keep_revision();
        exchange_.await_room([self = shared_from_this()] { self->ask_page(); });
    }

    // Returns false if the read must not continue.
    bool take_keys(std::vector<KeyView> keys, bool complete) {
        if (!hooks_.on_keys && !encodes_pages()) {
            for (const KeyView& key : keys) selection_.add(copy_of(key));
            return keep_keys(complete);
        }
        std::erase_if(keys, [this](const KeyView& key) { return !selection_.pass(key); });
        if (request_.keys_only)
            for (KeyView& key : keys) key.value = {};
        if (encodes_pages()) {
            encoded_.add(keys);
            return keep_keys(complete);
        }
        hooks_.on_keys(std::move(keys), complete || has_reached_limit());
        return exchange_.open();
    }

    // Returns false if the read has given up its keys, to begin again when there is room for them.
    bool keep_keys(bool complete) {
        const std::uint64_t bytes = selection_.bytes() + encoded_.size();
        const bool fits = bytes <= Budget::kSmallBytes ||
                          (complete && !exchange_.translator().budget().full(Pool::lists)) ||
                          exchange_.enter_lists();
        if (fits)
            memory_.set(bytes);
        else
            exchange_.await_lists([&exchange = exchange_, request = request_, then = then_,
                                   hooks = hooks_] { read_range(exchange, request, then, hooks); },
                                  hooks_.refusable);
        return fits && exchange_.open();
    }

    void on_too_large() {
        if (selection_.arrives_in_order() && hooks_.on_too_large) {
            RangeRequest again = request_;
            again.revision = rest_.revision;
            again.serializable = true;
            return hooks_.on_too_large(std::move(again), header());
        }
        exchange_.finish(own_error(
            Code::resource_exhausted,
            "the range has more than " + std::to_string(exchange_.translator().budget().share()) +
                " bytes: read it in pages with a lower limit, or raise the node option memory"));
    }

    void ask_count() {
        ask(client::Count{scan_of(rest_.key, rest_.range_end)}, &RangeRead::on_count);
    }

    // The cache may be used only after a page, whose reply has shown that the user may read the
    // range and that its revision is not compacted.
    void count_rest() {
        const CountCache::Entry* const known = exchange_.translator().counts().find(
            exchange_.call().route.credential, {rest_.revision, request_.key, request_.range_end});
        // A range that starts beyond its end is not a part of the known range.
        if (known == nullptr || !range_contains(request_.key, request_.range_end, request_.key))
            return ask_count();
        known_ = known->count;
        if (known->range.key == request_.key) return finish(known_ - selection_.count());
        ask(client::Count{scan_of(known->range.key, request_.key)}, &RangeRead::on_count_before);
    }
    void on_count(const ValueView& reply) { finish(signed_in(reply[Field::count])); }
    void on_count_before(const ValueView& reply) {
        finish(known_ - signed_in(reply[Field::count]) - selection_.count());
    }

    // `unread` keys of the range follow those in the selection.
    void finish(std::int64_t unread) {
        RangeResponse response = selection_.finish();
        response.header = header();
        response.count += unread;
        if (unread > 0 && !request_.count_only) {
            response.more = true;
            exchange_.translator().counts().add({exchange_.call().route.credential, rest_, unread});
        }
        if (encodes_pages()) return hooks_.on_encoded(std::move(response), encoded_);
        then_(std::move(response));
    }

    Exchange& exchange_;
    const RangeRequest request_;
    const OnRange then_;
    const RangeHooks hooks_;
    Selection selection_{request_};
    EncodedKeys encoded_{exchange_.translator().blocks()};
    CountCache::Range rest_;     // The keys that are not read yet. Revision 0 means the newest.
    bool answered_ = false;      // A reply has fixed the revision in rest_.
    bool awaited_room_ = false;  // The budget had room when the last page was requested.
    std::int64_t known_ = 0;     // The cached count of a range that contains the requested one.
    Charge memory_;
    std::shared_ptr<RevisionPin> pin_;  // It is null until the read first waits for its client.
};

}  // namespace

void read_range(Exchange& exchange, RangeRequest request, OnRange then, RangeHooks hooks) {
    if (request.key.empty()) return exchange.finish(key_not_provided());
    if (request.revision >= static_cast<std::int64_t>(kIndexEnd))
        return exchange.finish(future_revision());
    std::make_shared<RangeRead>(exchange, std::move(request), std::move(then), std::move(hooks))
        ->start();
}

ResponseHeader store_header(Exchange& exchange, std::int64_t revision, const ResponseHeader& read) {
    return revision > 0 ? exchange.header() : read;
}

void serve_range(Exchange& exchange, RangeRequest request) {
    const auto reply = [&exchange, revision = request.revision](RangeResponse response) {
        response.header = store_header(exchange, revision, response.header);
        exchange.reply(response);
    };
    const auto reply_in_parts = [&exchange, revision = request.revision](
                                    RangeRequest fixed, const ResponseHeader& read) {
        send_long_range(exchange, std::move(fixed), store_header(exchange, revision, read));
    };
    RangeHooks hooks{.on_too_large = reply_in_parts, .refusable = true};
    if (exchange.call().format == Format::protobuf)
        hooks.on_encoded = [&exchange, revision = request.revision](const RangeResponse& read,
                                                                    EncodedKeys& keys) {
            const RangeResponse head{store_header(exchange, revision, read.header)},
                tail{.more = read.more, .count = read.count};
            exchange.send_parts(keys.take(protobuf::encode(head), protobuf::encode(tail)));
            exchange.finish();
        };
    read_range(exchange, std::move(request), reply, std::move(hooks));
}

}  // namespace raftbus::etcd
