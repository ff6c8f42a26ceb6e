// SPDX-License-Identifier: MPL-2.0
#include "raftbus/client.hpp"

#include "clients/cpp/core/endpoints.hpp"
#include "clients/cpp/core/user_files.hpp"
#include "clients/cpp/src/activities.hpp"
#include "clients/cpp/src/version_guard.hpp"
#include "messages/protocol/needed_version.hpp"
#include "os/this_process.hpp"

namespace raftbus::v1 {
namespace detail {
namespace {

Outcome<Cluster> cluster_of(const Settings& settings) {
    std::string endpoints = settings.endpoints;
    if (endpoints.empty())
        endpoints =
            environment_variable("RAFTBUS_ENDPOINTS").value_or(std::string(cli::kDefaultEndpoints));
    const auto seeds = cli::parse_endpoints(endpoints);
    if (!seeds) return Failure{Code::bad_call, seeds.error().message};
    const auto key = cli::client_key_for(settings.key_file, environment_variable, seeds->front());
    if (!key) return Failure{Code::bad_call, key.error().message};
    return Cluster{*seeds, {.key = *key}, settings.discover};
}

Body body_of(std::string_view op, std::string_view key, std::size_t more_bytes = 0) {
    Body body = Body::of(op, key.size() + more_bytes);
    body.add(Field::key, Binary{key});
    return body;
}

Request write_request(const Engine& engine, Body&& body, const WriteOptions& options) {
    if (options.if_revision) body.add(Field::if_revision, *options.if_revision);
    if (options.if_value) body.add(Field::if_value, Binary{*options.if_value});
    return {Request::Kind::write, std::move(body), engine.time_for(options.timeout)};
}

Request set_request(const Engine& engine, std::string_view key, std::string_view value,
                    const WriteOptions& options) {
    Body body = body_of("SET", key, value.size());
    body.add(Field::value, Binary{value});
    if (options.ttl) body.add_value(Field::ttl_ms, options.ttl->count());
    if (options.lease != 0) body.add(Field::lease, options.lease);
    return write_request(engine, std::move(body), options);
}

Request read_request(const Engine& engine, Body&& body, const ReadOptions& options) {
    if (options.consistency != Consistency::linearizable)
        body.add_value(Field::consistency, to_value(options.consistency));
    if (options.at != 0) body.add(Field::at, options.at);
    return {Request::Kind::read, std::move(body), engine.time_for(options.timeout)};
}

Request with_ttl_field(Request request, Field name) {
    request.body.add(name, true);
    request.body.add(Field::needs_version, client::kTtlFieldsVersion);
    return request;
}

// For a flag that cluster version 11 has introduced.
Request with_newer_flag(Request request, Field name) {
    request.body.add(name, true).add(Field::needs_version, kKnowsKeyVersions);
    return request;
}

Body guarded_body(Value::Map fields) {
    guard_version(fields);
    return Body(std::move(fields));
}

// A step of a transaction has the fields of the same op as a request.
Value::Map fields_of(Op op) {
    return std::get<Value::Map>(std::move(op.fields.data));
}

Call<Written> written(const SharedEngine& engine, Request request, std::string_view key) {
    return call(engine, std::move(request),
                [key = std::string(key)](const Reply& reply) { return read_written(key, reply); });
}

Call<VersionedWritten> versioned_written(const SharedEngine& engine, Request request,
                                         std::string_view key) {
    request.body.add(Field::prev, true);
    return call(engine, with_newer_flag(std::move(request), Field::with_version),
                [key = std::string(key)](const Reply& reply) {
                    return read_versioned_written(key, reply);
                });
}

std::string_view sort_name(SortOptions::By by) {
    switch (by) {
        case SortOptions::By::revision:
            return "revision";
        case SortOptions::By::created:
            return "created";
        case SortOptions::By::version:
            return "version";
    }
    return {};  // The node rejects the empty name.
}

Call<Value> refused(const SharedEngine& engine, const std::string& why) {
    return Call<Value>([=](Call<Value>::Callback callback) {
        engine->post([=](Core*) { callback(Failure{Code::bad_call, why}); });
    });
}

}  // namespace

Call<Revision> set(const SharedEngine& engine, std::string_view key, std::string_view value,
                   const WriteOptions& options) {
    return call(engine, set_request(*engine, key, value, options), read_revision);
}

Call<Deleted> erase(const SharedEngine& engine, std::string_view key, const WriteOptions& options) {
    return call(engine, write_request(*engine, body_of("DELETE", key), options), read_deleted);
}

}  // namespace detail

Outcome<Client> Client::open(const Settings& settings) {
    if (settings.timeout.count() <= 0)
        return Failure{Code::bad_call, "the timeout must be at least a millisecond"};
    auto cluster = detail::cluster_of(settings);
    if (!cluster) return cluster.failure();
    try {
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
                        detail::read_request(*engine_, detail::body_of("GET", key), options),
                        [key = std::string(key)](const detail::Reply& reply) {
                            return detail::read_item(key, reply);
                        });
}

Call<std::optional<VersionedKey>> Client::get_versioned(std::string_view key,
                                                        const ReadOptions& options) const {
    detail::Request get = detail::read_request(*engine_, detail::body_of("GET", key), options);
    return detail::call(engine_, detail::with_newer_flag(std::move(get), Field::with_version),
                        [key = std::string(key)](const detail::Reply& reply) {
                            return detail::read_versioned(key, reply);
                        });
}

Call<std::optional<Lifetime>> Client::ttl(std::string_view key, const ReadOptions& options) const {
    detail::Request get = detail::read_request(*engine_, detail::body_of("GET", key), options);
    return detail::call(engine_, detail::with_ttl_field(std::move(get), Field::with_ttl),
                        detail::read_lifetime);
}

Call<History> Client::history(std::string_view key, std::uint64_t limit, Timeout timeout) const {
    Value::Map fields{{"op", "HISTORY"}, {"key", detail::blob(key)}, {"limit", limit}};
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        detail::read_history);
}

Call<HistoryPage> Client::history_page(std::string_view key, const HistoryOptions& options) const {
    detail::Body body = detail::body_of("HISTORY", key);
    body.add(Field::limit, options.limit);
    if (options.offset)
        body.add(Field::offset, *options.offset).add(Field::needs_version, kKnowsBounds);
    return detail::call(engine_, detail::read_request(*engine_, std::move(body), options.read),
                        detail::read_history_page);
}

Call<Revision> Client::set(std::string_view key, std::string_view value,
                           const WriteOptions& options) const {
    return detail::set(engine_, key, value, options);
}

Call<Revision> Client::set_keep_ttl(std::string_view key, std::string_view value,
                                    const WriteOptions& options) const {
    detail::Request request = detail::set_request(*engine_, key, value, options);
    return detail::call(engine_, detail::with_ttl_field(std::move(request), Field::keep_ttl),
                        detail::read_revision);
}

Call<Written> Client::swap(std::string_view key, std::string_view value,
                           const WriteOptions& options) const {
    detail::Request request = detail::set_request(*engine_, key, value, options);
    request.body.add(Field::prev, true);
    return detail::written(engine_, std::move(request), key);
}

Call<VersionedWritten> Client::swap_versioned(std::string_view key, std::string_view value,
                                              const WriteOptions& options) const {
    return detail::versioned_written(engine_, detail::set_request(*engine_, key, value, options),
                                     key);
}

Call<Revision> Client::set_existing(std::string_view key, std::string_view value,
                                    const WriteOptions& options) const {
    detail::Request request = detail::set_request(*engine_, key, value, options);
    return detail::call(engine_, detail::with_newer_flag(std::move(request), Field::existing),
                        detail::read_revision);
}

Call<Revision> Client::set_keep_value(std::string_view key, const WriteOptions& options) const {
    detail::Body body = detail::guarded_body(
        detail::fields_of(Op::set_keep_value(key, options.ttl, options.lease)));
    return detail::call(engine_, detail::write_request(*engine_, std::move(body), options),
                        detail::read_revision);
}

Call<Written> Client::set_sequential(std::string_view prefix, std::string_view value,
                                     const WriteOptions& options) const {
    detail::Request request = detail::set_request(*engine_, prefix, value, options);
    request.body.add(Field::sequence, true);
    return detail::written(engine_, std::move(request), prefix);
}

Call<Incremented> Client::increment(std::string_view key, std::int64_t by, Timeout timeout) const {
    return detail::call(engine_,
                        {detail::fields_of(Op::increment(key, by)), engine_->time_for(timeout)},
                        detail::read_incremented);
}

Call<Appended> Client::append(std::string_view key, std::string_view value, Timeout timeout) const {
    return detail::call(engine_,
                        {detail::fields_of(Op::append(key, value)), engine_->time_for(timeout)},
                        detail::read_appended);
}

Call<MachineResult> Client::apply(std::string_view command, Timeout timeout) const {
    detail::Body body = detail::Body::of("APPLY", command.size());
    body.add(Field::value, Binary{command});
    return detail::call(engine_,
                        detail::write_request(*engine_, std::move(body), {.timeout = timeout}),
                        detail::read_machine_result);
}

Call<MachineResult> Client::query(std::string_view question, const ReadOptions& options) const {
    detail::Body body = detail::Body::of("QUERY", question.size());
    body.add(Field::value, Binary{question});
    detail::Request request = detail::read_request(*engine_, std::move(body), options);
    request.kind = detail::Request::Kind::query;
    return detail::call(engine_, std::move(request), detail::read_machine_result);
}

Call<Written> Client::take(std::string_view key, const WriteOptions& options) const {
    return detail::written(
        engine_,
        detail::write_request(*engine_, detail::Body(detail::fields_of(Op::take(key))), options),
        key);
}

Call<VersionedWritten> Client::take_versioned(std::string_view key,
                                              const WriteOptions& options) const {
    return detail::versioned_written(
        engine_, detail::write_request(*engine_, detail::body_of("DELETE", key), options), key);
}

Call<Deleted> Client::erase(std::string_view key, const WriteOptions& options) const {
    return detail::erase(engine_, key, options);
}

Call<Revision> Client::noop(Timeout timeout) const {
    return detail::call(engine_, {Value::Map{{"op", "NO-OP"}}, engine_->time_for(timeout)},
                        detail::read_revision);
}

Call<Revision> Client::compact(Revision revision, Timeout timeout) const {
    Value::Map fields{{"op", "COMPACT"}, {"revision", revision}};
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        detail::read_revision);
}

Call<TxnResult> Client::txn(const Txn& txn, Timeout timeout) const {
    Value::Map fields = detail::fields_of(Op::txn(txn));
    detail::guard_version(fields);
    return detail::call(
        engine_, {std::move(fields), engine_->time_for(timeout)},
        [txn = txn](const detail::Reply& reply) { return detail::read_txn(txn, reply); });
}

Call<ExtendedTxnResult> Client::txn_extended(const Txn& txn, Timeout timeout) const {
    Op request = Op::txn(txn);
    Value::Map fields = detail::fields_of(request);
    detail::guard_version(fields);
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
    return detail::call(
        engine_,
        detail::read_request(*engine_, detail::Body(detail::fields_of(Op::count(prefix))), options),
        detail::read_counted);
}

Call<Counted> Client::count_range(std::string_view start, std::string_view end,
                                  const ReadOptions& options) const {
    detail::Body body(detail::fields_of(Op::count_range(start, end)));
    return detail::call(engine_, detail::read_request(*engine_, std::move(body), options),
                        detail::read_counted);
}

Call<DeletedKeys> Client::erase_prefix(std::string_view prefix, Timeout timeout) const {
    return detail::call(engine_,
                        {detail::fields_of(Op::erase_prefix(prefix)), engine_->time_for(timeout)},
                        detail::read_deleted_keys);
}

Call<DeletedKeys> Client::erase_range(std::string_view start, std::string_view end,
                                      Timeout timeout) const {
    return detail::call(
        engine_, {detail::fields_of(Op::erase_range(start, end)), engine_->time_for(timeout)},
        detail::read_deleted_keys);
}

Stream<KeyValue> Client::scan_range(const KeyRange& keys, const ScanOptions& options) const {
    return detail::scan<KeyValue>(engine_, keys, options);
}

Stream<Page> Client::pages_range(const KeyRange& keys, const ScanOptions& options) const {
    return detail::scan<Page>(engine_, keys, options);
}

Call<Counted> Client::count_range(const KeyRange& keys, const ReadOptions& options) const {
    detail::Body body(detail::range_request("COUNT", keys));
    return detail::call(engine_, detail::read_request(*engine_, std::move(body), options),
                        detail::read_counted);
}

Call<DeletedKeys> Client::erase_range(const KeyRange& keys, Timeout timeout) const {
    return detail::call(engine_,
                        {detail::range_request("DELETE", keys), engine_->time_for(timeout)},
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
    Value::Map fields =
        detail::fields_of(Op::scan_range(keys, options.limit, true, options.reverse));
    fields.emplace_back("sort", detail::sort_name(options.by));
    fields.emplace_back("with_version",
                        options.with_version || options.by != SortOptions::By::revision);
    return detail::call(
        engine_,
        detail::read_request(*engine_, detail::guarded_body(std::move(fields)), options.read),
        detail::read_versioned_page);
}

Call<Stream<Change>> Client::watch(std::string_view key, const WatchOptions& options) const {
    return detail::watch<Change>(engine_, {{"key", detail::blob(key)}}, options);
}

Call<Stream<Change>> Client::watch_prefix(std::string_view prefix,
                                          const WatchOptions& options) const {
    return detail::watch<Change>(engine_, {{"prefix", detail::blob(prefix)}}, options);
}

Call<Stream<Change>> Client::watch_range(std::string_view start, std::string_view end,
                                         const WatchOptions& options) const {
    return detail::watch<Change>(
        engine_, {{"start", detail::blob(start)}, {"end", detail::blob(end)}}, options);
}

Call<Stream<Change>> Client::watch_range(const KeyRange& keys, const WatchOptions& options) const {
    return detail::watch<Change>(engine_, detail::range_fields(keys), options);
}

Call<Stream<VersionedChange>> Client::watch_versioned(const KeyRange& keys,
                                                      const WatchOptions& options) const {
    return detail::watch<VersionedChange>(engine_, detail::range_fields(keys), options);
}

Call<Lease> Client::lease(Milliseconds ttl) const {
    return detail::lease(engine_, ttl);
}

Call<LeaseId> Client::grant_lease(Milliseconds ttl, Timeout timeout) const {
    return detail::grant_lease(engine_, ttl, timeout);
}

Call<LeaseId> Client::grant_lease_with_id(LeaseId id, Milliseconds ttl, Timeout timeout) const {
    Value::Map fields{{"op", "LEASE"},
                      {"ttl_ms", ttl.count()},
                      {"lease_id", id},
                      {"needs_version", std::uint64_t{kKnowsKeyVersions}}};
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        [](const detail::Reply& reply) { return reply[Field::lease].number(); });
}

Call<Milliseconds> Client::renew_lease(LeaseId lease, Timeout timeout) const {
    return detail::renew_lease(engine_, lease, timeout);
}

Call<std::vector<LeaseId>> Client::renew_leases(const std::vector<LeaseId>& leases,
                                                Timeout timeout) const {
    Value::Map fields{{"op", "RENEW"}};
    fields.emplace_back("leases", Value::List(leases.begin(), leases.end()));
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        detail::read_gone_leases);
}

Call<DeletedKeys> Client::revoke_lease(LeaseId lease, Timeout timeout) const {
    return detail::revoke_lease(engine_, lease, timeout);
}

Call<LeaseList> Client::leases(LeaseId after, Timeout timeout) const {
    Value::Map fields{{"op", "LEASES"}, {"after", detail::if_given(after)}, {"all_ids", true}};
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        detail::read_leases);
}

Call<std::vector<std::string>> Client::lease_keys(LeaseId lease, const KeyRange& keys,
                                                  Timeout timeout) const {
    return detail::lease_keys(engine_, lease, keys, timeout);
}

Call<LeaseId> Client::restore_lease(const SavedLease& saved, Timeout timeout) const {
    Value::Map fields{{"op", "LEASE"},
                      {"lease", saved.lease},
                      {"ttl_ms", saved.ttl.count()},
                      {"left_ms", saved.left.count()},
                      {"owner", detail::if_given(saved.owner)}};
    detail::guard_version(fields);
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        [](const detail::Reply& reply) { return reply[Field::lease].number(); });
}

Call<Revision> Client::configure(std::string_view name, std::optional<std::uint64_t> value,
                                 Timeout timeout) const {
    Value::Map fields{{"op", "CONFIG"}, {"name", name}};
    if (value) fields.emplace_back("value", *value);
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        detail::read_revision);
}

Call<Revision> Client::skip_revisions(Revision above, Timeout timeout) const {
    Value::Map fields{{"op", "INCARNATE"}, {"above", above}, {"skip_only", true}};
    detail::guard_version(fields);
    return detail::call(engine_, {std::move(fields), engine_->time_for(timeout)},
                        detail::read_revision);
}

Call<Lock> Client::lock(std::string_view name, const LockOptions& options) const {
    return detail::lock(engine_, name, options);
}

Call<Value> Client::request(Value::Map fields, const RequestOptions& options) const {
    std::erase_if(fields, [](const auto& field) { return field.first == "id"; });
    for (const auto& [name, value] : fields)
        if (name == "op" && value.text() == "WATCH")
            return detail::refused(engine_, "WATCH has many replies: use a watch");
    detail::guard_version(fields);
    std::string at;
    if (!options.at.empty()) {
        const auto endpoints = cli::parse_endpoints(options.at);
        if (!endpoints) return detail::refused(engine_, endpoints.error().message);
        at = endpoints->front();
    }
    return detail::call(engine_, {std::move(fields), engine_->time_for(options.timeout), at},
                        [](const detail::Reply& reply) { return reply.whole(); });
}

}  // namespace raftbus::v1
