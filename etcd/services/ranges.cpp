// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/ranges.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/services/selection.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

// The other calls of the port wait while one page is converted.
constexpr std::int64_t kPageKeysMax = 4'096;

// The functions that wait for its native replies keep a read alive.
class RangeRead : public std::enable_shared_from_this<RangeRead> {
public:
    RangeRead(Exchange& exchange, RangeRequest request, OnRange then)
        : exchange_(exchange),
          request_(std::move(request)),
          then_(std::move(then)),
          rest_{std::max<std::int64_t>(request_.revision, 0), request_.key, request_.range_end},
          memory_(exchange.translator().budget()) {}

    void start() {
        if (request_.range_end.empty()) return ask({{"op", "GET"}}, &RangeRead::on_key);
        request_.count_only ? count_rest() : ask_page();
    }

private:
    // The first reply fixes the revision. This node has it from then on, so no leader is needed.
    void ask(Value::Map request, void (RangeRead::*handler)(const Value&)) {
        add_keys(request, rest_.key, rest_.range_end);
        request.emplace_back("with_version", true);
        if (rest_.revision > 0) request.emplace_back("at", native_number(rest_.revision));
        if (request_.serializable || newest_ > 0) request.emplace_back("consistency", "local");
        exchange_.ask(std::move(request), [self = shared_from_this(), handler](const Value& reply) {
            if (self->newest_ == 0) self->newest_ = reply["applied"].number();
            self->rest_.revision = signed_in(reply["at"]);
            (*self.*handler)(reply);
        });
    }

    void on_key(const Value& reply) {
        if (reply["found"].is_true()) selection_.add(key_value_of(request_.key, reply));
        finish(0);
    }

    bool stops_at_limit() const { return request_.limit > 0 && selection_.follows_keys(); }

    void ask_page() {
        const std::int64_t wanted =
            stops_at_limit() ? request_.limit - selection_.count() : kPageKeysMax;
        ask({{"op", "SCAN"},
             {"limit", native_number(std::min(wanted, kPageKeysMax))},
             {"keys_only", !selection_.needs_values()},
             {"reverse", selection_.reversed()}},
            &RangeRead::on_page);
    }

    void on_page(const Value& page) {
        const Value::List& items = page["items"].list();
        for (const Value& item : items) selection_.add(key_value_of(item));
        if (!within_budget()) return;
        if (!page["more"].is_true()) return finish(0);
        const Bytes last(items.back()[0].text());
        if (selection_.reversed() && is_open_end(last)) return finish(0);  // No key is below it.
        if (selection_.reversed())
            rest_.range_end = last;
        else
            rest_.key = last + '\0';
        if (!stops_at_limit() || selection_.count() < request_.limit) return ask_page();
        const auto known = exchange_.translator().counts().take(
            {rest_.revision, request_.key, request_.range_end});
        known ? finish(*known - selection_.count()) : count_rest();
    }

    bool within_budget() {
        const Budget& budget = exchange_.translator().budget();
        memory_.set(selection_.bytes());
        if (memory_.bytes() > budget.response_bytes_max())
            exchange_.finish(own_error(
                Code::resource_exhausted,
                "the range has more than " + std::to_string(budget.response_bytes_max()) +
                    " bytes: read it in pages with a limit, or raise the node option memory"));
        else if (budget.exhausted())
            exchange_.finish(too_many_requests());
        return exchange_.open();
    }

    void count_rest() { ask({{"op", "COUNT"}}, &RangeRead::on_count); }
    void on_count(const Value& reply) { finish(signed_in(reply["count"])); }

    // `unread` keys of the range follow those in the selection.
    void finish(std::int64_t unread) {
        RangeResponse response = selection_.finish();
        response.header = exchange_.header(newest_);
        response.count += unread;
        if (unread > 0 && !request_.count_only) {
            response.more = true;
            exchange_.translator().counts().add(rest_, unread);
        }
        then_(std::move(response));
    }

    Exchange& exchange_;
    const RangeRequest request_;
    const OnRange then_;
    Selection selection_{request_};
    CountCache::Range rest_;    // The keys that are not read yet. Revision 0 means the newest.
    std::uint64_t newest_ = 0;  // The store's revision at the first reply; 0 before that.
    Charge memory_;
};

}  // namespace

void read_range(Exchange& exchange, RangeRequest request, OnRange then) {
    if (request.key.empty()) return exchange.finish(key_not_provided());
    if (request.revision >= static_cast<std::int64_t>(kIndexEnd))
        return exchange.finish(future_revision());
    std::make_shared<RangeRead>(exchange, std::move(request), std::move(then))->start();
}

void serve_range(Exchange& exchange, RangeRequest request) {
    read_range(exchange, std::move(request),
               [&exchange](const RangeResponse& response) { exchange.reply(response); });
}

}  // namespace raftbus::etcd
