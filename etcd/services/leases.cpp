// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/leases.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::int64_t kTtlMin = 2, kTtlMax = 9'000'000'000;  // These are etcd's bounds.
constexpr std::int64_t kMsPerSecond = 1'000;

std::int64_t seconds_in(const ValueView& ms) {
    return signed_in(ms) / kMsPerSecond;
}

// The native reply to LEASE has no revision.
template <class Response>
void reply_with_current_header(Exchange& exchange, Response response) {
    exchange.with_status([&exchange, response = std::move(response)](const ValueView&) mutable {
        response.header = exchange.header();
        exchange.reply(response);
    });
}

using LeaseReport = std::shared_ptr<LeaseTimeToLiveResponse>;

client::ListLeases lease_request(const LeaseReport& report,
                                 std::optional<client::KeySpan> span = {}) {
    return {.lease = native_number(report->id), .span = span, .with_version = true};
}

// Sends the report once the user has been permitted to read each of its keys from `checked` on.
void reply_if_readable(Exchange& exchange, const LeaseReport& report, std::size_t checked) {
    if (checked == report->keys.size()) return exchange.reply(*report);
    const Bytes& key = report->keys[checked];
    exchange.ask(lease_request(report, client::Range{key, key + '\0'}),
                 [&exchange, report, checked](const ValueView&) {
                     reply_if_readable(exchange, report, checked + 1);
                 });
}

// Reads the lease, and its keys from `start` on if that is set. If the user may not read all keys
// of the store, the node reads them, and the user's permission is then checked for each.
void read_lease(Exchange& exchange, const LeaseReport& report, const std::optional<Bytes>& start,
                bool as_node = false) {
    const auto take = [&exchange, report, start, as_node](const ValueView& reply) {
        if (failed_with(reply, ErrorCode::unauthorized) && start && !as_node)
            return exchange.ask(
                lease_request(report), [&exchange, report, start](const ValueView& own) {
                    const bool visible = !own[Field::leases][0].empty();
                    read_lease(exchange, report, visible ? start : std::nullopt, visible);
                });
        if (!succeeded(reply)) return exchange.finish(status_of(reply));
        const ValueView& lease = reply[Field::leases][0];
        report->header = exchange.header(revision_in(reply, Field::applied));
        if (lease.empty())
            return exchange.reply(LeaseTimeToLiveResponse{report->header, report->id, -1});
        for (const ValueView& key : reply[Field::keys].list())
            report->keys.emplace_back(key.text());
        if (reply[Field::more].is_true())
            return read_lease(exchange, report, report->keys.back() + '\0', as_node);
        report->ttl = seconds_in(lease[Field::left_ms]);
        report->granted_ttl = seconds_in(lease[Field::ttl_ms]);
        reply_if_readable(exchange, report, as_node ? 0 : report->keys.size());
    };
    client::ListLeases request = lease_request(report);
    if (start) request.span = client::Range{*start};
    as_node ? exchange.ask_as_node(request, take) : exchange.try_to(request, take);
}

struct ListedLease {
    std::uint64_t left_ms;
    LeaseId lease;
};

// etcd lists the leases in the order of their remaining time.
void list_leases(Exchange& exchange, const std::shared_ptr<std::vector<ListedLease>>& all) {
    const std::int64_t after = all->empty() ? 0 : all->back().lease.id;
    exchange.ask(
        client::ListLeases{.after = native_number(after), .all_ids = true},
        [&exchange, all](const ValueView& reply) {
            for (const ValueView& lease : reply[Field::leases].list())
                all->push_back({lease[Field::left_ms].number(), {signed_in(lease[Field::lease])}});
            if (reply[Field::more].is_true()) return list_leases(exchange, all);
            std::ranges::stable_sort(*all, {}, &ListedLease::left_ms);
            LeaseLeasesResponse response;
            for (const ListedLease& one : *all) response.leases.push_back(one.lease);
            reply_with_current_header(exchange, std::move(response));
        });
}

}  // namespace

void serve_grant(Exchange& exchange, const LeaseGrantRequest& grant) {
    if (grant.ttl > kTtlMax)
        return exchange.finish(etcd_error(Code::out_of_range, "too large lease TTL"));
    const std::int64_t ttl = std::max(grant.ttl, kTtlMin);
    const client::GrantLease request{.ttl_ms = native_number(ttl * kMsPerSecond),
                                     .chosen = native_number(grant.id)};
    exchange.try_to(request, [&exchange, ttl](const ValueView& reply) {
        if (failed_with(reply, ErrorCode::condition_failed))
            return exchange.finish(etcd_error(Code::failed_precondition, "lease already exists"));
        if (!succeeded(reply)) return exchange.finish(status_of(reply));
        reply_with_current_header(exchange, LeaseResponse{{}, signed_in(reply[Field::lease]), ttl});
    });
}

void serve_revoke(Exchange& exchange, const LeaseId& lease) {
    if (lease.id == 0) return exchange.finish(lease_not_found());
    exchange.ask(client::Revoke{native_number(lease.id)}, [&exchange](const ValueView& reply) {
        exchange.reply(HeaderResponse{exchange.header(revision_in(reply))});
    });
}

void serve_time_to_live(Exchange& exchange, const LeaseTimeToLiveRequest& request) {
    const LeaseTimeToLiveResponse unknown{exchange.header(), request.id, -1};
    if (request.id == 0) return exchange.reply(unknown);
    read_lease(exchange, std::make_shared<LeaseTimeToLiveResponse>(unknown),
               request.keys ? std::optional<Bytes>("") : std::nullopt);
}

void serve_leases(Exchange& exchange, const Empty&) {
    list_leases(exchange, std::make_shared<std::vector<ListedLease>>());
}

}  // namespace raftbus::etcd
