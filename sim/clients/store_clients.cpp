// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/store_clients.hpp"

#include <algorithm>

#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"
#include "sim/clients/client_frames.hpp"

namespace raftbus::sim {
namespace {

constexpr std::size_t kStoreClients = 2;
constexpr std::uint64_t kStoreTimeoutMs = 1'500;
constexpr std::uint64_t kAreaEvents = 150;  // then a client takes another prefix: models stay small
constexpr int kStoreReadsPerWrite = 6;
constexpr std::string_view kSharedCounter = "store/counter";
constexpr std::string_view kLeased = "store/leased/";

std::uint64_t product_below(Random& random, std::uint64_t first_bound, std::uint64_t second_bound) {
    const std::uint64_t first = random.below(first_bound);
    return first * random.below(second_bound);
}

bool is_query(const Value& request) {
    const std::string_view op = request[Field::op].text();
    return op == "GET" || op == "SCAN" || op == "COUNT" || op == "HISTORY";
}

bool is_on_lease(const Value& request) {
    return request[Field::op].text() == "LEASE" || !request[Field::lease].empty() ||
           request[Field::prefix].text().starts_with(kLeased);
}

// A reply, or a request, for a person.
std::string shown(const Value& value) {
    std::string text;
    if (const auto* fields = std::get_if<Value::Map>(&value.data)) {
        for (const auto& [name, field] : *fields)
            text += (text.empty() ? "" : " ") + name + "=" + shown(field);
        return "{" + text + "}";
    }
    for (const Value& item : value.list()) text += (text.empty() ? "" : " ") + shown(item);
    if (std::holds_alternative<Value::List>(value.data)) return "[" + text + "]";
    if (std::holds_alternative<bool>(value.data)) return value.is_true() ? "true" : "false";
    return value.empty()          ? "nil"
           : value.text().empty() ? std::to_string(value.number())
                                  : std::string(value.text());
}

// Adds `with_version` if the operation has that field. `op` is the first field.
void ask_for_versions(Value::Map& request) {
    constexpr std::string_view kOps[] = {"GET", "SCAN", "COUNT", "SET", "DELETE", "TXN", "WATCH"};
    if (std::ranges::contains(kOps, request.front().second.text()))
        request.emplace_back("with_version", true);
}

}  // namespace

void StoreClients::start() {
    for (std::size_t client = 0; client < kStoreClients; ++client) begin_area();
}

bool StoreClients::idle() const {
    return std::ranges::all_of(areas_, [](const Area& area) { return area.request.empty(); });
}

void StoreClients::begin_area() {
    Area& area = areas_.emplace_back(
        Area{std::string(kPrefix) + std::to_string(areas_.size()) + "/", StoreModel(versioned_)});
    area.incarnation = cluster_.rules().incarnation().since;
    later(area);
}

// Often at once, so that renewals follow each other closely.
void StoreClients::later(Area& area) {
    const Duration wait(random_.below(random_.below(3) == 0 ? 5'000 : 250'000));
    cluster_.after(wait, [this, &area] { ask(area); });
}

void StoreClients::ask(Area& area) {
    if (stopped_) return;
    if (area.model.events().size() > kAreaEvents) return begin_area();
    if (area.model.newest() && random_.below(16) == 0) watch(area);
    area.request = draw_request(area);
    area.asked = cluster_.now();
    if (random_.below(4) == 0) area.node = {};
    send(area);
    const bool writes = !is_query(area.request) && !is_on_lease(area.request);
    if (writes && area.model.newest() && random_.below(3) == 0)
        read_during_write(area, kStoreReadsPerWrite);
}

// Sends one local read after the other, until the write has ended. Such a read is not repeated.
void StoreClients::read_during_write(Area& area, int reads_left) {
    Value::Map request = draw_read(area, /*overlaps=*/true);
    if (versioned_) ask_for_versions(request);
    request.insert(request.end(), {{"id", ++last_id_}, {"timeout_ms", kStoreTimeoutMs}});
    cluster_.request(area.node, {SharedBytes::copy(area.prefix), SharedBytes::own(pack(request))});
    overlaps_.emplace(last_id_, Overlap{&area, area.seq, std::move(request), reads_left - 1});
}

void StoreClients::receive_overlap(const Overlap& overlap, const Value& reply) {
    if (is_transient(reply) || client::error_in(reply) == ErrorCode::timeout) return;
    Area& area = *overlap.area;
    area.reads.push_back({overlap.request, reply});
    if (overlap.reads_left > 0 && area.seq == overlap.seq && !area.request.empty() && area.node)
        read_during_write(area, overlap.reads_left);
}

// No write is under way, so the model knows every revision that a reply has reported so far.
void StoreClients::judge_overlaps(Area& area) const {
    const bool same_history = area.incarnation == cluster_.rules().incarnation().since;
    for (const Read& read : std::exchange(area.reads, {}))
        if (same_history && !judge_read(area, read.request, read.reply))
            throw RuleBroken("a read during a write is answered wrongly: " + shown(read.reply) +
                             " to " + shown(read.request));
}

void StoreClients::send(Area& area) {
    if (!area.node) {
        const NodeId any = cluster_.some_node(random_);
        area.node = cluster_.some_member(random_).value_or(any);
    }
    Value::Map request = std::get<Value::Map>(area.request.data);
    attempts_.erase(area.attempt);
    attempts_[area.attempt = ++last_id_] = &area;
    request.insert(request.end(), {{"id", area.attempt}, {"timeout_ms", kStoreTimeoutMs}});
    cluster_.request(area.node, {SharedBytes::copy(area.prefix), SharedBytes::own(pack(request))});
    const Duration patience = std::chrono::milliseconds(kStoreTimeoutMs / (1 + random_.below(4)));
    cluster_.after(patience, [this, &area, attempt = area.attempt] {
        if (area.request.empty() || area.attempt != attempt) return;
        area.node = {};
        send(area);
    });
}

void StoreClients::on_reply(const Value& reply) {
    const std::uint64_t id = reply[Field::id].number();
    if (const auto watching = watches_.find(id); watching != watches_.end()) {
        if (!reply[Field::event].empty()) watching->second.told.push_back(reply);
        return judge_watch(watching->second);
    }
    if (const auto overlap = overlaps_.extract(id)) return receive_overlap(overlap.mapped(), reply);
    const auto attempt = attempts_.extract(id);
    if (attempt && !is_transient(reply) && client::error_in(reply) != ErrorCode::timeout)
        receive(*attempt.mapped(), reply);
}

void StoreClients::receive(Area& area, const Value& reply) {
    const bool lost = client::error_in(reply) == ErrorCode::session_expired ||
                      reply[Field::executed].text() == "unknown";
    if (!lost && !judge(area, reply))
        throw RuleBroken("the store answers wrongly: " + shown(reply) + " to " +
                         shown(area.request));
    area.request = {};
    if (lost) return begin_area();
    judge_overlaps(area);
    for (auto& [id, watching] : watches_)
        if (watching.area == &area) judge_watch(watching);
    later(area);
}

// It ends by itself, since its route sends no sign of life.
void StoreClients::watch(const Area& area) {
    const std::vector<Value>& events = area.model.events();
    const std::uint64_t from = some_revision(area);
    const auto first = std::ranges::lower_bound(
        events, from, {}, [](const Value& event) { return event[Field::revision].number(); });
    watches_.emplace(++last_id_, Watching{&area, static_cast<std::size_t>(first - events.begin())});
    Value::Map request{{"op", "WATCH"}, {"id", last_id_}, {"prefix", area.prefix},
                       {"from", from},  {"prev", true},   {"keepalive_ms", 2'000}};
    if (versioned_) ask_for_versions(request);
    cluster_.request(area.node, {SharedBytes::own(area.prefix + std::to_string(last_id_)),
                                 SharedBytes::own(pack(request))});
}

// A watch may be told of a write before its client is.
void StoreClients::judge_watch(Watching& watching) {
    const std::vector<Value>& events = watching.area->model.events();
    for (; watching.judged < std::min(watching.told.size(), events.size() - watching.first);
         ++watching.judged) {
        const Value &told = watching.told[watching.judged],
                    &happened = events[watching.first + watching.judged];
        if (!has_all_of(happened, told))
            throw RuleBroken("a watch with previous values was told " + shown(told) + " and not " +
                             shown(happened));
    }
}

// ---- requests

Value::Map StoreClients::draw_request(Area& area) {
    if (!area.session) return {{"op", "SESSION"}};
    const std::uint64_t drawn = random_.below(40);
    Value::Map request;
    if (versioned_ && area.seq == 0) {
        request = {{"op", "CONFIG"}, {"name", "key-versions"}, {"value", 1}};
    } else if (versioned_ && drawn == 39 && area.model.newest()) {
        request = {{"op", "COMPACT"}, {"revision", some_revision(area)}};
    } else if (drawn == 0) {
        request = {{"op", "QUOTA"}, {"prefix", area.prefix}, {"keys_max", random_.below(3) * 3}};
    } else if (drawn == 1) {
        request = {{"op", "CONFIG"},
                   {"name", "history-revisions"},
                   {"value", product_below(random_, 4, 200)}};
    } else if (drawn == 38) {
        request = {{"op", "QUOTAS"}};
    } else if (drawn < 4) {
        request = {{"op", "INCREMENT"}, {"key", kSharedCounter}};
        ++increments_;
    } else {
        request = drawn < 13   ? draw_on_lease(area)
                  : drawn < 23 ? draw_read(area)
                  : drawn < 28 ? draw_transaction(area)
                               : draw_step(area, true);
    }
    if (versioned_) ask_for_versions(request);
    request.insert(request.end(), {{"session", area.session}, {"seq", ++area.seq}});
    return request;
}

std::string StoreClients::some_prefix(const Area& area) {
    return area.prefix + std::array{"", "a", "b"}[random_.below(3)];
}

std::string StoreClients::some_key(const Area& area) {
    // The operands of + have no fixed order of evaluation, so each draw needs its own statement.
    const std::uint64_t number = random_.below(3);
    return some_prefix(area) + std::to_string(number);
}

// One GET of these keys may need both a look-up on the disk and a large value. Keys may repeat.
Value::List StoreClients::some_keys(const Area& area) {
    Value::List keys;
    for (std::uint64_t left = 1 + random_.below(6); left > 0; --left)
        keys.emplace_back(some_key(area));
    return keys;
}

// Mostly a recent one.
std::uint64_t StoreClients::some_revision(const Area& area) {
    const std::vector<Value>& events = area.model.events();
    const std::size_t back =
        random_.below(1 + random_.below(std::min<std::size_t>(events.size(), 30)));
    return events[events.size() - 1 - back][Field::revision].number() - random_.below(2);
}

Value::Map StoreClients::draw_step(const Area& area, bool alone) {
    const bool previous = random_.below(2) == 0;
    const std::string value =
        std::to_string(last_id_) + std::string(product_below(random_, 3, 30), 'x');
    switch (random_.below(12)) {
        case 0:
            return {{"op", "DELETE"}, {"key", some_key(area)}, {"prev", previous}};
        case 1:
            if (!alone || previous) return {{"op", "DELETE"}, {"prefix", some_prefix(area)}};
            return {
                {"op", "DELETE"}, {"prefix", some_prefix(area)}, {"limit", 1 + random_.below(3)}};
        case 2:
        case 3:
            return {{"op", "INCREMENT"}, {"key", some_key(area)}, {"by", random_.below(10)}};
        case 4:
            return {
                {"op", "APPEND"}, {"key", some_key(area)}, {"value", previous ? "y" : value + "y"}};
        case 5:
            return {{"op", "SET"},
                    {"key", some_prefix(area) + std::to_string(++named_ % 5)},
                    {"value", value},
                    {"sequence", true}};
        default:
            return {{"op", "SET"}, {"key", some_key(area)}, {"value", value}, {"prev", previous}};
    }
}

// Under a quota a transaction gets no credit for a range that it deletes: so that comes alone.
Value::Map StoreClients::draw_transaction(const Area& area) {
    Value::List conditions;
    if (random_.below(3) == 0)
        conditions.push_back(
            Value::Map{{"prefix", some_prefix(area)}, {"count", random_.below(3)}});
    if (modern_ && area.model.newest() && random_.below(2) == 0)
        conditions.push_back(Value::Map{
            {"prefix", area.prefix}, {"unchanged_since", std::max(modern_, some_revision(area))}});
    if (versioned_ && area.model.newest())
        conditions.push_back(draw_comparison(area, random_.below(2) == 0));
    const auto branch = [&] {
        Value::List steps;
        for (std::uint64_t left = random_.below(5); left > 0; --left)
            steps.push_back(draw_step(area, false));
        const auto ranged = std::ranges::find_if(
            steps, [](const Value& step) { return !step[Field::prefix].empty(); });
        if (ranged != steps.end())
            steps = {*ranged};
        else if (versioned_ && area.model.newest())
            steps.push_back(draw_nested(area));
        steps.push_back(Value::Map{{"op", random_.below(2) ? "SCAN" : "COUNT"},
                                   {"prefix", some_prefix(area)},
                                   {"reverse", true}});
        return steps;
    };
    return {{"op", "TXN"}, {"if", conditions}, {"then", branch()}, {"else", branch()}};
}

Value StoreClients::draw_comparison(const Area& area, bool on_range) {
    const std::size_t target = random_.below(4);
    const Value operands[] = {random_.below(4), some_revision(area), some_revision(area), "5"};
    Value::Map condition{{"compare", std::array{"version", "created", "revision", "value"}[target]},
                         {"is", std::array{"=", "!=", "<", ">"}[random_.below(4)]},
                         {"to", operands[target]},
                         {on_range ? "start" : "key", some_key(area)}};
    if (on_range) condition.emplace_back("end", some_key(area));
    return condition;
}

Value StoreClients::draw_nested(const Area& area) {
    const Value set = Value::Map{{"op", "SET"}, {"key", some_key(area)}, {"value", "7"}};
    const Value get = Value::Map{{"op", "GET"}, {"key", some_key(area)}};
    return Value::Map{{"op", "TXN"},
                      {"if", Value::List(1, draw_comparison(area, false))},
                      {"then", Value::List{set, get}},
                      {"else", Value::List(1, get)}};
}

Value::Map StoreClients::draw_read(const Area& area, bool overlaps) {
    const std::size_t kind = random_.below(6);
    const std::string_view op = std::array{"GET", "GET", "SCAN", "SCAN", "COUNT", "HISTORY"}[kind];
    const bool several = kind == 0;
    const bool ranged = op == "SCAN" || op == "COUNT";
    Value::Map request{
        {"op", op}, {"consistency", overlaps || random_.below(4) == 0 ? "local" : "linearizable"}};
    if (several)
        request.emplace_back("keys", some_keys(area));
    else if (ranged)
        request.emplace_back("prefix", some_prefix(area));
    else
        request.emplace_back("key", some_key(area));
    if (op == "SCAN" || op == "HISTORY") request.emplace_back("limit", 1 + random_.below(8));
    if (ranged) request.emplace_back("reverse", random_.below(2) == 0);
    if (op == "SCAN" && versioned_ && area.seq % 3 == 0)
        request.insert(request.end(),
                       {{"sort", std::array{"revision", "created", "version"}[area.seq / 3 % 3]},
                        {"keys_only", true}});
    if (!area.model.newest()) return request;
    if (random_.below(6) < (overlaps ? 1 : 4))
        request.emplace_back("at", some_revision(area));
    else if (op == "GET" && !versioned_ && !several && random_.below(2) == 0)
        request.emplace_back("with_ttl", true);
    for (const char* const bound : {"min_revision", "max_revision"})
        if (ranged && random_.below(4) == 0) request.emplace_back(bound, some_revision(area));
    return request;
}

Value::Map StoreClients::draw_on_lease(const Area& area) {
    const Lease& lease = area.lease;
    if (!lease.id || (lease.gone && random_.below(2) == 0))
        return {{"op", "LEASE"}, {"ttl_ms", 300 + random_.below(2'200)}};
    const std::string keys = std::string(kLeased) + std::to_string(lease.id) + "/";
    const std::uint64_t drawn = random_.below(12);
    if (drawn == 0) return {{"op", "REVOKE"}, {"lease", lease.id}};
    if (drawn < 4)
        return {{"op", "SET"},
                {"key", keys + std::to_string(lease.keys)},
                {"value", keys},
                {"lease", lease.id}};
    if (drawn < 6) return {{"op", "COUNT"}, {"prefix", keys}};
    if (drawn == 6) return {{"op", "LEASES"}, {"lease", lease.id}, {"prefix", keys}};
    return {{"op", "RENEW"}, {"lease", lease.id}};
}

// ---- answers

bool StoreClients::judge(Area& area, const Value& reply) {
    const Value& request = area.request;
    const std::string_view op = request[Field::op].text();
    const bool ok = reply[Field::ok].is_true();
    if (op == "SESSION") return (area.session = reply[Field::session].number()) != 0;
    if (is_on_lease(request)) return judge_lease(area, reply);
    if (is_query(request)) return judge_read(area, request, reply);
    if (op == "QUOTAS") return ok && judge_quotas(area, reply);
    if (op == "CONFIG") return ok;
    if (op == "COMPACT")
        return ok || reply[Field::first].number() >= request[Field::revision].number();
    if (op == "QUOTA" && client::error_in(reply) == ErrorCode::quota_exceeded)
        return true;  // too many
    if (client::error_in(reply) ==
        ErrorCode::too_large)  // only a second range can exceed the limit
        return !request[Field::if_].list().empty() &&
               limits_.walked_keys_max < CommandLimits().walked_keys_max;
    if (request[Field::key].text() == kSharedCounter) return ok && judge_counter(reply);
    const std::uint64_t revision = reply[Field::revision].number();
    if (ok && revision <= area.model.newest()) return false;
    return has_all_of(area.model.write(request, revision), reply);
}

// No increment is lost, and none counts twice.
bool StoreClients::judge_counter(const Value& reply) {
    const std::uint64_t value = std::stoull(std::string(reply[Field::value].text()));
    const auto [at, fresh] = counted_.emplace(reply[Field::revision].number(), value);
    if (!modern_) modern_ = at->first;
    return fresh && value <= increments_ &&
           (at == counted_.begin() || std::prev(at)->second < value) &&
           (std::next(at) == counted_.end() || value < std::next(at)->second);
}

bool StoreClients::judge_read(const Area& area, const Value& request, const Value& reply) {
    const std::uint64_t asked = request[Field::at].number(), at = reply[Field::at].number();
    if (client::error_in(reply) == ErrorCode::compacted)  // also a long read whose pin was not kept
        return reply[Field::first].number() > asked;
    if (!reply[Field::ok].is_true()) return false;
    if (request[Field::op].text() == "HISTORY") return judge_history(area, request, reply);
    const bool local = request[Field::consistency].text() == "local";
    if (asked ? at != asked : !local && at < area.model.newest()) return false;
    Value::Map expected = area.model.read(request, at);
    const bool scans = request[Field::op].text() == "SCAN";
    if (!scans && request[Field::keys].empty()) return has_all_of(expected, reply);
    // A page may end early.
    Value::List items = expected[0].second.list();
    const std::size_t page = reply[Field::items].list().size();
    if (reply[Field::more].is_true() && page > 0 && page < items.size()) items.resize(page);
    if (scans && page > request[Field::limit].number()) return false;
    return has_all_of(items, reply[Field::items]);
}

// Newest first: all changes after `first`, and then what the key held at that revision.
bool StoreClients::judge_history(const Area& area, const Value& request, const Value& reply) {
    std::uint64_t last = request[Field::at].empty() ? UINT64_MAX : request[Field::at].number();
    if (request[Field::at].empty() && request[Field::consistency].text() == "local") {
        // The newest event is the only revision that such a reply reports.
        if (reply[Field::events].list().empty()) return true;
        last = reply[Field::events][0][Field::revision].number();
    }
    Value::List expected;
    for (auto event = area.model.events().rbegin(); event != area.model.events().rend(); ++event) {
        const std::uint64_t revision = (*event)[Field::revision].number();
        if ((*event)[Field::key].text() != request[Field::key].text() || revision > last) continue;
        const bool known = revision > reply[Field::first].number();
        if (known || !(*event)[Field::value].empty())
            expected.push_back(
                Value::Map{{"revision", revision}, {"value", (*event)[Field::value]}});
        if (!known) break;
    }
    // A page ends between two revisions: at the last such place within the limit, or the first one.
    const auto splits = [&](std::size_t size) {
        return size < expected.size() && expected[size][Field::revision].number() ==
                                             expected[size - 1][Field::revision].number();
    };
    std::size_t page = std::min<std::size_t>(expected.size(), request[Field::limit].number());
    while (page > 1 && splits(page)) --page;
    while (page > 0 && splits(page)) ++page;
    const bool more = page < expected.size();
    expected.resize(page);
    return reply[Field::more].is_true() == more && has_all_of(expected, reply[Field::events]);
}

bool StoreClients::judge_quotas(const Area& area, const Value& reply) {
    for (const Value& quota : reply[Field::quotas].list())
        if (quota[Field::prefix].text() == area.prefix)
            return has_all_of(area.model.quota(), quota);
    return area.model.quota().empty();
}

// A renewal that needs no entry trusts that no clock is twice as fast as its gateway's.
bool StoreClients::may_have_expired(const Lease& lease) const {
    const auto ttl_us = static_cast<std::int64_t>(lease.ttl_ms) *
                        (fastest_clock_ > NodeClock::kTrueRate ? 875 : 1'000);
    const auto passed_us =
        (cluster_.now() - lease.renewed).count() * fastest_clock_ / NodeClock::kTrueRate;
    return passed_us >= ttl_us;
}

bool StoreClients::judge_lease_report(const Lease& lease, const Value& reply) const {
    if (reply[Field::leases].list().empty()) return lease.gone || may_have_expired(lease);
    return !lease.gone && reply[Field::leases][0][Field::keys].number() == lease.keys &&
           (reply[Field::more].is_true() || reply[Field::keys].list().size() == lease.keys);
}

// A lease is never gone early, never comes back, and has all of its keys or none, unless it is
// so large that it expires in portions.
bool StoreClients::judge_lease(Area& area, const Value& reply) const {
    Lease& lease = area.lease;
    const std::string_view op = area.request[Field::op].text();
    const bool ok = reply[Field::ok].is_true();
    if (op == "LEASE") {
        lease = {reply[Field::lease].number(), reply[Field::ttl_ms].number(), area.asked};
        return ok || (client::error_in(reply) == ErrorCode::quota_exceeded &&
                      limits_.leases_max < CommandLimits().leases_max);
    }
    if (op == "LEASES") return ok && judge_lease_report(lease, reply);
    if (op == "COUNT" && (lease.keys == 0 || !ok)) return reply[Field::count].number() == 0;
    if (!ok && client::error_in(reply) != ErrorCode::lease_expired) return false;
    const std::uint64_t count = reply[Field::count].number();
    const bool in_portions = lease.keys > limits_.lease_expiry_max && count < lease.keys;
    if (op == "COUNT" ? count == 0 || in_portions : !ok)
        return std::exchange(lease.gone, true) || may_have_expired(lease);
    if (lease.gone) return false;
    if (op == "RENEW") lease.renewed = area.asked;
    lease.keys += op == "SET";
    lease.gone = op == "REVOKE";
    return op == "SET" || op == "RENEW" ||
           reply[op == "COUNT" ? "count" : "deleted"].number() == lease.keys;
}

}  // namespace raftbus::sim
