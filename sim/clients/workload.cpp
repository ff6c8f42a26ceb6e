// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/workload.hpp"

#include "messages/protocol/field.hpp"

namespace raftbus::sim {
namespace {

constexpr Duration kPatience{50'000};  // beyond a request's timeout, until a client gives up

// Shares of a hundred operations, each added to those before it.
enum Share : std::uint64_t {
    kGets = 38,
    kScans = kGets + 4,
    kErases = kScans + 6,
    kNoOps = kErases + 2,
    kStatus = kNoOps + 1,
    kLogs = kStatus + 1,
    kHeartbeats = kLogs + 1,
    kElections = kHeartbeats + 1,
};

std::string route_of(std::size_t client) {
    return "client-" + std::to_string(client);
}

std::vector<std::string> names_of_keys(std::size_t count) {
    std::vector<std::string> names;
    for (std::size_t k = 0; k < count; ++k) names.push_back("k" + std::to_string(k));
    return names;
}

// A transaction is judged as the conditional set that it is.
Value as_set(const Value& reply) {
    if (!reply[Field::ok].is_true() || reply[Field::succeeded].is_true()) return reply;
    const Value& key = reply[Field::results][0];
    return Value::Map{{"error", to_string(ErrorCode::condition_failed)},
                      {"found", key[Field::found]},
                      {"revision", key[Field::revision]}};
}

// Returns the write that the history records for `ask`; nullopt if it is no such write.
std::optional<Request> write_of(const Ask& ask) {
    if (const auto* set = std::get_if<Set>(&ask)) return *set;
    if (const auto* erase = std::get_if<Erase>(&ask)) return *erase;
    return std::nullopt;
}

}  // namespace

Workload::Workload(Cluster& cluster, const WorkloadOptions& options)
    : cluster_(cluster),
      options_(options),
      keys_(names_of_keys(options.keys)),
      timed_(options.fastest_clock),
      watchers_(cluster, options.watchers, options.seed, keys_, options.proxies),
      lockers_(cluster, {options.lockers, options.seed, options.way_max, options.lost,
                         options.fastest_clock}) {
    for (std::size_t c = 0; c < options.clients; ++c)
        clients_.emplace_back(splitmix(options.seed + c)).repeats = c < options.with_sessions;
    cluster_.listen(this);
}

Workload::~Workload() {
    cluster_.listen(nullptr);
}

void Workload::start() {
    watchers_.start();
    lockers_.start();
    if (cluster_.options().node.state.machine)
        machine_.emplace(cluster_, options_.clients, options_.seed / 17, options_.lost).start();
    if (options_.named) named_.start();
    if (options_.named) invitations_.start();
    if (options_.store) store_.start();
    if (options_.store && store_.versioned()) {
        etcd_.start();
        for (EtcdLocker& locker : etcd_lockers_) locker.start();
    }
    if (options_.store) limits_.start(options_.bulky);
    for (std::size_t c = 0; c < clients_.size(); ++c) later(c, options_.think_max);
}

bool Workload::idle() const {
    return lockers_.idle() && store_.idle() && limits_.idle() &&
           std::none_of(clients_.begin(), clients_.end(),
                        [](const Client& c) { return c.under_way || c.insists; });
}

std::uint32_t Workload::add(Ask ask, std::string key) {
    Client& client = clients_.emplace_back(splitmix(options_.seed + clients_.size()));
    client.insists = {std::move(ask), std::move(key)};
    client.ends = true;
    later(clients_.size() - 1, Duration(1000));
    return static_cast<std::uint32_t>(clients_.size());
}

History Workload::history() const {
    History all = history_;
    for (std::size_t c = 0; c < clients_.size(); ++c) {
        const auto& u = clients_[c].under_way;
        if (const auto write = u && !u->timed ? write_of(u->ask) : std::nullopt)
            all.push_back({u->id, static_cast<std::uint32_t>(c + 1), u->begin, Moment::max(),
                           u->key, *write, Unknown{}});
    }
    const Duration beginning = Schedule::kBeginning.time_since_epoch();
    for (Operation& operation : all) {
        operation.begin -= beginning;
        if (!operation.is_unknown()) operation.end -= beginning;
    }
    return all;
}

// ---- one operation after the other

void Workload::later(std::size_t client, Duration wait_max) {
    cluster_.after(up_to(clients_[client].random, wait_max), [=, this] { begin(client); });
}

void Workload::begin(std::size_t number) {
    Client& client = clients_[number];
    const bool insists = client.insists.has_value();
    if (client.under_way || (!insists && (stopping_ || client.ends))) return;
    // A request that must be answered in the end is not sent to a node that was removed or lost.
    if (!client.node || client.random.below(20) == 0 || insists)
        client.node = cluster_.some_node(client.random, insists);
    if (client.repeats && client.session == 0 && !insists) {
        client.session_asked = cluster_.rules().commit();
        client.under_way = {++last_id_, AskSession{}, {}, {}, cluster_.now(), {}};
        client.under_way->attempt = last_id_;
        return send(number);
    }
    auto [ask, key] = insists ? *client.insists : think_of(client);
    Reading reading = Reading::linearizable;
    const bool reads = std::holds_alternative<Get>(ask) || std::holds_alternative<ScanAll>(ask);
    if (reads && !insists && client.random.below(8) == 0)
        reading = options_.leases ? Reading::lease : Reading::local;
    client.under_way = {++last_id_, std::move(ask), std::move(key), reading, cluster_.now(), {}};
    client.under_way->attempt = last_id_;
    if (!insists) choose_manner(number, *client.under_way);
    send(number);
}

// A write of a client that repeats gets its number in the session. Some sets get a time, and then
// another key, or are sent as transactions.
void Workload::choose_manner(std::size_t number, UnderWay& u) {
    Client& client = clients_[number];
    const bool writes = std::holds_alternative<Set>(u.ask) ||
                        std::holds_alternative<Erase>(u.ask) ||
                        std::holds_alternative<NoOperation>(u.ask);
    if (writes && client.session != 0) u.manner.session = {client.session, ++client.last_seq};
    if (std::holds_alternative<Set>(u.ask)) {
        const std::uint64_t drawn = client.random.below(8);
        if (options_.times && (drawn == 0 || drawn == 4))
            choose_timed_write(number, u, drawn == 4);
        else if (options_.transactions && drawn < 4)
            u.manner.as_transaction = true;
    }
    if (!std::holds_alternative<Get>(u.ask) || u.reading == Reading::local) return;
    const std::uint64_t drawn = client.random.below(8);
    if (options_.transactions && drawn == 0) u.ask = AskPair{};
    std::optional<std::string> timed;
    if (options_.times && drawn > 5) timed = timed_.some_set_once(client.random);
    if (options_.times && drawn == 5) timed = timed_.some_renewed(client.random);
    if (!timed) return;
    u.key = *timed;
    u.timed = true;
    u.version = timed_.version(u.key);
}

// Turns a set into the next write of the client's renewed key, or the only write of a new key.
void Workload::choose_timed_write(std::size_t number, UnderWay& u, bool renewed) {
    Client& client = clients_[number];
    const std::string value = renewed ? std::get<Set>(u.ask).value : "timed";
    const TimedKeys::Plan plan = renewed ? timed_.next(number, client.random, value, cluster_.now())
                                         : timed_.once(client.random, value, cluster_.now());
    u.key = plan.name;
    u.timed = true;
    u.manner.ttl_ms = plan.ttl_ms;
    u.ask = Set{value, {}};
    if (plan.erases)
        u.ask = Erase{};
    else if (renewed && options_.transactions)
        u.manner.as_transaction = client.random.below(2) == 0;
}

void Workload::send(std::size_t number) {
    Client& client = clients_[number];
    const UnderWay& u = *client.under_way;
    const Duration timeout =
        std::holds_alternative<AskSession>(u.ask)
            ? options_.timeout_max
            : between(client.random, options_.timeout_min, options_.timeout_max);
    ClientFrame frame{
        SharedBytes::own(route_of(number)),
        SharedBytes::own(pack_request(u.attempt, u.ask, u.key, u.reading, timeout, u.manner))};
    if (!chance(client.random, options_.lost))
        cluster_.after(up_to(client.random, options_.way_max),
                       [this, node = client.node, frame] { cluster_.request(node, frame); });
    cluster_.after(timeout + kPatience, [this, number, attempt = u.attempt] {
        const auto& under_way = clients_[number].under_way;
        if (under_way && under_way->attempt == attempt) give_up(number);
    });
}

ClientEvents::Heard Workload::on_stream(const StreamFrame& frame) {
    if (EtcdPorts::own(frame.route.view())) return etcd_.ports.on_stream(frame);
    if (WatchClients::own(frame.route)) return watchers_.on_stream(frame);
    if (LockClients::own(frame.route)) return lockers_.on_stream(frame);
    on_reply({frame.route, frame.whole()});
    return Heard::taken;
}

void Workload::on_reply(const ClientFrame& frame) {
    if (EtcdPorts::own(frame.route.view())) return etcd_.ports.on_reply(frame);
    if (WatchClients::own(frame.route)) return watchers_.on_reply(frame);
    if (LockClients::own(frame.route)) return lockers_.on_reply(frame);
    if (MachineClients::own(frame.route)) return machine_->on_reply(frame);
    const std::string_view route = frame.route.view();
    Value reply = unpack_reply(frame.body->view());
    if (KeyClients::own(route)) return named_.on_reply(reply);
    if (route == InvitationClients::kRoute) return invitations_.on_reply(reply);
    if (route == LimitClient::kRoute) return limits_.on_reply(reply);
    if (StoreClients::own(route)) return store_.on_reply(reply);
    if (!route.starts_with("client-")) throw RuleBroken("a reply to a client that does not exist");
    const std::size_t number = std::stoul(std::string(route.substr(7)));
    Client& client = clients_.at(number);
    if (chance(client.random, options_.lost)) return;
    const Duration way = up_to(client.random, options_.way_max);
    cluster_.after(way, [this, number, reply = std::move(reply)] {
        const auto& under_way = clients_[number].under_way;
        if (under_way && under_way->attempt == reply[Field::id].number()) receive(number, reply);
    });
}

void Workload::receive(std::size_t number, const Value& answer) {
    Client& client = clients_[number];
    const bool as_transaction = client.under_way->manner.as_transaction;
    if (as_transaction || std::holds_alternative<AskPair>(client.under_way->ask))
        check_pair(answer);
    const Value& reply = as_transaction ? as_set(answer) : answer;
    const auto error = client::error_in(reply);
    const bool answers = reply[Field::ok].is_true() || error == ErrorCode::condition_failed;
    const bool gone = error == ErrorCode::session_expired;
    if (error == ErrorCode::timeout) return give_up(number);
    // A node need not be one that may lead.
    const bool no_candidate = error == ErrorCode::bad_request &&
                              std::holds_alternative<AskElection>(client.under_way->ask);
    if (!answers && !gone && !no_candidate && !is_transient(reply))
        throw RuleBroken("a good request is refused: " + refusal_text(reply));
    if (gone) check_session_gone(client);
    // This refusal does not tell what an earlier attempt did.
    if (!answers && client.under_way->doubtful) {
        if (!gone) return repeat(number);
        client.under_way->manner.session.reset();
        return give_up(number);
    }
    const UnderWay done = std::move(*client.under_way);
    client.under_way.reset();
    if (answers) {
        ++answered_;
        client.insists.reset();
        record(number, done, reply);
        return later(number, options_.think_max);
    }
    ++refused_;
    if (done.writes_timed()) timed_.refused(done.key);
    client.node = {};
    later(number, Duration(100'000));
}

// A session ends when it was not used for as long as its life, or when another incarnation begins.
void Workload::check_session_gone(Client& client) {
    client.session = 0;
    const auto unused = (cluster_.now() - client.session_used) * options_.fastest_clock / 1'000'000;
    const bool outlived = cluster_.rules().incarnation().since > client.session_asked;
    if (unused < options_.session_life && !outlived)
        throw RuleBroken("a session is gone early: after " + std::to_string(unused.count()) +
                         " us without use");
}

void Workload::note_session_used(Client& client, const UnderWay& u, const Value& reply) {
    client.session_used = u.begin;
    const Incarnation& now = cluster_.rules().incarnation();
    if (now.cause != Incarnation::Cause::formed && now.since > client.session_opened &&
        reply[Field::ok].is_true() && reply[Field::revision].number() > now.since.value)
        throw RuleBroken("a session of another incarnation still writes");
}

// What was written together is read together; and a transaction reads what it has just written.
void Workload::check_pair(const Value& reply) {
    if (!reply[Field::ok].is_true()) return;
    const Value::List& results = reply[Field::results].list();
    const std::size_t count = results.size();
    if (count < 2) return;  // the other branch
    const Value &a = results[count - 2], &b = results[count - 1];
    if (a[Field::found] != b[Field::found] || a[Field::value] != b[Field::value] ||
        a[Field::revision] != b[Field::revision])
        throw RuleBroken("a transaction is seen in part");
    if (count > 2 && (results[1][Field::value] != a[Field::value] ||
                      results[1][Field::revision] != reply[Field::revision] ||
                      a[Field::revision] != reply[Field::revision]))
        throw RuleBroken("a transaction does not see what it has done");
}

// The same write, under the same number, at another node.
void Workload::repeat(std::size_t number) {
    Client& client = clients_[number];
    UnderWay& u = *client.under_way;
    ++repeated_;
    u.doubtful = true;
    u.attempt = ++last_id_;
    client.node = cluster_.some_node(client.random, true);
    send(number);
}

void Workload::give_up(std::size_t number) {
    Client& client = clients_[number];
    if (client.under_way->manner.session) return repeat(number);
    ++unknown_;
    const UnderWay& u = *client.under_way;
    if (u.writes_timed())
        timed_.lost(u.key);
    else if (const auto write = write_of(u.ask))
        record_as(number, u, u.key, *write, Unknown{});
    client.under_way.reset();
    client.node = {};
    later(number, Duration(100'000));
}

// ---- what clients think of

std::pair<Ask, std::string> Workload::think_of(Client& client) {
    std::string key = keys_[client.random.below(keys_.size())];
    const std::uint64_t drawn = client.random.below(100);
    if (drawn < kGets) return {Get{}, std::move(key)};
    if (drawn < kScans) return {ScanAll{}, {}};
    if (drawn < kErases) {
        Condition condition = think_of_condition(client, key);
        return {Erase{std::move(condition)}, std::move(key)};
    }
    if (drawn < kNoOps) return {NoOperation{}, {}};
    if (drawn < kStatus) return {AskFor{"STATUS"}, {}};
    if (drawn < kLogs) return {AskFor{"LOG", {{"from", std::uint64_t{0}}}}, {}};
    if (drawn < kHeartbeats) return {AskFor{"HEARTBEAT"}, {}};
    if (drawn < kElections && options_.elections) return {AskElection{client.node}, {}};
    Condition condition = think_of_condition(client, key);
    return {Set{think_of_value(client), std::move(condition)}, std::move(key)};
}

// Mostly none; otherwise what the client last saw of the key, or its absence.
Condition Workload::think_of_condition(Client& client, const std::string& key) {
    Condition condition;
    const std::uint64_t drawn = client.random.below(12);
    const auto seen = client.seen.find(key);
    if (drawn == 0) condition.if_revision = 0;
    if (drawn == 1 && seen != client.seen.end()) condition.if_revision = seen->second.revision;
    if (drawn == 2 && seen != client.seen.end()) condition.if_value = seen->second.value;
    return condition;
}

// No two are equal.
std::string Workload::think_of_value(Client& client) {
    std::string value = "w" + std::to_string(last_id_ + 1) + ".";
    const std::size_t max =
        client.random.below(50) == 0 ? options_.value_bytes_large : options_.value_bytes_max;
    value.append(client.random.below(max + 1), 'x');
    return value;
}

// ---- what they remember

void Workload::record_as(std::size_t client, const UnderWay& u, const std::string& key,
                         Request request, Outcome outcome) {
    const bool unknown = std::holds_alternative<Unknown>(outcome);
    history_.push_back({u.id, static_cast<std::uint32_t>(client + 1), u.begin,
                        unknown ? Moment::max() : cluster_.now(), key, std::move(request),
                        std::move(outcome)});
}

void Workload::record_timed(const UnderWay& u, const Value& reply) {
    const bool found = reply[Field::found].is_true();
    const auto value =
        found ? std::optional(std::string(reply[Field::value].text())) : std::nullopt;
    const auto wrong = u.writes_timed()
                           ? timed_.answered(u.key, found, cluster_.now())
                           : timed_.read(u.key, u.version, value, u.begin, cluster_.now());
    if (wrong) throw RuleBroken("a key with a time " + *wrong);
}

void Workload::record(std::size_t number, const UnderWay& u, const Value& reply) {
    Client& client = clients_[number];
    const bool ok = reply[Field::ok].is_true(), found = reply[Field::found].is_true();
    const std::uint64_t revision = reply[Field::revision].number();
    if (u.manner.session) note_session_used(client, u, reply);
    if (std::holds_alternative<AskSession>(u.ask)) {
        client.session = reply[Field::session].number();
        client.last_seq = 0;
        client.session_used = u.begin;
        client.session_opened = cluster_.rules().commit();
    } else if (std::holds_alternative<NoOperation>(u.ask)) {
        client.no_op_revision = revision;
    } else if (u.timed) {
        record_timed(u, reply);
    } else if (const auto write = write_of(u.ask)) {
        record_as(
            number, u, u.key, *write,
            ok ? Outcome(Written{revision, found}) : Outcome(ConditionFailed{found, revision}));
        if (auto* set = std::get_if<Set>(&u.ask); set && ok)
            client.seen[u.key] = {set->value, revision};
    } else if (u.reading == Reading::local) {
        return;
    } else if (std::holds_alternative<Get>(u.ask)) {
        if (found) client.seen[u.key] = {std::string(reply[Field::value].text()), revision};
        record_as(number, u, u.key, Get{}, found ? Outcome(client.seen[u.key]) : Outcome(Absent{}));
    } else if (std::holds_alternative<ScanAll>(u.ask)) {
        const Value::List& items = reply[Field::items].list();  // Each is [key, value, revision].
        for (const std::string& key : keys_) {
            // An answer that ended early says nothing of the keys after its last one.
            if (reply[Field::more].is_true() && (items.empty() || key > items.back()[0].text()))
                continue;
            Outcome outcome = Absent{};
            for (const Value& item : items)
                if (item[0].text() == key)
                    outcome = Found{std::string(item[1].text()), item[2].number()};
            record_as(number, u, key, Get{}, std::move(outcome));
        }
    }
}

}  // namespace raftbus::sim
