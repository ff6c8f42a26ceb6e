// SPDX-License-Identifier: MPL-2.0
#include "raftbus/client.hpp"

#include <cstdlib>

#include "client/endpoints.hpp"
#include "client/user_files.hpp"
#include "clients/cpp/src/activities.hpp"

namespace raftbus::v1 {
namespace detail {
namespace {

constexpr std::size_t kKeyBytesMax = 4096;

std::optional<std::string> variable(const std::string& name) {
    const char* value = std::getenv(name.c_str());
    if (value == nullptr || *value == '\0') return std::nullopt;
    return value;
}

Outcome<Cluster> cluster_of(const Settings& settings) {
    std::string endpoints = settings.endpoints;
    if (endpoints.empty())
        endpoints = variable("RAFTBUS_ENDPOINTS").value_or(std::string(cli::kDefaultEndpoints));
    const auto seeds = cli::parse_endpoints(endpoints);
    if (!seeds) return Failure{Code::bad_call, seeds.error().message};
    const auto key = cli::client_key_for(settings.key_file, variable, seeds->front());
    if (!key) return Failure{Code::bad_call, key.error().message};
    return Cluster{*seeds, *key, settings.discover};
}

// The first bytes after all keys with this prefix.
std::string end_of_keys(std::string_view prefix) {
    std::string end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
    if (end.empty()) return std::string(kKeyBytesMax + 1, '\xff');
    end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
    return end;
}

// Built without an initializer list, which would copy each value.
Value::Map fields_of(const char* op, std::string_view key) {
    Value::Map fields;
    fields.reserve(4);
    fields.emplace_back("op", op);
    fields.emplace_back("key", blob(key));
    return fields;
}

Request write_request(const Engine& engine, Value::Map fields, const WriteOptions& options) {
    if (options.if_revision) fields.emplace_back("if_revision", *options.if_revision);
    if (options.if_value) fields.emplace_back("if_value", blob(*options.if_value));
    return {std::move(fields), engine.time_for(options.timeout)};
}

Call<Value> refused(const SharedEngine& engine, const std::string& why) {
    return Call<Value>([=](Call<Value>::Callback callback) {
        engine->post([=](Core*) { callback(Failure{Code::bad_call, why}); });
    });
}

}  // namespace

Call<Revision> set(const SharedEngine& engine, std::string_view key, std::string_view value,
                   const WriteOptions& options) {
    Value::Map fields = fields_of("SET", key);
    fields.emplace_back("value", blob(value));
    if (options.ttl) fields.emplace_back("ttl_ms", options.ttl->count());
    return call(engine, write_request(*engine, std::move(fields), options), read_revision);
}

Call<Deleted> erase(const SharedEngine& engine, std::string_view key, const WriteOptions& options) {
    return call(engine, write_request(*engine, fields_of("DELETE", key), options), read_deleted);
}

}  // namespace detail

Outcome<Client> Client::open(const Settings& settings) {
    if (settings.timeout.count() <= 0)
        return Failure{Code::bad_call, "the timeout must be at least a millisecond"};
    auto cluster = detail::cluster_of(settings);
    if (!cluster) return cluster.failure();
    try {
        return Client(
            detail::Engine::start(std::move(cluster).value(), detail::bounded(settings.timeout)));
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
    Value::Map fields = detail::fields_of("GET", key);
    fields.emplace_back("consistency", detail::to_value(options.consistency));
    return detail::call(engine_, {std::move(fields), engine_->time_for(options.timeout)},
                        [key = std::string(key)](const detail::Reply& reply) {
                            return detail::read_item(key, reply);
                        });
}

Call<Revision> Client::set(std::string_view key, std::string_view value,
                           const WriteOptions& options) const {
    return detail::set(engine_, key, value, options);
}

Call<Deleted> Client::erase(std::string_view key, const WriteOptions& options) const {
    return detail::erase(engine_, key, options);
}

Call<Revision> Client::noop(Timeout timeout) const {
    return detail::call(engine_, {Value::Map{{"op", "NO-OP"}}, engine_->time_for(timeout)},
                        detail::read_revision);
}

Call<TxnResult> Client::txn(const Txn& txn, Timeout timeout) const {
    Value::Map fields{
        {"op", "TXN"}, {"if", txn.conditions}, {"then", txn.if_so}, {"else", txn.if_not}};
    return detail::call(
        engine_, {std::move(fields), engine_->time_for(timeout)},
        [txn = txn](const detail::Reply& reply) { return detail::read_txn(txn, reply); });
}

Stream<KeyValue> Client::scan(std::string_view prefix, const ScanOptions& options) const {
    return detail::scan(engine_, std::string(prefix), detail::end_of_keys(prefix), options);
}

Stream<KeyValue> Client::scan_range(std::string_view start, std::string_view end,
                                    const ScanOptions& options) const {
    return detail::scan(engine_, std::string(start), std::string(end), options);
}

Call<Stream<Change>> Client::watch(std::string_view key, const WatchOptions& options) const {
    return detail::watch(engine_, "key", key, options);
}

Call<Stream<Change>> Client::watch_prefix(std::string_view prefix,
                                          const WatchOptions& options) const {
    return detail::watch(engine_, "prefix", prefix, options);
}

Call<Lock> Client::lock(std::string_view name, const LockOptions& options) const {
    return detail::lock(engine_, name, options);
}

Call<Value> Client::request(Value::Map fields, const RequestOptions& options) const {
    std::erase_if(fields, [](const auto& field) { return field.first == "id"; });
    for (const auto& [name, value] : fields)
        if (name == "op" && value.text() == "WATCH")
            return detail::refused(engine_, "WATCH has many replies: use a watch");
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
