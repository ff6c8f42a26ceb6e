// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/key_clients.hpp"

#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"

namespace raftbus::sim {
namespace {

constexpr std::uint64_t kAreas = 3;
constexpr std::size_t kNamesInUse = 3;  // the newest

// Each begins where the one before it ends.
std::string area(std::uint64_t number) {
    return std::string(KeyClients::kPrefix) + static_cast<char>('a' + number);
}

std::string app_name(std::size_t number) {
    return "app" + std::to_string(number);
}

}  // namespace

std::string KeyClients::key(std::uint64_t number) {
    const std::string digits = std::to_string(number);
    return std::string(40 - digits.size(), '0') + digits;
}

void KeyClients::tick() {
    if (stopped_) return;
    commits_.emplace_back(cluster_.now(), cluster_.rules().commit());
    if (names_.empty() || random_.below(8) == 0) change_keys();
    try_a_name();
    cluster_.after(Duration(random_.below(200'000)), [this] { tick(); });
}

void KeyClients::send(const std::string& key, const Value::Map& request) {
    cluster_.request(cluster_.some_node(random_),
                     {.route = SharedBytes::own(std::string(kPrefix) + key),
                      .body = SharedBytes::own(pack(request)),
                      .public_key = SharedBytes::copy(key)});
}

std::size_t KeyClients::some_name() {
    return names_.size() - 1 - random_.below(std::min(names_.size(), kNamesInUse));
}

std::string KeyClients::some_area() {
    return area(random_.below(kAreas));
}

// A second on the slowest clock.
LogIndex KeyClients::committed_a_while_ago() {
    const Moment then = cluster_.now() - std::chrono::seconds(2);
    while (commits_.size() > 1 && commits_[1].first <= then) commits_.pop_front();
    return commits_.front().first <= then ? commits_.front().second : LogIndex();
}

void KeyClients::change_keys() {
    constexpr std::array<std::string_view, 7> kActions{"add",   "add",    "grant", "grant",
                                                       "grant", "rotate", "revoke"};
    const std::string_view action = kActions[names_.empty() ? 0 : random_.below(kActions.size())];
    if (action == "add") names_.push_back({key(++keys_made_)});
    const std::size_t number = action == "add" ? names_.size() - 1 : some_name();
    Value::Map request{{"op", "CHANGE-KEY"}, {"action", action}, {"name", app_name(number)}};
    if (action == "add" || action == "rotate") {
        Name& name = names_[number];
        name.old_key = std::exchange(name.key, key(++keys_made_));
        request.emplace_back("public_key", name.key);
    }
    if (action == "add" || action == "grant") {
        request.emplace_back("read", Value::List{some_area()});
        request.emplace_back("write", Value::List{some_area(), some_area()});
    }
    send(key(0), request);
}

void KeyClients::try_a_name() {
    const std::size_t number = some_name();
    const Name& name = names_[number];
    Asked asked{.name = number,
                .use = {app_name(number), random_.below(6) == 0 ? name.old_key : name.key},
                .known = cluster_.rules().commit()};
    Value::Map request = random_.below(2) == 0 ? draw_read(asked) : draw_write(asked);
    request.emplace_back("op", asked.op);
    request.emplace_back("id", asked_.size());
    send(asked.use.key, request);
    asked_.push_back(std::move(asked));
}

Value::Map KeyClients::draw_read(Asked& asked) {
    constexpr std::array kOps{"GET", "GET", "GET", "SCAN", "SCAN", "SCAN", "WATCH", "LOG"};
    asked.op = kOps[random_.below(kOps.size())];
    asked.forbidden = asked.op == "LOG";
    if (asked.forbidden) return {{"from", std::uint64_t{0}}};
    const bool local = asked.op == "WATCH" || random_.below(2) == 0;
    if (local) asked.known = committed_a_while_ago();
    const std::uint64_t first = random_.below(kAreas);
    asked.use.reads.insert(area(first));
    if (asked.op == "WATCH") return {{"prefix", area(first)}, {"keepalive_ms", 3'000}};
    const char* const consistency = local ? "local" : "linearizable";
    if (asked.op != "SCAN") return {{"key", area(first)}, {"consistency", consistency}};
    const std::uint64_t last = first + random_.below(2);
    asked.use.reads.insert(area(last));
    return {{"start", area(first)}, {"end", area(last + 1)}, {"consistency", consistency}};
}

Value::Map KeyClients::draw_write(Asked& asked) {
    constexpr std::array kOps{"SET", "SET", "DELETE", "TXN", "SESSION"};
    asked.op = kOps[random_.below(kOps.size())];
    if (asked.op == "SESSION") return {};
    Value::Map request{{"key", *asked.use.writes.insert(some_area()).first}};
    if (asked.op != "DELETE") request.emplace_back("value", "v");
    if (asked.op == "TXN") {
        request.emplace_back("op", "SET");
        const Value condition =
            Value::Map{{"key", *asked.use.reads.insert(some_area()).first}, {"present", true}};
        request = {{"if", Value::List{condition}},
                   {random_.below(2) ? "then" : "else", Value::List{Value(request)}}};
    }
    const std::size_t owner = random_.below(4) == 0 ? some_name() : asked.name;
    if (Name& name = names_[owner]; name.session && random_.below(3) != 0) {
        asked.forbidden = owner != asked.name;
        request.emplace_back("session", name.session);
        request.emplace_back("seq", ++name.seq);
    }
    return request;
}

void KeyClients::on_reply(const Value& reply) {
    const bool ok = reply[Field::ok].is_true();
    if (client::error_in(reply) == ErrorCode::bad_request && !reply[Field::id].empty()) {
        // A malformed request would never reach the permission check that it is meant to test. In
        // a session, a write that later ones have overtaken gets the same error.
        const Asked& asked = asked_.at(reply[Field::id].number());
        if (asked.use.writes.empty() || (!asked.forbidden && !names_[asked.name].session))
            throw RuleBroken("a request is malformed: " +
                             std::string(reply[Field::message].text()));
    }
    if (!ok && client::error_in(reply) != ErrorCode::unauthorized) return;
    if (reply[Field::id].empty()) {
        if (!ok)
            throw RuleBroken("the admin is refused: " + std::string(reply[Field::message].text()));
        return;
    }
    const Asked& asked = asked_.at(reply[Field::id].number());
    if (ok && asked.op == "SESSION") names_[asked.name].session = reply[Field::session].number();
    // Where the reply names its place in the log, the role of that very place counts.
    LogIndex first = asked.known, last = cluster_.rules().commit();
    if (ok && !asked.use.writes.empty()) first = last = LogIndex(reply[Field::revision].number());
    if (!reply[Field::applied].empty())
        first = last = std::max(first, LogIndex(reply[Field::applied].number()));
    if (!reply[Field::event].empty())
        first = std::max(first, LogIndex(reply[Field::revision].number()));
    model_.follow(cluster_.rules().committed());
    if (asked.forbidden ? !ok : model_.was(ok, asked.use, first, last)) return;
    throw RuleBroken(
        (ok ? "a request outside its role is served: " : "a permitted request is refused: ") +
        asked.op + " of " + asked.use.name + ", from index " + std::to_string(first.value) +
        " to " + std::to_string(last.value) + " " + std::string(reply[Field::message].text()));
}

}  // namespace raftbus::sim
