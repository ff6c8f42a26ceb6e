// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/watch_stream.hpp"

#include <absl/container/btree_map.h>

#include <algorithm>

#include "etcd/services/event_batch.hpp"
#include "etcd/translator/failures.hpp"
#include "messages/auth/credential.hpp"

namespace raftbus::etcd {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kNoWatch = -1;  // The id of a refusal, and of the whole stream's progress.
// Progress is asked for again after this time if a watch is still reading the past.
constexpr Duration kProgressRetry = 20ms;
// The periodic reports wait this long if a watch is still reading the past.
constexpr Duration kReportRetry = 100ms;
// A watch that finds no memory for an event continues after this time.
constexpr Duration kMemoryRetry = 100ms;
// Several revisions share a response up to this size.
constexpr std::uint64_t kBatchBytes = 128 << 10;

// etcd's clients recognize a watch that authentication has refused by this form of the error.
std::string as_go_error(const RpcStatus& status) {
    return "rpc error: code = " + std::string(name_of(status.code)) + " desc = " + status.message;
}

// The exchange's request handler owns the stream.
class WatchStream {
public:
    explicit WatchStream(Exchange& exchange)
        : exchange_(exchange), queued_bytes_(exchange.translator().budget()) {
        exchange.on_stall_ended = [this] { resume_suspended(); };
    }

    void on_request(WatchRequest request) {
        queued_bytes_.add(size_of(request));
        queue_.push_back(std::move(request));
        serve_queue();
    }

private:
    struct Watcher {
        WatchCreateRequest request;
        EventBatch events;
        std::uint64_t native_id = 0;
        std::int64_t subscribed_from = 0;  // The native watch begins at this revision.
        bool begun = false;                // The gateway has confirmed the native watch.
        bool idle = true;                  // It has had no event since the last periodic report.
        // The last event was this part of this revision, and further parts follow; 0: none follow.
        std::int64_t partial_revision = 0;
        std::uint64_t parts = 0;

        bool filters(FilterType type) const { return std::ranges::contains(request.filters, type); }
        // A client resumes at the revision of a progress report, which must not be before its
        // start.
        bool has_reached(StoreRevision revision) const {
            return static_cast<std::int64_t>(revision.value) >= request.start_revision - 1;
        }
    };

    static std::uint64_t size_of(const WatchRequest& request) {
        const auto& create = request.create_request;
        return sizeof request + (create ? create->key.size() + create->range_end.size() +
                                              create->filters.size() * sizeof(FilterType)
                                        : 0);
    }

    void serve_queue() {
        while (!creating_ && !queue_.empty() && exchange_.open()) {
            WatchRequest request = std::move(queue_.front());
            queue_.pop_front();
            queued_bytes_.set(queued_bytes_.bytes() - size_of(request));
            if (request.create_request)
                create(*std::move(request.create_request));
            else if (request.cancel_request)
                cancel(request.cancel_request->watch_id);
            else if (request.progress_request)
                request_progress();
        }
    }

    // ---- beginning and end

    // Returns true if the token was valid when the stream began, and is no longer.
    bool token_has_expired() const {
        const Call& call = exchange_.call();
        const auto client = auth::read_client_credential(call.route.credential);
        if (!client || !client->login || client->login->user.empty()) return false;
        Translator& translator = exchange_.translator();
        return translator.options().secrets->check_token(call.token, translator.now()).user.empty();
    }

    // A stream cannot change its token. etcd's client logs in again only for a new stream.
    void demand_new_login() {
        interrupt(own_error(Code::unavailable,
                            "the token of this stream is no longer valid: log in again"));
    }

    void create(WatchCreateRequest request) {
        if (token_has_expired()) return demand_new_login();
        if (request.key.empty()) request.key.push_back('\0');
        if (request.start_revision < 0) return refuse(compacted().message);
        if (!range_contains(request.key, request.range_end, request.key))
            return refuse("mvcc: watcher range is empty");
        if (request.watch_id != 0 && watchers_.contains(request.watch_id))
            return refuse("mvcc: duplicate watch ID provided on the WatchStream");
        if (request.watch_id == 0)
            while (watchers_.contains(next_id_)) ++next_id_;
        const std::int64_t id = request.watch_id != 0 ? request.watch_id : next_id_++;
        const std::int64_t from = std::min<std::int64_t>(request.start_revision, kIndexEnd - 1);
        const bool fragments = request.fragment;
        Watcher& watcher =
            watchers_.emplace(id, Watcher{std::move(request), EventBatch(exchange_, id, fragments)})
                .first->second;
        if (watcher.request.progress_notify) {
            reported_.emplace(id, &watcher);
            if (!std::exchange(reporting_, true)) report_later();
        }
        creating_ = id;
        subscribe(id, from);
    }

    void subscribe(std::int64_t id, std::int64_t from) {
        Watcher& watcher = watchers_.at(id);
        const WatchCreateRequest& request = watcher.request;
        client::Watch watch{.key = request.key,
                            .previous = request.prev_kv,
                            .range = !request.range_end.empty(),
                            .with_version = true};
        if (watch.range) watch.end = native_range(request.key, request.range_end).end;
        if (from > 0) watch.from = native_number(from);
        if (watcher.partial_revision > 0) watch.from_part = watcher.parts;
        watcher.subscribed_from = from;
        watcher.begun = false;
        ++subscriptions_;
        if (watcher.filters(FilterType::no_put))
            watch.only = WatchOnly::deletes;
        else if (watcher.filters(FilterType::no_delete))
            watch.only = WatchOnly::sets;
        watcher.native_id =
            exchange_.watch(watch, std::bind_front(&WatchStream::on_message, this, id));
    }

    void refuse(std::string_view reason) {
        exchange_.trace_failure({Code::cancelled, std::string(reason)});
        exchange_.send(WatchResponse{.header = exchange_.header(),
                                     .watch_id = kNoWatch,
                                     .created = true,
                                     .canceled = true,
                                     .cancel_reason = {std::string(reason)}});
    }

    void confirm(std::int64_t id, StoreRevision revision) {
        exchange_.send(
            WatchResponse{.header = exchange_.header(revision), .watch_id = id, .created = true});
    }

    void cancel(std::int64_t id, std::string reason = {}, std::int64_t compact_revision = 0) {
        const auto found = watchers_.find(id);
        if (found == watchers_.end()) return;
        found->second.events.flush();
        exchange_.cancel_watch(found->second.native_id);
        remove(id);
        exchange_.send(WatchResponse{.header = exchange_.header(),
                                     .watch_id = id,
                                     .canceled = true,
                                     .compact_revision = compact_revision,
                                     .cancel_reason = {std::move(reason)}});
    }

    void remove(std::int64_t id) {
        reported_.erase(id);
        suspended_.erase(id);
        watchers_.erase(id);
    }

    // ---- messages of the gateway

    void on_message(std::int64_t id, const ValueView& message) {
        if (auto event = exchange_.translator().native().current_event(message))
            return on_event(id, *std::move(event), message);
        if (!succeeded(message)) {
            on_failure(id, message);
        } else if (message[Field::watching].is_true()) {
            // A client that asked for no revision resumes at the one in this header.
            const bool from_now = watchers_.at(id).request.start_revision == 0;
            watchers_.at(id).begun = true;
            accepted_ = true;
            if (creating_ != id) return;
            confirm(id,
                    from_now ? std::max(revision_in(message), StoreRevision(1)) : StoreRevision());
            creating_.reset();
        }
        serve_queue();
    }

    void on_event(std::int64_t id, DecodedEvent event, const ValueView& message) {
        const std::int64_t revision = event.revision();
        const bool more = message[Field::more].is_true();
        Watcher& watcher = watchers_.at(id);
        const Budget& budget = exchange_.translator().budget();
        if (watcher.partial_revision == 0 &&
            (exchange_.stalled() || budget.used(Pool::events) >= 2 * budget.share()))
            return suspend(id, revision);
        watcher.partial_revision = more ? revision : 0;
        watcher.parts = message[Field::part].number() + 1;
        if (revision < watcher.request.start_revision ||
            (watcher.filters(FilterType::no_put) && watcher.filters(FilterType::no_delete)))
            return;
        EventBatch& events = watcher.events;
        const bool was_due = events.has_complete_revision();
        events.add(std::move(event), !more);
        watcher.idle = false;
        if (events.bytes() >= kBatchBytes) events.flush();
        if (events.bytes() > budget.share())
            return cancel(id, "raftbus: the events of one revision have more than " +
                                  std::to_string(budget.share()) +
                                  " bytes: read the keys, and watch from the next revision");
        if (events.bytes() >= kBatchBytes && budget.used(Pool::events) >= 3 * budget.share())
            return interrupt(
                own_error(Code::unavailable, "the node is short of memory for events"));
        if (was_due || !events.has_complete_revision()) return;
        if (due_.empty()) exchange_.run_after({}, [this] { flush(); });
        due_.push_back(id);
    }

    // The node keeps the events from that revision on, so the port need not hold them.
    void suspend(std::int64_t id, std::int64_t revision) {
        Watcher& watcher = watchers_.at(id);
        watcher.events.flush();
        watcher.begun = false;
        ++subscriptions_;
        exchange_.cancel_watch(watcher.native_id);
        if (suspended_.empty()) exchange_.run_after(kMemoryRetry, [this] { resume_suspended(); });
        suspended_[id] = revision;
    }

    void resume_suspended() {
        if (exchange_.stalled()) return;
        for (const auto& [id, revision] : std::exchange(suspended_, {})) subscribe(id, revision);
    }

    void on_failure(std::int64_t id, const ValueView& failure) {
        // A watch from a future revision begins now, and its early events are dropped.
        if (creating_ == id && failed_with(failure, ErrorCode::bad_revision))
            return subscribe(id, signed_in(failure[Field::revision]) + 1);
        // The loss of those early events is therefore no reason to end the watch.
        if (Watcher& watcher = watchers_.at(id); failed_with(failure, ErrorCode::compacted)) {
            const std::int64_t first = signed_in(failure[Field::first]);
            if (watcher.subscribed_from < first && first <= watcher.request.start_revision) {
                watcher.partial_revision = 0;
                return subscribe(id, first);
            }
        }
        // Some clients do not resume a stream, so a slow reader's watch continues here.
        if (failed_because(failure, Incident::Reason::fell_behind) || lost_its_key(failure)) {
            const std::int64_t partial = watchers_.at(id).partial_revision;
            return subscribe(id, partial > 0 ? partial : signed_in(failure[Field::revision]) + 1);
        }
        const bool creating = creating_ == id;
        if (creating) creating_.reset();
        if (failed_with(failure, ErrorCode::compacted)) {
            if (creating) confirm(id, {});
            return cancel(id, {}, signed_in(failure[Field::first]));
        }
        if (creating && accepted_ && failed_because(failure, Incident::Reason::token_invalid))
            return demand_new_login();
        const RpcStatus status = status_of(failure);
        const std::string_view message = failure[Field::message].text();
        const bool at_limit = failed_because(failure, Incident::Reason::watch_limit);
        if (status.code == Code::unavailable && !at_limit)
            return interrupt(is_throttled(failure) ? own_error(Code::unavailable, message)
                                                   : status);
        const std::string reason = at_limit ? "raftbus: " + std::string(message)
                                   : failed_with(failure, ErrorCode::unauthorized)
                                       ? as_go_error(status)
                                       : status.message;
        if (!creating) return cancel(id, reason);
        remove(id);
        refuse(reason);
    }

    // A client resumes all watches of a stream that ends as unavailable.
    void interrupt(const RpcStatus& status) {
        flush();
        exchange_.finish(status);
    }

    void flush() {
        for (const std::int64_t id : std::exchange(due_, {}))
            if (const auto found = watchers_.find(id); found != watchers_.end())
                found->second.events.flush();
    }

    // ---- progress

    // The reports differ only in the watch's id, so protobuf encodes their header once.
    void send_progress(const std::vector<std::int64_t>& ids, StoreRevision revision) {
        constexpr std::uint32_t kWatchIdField = 2;
        if (!revision) return;
        WatchResponse report{.header = exchange_.header(revision)};
        const std::string header = protobuf::encode(report);
        for (const std::int64_t id : ids) {
            if (exchange_.call().format == Format::json) {
                report.watch_id = id;
                exchange_.send(report);
                continue;
            }
            std::string message;
            message.reserve(header.size() + 1 + protozero::max_varint_length);
            message += header;
            protobuf::append_field(message, kWatchIdField, id);
            exchange_.send_bytes(std::move(message));
        }
    }

    void report_later() {
        exchange_.run_after(exchange_.translator().options().progress_interval,
                            [this] { report_idle_watches(); });
    }

    // One question serves all watches with progress_notify. The answer is in line with the
    // gateway's other messages, so it covers each watch that has begun by then.
    void report_idle_watches() {
        reporting_ = !reported_.empty();
        if (!reporting_) return;
        if (exchange_.stalled()) return report_later();
        exchange_.ask_progress([this](const ValueView& reply) {
            if (reply[Field::revision].empty())
                return exchange_.run_after(kReportRetry, [this] { report_idle_watches(); });
            flush();
            const StoreRevision reached = revision_in(reply);
            std::vector<std::int64_t> idle;
            for (const auto& [id, watcher] : reported_)
                if (std::exchange(watcher->idle, true) && watcher->begun &&
                    watcher->has_reached(reached))
                    idle.push_back(id);
            send_progress(idle, reached);
            report_later();
        });
    }

    // Requests that arrive while one is under way share the next answer.
    void request_progress() {
        progress_wanted_ = true;
        if (!asking_progress_) ask_progress();
    }

    void ask_progress() {
        asking_progress_ = std::exchange(progress_wanted_, false) && !watchers_.empty();
        if (!asking_progress_) return;
        const bool all_begun =
            std::ranges::all_of(watchers_, [](const auto& entry) { return entry.second.begun; });
        exchange_.ask_progress([this, subscriptions = subscriptions_,
                                all_begun](const ValueView& reply) {
            // The answer says nothing about a watch that began after the question.
            if (reply[Field::revision].empty() || subscriptions != subscriptions_ || !all_begun) {
                progress_wanted_ = true;
                return exchange_.run_after(kProgressRetry, [this] { ask_progress(); });
            }
            flush();
            if (std::ranges::all_of(watchers_, [&](const auto& entry) {
                    return entry.second.has_reached(revision_in(reply));
                }))
                send_progress({kNoWatch}, revision_in(reply));
            ask_progress();
        });
    }

    Exchange& exchange_;
    bool accepted_ = false;           // The gateway has accepted the credential for a watch.
    std::deque<WatchRequest> queue_;  // These requests wait for the watch that is being created.
    Charge queued_bytes_;
    std::optional<std::int64_t> creating_;
    std::map<std::int64_t, Watcher> watchers_;
    absl::btree_map<std::int64_t, Watcher*> reported_;  // The watchers with progress_notify.
    // These watches have no native watch. Each continues at its revision.
    std::map<std::int64_t, std::int64_t> suspended_;
    std::int64_t next_id_ = 0;
    std::uint64_t subscriptions_ = 0;  // The number of native watches that were ever requested.
    std::vector<std::int64_t> due_;    // These watches have events to send at the end of the turn.
    bool progress_wanted_ = false, asking_progress_ = false;
    bool reporting_ = false;  // A periodic report is scheduled or under way.
};

}  // namespace

void begin_watch_stream(Exchange& exchange) {
    exchange.on_request =
        [&exchange, stream = std::make_shared<WatchStream>(exchange)](std::string_view request) {
            stream->on_request(exchange.decode<WatchRequest>(request));
        };
}

}  // namespace raftbus::etcd
