// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/store_model.hpp"

#include <algorithm>

#include "messages/protocol/errors.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::sim {

Value::Map StoreModel::write(const Value& request, std::uint64_t revision) {
    if (request[Field::op].text() == "QUOTA") {
        keys_max_ = request[Field::keys_max].number();
        if (!keys_max_) return {{"ok", true}};
        return {{"keys", std::uint64_t{keys_.size()}}};
    }
    const Keys before = keys_;
    const std::size_t events = events_.size();
    Value::Map reply = request[Field::op].text() == "TXN" ? transact(request, revision, before)
                                                          : step(request, revision);
    if (reply[0].first != "error" && keys_max_ && keys_.size() > std::max(keys_max_, before.size()))
        reply = {{"error", to_string(client::ErrorCode::quota_exceeded)}};
    if (reply[0].first == "error") {
        keys_ = before;
        events_.resize(events);
    }
    return reply;
}

Value::Map StoreModel::transact(const Value& request, std::uint64_t revision, const Keys& before) {
    const bool succeeded = std::ranges::all_of(request[Field::if_].list(), [&](const Value& one) {
        return one[Field::compare].empty() ? holds(one) : compares(one, before);
    });
    Value::List results;
    for (const Value& one : request[succeeded ? "then" : "else"].list()) {
        Value::Map result =
            one[Field::op].text() == "TXN" ? transact(one, revision, before) : step(one, revision);
        if (result[0].first == "error") return result;
        results.push_back(std::move(result));
    }
    return {{"succeeded", succeeded}, {"results", std::move(results)}};
}

bool StoreModel::compares(const Value& condition, const Keys& keys) {
    const std::string_view target = condition[Field::compare].text(),
                           is = condition[Field::is].text();
    const auto passes = [&](const Held& held) {
        const std::uint64_t number = target == "version"   ? held.version
                                     : target == "created" ? held.created
                                                           : held.revision;
        const std::strong_ordering order = target == "value"
                                               ? held.value <=> condition[Field::to].text()
                                               : number <=> condition[Field::to].number();
        return is == "<"   ? std::is_lt(order)
               : is == ">" ? std::is_gt(order)
                           : std::is_eq(order) == (is == "=");
    };
    bool found = false;
    for (const auto& [key, held] : keys) {
        if (key != condition[Field::key].text() &&
            (key < condition[Field::start].text() || key >= condition[Field::end].text()))
            continue;
        if (!passes(held)) return false;
        found = true;
    }
    return found || (target != "value" && passes(Held()));
}

bool StoreModel::holds(const Value& condition) const {
    if (!condition[Field::count].empty())
        return Value(read_in(keys_, condition))[Field::items].list().size() ==
               condition[Field::count].number();
    return std::ranges::none_of(events_, [&](const Value& event) {
        return event[Field::key].text().starts_with(condition[Field::prefix].text()) &&
               event[Field::revision].number() > condition[Field::unchanged_since].number();
    });
}

Value::Map StoreModel::step(const Value& request, std::uint64_t revision) {
    const std::string_view op = request[Field::op].text();
    if (op == "GET" || op == "SCAN" || op == "COUNT") return read_in(keys_, request);
    if (op == "DELETE") return erase(request, revision);
    std::string key(request[Field::key].text()), value(request[Field::value].text());
    const auto held = keys_.find(key);
    const std::string old = held == keys_.end() ? "" : held->second.value;
    Value::Map reply{{"revision", revision}};
    if (op == "APPEND") {
        value = old + value;
        reply.emplace_back("size", std::uint64_t{value.size()});
    } else if (op == "INCREMENT") {
        if (old.size() > 18 || old.find_first_not_of("0123456789") != std::string::npos)
            return {{"error", to_string(client::ErrorCode::bad_request)}};
        value = std::to_string(std::stoull("0" + old) + request[Field::by].number());
        reply.emplace_back("value", value);
    } else if (request[Field::sequence].is_true()) {
        const std::string digits = std::to_string(revision);
        key += std::string(16 - digits.size(), '0') + digits;
        reply.emplace_back("key", key);
    }
    const Value previous = change(key, value, revision);
    if (request[Field::prev].is_true()) reply.emplace_back("previous", previous);
    return reply;
}

Value::Map StoreModel::erase(const Value& request, std::uint64_t revision) {
    if (request[Field::prefix].empty()) {
        const std::string key(request[Field::key].text());
        const Value previous = keys_.contains(key) ? change(key, std::nullopt, revision) : Value();
        return {{"found", !previous.empty()},
                {"previous", request[Field::prev].is_true() ? previous : Value()}};
    }
    const Value::List all =
        Value(read_in(keys_, Value::Map{{"prefix", request[Field::prefix]}}))[Field::items].list();
    const std::uint64_t limit = request[Field::limit].number();
    const std::uint64_t deleted = limit ? std::min<std::uint64_t>(limit, all.size()) : all.size();
    for (std::size_t i = 0; i < deleted; ++i)
        change(std::string(all[i][0].text()), std::nullopt, revision);
    return {{"deleted", deleted}, {"more", limit ? Value(deleted < all.size()) : Value()}};
}

Value StoreModel::change(const std::string& key, const std::optional<std::string>& value,
                         std::uint64_t revision) {
    Value previous;
    Held held{value.value_or(""), revision, revision, 1};
    if (const auto old = keys_.extract(key)) {
        previous = fields_of(old.mapped());
        held.created = old.mapped().created;
        held.version = old.mapped().version + 1;
    }
    Value::Map event{{"value", Value()}, {"revision", revision}};
    if (value) event = fields_of(keys_[key] = held);
    event.insert(event.end(),
                 {{"event", value ? "set" : "delete"}, {"key", key}, {"previous", previous}});
    events_.emplace_back(std::move(event));
    return previous;
}

Value::Map StoreModel::fields_of(const Held& held) const {
    Value::Map fields{{"value", held.value}, {"revision", held.revision}};
    if (versioned_)
        fields.insert(fields.end(), {{"created", held.created}, {"version", held.version}});
    return fields;
}

Value StoreModel::item_of(std::string_view key, const Held& held) const {
    if (!versioned_) return Value::List{key, held.value, held.revision};
    return Value::List{key,          held.value,   held.revision,
                       held.created, held.version, std::uint64_t{0}};
}

Value::List StoreModel::items_of(const Keys& keys, const Value::List& wanted) const {
    Value::List items;
    for (const Value& key : wanted) {
        const auto held = keys.find(key.text());
        items.push_back(item_of(key.text(), held == keys.end() ? Held() : held->second));
    }
    return items;
}

Value::Map StoreModel::read(const Value& request, std::uint64_t revision) const {
    Keys then;
    for (const Value& event : events_) {
        if (event[Field::revision].number() > revision) break;
        const std::string key(event[Field::key].text());
        if (event[Field::value].empty())
            then.erase(key);
        else
            then[key] = {std::string(event[Field::value].text()), event[Field::revision].number(),
                         event[Field::created].number(), event[Field::version].number()};
    }
    return read_in(then, request);
}

Value::Map StoreModel::quota() const {
    if (!keys_max_) return {};
    return {{"keys_max", keys_max_}, {"keys", std::uint64_t{keys_.size()}}};
}

Value::Map StoreModel::read_in(const Keys& keys, const Value& request) const {
    if (const Value& wanted = request[Field::keys]; !wanted.empty())
        return {{"items", items_of(keys, wanted.list())}};
    if (request[Field::op].text() == "GET") {
        const auto held = keys.find(request[Field::key].text());
        if (held == keys.end()) return {{"found", false}};
        return fields_of(held->second);
    }
    Value::List items;
    for (const auto& [key, held] : keys)
        if (key.starts_with(request[Field::prefix].text()) &&
            held.revision >= request[Field::min_revision].number() &&
            (request[Field::max_revision].empty() ||
             held.revision <= request[Field::max_revision].number()))
            items.push_back(item_of(key, held));
    if (request[Field::op].text() == "COUNT") return {{"count", std::uint64_t{items.size()}}};
    const bool reverse = request[Field::reverse].is_true();
    if (const std::string_view sort = request[Field::sort].text(); !sort.empty()) {
        const std::size_t column = sort == "revision" ? 2 : sort == "created" ? 3 : 4;
        std::ranges::stable_sort(items, [&](const Value& a, const Value& b) {
            return reverse ? a[column].number() > b[column].number()
                           : a[column].number() < b[column].number();
        });
        for (Value& item : items) std::get<Value::List>(item.data)[1] = "";
    } else if (reverse) {
        std::ranges::reverse(items);
    }
    return {{"items", std::move(items)}};
}

bool has_all_of(const Value& expected, const Value& got) {
    if (const auto* fields = std::get_if<Value::Map>(&expected.data))
        return std::ranges::all_of(
            *fields, [&](const auto& field) { return has_all_of(field.second, got[field.first]); });
    if (std::holds_alternative<Value::List>(expected.data))
        return std::ranges::equal(expected.list(), got.list(), has_all_of);
    return expected.empty() == got.empty() && expected.is_true() == got.is_true() &&
           expected.number() == got.number() && expected.text() == got.text();
}

}  // namespace raftbus::sim
