// SPDX-License-Identifier: MPL-2.0
// c_client: the functions of raftbus.h that talk to a cluster.
//
// Owns: the handles, and the callbacks that wait for raftbus_dispatch(). Must not know: more of the
// C++ client than its users do.
#include <atomic>
#include <deque>
#include <mutex>

#include "base/os/wakeup.hpp"
#include "clients/cpp/src/c_ranges.hpp"
#include "clients/cpp/src/c_values.hpp"
#include "messages/protocol/field.hpp"
#include "raftbus/client.hpp"

namespace raftbus::v1::detail {

static_assert(RAFTBUS_OTHER == static_cast<int>(Code::other));
static_assert(RAFTBUS_BAD_REQUEST == static_cast<int>(Code::bad_request));
static_assert(RAFTBUS_TOO_LARGE == static_cast<int>(Code::too_large));
static_assert(RAFTBUS_CONDITION_FAILED == static_cast<int>(Code::condition_failed));
static_assert(RAFTBUS_NO_LEADER == static_cast<int>(Code::no_leader));
static_assert(RAFTBUS_BUSY == static_cast<int>(Code::busy));
static_assert(RAFTBUS_NO_SPACE == static_cast<int>(Code::no_space));
static_assert(RAFTBUS_DAMAGED == static_cast<int>(Code::damaged));
static_assert(RAFTBUS_TIMEOUT == static_cast<int>(Code::timeout));
static_assert(RAFTBUS_COMPACTED == static_cast<int>(Code::compacted));
static_assert(RAFTBUS_BAD_REVISION == static_cast<int>(Code::bad_revision));
static_assert(RAFTBUS_UNSUPPORTED == static_cast<int>(Code::unsupported));
static_assert(RAFTBUS_UNAUTHORIZED == static_cast<int>(Code::unauthorized));
static_assert(RAFTBUS_SESSION_EXPIRED == static_cast<int>(Code::session_expired));
static_assert(RAFTBUS_UNREACHABLE == static_cast<int>(Code::unreachable));
static_assert(RAFTBUS_CLOSED == static_cast<int>(Code::closed));
static_assert(RAFTBUS_LOCK_HELD == static_cast<int>(Code::lock_held));
static_assert(RAFTBUS_LOCK_LOST == static_cast<int>(Code::lock_lost));
static_assert(RAFTBUS_BAD_CALL == static_cast<int>(Code::bad_call));
static_assert(RAFTBUS_NO_RESOURCES == static_cast<int>(Code::no_resources));
static_assert(RAFTBUS_LEASE_EXPIRED == static_cast<int>(Code::lease_expired));
static_assert(RAFTBUS_QUOTA_EXCEEDED == static_cast<int>(Code::quota_exceeded));

// Holds outcomes on their way from the client's thread to their callbacks. The descriptor is
// readable while it holds any.
//
// A stream delivers one element for each call of raftbus_next_later. If each element waited for
// all replies, a watch would fall behind for as long as the program is busy. So elements that have
// already arrived go first, but one other letter follows each kElementsPerLetter of them.
class Outbox : public std::enable_shared_from_this<Outbox> {
public:
    struct Letter {
        raftbus_callback callback;
        void* user;
        Outcome<Value> outcome;
    };

    int fd() const { return wakeup_.fd(); }

    // What puts an outcome here for that callback. Throws Failed if the callback could never run.
    auto address(raftbus_callback callback, void* user) {
        if (callback == nullptr) throw Failed({Code::bad_call, "callback is NULL"});
        if (closed) throw Failed({Code::closed, "the client is closed"});
        return [self = shared_from_this(), callback, user](Outcome<Value> outcome) {
            self->put(self->letters_, {callback, user, std::move(outcome)});
        };
    }

    // Queues a stream's element that had already arrived when the program asked for it.
    void put_element(Letter element) { put(elements_, std::move(element)); }

    std::optional<Letter> take() {
        const std::lock_guard lock(mutex_);
        if (waiting() == 0) return std::nullopt;
        const bool letter_is_due = !letters_.empty() && elements_in_a_row_ >= kElementsPerLetter;
        const bool element_is_next = !elements_.empty() && !letter_is_due;
        elements_in_a_row_ = element_is_next ? elements_in_a_row_ + 1 : 0;
        std::deque<Letter>& queue = element_is_next ? elements_ : letters_;
        Letter letter = std::move(queue.front());
        queue.pop_front();
        if (waiting() == 0) wakeup_.take(1);
        return letter;
    }

    std::size_t size() {
        const std::lock_guard lock(mutex_);
        return waiting();
    }

    std::atomic<bool> closed{false};  // nobody will dispatch

private:
    static constexpr std::size_t kElementsPerLetter = 256;

    void put(std::deque<Letter>& queue, Letter letter) {
        const std::lock_guard lock(mutex_);
        queue.push_back(std::move(letter));
        if (waiting() == 1) wakeup_.wake();
    }

    // The caller holds the mutex.
    std::size_t waiting() const { return letters_.size() + elements_.size(); }

    Wakeup wakeup_{[] {}};
    std::mutex mutex_;
    std::deque<Letter> letters_;
    std::deque<Letter> elements_;
    std::size_t elements_in_a_row_ = 0;
};

namespace {

raftbus_code report(raftbus_error* error, Code code, bool unknown, std::string_view text) noexcept {
    if (error != nullptr) {
        *error = {static_cast<raftbus_code>(code), unknown, 0, {}};
        text.copy(error->message, sizeof error->message - 1);
    }
    return static_cast<raftbus_code>(code);
}

raftbus_code report(raftbus_error* error, const Failure& failure) noexcept {
    const bool unknown = failure.executed == Executed::unknown;
    const raftbus_code code = report(error, failure.code, unknown, failure.message);
    if (error == nullptr) return code;
    try {
        report(error, failure.code, unknown, failure.text());
    } catch (const std::exception&) {  // Ignored: the error keeps the plain message.
    }
    error->revision = failure.reply[Field::revision].number();
    return code;
}

// The border: `work` may throw.
template <class Work>
raftbus_code guarded(raftbus_error* error, const Work& work) {
    try {
        work();
        return RAFTBUS_OK;
    } catch (const Failed& failed) {
        return report(error, failed.failure);
    } catch (const std::exception& lack) {
        return report(error, Code::no_resources, true, lack.what());
    }
}

template <class T>
T& given(T* pointer, const char* name) {
    if (pointer == nullptr) throw Failed({Code::bad_call, std::string(name) + " is NULL"});
    return *pointer;
}

std::string_view view(const void* bytes, std::size_t size, const char* name) {
    if (size == 0) return {};
    return {&given(static_cast<const char*>(bytes), name), size};
}

Call<Value> request_of(const Client& client, const raftbus_value* request, const char* at,
                       std::uint32_t timeout_ms) {
    const auto* fields = std::get_if<Value::Map>(&value_of(request).data);
    if (fields == nullptr)
        throw Failed(
            {Code::bad_call, "the request is NULL, or one of its fields could not be set"});
    return client.request(*fields, {.at = at != nullptr ? at : "",
                                    .timeout = timeout_ms > 0 ? Timeout(timeout_ms) : Timeout()});
}

Value map_of(KeyValue item) {
    return Value::Map{{"key", Blob{std::move(item.key)}},
                      {"value", Blob{std::move(item.value)}},
                      {"revision", item.revision}};
}

Value map_of(Change change) {
    constexpr const char* kEvents[] = {"set", "delete", "expire"};
    const bool set = change.event == Change::Event::set;
    return Value::Map{
        {"event", kEvents[static_cast<int>(change.event)]},
        {"key", Blob{std::move(change.key)}},
        {"value", set ? Value(Blob{std::move(change.value)}) : Value()},
        {"revision", change.revision},
        {"part", change.part},
        {"more", change.more},
        {"previous", change.previous ? map_of(std::move(*change.previous)) : Value()}};
}

Value map_of(Page page) {
    Value::List items;
    for (KeyValue& item : page.items) items.push_back(map_of(std::move(item)));
    Value::Map map{{"more", page.more}, {"at", page.at}};
    map.emplace_back("items", std::move(items));
    return map;
}

Value with_fields(Value map, const Value::Map& more) {
    auto& fields = std::get<Value::Map>(map.data);
    fields.append_range(more);
    return map;
}

Value map_of(VersionedKey key) {
    return with_fields(map_of(std::move(key.item)),
                       {{"created", key.created}, {"version", key.version}, {"lease", key.lease}});
}

Value map_of(VersionedPage page) {
    Value::List items;
    for (VersionedKey& item : page.items) items.push_back(map_of(std::move(item)));
    Value::Map map{{"more", page.more}, {"at", page.at}, {"applied", page.applied}};
    map.emplace_back("items", std::move(items));
    return map;
}

Value map_of(VersionedChange versioned) {
    Value map = map_of(std::move(versioned.change));
    for (auto& [name, value] : std::get<Value::Map>(map.data))
        if (name == "previous" && versioned.previous) value = map_of(*versioned.previous);
    return with_fields(std::move(map), {{"created", versioned.created},
                                        {"version", versioned.version},
                                        {"lease", versioned.lease}});
}

Value map_of(VersionedWritten written) {
    Value::Map map{{"key", Blob{std::move(written.key)}}, {"revision", written.revision}};
    if (written.previous) map.emplace_back("previous", map_of(std::move(*written.previous)));
    return map;
}

Value map_of(HistoryPage page) {
    Value::List events;
    for (HistoryEntry& entry : page.entries)
        events.push_back(
            with_fields(map_of(std::move(entry.change)),
                        {{"prev_ttl_ms", entry.replaced.ttl.value_or(Milliseconds(0)).count()},
                         {"prev_lease", entry.replaced.lease}}));
    Value::Map map{{"first", page.first}, {"more", page.more}};
    map.emplace_back("events", std::move(events));
    return map;
}

Value map_of(const LeaseList& list) {
    Value::List leases;
    for (const LeaseInfo& one : list.leases)
        leases.emplace_back(Value::Map{{"lease", one.lease},
                                       {"ttl_ms", one.ttl.count()},
                                       {"left_ms", one.left.count()},
                                       {"keys", one.keys}});
    Value::Map map{{"more", list.more}};
    map.emplace_back("leases", std::move(leases));
    return map;
}

// Waits for the call, and stores its number unless `into` is null.
void wait_into(std::uint64_t* into, Call<std::uint64_t> call) {
    const std::uint64_t number = std::move(call).wait().value();
    if (into != nullptr) *into = number;
}

// A number that does not fit becomes the greatest duration, which the node rejects.
Milliseconds milliseconds_of(std::uint64_t ms) {
    return Milliseconds(std::min<std::uint64_t>(ms, Milliseconds::max().count()));
}

SortOptions::By sort_order_of(raftbus_property property) {
    switch (property) {
        case RAFTBUS_REVISION:
            return SortOptions::By::revision;
        case RAFTBUS_CREATED:
            return SortOptions::By::created;
        case RAFTBUS_KEY_VERSION:
            return SortOptions::By::version;
        case RAFTBUS_LEASE:
            break;
    }
    throw Failed(
        {Code::bad_call,
         "keys can be sorted by RAFTBUS_REVISION, RAFTBUS_CREATED or RAFTBUS_KEY_VERSION"});
}

void check_flags(unsigned flags, unsigned known) {
    if ((flags & ~known) != 0)
        throw Failed({Code::bad_call, "flags has the bits " + std::to_string(flags & ~known) +
                                          ", which this function does not take: see raftbus.h"});
}

ScanOptions scan_options(unsigned flags, std::uint64_t at) {
    check_flags(flags, RAFTBUS_REVERSE | RAFTBUS_ANY_REVISION);
    return {.reverse = (flags & RAFTBUS_REVERSE) != 0,
            .at = at,
            .one_revision = (flags & RAFTBUS_ANY_REVISION) == 0};
}

constexpr unsigned kWithVersion = RAFTBUS_WITH_VERSION;

WatchOptions watch_options(unsigned flags, std::uint64_t after) {
    check_flags(flags,
                RAFTBUS_PREFIX | RAFTBUS_PREVIOUS | RAFTBUS_ONLY_SETS | RAFTBUS_ONLY_DELETES);
    const bool sets = (flags & RAFTBUS_ONLY_SETS) != 0,
               deletes = (flags & RAFTBUS_ONLY_DELETES) != 0;
    if (sets && deletes)
        throw Failed({Code::bad_call, "a watch cannot have both RAFTBUS_ONLY flags"});
    WatchOptions options{.previous = (flags & RAFTBUS_PREVIOUS) != 0};
    if (after != RAFTBUS_FROM_NOW) options.after = after;
    if (sets || deletes) options.only = sets ? WatchOptions::Only::set : WatchOptions::Only::erase;
    return options;
}

// Nil at the stream's end.
template <class T>
Outcome<Value> element_of(Outcome<std::optional<T>> next) {
    if (!next) return next.failure();
    return next.value() ? map_of(std::move(*next.value())) : Value();
}

// The caller's places for the reply of a machine. They are checked before the request is sent.
class MachineOutput {
public:
    MachineOutput(void* buffer, std::size_t capacity, std::size_t* size, int* rejected)
        : buffer_(static_cast<char*>(buffer)),
          capacity_(view(buffer, capacity, "buffer").size()),
          size_(given(size, "size")),
          rejected_(given(rejected, "rejected")) {
        write({});
    }
    void write(const MachineResult& result) const {
        result.value.copy(buffer_, capacity_);
        size_ = result.value.size();
        rejected_ = result.rejected ? 1 : 0;
    }

private:
    char* buffer_;
    std::size_t capacity_;
    std::size_t& size_;
    int& rejected_;
};

}  // namespace
}  // namespace raftbus::v1::detail

namespace c = raftbus::detail;

struct raftbus_client {
    std::shared_ptr<c::Outbox> outbox;
    raftbus::Client client;
};

struct raftbus_stream {
    std::shared_ptr<c::Outbox> outbox;
    std::variant<raftbus::Stream<raftbus::KeyValue>, raftbus::Stream<raftbus::Page>,
                 raftbus::Stream<raftbus::Change>, raftbus::Stream<raftbus::VersionedKey>,
                 raftbus::Stream<raftbus::VersionedPage>, raftbus::Stream<raftbus::VersionedChange>>
        stream;
};

struct raftbus_lease {
    raftbus::Lease lease;
};

struct raftbus_lock {
    raftbus::Lock lock;
};

raftbus_code raftbus_open(const char* endpoints, const char* key_file, uint32_t timeout_ms,
                          unsigned flags, raftbus_client** client, raftbus_error* error) {
    return raftbus_open_as(nullptr, endpoints, key_file, timeout_ms, flags, client, error);
}

raftbus_code raftbus_open_as(const char* name, const char* endpoints, const char* key_file,
                             uint32_t timeout_ms, unsigned flags, raftbus_client** client,
                             raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(client, "client") = nullptr;
        c::check_flags(flags, RAFTBUS_NO_DISCOVERY);
        raftbus::Settings settings{.discover = (flags & RAFTBUS_NO_DISCOVERY) == 0};
        if (endpoints != nullptr) settings.endpoints = endpoints;
        if (key_file != nullptr) settings.key_file = key_file;
        if (timeout_ms > 0) settings.timeout = raftbus::Milliseconds(timeout_ms);
        auto opened = raftbus::Client::open_as(name != nullptr ? name : "", settings).value();
        *client = new raftbus_client{std::make_shared<c::Outbox>(), std::move(opened)};
    });
}

void raftbus_close(raftbus_client* client) {
    if (client == nullptr) return;
    client->outbox->closed = true;
    client->client.close();
    raftbus_dispatch(client);
    delete client;
}

raftbus_code raftbus_set(raftbus_client* client, const void* key, size_t key_size,
                         const void* value, size_t value_size, uint64_t* revision,
                         raftbus_error* error) {
    return c::guarded(error, [&] {
        auto call =
            c::given(client, "client")
                .client.set(c::view(key, key_size, "key"), c::view(value, value_size, "value"));
        c::wait_into(revision, std::move(call));
    });
}

raftbus_code raftbus_set_if_absent(raftbus_client* client, const void* key, size_t key_size,
                                   const void* value, size_t value_size, uint64_t* revision,
                                   raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::Client& cluster = c::given(client, "client").client;
        c::wait_into(revision, cluster.set_if_absent(c::view(key, key_size, "key"),
                                                     c::view(value, value_size, "value")));
    });
}

raftbus_code raftbus_set_keep_ttl(raftbus_client* client, const void* key, size_t key_size,
                                  const void* value, size_t value_size, uint64_t* revision,
                                  raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto call = cluster.set_keep_ttl(c::view(key, key_size, "key"),
                                         c::view(value, value_size, "value"));
        c::wait_into(revision, std::move(call));
    });
}

raftbus_code raftbus_get(raftbus_client* client, const void* key, size_t key_size, void* buffer,
                         size_t capacity, size_t* size, uint64_t* revision, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(size, "size") = c::given(revision, "revision") = 0;
        c::view(buffer, capacity, "buffer");
        const raftbus::Client& cluster = c::given(client, "client").client;
        const auto item = cluster.get(c::view(key, key_size, "key")).wait().value();
        if (!item) return;
        item->value.copy(static_cast<char*>(buffer), capacity);
        *size = item->value.size();
        *revision = item->revision;
    });
}

raftbus_code raftbus_apply(raftbus_client* client, const void* command, size_t command_size,
                           void* buffer, size_t capacity, size_t* size, int* rejected,
                           raftbus_error* error) {
    return c::guarded(error, [&] {
        const c::MachineOutput output(buffer, capacity, size, rejected);
        const raftbus::Client& cluster = c::given(client, "client").client;
        output.write(cluster.apply(c::view(command, command_size, "command")).wait().value());
    });
}

raftbus_code raftbus_query(raftbus_client* client, const void* question, size_t question_size,
                           void* buffer, size_t capacity, size_t* size, int* rejected,
                           raftbus_error* error) {
    return c::guarded(error, [&] {
        const c::MachineOutput output(buffer, capacity, size, rejected);
        const raftbus::Client& cluster = c::given(client, "client").client;
        output.write(cluster.query(c::view(question, question_size, "question")).wait().value());
    });
}

raftbus_code raftbus_ttl(raftbus_client* client, const void* key, size_t key_size, int* found,
                         uint64_t* ttl_ms, uint64_t* lease, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(found, "found") = 0;
        c::given(ttl_ms, "ttl_ms") = 0;
        const raftbus::Client& cluster = c::given(client, "client").client;
        const auto lifetime = cluster.ttl(c::view(key, key_size, "key")).wait().value();
        *found = lifetime.has_value();
        if (lifetime && lifetime->ttl) *ttl_ms = static_cast<uint64_t>(lifetime->ttl->count());
        if (lease != nullptr) *lease = lifetime ? lifetime->lease : 0;
    });
}

raftbus_code raftbus_delete(raftbus_client* client, const void* key, size_t key_size,
                            uint64_t* revision, raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::Client& cluster = c::given(client, "client").client;
        const auto deleted = cluster.erase(c::view(key, key_size, "key")).wait().value();
        if (revision != nullptr) *revision = deleted.revision;
    });
}

raftbus_code raftbus_get_versioned(raftbus_client* client, const void* key, size_t key_size,
                                   void* buffer, size_t capacity, size_t* size,
                                   raftbus_key_version* version, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(size, "size") = 0;
        c::given(version, "version") = {};
        c::view(buffer, capacity, "buffer");
        const raftbus::Client& cluster = c::given(client, "client").client;
        const auto found = cluster.get_versioned(c::view(key, key_size, "key")).wait().value();
        if (!found) return;
        found->item.value.copy(static_cast<char*>(buffer), capacity);
        *size = found->item.value.size();
        *version = {found->item.revision, found->created, found->version, found->lease};
    });
}

raftbus_code raftbus_set_existing(raftbus_client* client, const void* key, size_t key_size,
                                  const void* value, size_t value_size, uint64_t* revision,
                                  raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::Client& cluster = c::given(client, "client").client;
        c::wait_into(revision, cluster.set_existing(c::view(key, key_size, "key"),
                                                    c::view(value, value_size, "value")));
    });
}

raftbus_code raftbus_set_keep_value(raftbus_client* client, const void* key, size_t key_size,
                                    uint64_t ttl_ms, uint64_t lease, uint64_t* revision,
                                    raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::Client& cluster = c::given(client, "client").client;
        raftbus::WriteOptions options{.lease = lease};
        if (ttl_ms != 0) options.ttl = c::milliseconds_of(ttl_ms);
        c::wait_into(revision, cluster.set_keep_value(c::view(key, key_size, "key"), options));
    });
}

raftbus_code raftbus_swap_versioned(raftbus_client* client, const void* key, size_t key_size,
                                    const void* value, size_t value_size, raftbus_value** result,
                                    raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(result, "result") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto call = cluster.swap_versioned(c::view(key, key_size, "key"),
                                           c::view(value, value_size, "value"));
        *result = c::give(c::map_of(std::move(call).wait().value()));
    });
}

raftbus_code raftbus_take_versioned(raftbus_client* client, const void* key, size_t key_size,
                                    raftbus_value** result, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(result, "result") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto call = cluster.take_versioned(c::view(key, key_size, "key"));
        *result = c::give(c::map_of(std::move(call).wait().value()));
    });
}

raftbus_code raftbus_history(raftbus_client* client, const void* key, size_t key_size, uint64_t at,
                             uint64_t offset, uint64_t limit, raftbus_value** page,
                             raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(page, "page") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto call = cluster.history_page(c::view(key, key_size, "key"),
                                         {.limit = limit, .offset = offset, .read = {.at = at}});
        *page = c::give(c::map_of(std::move(call).wait().value()));
    });
}

raftbus_code raftbus_compact(raftbus_client* client, uint64_t floor, uint64_t* revision,
                             raftbus_error* error) {
    return c::guarded(
        error, [&] { c::wait_into(revision, c::given(client, "client").client.compact(floor)); });
}

raftbus_code raftbus_skip_revisions(raftbus_client* client, uint64_t above, uint64_t* revision,
                                    raftbus_error* error) {
    return c::guarded(error, [&] {
        c::wait_into(revision, c::given(client, "client").client.skip_revisions(above));
    });
}

raftbus_code raftbus_configure(raftbus_client* client, const char* name, const uint64_t* value,
                               uint64_t* revision, raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::Client& cluster = c::given(client, "client").client;
        const auto wanted = value != nullptr ? std::optional(*value) : std::nullopt;
        c::wait_into(revision, cluster.configure(&c::given(name, "name"), wanted));
    });
}

raftbus_code raftbus_call(raftbus_client* client, const raftbus_value* request, const char* at,
                          uint32_t timeout_ms, raftbus_value** reply, raftbus_error* error) {
    return c::guarded(error, [&] {
        if (reply != nullptr) *reply = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        raftbus::Value got = c::request_of(cluster, request, at, timeout_ms).wait().value();
        if (reply != nullptr) *reply = c::give(std::move(got));
    });
}

raftbus_code raftbus_send(raftbus_client* client, const raftbus_value* request, const char* at,
                          uint32_t timeout_ms, raftbus_callback callback, void* user,
                          raftbus_error* error) {
    return c::guarded(error, [&] {
        const auto put = c::given(client, "client").outbox->address(callback, user);
        c::request_of(client->client, request, at, timeout_ms).then(put);
    });
}

int raftbus_fd(const raftbus_client* client) {
    return client != nullptr ? client->outbox->fd() : -1;
}

size_t raftbus_dispatch(raftbus_client* client) {
    if (client == nullptr) return 0;
    constexpr size_t kLaterMax = 1024;  // so that a busy stream does not hold up the caller's loop
    const size_t most = client->outbox->size() + kLaterMax;
    for (size_t count = 0; count < most; ++count) {
        const auto letter = client->outbox->take();
        if (!letter) return count;
        if (letter->outcome) {
            letter->callback(letter->user, c::lend(letter->outcome.value()), nullptr);
        } else {
            raftbus_error error;
            c::report(&error, letter->outcome.failure());
            letter->callback(letter->user, nullptr, &error);
        }
    }
    return most;
}

raftbus_code raftbus_scan(raftbus_client* client, const void* prefix, size_t prefix_size,
                          raftbus_stream** stream, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(stream, "stream") = nullptr;
        auto items = c::given(client, "client").client.scan(c::view(prefix, prefix_size, "prefix"));
        *stream = new raftbus_stream{client->outbox, std::move(items)};
    });
}

raftbus_code raftbus_pages(raftbus_client* client, const void* prefix, size_t prefix_size,
                           unsigned flags, uint64_t at, raftbus_stream** stream,
                           raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(stream, "stream") = nullptr;
        const raftbus::ScanOptions options = c::scan_options(flags, at);
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto pages = cluster.pages(c::view(prefix, prefix_size, "prefix"), options);
        *stream = new raftbus_stream{client->outbox, std::move(pages)};
    });
}

raftbus_code raftbus_watch(raftbus_client* client, const void* key, size_t key_size, unsigned flags,
                           uint64_t after, raftbus_stream** stream, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(stream, "stream") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        const std::string_view watched = c::view(key, key_size, "key");
        const raftbus::WatchOptions options = c::watch_options(flags, after);
        auto call = (flags & RAFTBUS_PREFIX) != 0 ? cluster.watch_prefix(watched, options)
                                                  : cluster.watch(watched, options);
        auto changes = std::move(call).wait().value();
        *stream = new raftbus_stream{client->outbox, std::move(changes)};
    });
}

raftbus_code raftbus_watch_range(raftbus_client* client, const void* start, size_t start_size,
                                 const void* end, size_t end_size, unsigned flags, uint64_t after,
                                 raftbus_stream** stream, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(stream, "stream") = nullptr;
        auto call =
            c::given(client, "client")
                .client.watch_range(c::view(start, start_size, "start"),
                                    c::view(end, end_size, "end"), c::watch_options(flags, after));
        auto changes = std::move(call).wait().value();
        *stream = new raftbus_stream{client->outbox, std::move(changes)};
    });
}

raftbus_code raftbus_scan_keys(raftbus_client* client, raftbus_range keys, unsigned flags,
                               uint64_t at, raftbus_stream** stream, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(stream, "stream") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        const raftbus::KeyRange range = c::key_range_of(keys);
        const raftbus::ScanOptions options = c::scan_options(flags & ~c::kWithVersion, at);
        if ((flags & c::kWithVersion) != 0)
            *stream = new raftbus_stream{client->outbox, cluster.scan_versioned(range, options)};
        else
            *stream = new raftbus_stream{client->outbox, cluster.scan_range(range, options)};
    });
}

raftbus_code raftbus_scan_first(raftbus_client* client, raftbus_range keys, uint64_t limit,
                                unsigned flags, uint64_t at, raftbus_stream** stream,
                                raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(stream, "stream") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto items = cluster.scan_first(c::key_range_of(keys), limit, c::scan_options(flags, at));
        *stream = new raftbus_stream{client->outbox, std::move(items)};
    });
}

raftbus_code raftbus_pages_keys(raftbus_client* client, raftbus_range keys, unsigned flags,
                                uint64_t at, raftbus_stream** stream, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(stream, "stream") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        const raftbus::KeyRange range = c::key_range_of(keys);
        const raftbus::ScanOptions options = c::scan_options(flags & ~c::kWithVersion, at);
        if ((flags & c::kWithVersion) != 0)
            *stream = new raftbus_stream{client->outbox, cluster.pages_versioned(range, options)};
        else
            *stream = new raftbus_stream{client->outbox, cluster.pages_range(range, options)};
    });
}

raftbus_code raftbus_watch_keys(raftbus_client* client, raftbus_range keys, unsigned flags,
                                uint64_t after, raftbus_stream** stream, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(stream, "stream") = nullptr;
        c::check_flags(flags, ~unsigned{RAFTBUS_PREFIX});
        const raftbus::Client& cluster = c::given(client, "client").client;
        const raftbus::KeyRange range = c::key_range_of(keys);
        const raftbus::WatchOptions options = c::watch_options(flags & ~c::kWithVersion, after);
        const auto begin = [&](auto call) {
            auto changes = std::move(call).wait().value();
            *stream = new raftbus_stream{client->outbox, std::move(changes)};
        };
        if ((flags & c::kWithVersion) != 0)
            begin(cluster.watch_versioned(range, options));
        else
            begin(cluster.watch_range(range, options));
    });
}

raftbus_code raftbus_count_keys(raftbus_client* client, raftbus_range keys, uint64_t at,
                                uint64_t* count, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(count, "count") = 0;
        const raftbus::Client& cluster = c::given(client, "client").client;
        *count = cluster.count_range(c::key_range_of(keys), {.at = at}).wait().value().count;
    });
}

raftbus_code raftbus_delete_keys(raftbus_client* client, raftbus_range keys, uint64_t* count,
                                 uint64_t* revision, raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::Client& cluster = c::given(client, "client").client;
        const auto deleted = cluster.erase_range(c::key_range_of(keys)).wait().value();
        if (count != nullptr) *count = deleted.count;
        if (revision != nullptr) *revision = deleted.revision;
    });
}

raftbus_code raftbus_sorted_keys(raftbus_client* client, raftbus_range keys, raftbus_property by,
                                 unsigned flags, uint64_t limit, uint64_t at, raftbus_value** page,
                                 raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(page, "page") = nullptr;
        c::check_flags(flags, RAFTBUS_REVERSE | c::kWithVersion);
        const raftbus::SortOptions options{.by = c::sort_order_of(by),
                                           .reverse = (flags & RAFTBUS_REVERSE) != 0,
                                           .limit = limit,
                                           .with_version = (flags & c::kWithVersion) != 0,
                                           .read = {.at = at}};
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto call = cluster.sorted_keys(c::key_range_of(keys), options);
        *page = c::give(c::map_of(std::move(call).wait().value()));
    });
}

raftbus_code raftbus_next(raftbus_stream* stream, raftbus_value** element, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(element, "element") = nullptr;
        const auto next = [](const auto& from) { return c::element_of(from.next().wait()); };
        *element = c::give(std::visit(next, c::given(stream, "stream").stream).value());
    });
}

raftbus_code raftbus_next_later(raftbus_stream* stream, raftbus_callback callback, void* user,
                                raftbus_error* error) {
    return c::guarded(error, [&] {
        c::Outbox& outbox = *c::given(stream, "stream").outbox;
        const auto put = outbox.address(callback, user);
        const auto next = [&](const auto& from) {
            auto call = from.next();
            if (call.await_ready())
                return outbox.put_element({callback, user, c::element_of(call.await_resume())});
            std::move(call).then([put](auto got) { put(c::element_of(std::move(got))); });
        };
        std::visit(next, stream->stream);
    });
}

void raftbus_cancel(raftbus_stream* stream) {
    if (stream == nullptr) return;
    c::guarded(nullptr,
               [&] { std::visit([](const auto& from) { from.cancel(); }, stream->stream); });
}

void raftbus_stream_free(raftbus_stream* stream) {
    delete stream;
}

raftbus_code raftbus_lease_keep(raftbus_client* client, uint32_t ttl_ms, raftbus_lease** lease,
                                raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(lease, "lease") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto granted = cluster.lease(raftbus::Milliseconds(ttl_ms)).wait().value();
        *lease = new raftbus_lease{std::move(granted)};
    });
}

uint64_t raftbus_lease_id(const raftbus_lease* lease) {
    return lease != nullptr ? lease->lease.id() : 0;
}

int raftbus_lease_alive(const raftbus_lease* lease) {
    return lease != nullptr && lease->lease.alive();
}

raftbus_code raftbus_lease_revoke(raftbus_lease* lease, raftbus_error* error) {
    const std::unique_ptr<raftbus_lease> owned(lease);
    return c::guarded(error, [&] { c::given(lease, "lease").lease.revoke().wait().value(); });
}

raftbus_code raftbus_grant_lease(raftbus_client* client, uint64_t chosen, uint64_t ttl_ms,
                                 uint64_t* id, raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::Client& cluster = c::given(client, "client").client;
        const raftbus::Milliseconds ttl = c::milliseconds_of(ttl_ms);
        c::wait_into(
            id, chosen != 0 ? cluster.grant_lease_with_id(chosen, ttl) : cluster.grant_lease(ttl));
    });
}

raftbus_code raftbus_renew_lease(raftbus_client* client, uint64_t id, raftbus_error* error) {
    return c::guarded(error,
                      [&] { c::given(client, "client").client.renew_lease(id).wait().value(); });
}

raftbus_code raftbus_revoke_lease(raftbus_client* client, uint64_t id, uint64_t* deleted,
                                  raftbus_error* error) {
    return c::guarded(error, [&] {
        const auto revoked = c::given(client, "client").client.revoke_lease(id).wait().value();
        if (deleted != nullptr) *deleted = revoked.count;
    });
}

raftbus_code raftbus_restore_lease(raftbus_client* client, uint64_t id, uint64_t ttl_ms,
                                   uint64_t left_ms, uint64_t owner, raftbus_error* error) {
    return c::guarded(error, [&] {
        const raftbus::SavedLease saved{id, c::milliseconds_of(ttl_ms), c::milliseconds_of(left_ms),
                                        owner};
        c::given(client, "client").client.restore_lease(saved).wait().value();
    });
}

raftbus_code raftbus_list_leases(raftbus_client* client, uint64_t after, raftbus_value** page,
                                 raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(page, "page") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        *page = c::give(c::map_of(cluster.leases(after).wait().value()));
    });
}

raftbus_code raftbus_lease_keys(raftbus_client* client, uint64_t id, raftbus_range keys,
                                raftbus_value** list, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(list, "list") = nullptr;
        const raftbus::Client& cluster = c::given(client, "client").client;
        raftbus::Value::List items;
        for (std::string& key : cluster.lease_keys(id, c::key_range_of(keys)).wait().value())
            items.emplace_back(raftbus::Blob{std::move(key)});
        *list = c::give(std::move(items));
    });
}

raftbus_code raftbus_lock_take(raftbus_client* client, const char* name, uint32_t ttl_ms,
                               int64_t wait_ms, raftbus_lock** lock, raftbus_error* error) {
    return c::guarded(error, [&] {
        c::given(lock, "lock") = nullptr;
        raftbus::LockOptions options{.ttl = raftbus::Milliseconds(ttl_ms)};
        if (wait_ms >= 0) options.wait = raftbus::Milliseconds(wait_ms);
        const raftbus::Client& cluster = c::given(client, "client").client;
        auto taken = cluster.lock(&c::given(name, "name"), options).wait().value();
        *lock = new raftbus_lock{std::move(taken)};
    });
}

uint64_t raftbus_lock_token(const raftbus_lock* lock) {
    return lock != nullptr ? lock->lock.token() : 0;
}

int raftbus_lock_held(const raftbus_lock* lock) {
    return lock != nullptr && lock->lock.held();
}

raftbus_value* raftbus_lock_guard(const raftbus_lock* lock) {
    raftbus_value* guard = nullptr;
    c::guarded(nullptr, [&] { guard = c::give(c::given(lock, "lock").lock.guard().fields); });
    return guard;
}

raftbus_code raftbus_lock_release(raftbus_lock* lock, raftbus_error* error) {
    const std::unique_ptr<raftbus_lock> owned(lock);
    return c::guarded(error, [&] { c::given(lock, "lock").lock.release().wait().value(); });
}
