// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/codec.hpp"

#include <algorithm>
#include <limits>

#include "messages/protocol/op_kinds.hpp"
#include "messages/protocol/parcel.hpp"
#include "messages/protocol/route.hpp"
#include "messages/protocol/store_ops.hpp"
#include "messages/raft/versions.hpp"

namespace raftbus::client {
namespace {

constexpr std::string_view kOps =
    "SET, GET, DELETE, NO-OP, TXN, SESSION, SCAN, STATUS, HEARTBEAT, LOG, ELECT, MEMBERS, ADD, "
    "REMOVE, PROMOTE, DEMOTE, UPDATE, SNAPSHOT, BACKUP, WATCH, CANCEL, KEEPALIVE, INCARNATE, "
    "KEYS, CHANGE-KEY, AUDIT, COUNT, HISTORY, INCREMENT, APPEND, LEASE, RENEW, REVOKE, LEASES, "
    "QUOTA, QUOTAS, CONFIG";
constexpr std::uint64_t kProgressMinMs = 100;
constexpr std::uint64_t kKeepaliveMinMs = 1'000;
constexpr std::uint64_t kAddressesChangeSince = 2;             // version of the cluster
constexpr std::uint64_t kNumbersEnd = std::uint64_t{1} << 53;  // for JavaScript's sake

// Reads the fields of one op. Every function returns what it finds and leaves errors in the fields'
// failure(), which is checked once, at the end.
class Ops : public StoreOps {
public:
    using StoreOps::StoreOps;

    std::optional<Operation> read_any(std::string_view op) {
        if (auto operation = read(op)) return operation;
        if (op == "NO-OP" || op == "NOOP") return NoOp{};
        if (op == "STATUS") return Status{};
        if (op == "HEARTBEAT") return Heartbeat{};
        if (op == "LOG") return log();
        if (op == "ELECT") return elect();
        if (op == "MEMBERS") return Members{};
        if (op == "SNAPSHOT") return Snapshot{};
        if (op == "ADD") return add();
        if (op == "REMOVE") return Remove{member(op)};
        if (op == "PROMOTE") return Promote{member(op)};
        if (op == "WATCH") return watch();
        if (op == "CANCEL") return cancel();
        if (op == "DEMOTE")
            return Demote{member(op), fields_.boolean(Field::learner).value_or(false),
                          fields_.number(Field::disk).value_or(0)};
        if (op == "BACKUP") return backup();
        if (op == "KEEPALIVE") return KeepAlive{};
        if (op == "INCARNATE")
            return Incarnate{LogIndex(fields_.number(Field::above).value_or(0)),
                             flag(Field::skip_only)};
        if (op == "UPDATE") return update();
        if (op == "KEYS") return Keys{};
        if (op == "CHANGE-KEY") return key_change(), ChangeKey{body_};
        if (op == "AUDIT") return audit();
        unknown(op);
        return std::nullopt;
    }

    auth::KeyChange key_change() {
        using auth::Action;
        auth::KeyChange change{.action = action()};
        change.name = fields_.text(Field::name).value_or("");
        change.key = fields_.text(Field::public_key).value_or("");
        change.life_ms = fields_.number(Field::expires_ms);
        change.grace_ms = fields_.number(Field::grace_ms).value_or(0);
        const bool grants = change.action <= Action::grant && !auth::node_named(change.name);
        const auto role =
            auth::role_from(fields_.text(Field::role).value_or(grants ? "app" : "watcher"));
        if (!role) bad("field 'role' must be 'watcher', 'app', 'operator' or 'admin'");
        change.grant = {role.value_or(auth::Role::watcher),
                        fields_.list(Field::read, limits_.key_bytes_max),
                        fields_.list(Field::write, limits_.key_bytes_max),
                        fields_.number(Field::rate).value_or(0),
                        fields_.number(Field::bytes_per_second).value_or(0)};
        if (change.action > Action::grant && change.grant != auth::Grant())
            bad("only the actions 'add' and 'grant' take a role, prefixes and rates");
        if (std::string fault = auth::fault_in(change); !fault.empty()) bad(std::move(fault));
        return change;
    }

    // For a write; nullopt: it names no session.
    std::optional<SessionUse> session() {
        if (!fields_.has(Field::session) && !fields_.has(Field::seq)) return std::nullopt;
        const auto session = fields_.number(Field::session);
        const auto seq = fields_.number(Field::seq);
        if (!seq) bad("a write with the field 'session' needs the field 'seq' (uint), too");
        if (!session) bad("a write with the field 'seq' needs the field 'session' (uint), too");
        if (seq && (*seq == 0 || *seq >= kNumbersEnd))
            bad("field 'seq' must be from 1 and below 2^53");
        return SessionUse{session.value_or(0), seq.value_or(0)};
    }

private:
    Operation watch() {
        Watch watch;
        if (!fields_.has(Field::id)) missing("WATCH", "'id', which all its replies carry");
        const auto key = fields_.bytes(Field::key, limits_.key_bytes_max);
        const auto prefix = fields_.bytes(Field::prefix, limits_.key_bytes_max);
        if (key && prefix)
            bad("WATCH takes either 'key' or 'prefix', not both");
        else if (!key && !prefix)
            missing("WATCH", "'key' or 'prefix' (bin or str)");
        else if (key && key->empty())
            bad("field 'key' must not be empty; an empty 'prefix' watches every key");
        watch.key = key ? *key : prefix.value_or(std::string_view());
        watch.prefix = prefix.has_value();
        watch.from = fields_.number(Field::from);
        if (watch.from && *watch.from >= kNumbersEnd) bad("field 'from' must be below 2^53");
        watch.progress_ms = fields_.number(Field::progress_ms);
        if (watch.progress_ms &&
            (*watch.progress_ms < kProgressMinMs || *watch.progress_ms >= kNumbersEnd))
            bad("field 'progress_ms' must be from 100 and below 2^53");
        watch.keepalive_ms = fields_.number(Field::keepalive_ms);
        if (watch.keepalive_ms &&
            (*watch.keepalive_ms < kKeepaliveMinMs || *watch.keepalive_ms >= kNumbersEnd))
            bad("field 'keepalive_ms' must be from 1000 and below 2^53");
        watch.from_part = fields_.number(Field::from_part).value_or(0);
        if (watch.from_part > 0 && !watch.from)
            missing("WATCH", "'from' (uint) along with 'from_part': the revision it counts in");
        watch.incarnation = fields_.number(Field::incarnation).value_or(0);
        watch.previous = flag(Field::prev);
        watch.only = only();
        return watch;
    }
    WatchOnly only() {
        const auto name = fields_.text(Field::only);
        if (!name) return WatchOnly::all;
        if (*name != "set" && *name != "delete") bad("field 'only' must be 'set' or 'delete'");
        return *name == "set" ? WatchOnly::sets : WatchOnly::deletes;
    }
    auth::Action action() {
        using enum auth::Action;
        const auto name = fields_.text(Field::action);
        for (const auth::Action one : {add, grant, rotate, revoke, suspend, resume})
            if (name == to_string(one)) return one;
        missing("CHANGE-KEY", "'action' (str): add, grant, rotate, revoke, suspend or resume");
        return add;
    }

    Operation audit() {
        return Audit{LogIndex(fields_.number(Field::from).value_or(0)),
                     fields_.bytes(Field::key, limits_.key_bytes_max).value_or(""),
                     fields_.bytes(Field::by, limits_.key_bytes_max).value_or(""),
                     fields_.number(Field::offset)};
    }

    Operation cancel() {
        if (!fields_.has(Field::id)) missing("CANCEL", "'id', that of the watch");
        return Cancel{};
    }
    Operation log() {
        Log log;
        log.from = LogIndex(fields_.number(Field::from).value_or(0));
        log.limit = limit(log.limit);
        return log;
    }
    Operation elect() {
        const auto node = fields_.number(Field::node);
        if (!node) return Elect{};
        return Elect{node_id(*node)};
    }
    // The leader judges the endpoints: it knows the membership.
    Operation add() {
        Add add{.node = member("ADD"), .peer = endpoint(Field::peer)};
        add.client = endpoint(Field::client);
        add.learner = fields_.boolean(Field::learner).value_or(false);
        return add;
    }
    Operation update() {
        const Update update{member("UPDATE"), fields_.text(Field::peer).value_or(""),
                            fields_.text(Field::client).value_or("")};
        if (update.peer.empty() && update.client.empty())
            missing("UPDATE", "'peer' or 'client' (str), the node's new endpoint: tcp://HOST:PORT");
        return update;
    }

    Operation backup() {
        const Backup backup{fields_.number(Field::backup).value_or(0),
                            fields_.number(Field::offset).value_or(0),
                            fields_.text(Field::consistency) == "local"};
        if (backup.offset >= kNumbersEnd) bad("field 'offset' must be below 2^53");
        if (backup.offset != 0 && backup.backup == 0)
            missing("BACKUP", "'backup' (uint) along with 'offset': which backup");
        return backup;
    }

    std::string_view endpoint(Field field) {
        const auto endpoint = fields_.text(field);
        if (!endpoint || endpoint->empty())
            missing("ADD", "'" + std::string(to_string(field)) +
                               "' (str), the node's endpoint: tcp://HOST:PORT");
        return endpoint.value_or(std::string_view());
    }
    NodeId node_id(std::uint64_t number) {
        constexpr std::uint64_t node_max = std::numeric_limits<NodeId::rep>::max();
        if (number > node_max)
            bad("field 'node' must be a node's id, at most " + std::to_string(node_max));
        return NodeId(static_cast<NodeId::rep>(number));
    }
    NodeId member(std::string_view op) {
        const auto number = fields_.number(Field::node);
        if (!number) missing(op, "'node' (uint), the node's id");
        if (number && *number == 0) bad("field 'node' must be a node's id, from 1");
        return node_id(number.value_or(0));
    }

    void unknown(std::string_view op) {
        bad("unknown op '" + printable(op) + "'; the ops, in upper case, are " + std::string(kOps));
    }
};

// W3C Trace Context §3.2. Later versions may add parts.
std::string_view traceparent_in(Fields& fields) {
    constexpr std::string_view kExample = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    constexpr std::size_t kBytesMax = 128;
    const std::string_view given = fields.text(Field::traceparent).value_or("");
    const auto hex = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); };
    const auto like = [&](char c, char example) { return example == '-' ? c == '-' : hex(c); };
    const std::string_view head = given.substr(0, kExample.size()),
                           more = given.substr(head.size());
    const bool more_is_valid =
        more.starts_with('-') && !head.starts_with("00") &&
        std::ranges::all_of(more, [](char c) { return c > ' ' && c <= '~'; });
    const auto zeros = [&](std::size_t at, std::size_t size) {
        return head.find_first_not_of('0', at) == at + size;
    };
    if (given.size() > kBytesMax || head.starts_with("ff") || zeros(3, 32) || zeros(36, 16) ||
        !std::ranges::equal(head, kExample, like) || (!more.empty() && !more_is_valid))
        fields.fail(
            ErrorCode::bad_request,
            "field 'traceparent' must be a W3C trace context, such as " + std::string(kExample));
    return given;
}

// The oldest version of the cluster that can carry it out.
std::uint64_t version_for(const Operation& operation) {
    if (op_of(operation) == Op::update) return kAddressesChangeSince;
    if (const auto* incarnate = std::get_if<Incarnate>(&operation))
        return incarnate->skip_only ? kKnowsBounds : 0;
    if (is_plain(operation)) return 0;
    const auto* grant = std::get_if<GrantLease>(&operation);
    const auto* set = std::get_if<Set>(&operation);
    const auto* txn = std::get_if<Txn>(&operation);
    return (grant && grant->lease) || (set && set->keep_ttl) || (txn && txn->uses_ttl_fields)
               ? kKnowsBounds
               : kKnowsLeases;
}

}  // namespace

Decoded decode_request(std::string_view body, const Limits& limits) {
    Fields fields(body);
    Decoded decoded{fields.id(), Request{}};
    auto& request = std::get<Request>(decoded.outcome);
    if (!fields.failure()) {
        if (const auto op = fields.text(Field::op)) {
            Ops ops(body, fields, limits);
            if (const auto operation = ops.read_any(*op)) request.operation = *operation;
            if (takes_session(op_of(request.operation))) request.session = ops.session();
        } else {
            fields.fail(ErrorCode::bad_request,
                        "the field 'op' (str) is missing; the ops are " + std::string(kOps));
        }
        request.timeout_ms = fields.number(Field::timeout_ms);
        if (request.timeout_ms && *request.timeout_ms == 0)
            fields.fail(ErrorCode::bad_request, "field 'timeout_ms' must be at least 1");
        request.needs_version = fields.number(Field::needs_version);
        if (const std::uint64_t version = version_for(request.operation))
            request.needs_version = std::max(request.needs_version.value_or(0), version);
        request.trace = fields.boolean(Field::trace).value_or(false);
        if (fields.has(Field::traceparent)) request.traceparent = traceparent_in(fields);
    }
    if (fields.failure()) decoded.outcome = *fields.failure();
    return decoded;
}

TxnParts read_txn(const Txn& txn, const Limits& limits) {
    Fields fields(txn.map);
    return Ops(txn.map, fields, limits).txn_parts();
}

std::vector<std::uint64_t> read_renewal(const Renew& renew) {
    Fields fields(renew.map);
    return StoreOps(renew.map, fields, {}).renewed();
}

auth::KeyChange read_change(const ChangeKey& change, const Limits& limits) {
    Fields fields(change.map);
    return Ops(change.map, fields, limits).key_change();
}

Failure not_whole(ClientFault fault) {
    if (fault == ClientFault::routing_id)
        return {ErrorCode::bad_request,
                "this node's libzmq ignores the routing ids that the node gives out, so replies "
                "could reach another client: run the node with libzmq 4.3",
                {}};
    if (fault == ClientFault::parcel)
        return {ErrorCode::bad_request,
                "'parcel' must be an array of 1 to " + std::to_string(kParcelBodiesMax) +
                    " requests, with nothing after it: no request was executed",
                {}};
    if (fault == ClientFault::frames)
        return {ErrorCode::bad_request,
                "the message has more frames than the limit of " +
                    std::to_string(kClientFramesMax - 1) +
                    " (those of proxies, the empty one and the body)",
                {}};
    if (fault == ClientFault::bytes)
        return {ErrorCode::too_large,
                "the frames of the message hold more bytes than the limit of twice what one frame "
                "may hold",
                {}};
    if (fault == ClientFault::route_bytes)
        return {ErrorCode::too_large,
                "the frames before the body hold more than the limit of " +
                    std::to_string(kRouteBytesMax) + " bytes",
                {}};
    return {ErrorCode::bad_request,
            "no empty frame before the body, or no body after it: send ['', body], an empty frame "
            "and then one frame with a msgpack map (a REQ socket adds the empty frame itself)",
            {}};
}

}  // namespace raftbus::client
