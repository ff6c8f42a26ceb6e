// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/codec.hpp"

#include <algorithm>
#include <limits>

#include "messages/protocol/op_kinds.hpp"
#include "messages/protocol/operation_fields.hpp"
#include "messages/protocol/parcel.hpp"
#include "messages/protocol/route.hpp"
#include "messages/protocol/txn.hpp"

namespace raftbus::client {
namespace {

constexpr std::uint64_t kProgressMinMs = 100;
constexpr std::uint64_t kKeepaliveMinMs = 1'000;
constexpr std::string_view kEmptyBin("\xc4\x00", 2);

// Selects the overload of OpDecoder::read() for the operation T.
template <class T>
struct As {};

// Decodes the fields of one operation. Every function returns what it finds, and leaves errors in
// the fields' failure(), which the caller checks once at the end.
class OpDecoder {
public:
    // `fields` were found in `body`. For a step, `request` has the fields of its transaction.
    OpDecoder(std::string_view body, Fields& fields, const Limits& limits,
              Fields* request = nullptr)
        : body_(body), fields_(fields), limits_(limits), request_(request ? *request : fields) {}

    // Refuses the fields that the decoded operation does not have.
    void refuse_other_fields() { fields_.allow_only(valid_, op_); }

    // Decodes the alternative with this name into `result`. Returns false if there is no such name.
    template <class... T>
    bool decode(std::string_view name, std::variant<T...>& result) {
        op_ = name;
        return ((selected(As<T>()) && (keep(read(As<T>()), result), true)) || ...);
    }

    TxnParts txn_parts() {
        return decode_txn(fields_, limits_, [this](std::string_view map, Fields& fields) {
            OpDecoder inner(map, fields, limits_, &fields_);
            std::optional<TxnStep> step = Nested();
            if (!inner.decode(fields.text(Field::op).value_or(""), *step)) {
                inner.bad("the field 'op' (str) must be " + step_names());
                step.reset();
            }
            if (fields.has(Field::if_revision) || fields.has(Field::if_value))
                inner.bad("a transaction's conditions belong in its field 'if'");
            if (fields.has(Field::at) || fields.has(Field::min_revision) ||
                fields.has(Field::max_revision))
                inner.bad(
                    "a transaction reads only the current revision: send a read with 'at', "
                    "'min_revision' or 'max_revision' on its own");
            if (step && std::holds_alternative<DeleteRange>(*step) && fields.has(Field::limit))
                inner.bad("in a transaction a range is deleted whole, without 'limit'");
            inner.refuse_other_fields();
            return step;
        });
    }

    std::vector<std::uint64_t> renewed() {
        if (fields_.has(Field::leases)) return fields_.numbers(Field::leases, kRenewedMax);
        if (!fields_.has(Field::lease)) missing("'lease' (uint) or 'leases' (array of uint)");
        return {lease_id(Field::lease)};
    }

    auth::KeyChange key_change() {
        using auth::Action;
        if (const auto wanted = auth::account_action_from(fields_.text(Field::action).value_or("")))
            return {.action = Action::account, .account = account_change(*wanted)};
        auth::KeyChange change{.action = action()};
        change.name = fields_.text(Field::name).value_or("");
        change.key = fields_.text(Field::public_key).value_or("");
        change.life_ms = fields_.number(Field::expires_ms);
        change.grace_ms = number(Field::grace_ms);
        if (const auto replaced = fields_.number(Field::replaces))
            change.replaces = node_id(*replaced);
        const bool grants = has_grant(change.action) && !auth::node_named(change.name);
        const auto role =
            auth::role_from(fields_.text(Field::role).value_or(grants ? "app" : "watcher"));
        if (!role) bad("field 'role' must be 'watcher', 'app', 'operator' or 'admin'");
        change.grant = {role.value_or(auth::Role::watcher),
                        fields_.list(Field::read, limits_.key_bytes_max),
                        fields_.list(Field::write, limits_.key_bytes_max), number(Field::rate),
                        number(Field::bytes_per_second)};
        if (!has_grant(change.action) && change.grant != auth::Grant())
            bad("only the actions 'add', 'grant' and 'restore' take a role, prefixes and rates");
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
        if (seq && (*seq == 0 || *seq >= kIndexEnd))
            bad("field 'seq' must be from 1 and below 2^53");
        return SessionUse{session.value_or(0), seq.value_or(0)};
    }

private:
    template <class T>
    bool selected(As<T>) const {
        return op_ == kInfo<T>.name;
    }
    bool selected(As<NoOp>) const { return op_ == kInfo<NoOp>.name || op_ == "NOOP"; }
    bool selected(As<Delete>) const { return op_ == kInfo<Delete>.name && !has_span(); }
    bool selected(As<DeleteRange>) const { return op_ == kInfo<Delete>.name && has_span(); }

    template <class T, class Variant>
    void keep(T&& operation, Variant& result) {
        if constexpr (std::is_same_v<T, Nested>)
            valid_ = kNestedFields;
        else
            valid_ =
                fields_of_operation<T>() | (&request_ == &fields_ ? kRequestFields : kStepFields);
        // A client that sends a key and a value with every request leaves the value of a GET empty.
        if constexpr (std::is_same_v<T, Get>)
            if (fields_.has(Field::value) && fields_.find(Field::value)->raw == kEmptyBin)
                valid_ |= field_set({Field::value});
        result.template emplace<T>(std::forward<T>(operation));
    }

    // An operation without fields needs no function of its own.
    template <class T>
        requires std::is_empty_v<T>
    T read(As<T>) {
        return {};
    }

    // ---- keys

    Set read(As<Set>) {
        Set set{key(), {}, condition(), positive(Field::ttl_ms)};
        set.keep_value = flag(Field::keep_value);
        set.existing = flag(Field::existing);
        set.with_version = with_version();
        if (!set.keep_value) set.value = value();
        set.lease = lease_of_set();
        set.previous = previous();
        set.sequence = flag(Field::sequence);
        set.keep_ttl = flag(Field::keep_ttl);
        if (set.keep_ttl && (set.ttl_ms || set.lease || set.sequence))
            bad("'keep_ttl' keeps the TTL or lease of an existing key, and cannot be combined with "
                "'ttl_ms', 'lease', 'ephemeral' or 'sequence'");
        if (set.keep_value && fields_.has(Field::value))
            bad("SET takes either 'value' or 'keep_value', not both");
        if (set.sequence && (set.keep_value || set.existing))
            bad("a key with 'sequence' is new, so the SET cannot have 'keep_value' or 'existing'");
        if (set.lease && set.ttl_ms)
            bad("SET takes either 'ttl_ms' or a lease, not both: a key with a lease is deleted "
                "when the lease ends");
        if (set.sequence && set.condition != Condition())
            bad("a key with 'sequence' is new, and takes no condition");
        if (set.sequence && set.key.size() + kSequenceDigits > limits_.key_bytes_max)
            fields_.fail(ErrorCode::too_large,
                         "with its 16 digits the key is " +
                             std::to_string(set.key.size() + kSequenceDigits) +
                             " bytes long; the limit is " + std::to_string(limits_.key_bytes_max));
        return set;
    }

    std::uint64_t lease_of_set() {
        const std::uint64_t lease = lease_id(Field::lease);
        if (!flag(Field::ephemeral)) return lease;
        const std::uint64_t session = request_.number(Field::session).value_or(0);
        if (lease) bad("SET takes either 'lease' or 'ephemeral', not both");
        if (!session) bad("'ephemeral' needs the field 'session', of a SESSION with 'ttl_ms'");
        return session;
    }

    // A transaction may set such a flag on behalf of all its steps.
    bool inherited(RequestField field) {
        return flag(field) || (request_.has(field) && request_.boolean(field).value_or(false));
    }
    bool previous() { return inherited(Field::prev); }
    bool with_version() {
        if (!inherited(Field::with_version)) return false;
        require_key_versions(fields_, limits_);
        return true;
    }

    Delete read(As<Delete>) { return {key(), condition(), previous(), with_version()}; }
    DeleteRange read(As<DeleteRange>) {
        if (fields_.has(Field::key)) bad("DELETE takes either 'key' or a range of keys, not both");
        if (condition() != Condition() || flag(Field::prev))
            bad("a DELETE of a range takes no condition and no 'prev': put it into a TXN, which "
                "can test and SCAN the range first");
        return {span(), fields_.has(Field::limit) ? limit(0) : 0};
    }
    Increment read(As<Increment>) {
        return {key(), fields_.integer(Field::by).value_or(1), condition()};
    }
    Append read(As<Append>) { return {key(), value(), condition()}; }

    Get read(As<Get>) {
        if (fields_.has(Field::keys)) return get_of_list();
        const bool with_ttl = flag(Field::with_ttl);
        const Get get{.key = key(),
                      .consistency = consistency(),
                      .as_of = as_of(),
                      .with_ttl = with_ttl,
                      .with_version = with_version(),
                      .pin = flag(Field::pin)};
        if (with_ttl && get.with_version)
            bad("GET takes either 'with_ttl' or 'with_version', not both");
        if (with_ttl && get.as_of)
            bad("'with_ttl' reports the current TTL, and cannot be combined with 'at': HISTORY "
                "reports the TTL that an earlier value had");
        return get;
    }
    [[gnu::noinline]] Get get_of_list() {
        const std::string_view list = fields_.packed_list(Field::keys, limits_.key_bytes_max);
        const std::vector<std::string_view> keys = Fields::items_of(list);
        if (keys.empty() || std::ranges::any_of(keys, &std::string_view::empty))
            bad("field 'keys' must list at least one key, and no empty one");
        if (fields_.has(Field::key)) bad("GET takes either 'key' or 'keys', not both");
        if (&request_ != &fields_) bad("a transaction needs one GET with 'key' for each key");
        if (flag(Field::with_ttl)) bad("GET takes either 'keys' or 'with_ttl', not both");
        return {.key = keys.empty() ? "" : keys.front(),
                .consistency = consistency(),
                .as_of = as_of(),
                .with_version = with_version(),
                .pin = flag(Field::pin),
                .list = list};
    }
    History read(As<History>) {
        const Get get{key(), consistency(), as_of()};
        return {get, limit(History{get}.limit), fields_.number(Field::offset)};
    }
    Scan read(As<Scan>) {
        Scan scan{.keys = span()};
        scan.limit = limit(scan.limit);
        scan.keys_only = flag(Field::keys_only);
        scan.consistency = consistency();
        scan.reverse = flag(Field::reverse);
        scan.as_of = as_of();
        scan.min_revision = fields_.number(Field::min_revision).value_or(scan.min_revision);
        scan.max_revision = fields_.number(Field::max_revision).value_or(scan.max_revision);
        scan.with_version = with_version();
        scan.pin = flag(Field::pin);
        scan.whole = flag(Field::whole);
        scan.up_to_limit = scan.whole && fields_.has(Field::limit);
        if (scan.whole && &request_ == &fields_)
            bad("'whole' is for a SCAN in a transaction: read a range in pages otherwise");
        if (fields_.has(Field::sort) && op_ == "SCAN") scan.sort = sort_of(scan);
        scan.with_size = flag(Field::with_size);
        scan.with_crc = flag(Field::with_crc);
        if ((scan.with_size || scan.with_crc) &&
            (!scan.keys_only || !scan.with_version || scan.sort || &request_ != &fields_))
            bad(std::string(scan.with_size ? "'with_size'" : "'with_crc'") +
                " needs 'keys_only' and 'with_version', and works neither with 'sort' nor in a "
                "transaction");
        return scan;
    }
    SortBy sort_of(const Scan& scan) {
        const std::string_view name = fields_.text(Field::sort).value_or("");
        if (name != "revision" && name != "created" && name != "version")
            bad("field 'sort' must be 'revision', 'created' or 'version'");
        else if (&request_ != &fields_)
            bad("a transaction cannot sort keys: send a SCAN with 'sort' on its own");
        else if (!scan.keys_only)
            bad("a SCAN with 'sort' returns no values: add 'keys_only', and GET the values with "
                "the reply's 'at'");
        else if (name != "revision" && !scan.with_version)
            bad("sorting by 'created' or 'version' needs 'with_version'");
        return name == "created"   ? SortBy::created
               : name == "version" ? SortBy::version
                                   : SortBy::revision;
    }
    Count read(As<Count>) { return {read(As<Scan>())}; }

    // decode_txn() takes a nested transaction apart.
    static Nested read(As<Nested>) { return {}; }
    Txn read(As<Txn>) { return {std::make_shared<TxnParts>(txn_parts())}; }

    // ---- sessions, leases, quotas and settings

    OpenSession read(As<OpenSession>) { return {positive(Field::ttl_ms).value_or(0)}; }
    GrantLease read(As<GrantLease>) {
        const std::uint64_t ttl_ms = needed(Field::ttl_ms);
        if (!fields_.has(Field::left_ms)) {
            if (fields_.has(Field::lease) || fields_.has(Field::owner))
                bad("'lease' and 'owner' restore a lease, which needs 'left_ms': choose the id of "
                    "a new lease with 'lease_id'");
            return {.ttl_ms = ttl_ms, .chosen = lease_id(Field::lease_id)};
        }
        op_ = "LEASE with 'left_ms'";
        return {ttl_ms, needed_lease(), needed(Field::left_ms), positive(Field::owner).value_or(0)};
    }
    Renew read(As<Renew>) {
        if (fields_.has(Field::lease) && fields_.has(Field::leases))
            bad("RENEW takes either 'lease' or 'leases', not both");
        const std::vector<std::uint64_t> leases = renewed();
        return {body_, fields_.has(Field::leases), static_cast<std::uint32_t>(leases.size()),
                flag(Field::with_version)};
    }
    Revoke read(As<Revoke>) { return {needed_lease()}; }
    ListLeases read(As<ListLeases>) {
        ListLeases list{lease_id(Field::lease), number(Field::after),
                        std::min<std::uint64_t>(limit(kRenewedMax), kRenewedMax),
                        flag(Field::all_ids)};
        if (has_span() && !list.lease) missing("'lease' (uint) along with a range of keys");
        if (has_span()) list.span = span();
        if (fields_.text(Field::consistency) == "local") list.consistency = Consistency::local;
        list.with_version = flag(Field::with_version);
        return list;
    }
    Compact read(As<Compact>) { return {needed(Field::revision)}; }

    SetQuota backend_change(std::string_view name) {
        const auto* const found = std::ranges::find(kQuotaActionNames, name);
        if (found == kQuotaActionNames.end()) {
            bad("field 'action' must be 'set', 'set-backend', 'raise-alarm' or 'disarm'");
            return {};
        }
        SetQuota change{.action = static_cast<QuotaAction>(found - kQuotaActionNames.begin())};
        if (fields_.has(Field::prefix) || fields_.has(Field::keys_max))
            bad("this action applies to the bytes of all keys: omit 'prefix' and 'keys_max'");
        if (change.action != QuotaAction::disarm) change.node = member();
        if (change.action == QuotaAction::set_backend) change.bytes_max = number(Field::bytes_max);
        if (change.bytes_max >= kIndexEnd) bad("a quota must be below 2^53");
        return change;
    }
    SetQuota read(As<SetQuota>) {
        if (const std::string_view name = fields_.text(Field::action).value_or("set");
            name != "set")
            return backend_change(name);
        const auto prefix = fields_.bytes(Field::prefix, limits_.key_bytes_max);
        if (!prefix) missing("'prefix' (bin or str); the empty one means all keys");
        const SetQuota quota{prefix.value_or(""), number(Field::keys_max),
                             number(Field::bytes_max)};
        if (!fields_.has(Field::keys_max) && !fields_.has(Field::bytes_max))
            missing("'keys_max' or 'bytes_max' (uint); 0 for both removes the quota");
        if (std::max(quota.keys_max, quota.bytes_max) >= kIndexEnd)
            bad("a quota must be below 2^53");
        return quota;
    }

    Configure read(As<Configure>) {
        const Configure setting{fields_.text(Field::name).value_or(""),
                                fields_.number(Field::value)};
        const Tunable* tunable = find_tunable(setting.name);
        if (!tunable) {
            std::string names;
            for (const Tunable& one : kTunables)
                names.append(names.empty() ? "" : ", ") += one.name;
            missing("'name' (str), one of " + names);
        } else if (setting.value && !tunable->admits(*setting.value)) {
            bad(std::string(setting.name) + " must be from " + std::to_string(tunable->least) +
                " to " + std::to_string(tunable->most));
        }
        return setting;
    }

    // ---- watches

    Watch read(As<Watch>) {
        Watch watch;
        if (!fields_.has(Field::id)) missing("'id', which all its replies carry");
        const auto key = fields_.bytes(Field::key, limits_.key_bytes_max);
        const auto prefix = fields_.bytes(Field::prefix, limits_.key_bytes_max);
        watch.range = !key && !prefix && has_span();
        if (key && prefix)
            bad("WATCH takes either 'key' or 'prefix', not both");
        else if ((key || prefix) && (fields_.has(Field::start) || fields_.has(Field::end)))
            bad("a WATCH of a range takes 'start' and 'end', and neither 'key' nor 'prefix'");
        else if (!key && !prefix && !watch.range)
            missing("'key' or 'prefix' (bin or str)");
        else if (key && key->empty())
            bad("field 'key' must not be empty; an empty 'prefix' watches every key");
        watch.key = key ? *key : prefix.value_or(std::string_view());
        watch.prefix = prefix.has_value();
        if (watch.range) {
            const Range range = std::get<Range>(span());
            watch.key = range.start;
            watch.end = range.end;
            if (range.end && *range.end <= range.start)
                bad("the range has no keys: 'end' must be above 'start'");
        }
        watch.with_version = with_version();
        watch.from = fields_.number(Field::from);
        if (watch.from && *watch.from >= kIndexEnd) bad("field 'from' must be below 2^53");
        watch.progress_ms = fields_.number(Field::progress_ms);
        if (watch.progress_ms &&
            (*watch.progress_ms < kProgressMinMs || *watch.progress_ms >= kIndexEnd))
            bad("field 'progress_ms' must be from 100 and below 2^53");
        watch.keepalive_ms = fields_.number(Field::keepalive_ms);
        if (watch.keepalive_ms &&
            (*watch.keepalive_ms < kKeepaliveMinMs || *watch.keepalive_ms >= kIndexEnd))
            bad("field 'keepalive_ms' must be from 1000 and below 2^53");
        watch.from_part = number(Field::from_part);
        if (watch.from_part > 0 && !watch.from)
            missing("'from' (uint) along with 'from_part': the revision it counts in");
        watch.incarnation = number(Field::incarnation);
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
    KeepAlive read(As<KeepAlive>) { return {flag(Field::with_progress)}; }
    Cancel read(As<Cancel>) {
        if (!fields_.has(Field::id)) missing("'id', that of the watch");
        return {};
    }

    // ---- the user's machine

    ApplyToMachine read(As<ApplyToMachine>) { return {value_for_machine()}; }
    QueryMachine read(As<QueryMachine>) {
        if (fields_.has(Field::at)) bad("a machine has no history, so QUERY takes no field 'at'");
        constexpr std::uint64_t kDayMs = 86'400'000;  // No request lasts longer.
        return {value_for_machine(), consistency(),
                std::min(fields_.number(Field::confirm_ms).value_or(0), kDayMs)};
    }
    LoadMachine read(As<LoadMachine>) {
        constexpr std::uint64_t kInfoBytesMax = 1'024;
        const LoadMachine piece{value_for_machine(), number(Field::offset),
                                fields_.number(Field::image_bytes),
                                positive(Field::time_us).value_or(0),
                                fields_.bytes(Field::image_info, kInfoBytesMax).value_or("")};
        if (piece.image_bytes >= kIndexEnd) bad("field 'image_bytes' must be below 2^53");
        return piece;
    }

    std::string_view value_for_machine() {
        if (!limits_.machine)
            fields_.fail(ErrorCode::unsupported,
                         std::string(op_) +
                             " needs a user's state machine, but this node stores only keys: run "
                             "the nodes with your own program (docs/start/tutorials/machine.md)");
        if (fields_.has(Field::if_revision) || fields_.has(Field::if_value))
            bad(std::string(op_) + " takes no condition: the machine decides whether it succeeds");
        return value();
    }

    // ---- administration

    Keys read(As<Keys>) { return {fields_.text(Field::name).value_or("")}; }
    ChangeKey read(As<ChangeKey>) {
        const auth::Action wanted = key_change().action;
        return {.map = body_,
                .of_account = wanted == auth::Action::account,
                .redeems = wanted == auth::Action::redeem,
                .since = wanted >= auth::Action::restore ? kKnowsInvitations : 0};
    }
    auth::AccountChange account_change(auth::AccountAction wanted) {
        auth::AccountChange change{.action = wanted};
        change.user = fields_.text(Field::name).value_or("");
        change.role = fields_.text(Field::role).value_or("");
        change.password_hash = fields_.text(Field::password_hash).value_or("");
        change.permission.key = fields_.bytes(Field::key, limits_.key_bytes_max).value_or("");
        change.permission.range_end = fields_.bytes(Field::end, limits_.key_bytes_max).value_or("");
        const auto access = auth::access_from(fields_.text(Field::access).value_or("read"));
        if (!access) bad("field 'access' must be 'read', 'write' or 'readwrite'");
        change.permission.access = access.value_or(auth::Access::read);
        change.signer.key = fields_.text(Field::public_key).value_or("");
        if (wanted == auth::AccountAction::sign) change.signer.node = node_id(number(Field::node));
        if (std::string fault = auth::fault_in(change); !fault.empty()) bad(std::move(fault));
        return change;
    }
    auth::Action action() {
        using enum auth::Action;
        const auto name = fields_.text(Field::action);
        for (const auth::Action one :
             {add, grant, rotate, revoke, suspend, resume, restore, invite, redeem})
            if (name == to_string(one)) return one;
        missing(
            "'action' (str): add, grant, rotate, revoke, suspend, resume, restore, invite or "
            "redeem");
        return add;
    }

    Audit read(As<Audit>) {
        const auto only = fields_.text(Field::only);
        if (only && *only != "refused") bad("field 'only' must be 'refused'");
        return {LogIndex(number(Field::from)),
                fields_.bytes(Field::key, limits_.key_bytes_max).value_or(""),
                fields_.bytes(Field::by, limits_.key_bytes_max).value_or(""),
                fields_.number(Field::offset), only.has_value()};
    }

    Log read(As<Log>) { return {LogIndex(number(Field::from)), limit(Log().limit)}; }
    Elect read(As<Elect>) {
        const auto node = fields_.number(Field::node);
        return {node ? std::optional(node_id(*node)) : std::nullopt, flag(Field::new_term)};
    }
    // The leader judges the endpoints: it knows the membership.
    Add read(As<Add>) {
        const std::string_view urls = fields_.text(Field::peer_urls).value_or("");
        return {member(), endpoint(Field::peer),
                urls.empty() ? endpoint(Field::client) : fields_.text(Field::client).value_or(""),
                flag(Field::learner), urls};
    }
    Remove read(As<Remove>) { return {member()}; }
    Promote read(As<Promote>) { return {member()}; }
    Demote read(As<Demote>) { return {member(), flag(Field::learner), number(Field::disk)}; }
    Incarnate read(As<Incarnate>) {
        const auto succeeds = fields_.text(Field::succeeds);
        const std::size_t ids = ids_in(succeeds.value_or("")).size();
        if (succeeds && (ids == 0 || ids > kPredecessorsMax))
            bad("the field 'succeeds' needs 1 to " + std::to_string(kPredecessorsMax) +
                " cluster IDs, separated by commas");
        if (succeeds &&
            (fields_.has(Field::epoch) || number(Field::above) != 0 || flag(Field::skip_only)))
            bad("the field 'succeeds' excludes 'above', 'skip_only' and 'epoch'");
        return {LogIndex(number(Field::above)), flag(Field::skip_only),
                WallTime(static_cast<std::int64_t>(std::min(number(Field::epoch), kIndexEnd))),
                succeeds.value_or("")};
    }
    Update read(As<Update>) {
        const Update update{.node = member(),
                            .peer = fields_.text(Field::peer).value_or(""),
                            .client = fields_.text(Field::client).value_or(""),
                            .name = fields_.text(Field::name).value_or(""),
                            .peer_urls = fields_.text(Field::peer_urls).value_or(""),
                            .client_urls = fields_.text(Field::client_urls).value_or("")};
        if (update.peer.empty() && update.client.empty() && !update.has_labels())
            missing("'peer' or 'client' (str), the node's new endpoint: tcp://HOST:PORT");
        return update;
    }

    Backup read(As<Backup>) {
        const std::optional<std::string_view> sort = fields_.text(Field::sort);
        const Backup backup{.backup = number(Field::backup),
                            .offset = number(Field::offset),
                            .local = fields_.text(Field::consistency) == "local",
                            .schedule = flag(Field::schedule),
                            .view_prefix = fields_.bytes(Field::prefix, limits_.key_bytes_max),
                            .view = number(Field::view),
                            .by_revision = sort.has_value(),
                            .with_ttl = flag(Field::with_ttl),
                            .keys_only = flag(Field::keys_only),
                            .close = flag(Field::close)};
        if (backup.offset >= kIndexEnd) bad("field 'offset' must be below 2^53");
        if (backup.offset != 0 && backup.backup == 0 && backup.view == 0)
            missing("'backup' (uint) along with 'offset': which backup");
        if (sort && sort != "revision") bad("field 'sort' of a BACKUP must be 'revision'");
        if (backup.of_view() &&
            (backup.backup != 0 || backup.schedule || (backup.view_prefix && backup.view != 0)))
            bad("'prefix' begins a view and 'view' continues one: send only one of them, without "
                "'backup' and 'schedule'");
        if ((sort || backup.with_ttl) && !backup.view_prefix)
            missing("'prefix' (bin) along with 'sort' or 'with_ttl': the keys of the new view");
        if ((backup.close && backup.view == 0) || (backup.keys_only && !backup.of_view()))
            missing("'view' (uint) along with 'close' or 'keys_only': which view");
        return backup;
    }

    // ---- fields

    std::string_view endpoint(RequestField field) {
        const auto endpoint = fields_.text(field);
        if (!endpoint || endpoint->empty())
            missing("'" + std::string(to_string(field)) +
                    "' (str), the node's endpoint: tcp://HOST:PORT");
        return endpoint.value_or(std::string_view());
    }
    NodeId node_id(std::uint64_t number) {
        constexpr std::uint64_t node_max = std::numeric_limits<NodeId::rep>::max();
        if (number > node_max)
            bad("field 'node' must be a node's id, at most " + std::to_string(node_max));
        return NodeId(static_cast<NodeId::rep>(number));
    }
    NodeId member() {
        const auto number = fields_.number(Field::node);
        if (!number) missing("'node' (uint), the node's id");
        if (number && *number == 0) bad("field 'node' must be a node's id, from 1");
        return node_id(number.value_or(0));
    }

    std::string_view key() {
        const auto key = fields_.bytes(Field::key, limits_.key_bytes_max);
        if (!key)
            missing("'key' (bin or str)");
        else if (key->empty())
            bad("field 'key' must not be empty");
        return key.value_or(std::string_view());
    }

    std::string_view value() {
        const auto value = fields_.bytes(Field::value, limits_.value_bytes_max);
        if (!value) missing("'value' (bin or str)");
        return value.value_or(std::string_view());
    }

    bool has_span() const {
        return fields_.has(Field::prefix) || fields_.has(Field::start) || fields_.has(Field::end);
    }
    KeySpan span() {
        const auto prefix = fields_.bytes(Field::prefix, limits_.key_bytes_max);
        const auto start = fields_.bytes(Field::start, kBoundBytesMax);
        const auto end = fields_.bytes(Field::end, kBoundBytesMax);
        const bool no_end = flag(Field::no_end);
        if (prefix && (start || end))
            bad(std::string(op_) + " takes either 'prefix' or 'start' and 'end', not both");
        else if (no_end && (end || !start))
            bad("the field 'no_end' needs 'start', and replaces 'end'");
        else if (prefix)
            return Prefix{*prefix};
        else if (start && (end || no_end))
            return Range{*start, end};
        else if (start)
            missing("'end' (bin or str), or 'no_end', along with 'start'");
        else if (end)
            missing("'start' (bin or str) along with 'end'");
        else
            missing("'prefix', or 'start' and 'end' (bin or str)");
        return Range{};
    }

    Condition condition() {
        return {fields_.number(Field::if_revision),
                fields_.bytes(Field::if_value, limits_.value_bytes_max)};
    }

    std::uint64_t limit(std::uint64_t otherwise) {
        const std::uint64_t limit = fields_.number(Field::limit).value_or(otherwise);
        if (limit == 0) bad("field 'limit' must be at least 1");
        return limit;
    }

    // Reads a number from 1 and below 2^53, which JavaScript represents exactly.
    std::optional<std::uint64_t> positive(RequestField field) {
        const auto number = fields_.number(field);
        if (number && (*number == 0 || *number >= kIndexEnd))
            bad("field '" + std::string(to_string(field)) + "' must be from 1 and below 2^53");
        return number;
    }

    // Returns 0 if the field is missing. A client may have chosen any other number of 64 bits.
    std::uint64_t lease_id(RequestField field) {
        const auto id = fields_.number(field);
        if (id && *id == 0) bad("field '" + std::string(to_string(field)) + "' must be from 1");
        return id.value_or(0);
    }
    std::uint64_t needed_lease() {
        if (!fields_.has(Field::lease)) missing("'lease' (uint)");
        return lease_id(Field::lease);
    }

    std::uint64_t needed(RequestField field) {
        const auto number = positive(field);
        if (!number) missing("'" + std::string(to_string(field)) + "' (uint)");
        return number.value_or(0);
    }

    Consistency consistency() {
        const auto name = fields_.text(Field::consistency);
        if (!name || *name == "linearizable") return Consistency::linearizable;
        if (*name == "local") return Consistency::local;
        if (*name != "lease")
            bad("field 'consistency' must be 'linearizable', 'lease' or 'local', not '" +
                printable(*name) + "'");
        else if (!limits_.leases)
            fields_.fail(ErrorCode::unsupported,
                         "consistency 'lease' needs a cluster that runs with leader leases (node "
                         "option lease-duration)");
        return Consistency::lease;
    }

    LogIndex as_of() { return LogIndex(positive(Field::at).value_or(0)); }
    // These two read an optional field, which defaults to 0 or false.
    std::uint64_t number(RequestField field) { return fields_.number(field).value_or(0); }
    bool flag(RequestField field) {
        return fields_.has(field) && fields_.boolean(field).value_or(false);
    }

    void bad(std::string message) { fields_.fail(ErrorCode::bad_request, std::move(message)); }
    void missing(std::string_view what) {
        if (!fields_.failure()) bad(std::string(op_) + " needs the field " + std::string(what));
    }

    std::string_view body_;
    Fields& fields_;
    const Limits& limits_;
    Fields& request_;      // the fields of the whole request
    std::string_view op_;  // the operation's name, for error messages
    FieldSet valid_;       // The fields of the decoded operation.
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

[[gnu::noinline]] ClientName client_name_in(Fields& fields) {
    return {fields.bytes(Field::program, UINT64_MAX).value_or(""),
            fields.number(Field::pid).value_or(0)};
}

// A request for a newer release may have operations and fields that are no mistakes.
Failure failure_of(Fields& fields) {
    const std::uint64_t needed = fields.number(Field::needs_version).value_or(0);
    if (needed <= kVersions.newest) return fields.failure().value();
    return {ErrorCode::unsupported, "this request needs cluster version " + std::to_string(needed) +
                                        ", but this node knows " + to_text(kVersions) +
                                        "; upgrade all nodes"};
}

}  // namespace

Decoded decode_request(std::string_view body, const Limits& limits) {
    Fields fields(body);
    Decoded decoded{fields.id(), Request{NoOp()}};
    auto& request = std::get<Request>(decoded.outcome);
    if (!fields.failure()) {
        OpDecoder decoder(body, fields, limits);
        const auto op = fields.text(Field::op);
        if (!op)
            fields.fail(ErrorCode::bad_request,
                        "the field 'op' (str) is missing; the ops are " + operation_names());
        else if (!decoder.decode(*op, request.operation))
            fields.fail(ErrorCode::bad_request, "unknown op '" + printable(*op) +
                                                    "'; the ops, in upper case, are " +
                                                    operation_names());
        else if (takes_session(op_of(request.operation)))
            request.session = decoder.session();
        decoder.refuse_other_fields();
        request.timeout_ms = fields.number(Field::timeout_ms);
        if (request.timeout_ms && *request.timeout_ms == 0)
            fields.fail(ErrorCode::bad_request, "field 'timeout_ms' must be at least 1");
        request.needs_version = fields.number(Field::needs_version);
        if (const std::uint64_t version = info_of(op_of(request.operation)).since)
            request.needs_version = std::max(request.needs_version.value_or(0), version);
        if (fields.has(Field::succeeds))
            request.needs_version =
                std::max<std::uint64_t>(request.needs_version.value_or(0), kKnowsPredecessors);
        if (const auto* change = std::get_if<ChangeKey>(&request.operation);
            change && change->since)
            request.needs_version =
                std::max<std::uint64_t>(request.needs_version.value_or(0), change->since);
        request.trace = fields.boolean(Field::trace).value_or(false);
        request.with_last_change = fields.has(Field::with_last_change) &&
                                   fields.boolean(Field::with_last_change).value_or(false);
        if (fields.has(Field::traceparent)) request.traceparent = traceparent_in(fields);
    }
    if (fields.has(Field::program)) decoded.sender = client_name_in(fields);
    if (fields.failure()) decoded.outcome = failure_of(fields);
    return decoded;
}

std::vector<std::string_view> read_keys(const Get& get) {
    return Fields::items_of(get.list);
}

std::vector<std::uint64_t> read_renewal(const Renew& renew) {
    Fields fields(renew.map);
    return OpDecoder(renew.map, fields, {}).renewed();
}

auth::KeyChange read_change(const ChangeKey& change, const Limits& limits) {
    Fields fields(change.map);
    return OpDecoder(change.map, fields, limits).key_change();
}

Failure not_whole(ClientFault fault) {
    if (fault == ClientFault::routing_id)
        return {ErrorCode::bad_request,
                "this node cannot replace the connection's routing id, so replies could reach "
                "another client: do not set ZMQ_ROUTING_ID, and run the node with libzmq 4.3"};
    if (fault == ClientFault::parcel)
        return {ErrorCode::bad_request,
                "'parcel' must be an array of 1 to " + std::to_string(kParcelBodiesMax) +
                    " requests, with nothing after it: no request was executed"};
    if (fault == ClientFault::frames)
        return {ErrorCode::bad_request, "the message has more frames than the limit of " +
                                            std::to_string(kClientFramesMax - 1) +
                                            " (those of proxies, the empty one and the body)"};
    if (fault == ClientFault::bytes)
        return {ErrorCode::too_large,
                "the frames of the message hold more bytes than the limit of twice what one frame "
                "may hold"};
    if (fault == ClientFault::route_bytes)
        return {ErrorCode::too_large, "the frames before the body hold more than the limit of " +
                                          std::to_string(kRouteBytesMax) + " bytes"};
    return {ErrorCode::bad_request,
            "no empty frame before the body, or no body after it: send ['', body], an empty frame "
            "and then one frame with a msgpack map (a REQ socket adds the empty frame itself)"};
}

}  // namespace raftbus::client
