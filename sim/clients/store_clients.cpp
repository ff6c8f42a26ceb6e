// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/store_clients.hpp"

#include "messages/protocol/value_codec.hpp"

namespace raftbus::sim {
namespace {

constexpr std::size_t kStoreClients = 2;
constexpr std::uint64_t kStoreTimeoutMs = 1'500;
constexpr std::uint64_t kAreaEvents = 150;  // then a client takes another prefix: models stay small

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

// False: the same request may be answered otherwise, at another node or later.
bool is_final(const Value& reply) {
    constexpr std::string_view kPassing[] = {"NO_LEADER", "BUSY",    "NO_SPACE",
                                             "TIMEOUT",   "DAMAGED", "UNSUPPORTED"};
    return std::ranges::count(kPassing, reply["error"].text()) == 0;
}

}  // namespace

void StoreClients::start() {
    for (std::size_t client = 0; client < kStoreClients; ++client) begin_area();
}

bool StoreClients::idle() const {
    return std::ranges::all_of(areas_, [](const Area& area) { return area.request.empty(); });
}

void StoreClients::begin_area() {
    later(areas_.emplace_back(Area{std::string(kPrefix) + std::to_string(areas_.size()) + "/"}));
}

// Often at once, so that renewals follow each other closely.
void StoreClients::later(Area& area) {
    const Duration wait(random_.below(random_.below(3) == 0 ? 5'000 : 250'000));
    cluster_.events().add(cluster_.now() + wait, [this, &area] { ask(area); });
}

void StoreClients::ask(Area& area) {
    if (stopped_) return;
    if (area.model.events().size() > kAreaEvents) return begin_area();
    if (area.model.newest() && random_.below(16) == 0) watch(area);
    area.request = draw_request(area);
    area.asked = cluster_.now();
    if (random_.below(4) == 0) area.node = {};
    send(area);
}

void StoreClients::send(Area& area) {
    if (!area.node) {
        const auto any = static_cast<std::uint32_t>(1 + random_.below(cluster_.size()));
        area.node = cluster_.some_member(random_).value_or(NodeId(cluster_.born_from(any)));
    }
    Value::Map request = std::get<Value::Map>(area.request.data);
    attempts_.erase(area.attempt);
    attempts_[area.attempt = ++last_id_] = &area;
    request.insert(request.end(), {{"id", area.attempt}, {"timeout_ms", kStoreTimeoutMs}});
    cluster_.request(area.node, {SharedBytes::copy(area.prefix), SharedBytes::own(pack(request))});
    const Duration patience = std::chrono::milliseconds(kStoreTimeoutMs / (1 + random_.below(4)));
    cluster_.events().add(cluster_.now() + patience, [this, &area, attempt = area.attempt] {
        if (area.request.empty() || area.attempt != attempt) return;
        area.node = {};
        send(area);
    });
}

void StoreClients::on_reply(std::string_view body) {
    const Value reply = unpack(body).value();
    const std::uint64_t id = reply["id"].number();
    if (const auto watching = watches_.find(id); watching != watches_.end()) {
        if (!reply["event"].empty()) watching->second.told.push_back(reply);
        return judge_watch(watching->second);
    }
    if (const auto attempt = attempts_.extract(id); attempt && is_final(reply))
        receive(*attempt.mapped(), reply);
}

void StoreClients::receive(Area& area, const Value& reply) {
    const bool lost =
        reply["error"].text() == "SESSION_EXPIRED" || reply["executed"].text() == "unknown";
    if (!lost && !judge(area, reply))
        throw RuleBroken("the store answers wrongly: " + shown(reply) + " to " +
                         shown(area.request));
    area.request = {};
    if (lost) return begin_area();
    for (auto& [id, watching] : watches_)
        if (watching.area == &area) judge_watch(watching);
    later(area);
}

// It ends by itself, since its route sends no sign of life.
void StoreClients::watch(const Area& area) {
    const std::vector<Value>& events = area.model.events();
    const std::uint64_t from = some_revision(area);
    const auto first = std::ranges::lower_bound(
        events, from, {}, [](const Value& event) { return event["revision"].number(); });
    watches_.emplace(++last_id_, Watching{&area, static_cast<std::size_t>(first - events.begin())});
    const Value request = Value::Map{{"op", "WATCH"}, {"id", last_id_}, {"prefix", area.prefix},
                                     {"from", from},  {"prev", true},   {"keepalive_ms", 2'000}};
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

}  // namespace raftbus::sim
