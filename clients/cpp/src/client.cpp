// SPDX-License-Identifier: MPL-2.0
#include "raftbus/client.hpp"

#include "base/os/this_process.hpp"
#include "clients/cpp/core/empty_prefix.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "clients/cpp/core/user_files.hpp"
#include "clients/cpp/src/activities.hpp"

namespace raftbus::v1 {
namespace detail {
namespace {

Outcome<Cluster> cluster_of(const Settings& settings) {
    std::string endpoints = settings.endpoints;
    if (endpoints.empty())
        endpoints =
            environment_variable("RAFTBUS_ENDPOINTS").value_or(std::string(kDefaultEndpoints));
    const auto seeds = parse_endpoints(endpoints);
    if (!seeds) return Failure{Code::bad_call, seeds.error().message};
    const auto path = key_path_for(settings.key_file, environment_variable, seeds->front());
    if (!path) return Failure{Code::bad_call, path.error().message};
    const auto key = client_key_in(*path);
    if (!key) return Failure{Code::bad_call, key.error().message};
    Cluster cluster{*seeds, {.key = *key}, settings.discover};
    if (*key) cluster.key_file = std::make_shared<ClientKeyFile>(*path, *key);
    return cluster;
}

constexpr const char* kEmptyPrefix =
    "an empty prefix would delete every key: to do that, use the range from the empty key, "
    "KeyRange::from or raftbus_range_from";

client::Set write_of(std::string_view key, std::string_view value, const WriteOptions& options) {
    client::Set set = set_of(key, value, options.ttl, options.lease);
    set.condition = {options.if_revision, options.if_value};
    return set;
}

client::Delete delete_of(std::string_view key, const WriteOptions& options) {
    return {.key = key, .condition = {options.if_revision, options.if_value}};
}

client::Get get_of(std::string_view key, const ReadOptions& options) {
    return {.key = key, .consistency = on_wire(options.consistency), .as_of = LogIndex(options.at)};
}

client::Scan scan_of(const KeyRange& keys, const ReadOptions& options) {
    return {.keys = on_wire(keys),
            .consistency = on_wire(options.consistency),
            .as_of = LogIndex(options.at)};
}

client::Watch watch_of(const KeyRange& keys) {
    if (keys.is_prefix()) return {.key = keys.start(), .prefix = true};
    return {.key = keys.start(), .range = true, .end = keys.end()};
}

Request write_request(const Engine& engine, Body&& body, const WriteOptions& options) {
    return {Request::Kind::write, std::move(body), engine.time_for(options.timeout)};
}

Request read_request(const Engine& engine, Body&& body, const ReadOptions& options) {
    return {Request::Kind::read, std::move(body), engine.time_for(options.timeout)};
}

// A step of a transaction has the fields of the same op as a request.
Value::Map fields_of(Op op) {
    return std::get<Value::Map>(std::move(op.fields.data));
}

// These two functions take a client::Set or a client::Delete.
Call<Written> written(const SharedEngine& engine, const auto& write, const WriteOptions& options) {
    return call(
        engine, write_request(*engine, write, options),
        [key = std::string(write.key)](const Reply& reply) { return read_written(key, reply); });
}

Call<VersionedWritten> versioned_written(const SharedEngine& engine, auto write,
                                         const WriteOptions& options) {
    write.previous = true;
    write.with_version = true;
    return call(engine, write_request(*engine, write, options),
                [key = std::string(write.key)](const Reply& reply) {
                    return read_versioned_written(key, reply);
                });
}

Call<LeaseId> granted(const SharedEngine& engine, Body grant, Timeout timeout) {
    return call(engine, {std::move(grant), engine->time_for(timeout)},
                [](const Reply& reply) { return reply[Field::lease].number(); });
}

SortBy sort_of(SortOptions::By by) {
    if (by == SortOptions::By::revision) return SortBy::revision;
    return by == SortOptions::By::created ? SortBy::created : SortBy::version;
}

template <class T = Value>
Call<T> refused(const SharedEngine& engine, const std::string& why) {
    return Call<T>([=](Call<T>::Callback callback) {
        engine->post([=](Core*) { callback(Failure{Code::bad_call, why}); });
    });
}

Call<Lock> checked_lock(const SharedEngine& engine, std::string_view name, LockMode mode,
                        const LockOptions& options) {
    if (!name.contains(LockKeys::kQueueInfix)) return lock(engine, name, mode, options);
    return refused<Lock>(engine,
                         "a lock's name must not contain a zero byte followed by \"queue/\", "
                         "because such keys belong to the queue of another lock");
}

}  // namespace

}  // namespace detail

Outcome<Client> Client::open(const Settings& settings) {
    return open_as({}, settings);
}

Outcome<Client> Client::open_as(std::string_view name, const Settings& settings) {
    if (settings.timeout.count() <= 0)
        return Failure{Code::bad_call, "the timeout must be at least a millisecond"};
    auto cluster = detail::cluster_of(settings);
    if (!cluster) return cluster.failure();
    try {
        cluster->rules.name = name;
        cluster->rules.context = std::make_shared<zmq::context_t>();
        const detail::TimeLimit limit(detail::bounded(settings.timeout),
                                      settings.timeout == Settings().timeout);
        return Client(detail::Engine::start(std::move(cluster).value(), limit));
    } catch (const std::exception& error) {
        return Failure{Code::no_resources, std::string("cannot start a client: ") + error.what()};
    }
}

Client::Client(std::shared_ptr<detail::Engine> engine) : engine_(std::move(engine)) {}

Client& Client::operator=(Client&& other) noexcept {
    const Client old(std::exchange(engine_, std::move(other.engine_)));
    return *this;
}

Client::~Client() {
    close();
}

void Client::close() const {
    if (engine_) engine_->close();
}

Call<std::optional<KeyValue>> Client::get(std::string_view key, const ReadOptions& options) const {
    return detail::call(engine_,
                        detail::read_request(*engine_, detail::get_of(key, options), options),
                        [key = std::string(key)](const detail::Reply& reply) {
                            return detail::read_item(key, reply);
                        });
}

Call<std::optional<VersionedKey>> Client::get_versioned(std::string_view key,
                                                        const ReadOptions& options) const {
    client::Get get = detail::get_of(key, options);
    get.with_version = true;
    return detail::call(engine_, detail::read_request(*engine_, get, options),
                        [key = std::string(key)](const detail::Reply& reply) {
                            return detail::read_versioned(key, reply);
                        });
}

Call<std::optional<Lifetime>> Client::ttl(std::string_view key, const ReadOptions& options) const {
    client::Get get = detail::get_of(key, options);
    get.with_ttl = true;
    return detail::call(engine_, detail::read_request(*engine_, get, options),
                        detail::read_lifetime);
}

Call<History> Client::history(std::string_view key, std::uint64_t limit, Timeout timeout) const {
    return detail::call(engine_,
                        {client::History{.get = {key}, .limit = limit}, engine_->time_for(timeout)},
                        detail::read_history);
}

Call<HistoryPage> Client::history_page(std::string_view key, const HistoryOptions& options) const {
    detail::Body body = client::History{
        .get = detail::get_of(key, options.read), .limit = options.limit, .offset = options.offset};
    return detail::call(engine_, detail::read_request(*engine_, std::move(body), options.read),
                        detail::read_history_page);
}

Call<Revision> Client::set(std::string_view key, std::string_view value,
                           const WriteOptions& options) const {
    const client::Set set = detail::write_of(key, value, options);
    return detail::call(engine_, detail::write_request(*engine_, set, options),
                        detail::read_revision);
}

Call<Revision> Client::set_keep_ttl(std::string_view key, std::string_view value,
                                    const WriteOptions& options) const {
    client::Set set = detail::write_of(key, value, options);
    set.keep_ttl = true;
    return detail::call(engine_, detail::write_request(*engine_, set, options),
                        detail::read_revision);
}

Call<Written> Client::swap(std::string_view key, std::string_view value,
                           const WriteOptions& options) const {
    client::Set set = detail::write_of(key, value, options);
    set.previous = true;
    return detail::written(engine_, set, options);
}

Call<VersionedWritten> Client::swap_versioned(std::string_view key, std::string_view value,
                                              const WriteOptions& options) const {
    return detail::versioned_written(engine_, detail::write_of(key, value, options), options);
}

Call<Revision> Client::set_if_absent(std::string_view key, std::string_view value,
                                     const WriteOptions& options) const {
    if (options.if_revision || options.if_value)
        return detail::refused<Revision>(engine_, "set_if_absent takes no other condition");
    WriteOptions if_absent = options;
    if_absent.if_revision = 0;
    return set(key, value, if_absent);
}

Call<Revision> Client::set_existing(std::string_view key, std::string_view value,
                                    const WriteOptions& options) const {
    client::Set set = detail::write_of(key, value, options);
    set.existing = true;
    return detail::call(engine_, detail::write_request(*engine_, set, options),
                        detail::read_revision);
}

Call<Revision> Client::set_keep_value(std::string_view key, const WriteOptions& options) const {
    client::Set set = detail::write_of(key, {}, options);
    set.keep_value = true;
    return detail::call(engine_, detail::write_request(*engine_, set, options),
                        detail::read_revision);
}

Call<Written> Client::set_sequential(std::string_view prefix, std::string_view value,
                                     const WriteOptions& options) const {
    client::Set set = detail::write_of(prefix, value, options);
    set.sequence = true;
    return detail::written(engine_, set, options);
}

Call<Incremented> Client::increment(std::string_view key, std::int64_t by, Timeout timeout) const {
    return detail::call(engine_, {client::Increment{key, by}, engine_->time_for(timeout)},
                        detail::read_incremented);
}

Call<Appended> Client::append(std::string_view key, std::string_view value, Timeout timeout) const {
    return detail::call(engine_, {client::Append{key, value}, engine_->time_for(timeout)},
                        detail::read_appended);
}

Call<MachineResult> Client::apply(std::string_view command, Timeout timeout) const {
    return detail::call(
        engine_,
        detail::write_request(*engine_, client::ApplyToMachine{command}, {.timeout = timeout}),
        detail::read_machine_result);
}

Call<MachineResult> Client::query(std::string_view question, const ReadOptions& options) const {
    detail::Body body = client::QueryMachine{question, detail::on_wire(options.consistency)};
    if (options.at != 0) body.add(Field::at, options.at);  // The node explains why it refuses this.
    detail::Request request = detail::read_request(*engine_, std::move(body), options);
    request.kind = detail::Request::Kind::query;
    return detail::call(engine_, std::move(request), detail::read_machine_result);
}

Call<Written> Client::take(std::string_view key, const WriteOptions& options) const {
    client::Delete erase = detail::delete_of(key, options);
    erase.previous = true;
    return detail::written(engine_, erase, options);
}

Call<VersionedWritten> Client::take_versioned(std::string_view key,
                                              const WriteOptions& options) const {
    return detail::versioned_written(engine_, detail::delete_of(key, options), options);
}

Call<Deleted> Client::erase(std::string_view key, const WriteOptions& options) const {
    const client::Delete erase = detail::delete_of(key, options);
    return detail::call(engine_, detail::write_request(*engine_, erase, options),
                        detail::read_deleted);
}

Call<Revision> Client::noop(Timeout timeout) const {
    return detail::call(engine_, {client::NoOp{}, engine_->time_for(timeout)},
                        detail::read_revision);
}

Call<Revision> Client::compact(Revision revision, Timeout timeout) const {
    return detail::call(engine_, {client::Compact{revision}, engine_->time_for(timeout)},
                        detail::read_revision);
}

Call<TxnResult> Client::txn(const Txn& txn, Timeout timeout) const {
    Value::Map fields = detail::fields_of(Op::txn(txn));
    if (deletes_empty_prefix(fields))
        return detail::refused<TxnResult>(engine_, detail::kEmptyPrefix);
    return detail::call(
        engine_, {std::move(fields), engine_->time_for(timeout)},
        [txn = txn](const detail::Reply& reply) { return detail::read_txn(txn, reply); });
}

Call<ExtendedTxnResult> Client::txn_extended(const Txn& txn, Timeout timeout) const {
    Op request = Op::txn(txn);
    Value::Map fields = detail::fields_of(request);
    if (deletes_empty_prefix(fields))
        return detail::refused<ExtendedTxnResult>(engine_, detail::kEmptyPrefix);
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        [request = std::move(request)](const detail::Reply& reply) {
                            return detail::read_extended_txn(request.fields, reply);
                        });
}

Stream<KeyValue> Client::scan(std::string_view prefix, const ScanOptions& options) const {
    return scan_range(KeyRange::prefix(prefix), options);
}

Stream<KeyValue> Client::scan_range(std::string_view start, std::string_view end,
                                    const ScanOptions& options) const {
    return scan_range(KeyRange::between(start, end), options);
}

Stream<Page> Client::pages(std::string_view prefix, const ScanOptions& options) const {
    return pages_range(KeyRange::prefix(prefix), options);
}

Stream<Page> Client::pages_range(std::string_view start, std::string_view end,
                                 const ScanOptions& options) const {
    return pages_range(KeyRange::between(start, end), options);
}

Call<Counted> Client::count(std::string_view prefix, const ReadOptions& options) const {
    return count_range(KeyRange::prefix(prefix), options);
}

Call<Counted> Client::count_range(std::string_view start, std::string_view end,
                                  const ReadOptions& options) const {
    return count_range(KeyRange::between(start, end), options);
}

Call<DeletedKeys> Client::erase_prefix(std::string_view prefix, Timeout timeout) const {
    return erase_range(KeyRange::prefix(prefix), timeout);
}

Call<DeletedKeys> Client::erase_range(std::string_view start, std::string_view end,
                                      Timeout timeout) const {
    return erase_range(KeyRange::between(start, end), timeout);
}

Stream<KeyValue> Client::scan_range(const KeyRange& keys, const ScanOptions& options) const {
    return detail::scan<KeyValue>(engine_, keys, options);
}

Stream<KeyValue> Client::scan_first(const KeyRange& keys, std::uint64_t limit,
                                    const ScanOptions& options) const {
    return detail::scan<KeyValue>(engine_, keys, options, limit);
}

Stream<Page> Client::pages_range(const KeyRange& keys, const ScanOptions& options) const {
    return detail::scan<Page>(engine_, keys, options);
}

Call<Counted> Client::count_range(const KeyRange& keys, const ReadOptions& options) const {
    const client::Count count{detail::scan_of(keys, options)};
    return detail::call(engine_, {count, engine_->time_for(options.timeout)}, detail::read_counted);
}

Call<DeletedKeys> Client::erase_range(const KeyRange& keys, Timeout timeout) const {
    if (keys.is_prefix() && keys.start().empty())
        return detail::refused<DeletedKeys>(engine_, detail::kEmptyPrefix);
    return detail::call(engine_,
                        {client::DeleteRange{detail::on_wire(keys)}, engine_->time_for(timeout)},
                        detail::read_deleted_keys);
}

Stream<VersionedKey> Client::scan_versioned(const KeyRange& keys,
                                            const ScanOptions& options) const {
    return detail::scan<VersionedKey>(engine_, keys, options);
}

Stream<VersionedPage> Client::pages_versioned(const KeyRange& keys,
                                              const ScanOptions& options) const {
    return detail::scan<VersionedPage>(engine_, keys, options);
}

Call<VersionedPage> Client::sorted_keys(const KeyRange& keys, const SortOptions& options) const {
    client::Scan scan = detail::scan_of(keys, options.read);
    scan.limit = options.limit;
    scan.keys_only = true;
    scan.reverse = options.reverse;
    scan.with_version = options.with_version || options.by != SortOptions::By::revision;
    scan.sort = detail::sort_of(options.by);
    return detail::call(engine_, detail::read_request(*engine_, scan, options.read),
                        detail::read_versioned_page);
}

Call<Stream<Change>> Client::watch(std::string_view key, const WatchOptions& options) const {
    return detail::watch<Change>(engine_, {.key = key}, options);
}

Call<Stream<Change>> Client::watch_prefix(std::string_view prefix,
                                          const WatchOptions& options) const {
    return detail::watch<Change>(engine_, {.key = prefix, .prefix = true}, options);
}

Call<Stream<Change>> Client::watch_range(std::string_view start, std::string_view end,
                                         const WatchOptions& options) const {
    return detail::watch<Change>(engine_, {.key = start, .range = true, .end = end}, options);
}

Call<Stream<Change>> Client::watch_range(const KeyRange& keys, const WatchOptions& options) const {
    return detail::watch<Change>(engine_, detail::watch_of(keys), options);
}

Call<Stream<VersionedChange>> Client::watch_versioned(const KeyRange& keys,
                                                      const WatchOptions& options) const {
    return detail::watch<VersionedChange>(engine_, detail::watch_of(keys), options);
}

Call<Lease> Client::lease(Milliseconds ttl) const {
    return detail::lease(engine_, ttl);
}

Call<LeaseId> Client::grant_lease(Milliseconds ttl, Timeout timeout) const {
    return detail::granted(engine_, client::GrantLease{detail::on_wire(ttl)}, timeout);
}

Call<LeaseId> Client::grant_lease_with_id(LeaseId id, Milliseconds ttl, Timeout timeout) const {
    detail::Body body = client::GrantLease{.ttl_ms = detail::on_wire(ttl), .chosen = id};
    if (id == 0) body.add(Field::lease_id, id);  // The node refuses it, instead of choosing an id.
    return detail::granted(engine_, std::move(body), timeout);
}

Call<Milliseconds> Client::renew_lease(LeaseId lease, Timeout timeout) const {
    return detail::call(
        engine_, {client::RenewOne{lease}, engine_->time_for(timeout)},
        [](const detail::Reply& reply) { return Milliseconds(reply[Field::ttl_ms].number()); });
}

Call<std::vector<LeaseId>> Client::renew_leases(const std::vector<LeaseId>& leases,
                                                Timeout timeout) const {
    return detail::call(engine_, {client::RenewMany{leases}, engine_->time_for(timeout)},
                        detail::read_gone_leases);
}

Call<DeletedKeys> Client::revoke_lease(LeaseId lease, Timeout timeout) const {
    return detail::revoke_lease(engine_, lease, timeout);
}

Call<LeaseList> Client::leases(LeaseId after, Timeout timeout) const {
    return detail::call(
        engine_, {client::ListLeases{.after = after, .all_ids = true}, engine_->time_for(timeout)},
        detail::read_leases);
}

Call<std::vector<std::string>> Client::lease_keys(LeaseId lease, const KeyRange& keys,
                                                  Timeout timeout) const {
    return detail::lease_keys(engine_, lease, keys, timeout);
}

Call<LeaseId> Client::restore_lease(const SavedLease& saved, Timeout timeout) const {
    const client::GrantLease grant{.ttl_ms = detail::on_wire(saved.ttl),
                                   .lease = saved.lease,
                                   .left_ms = detail::on_wire(saved.left),
                                   .owner = saved.owner};
    detail::Body body = grant;
    if (grant.lease == 0) body.add(Field::lease_id, grant.lease);  // As in grant_lease_with_id().
    return detail::granted(engine_, std::move(body), timeout);
}

Call<Revision> Client::configure(std::string_view name, std::optional<std::uint64_t> value,
                                 Timeout timeout) const {
    return detail::call(engine_, {client::Configure{name, value}, engine_->time_for(timeout)},
                        detail::read_revision);
}

Call<Revision> Client::skip_revisions(Revision above, Timeout timeout) const {
    const client::Incarnate skip{.above = LogIndex(above), .skip_only = true};
    return detail::call(engine_, {skip, engine_->time_for(timeout)}, detail::read_revision);
}

Call<Lock> Client::lock(std::string_view name, const LockOptions& options) const {
    return detail::checked_lock(engine_, name, LockMode(), options);
}

Call<Lock> Client::shared_lock(std::string_view name, const LockOptions& options) const {
    return detail::checked_lock(engine_, name, LockMode::shared(), options);
}

Call<Lock> Client::semaphore(std::string_view name, std::int64_t limit,
                             const LockOptions& options) const {
    if (limit < 1 || std::cmp_greater(limit, LockMode::kLimitMax))
        return detail::refused<Lock>(engine_, "the limit of a semaphore must be from 1 to " +
                                                  std::to_string(LockMode::kLimitMax));
    const LockMode mode = LockMode::limited(static_cast<std::uint64_t>(limit));
    return detail::checked_lock(engine_, name, mode, options);
}

Call<Value> Client::request(Value::Map fields, const RequestOptions& options) const {
    std::erase_if(fields, [](const auto& field) { return field.first == "id"; });
    for (const auto& [name, value] : fields)
        if (name == "op" && value.text() == "WATCH")
            return detail::refused(engine_, "WATCH has many replies: use a watch");
    if (deletes_empty_prefix(fields)) return detail::refused(engine_, detail::kEmptyPrefix);
    std::string at;
    if (!options.at.empty()) {
        const auto endpoints = parse_endpoints(options.at);
        if (!endpoints) return detail::refused(engine_, endpoints.error().message);
        at = endpoints->front();
    }
    return detail::call(engine_, {std::move(fields), engine_->time_for(options.timeout), at},
                        [](const detail::Reply& reply) { return reply.whole(); });
}

}  // namespace raftbus::v1
