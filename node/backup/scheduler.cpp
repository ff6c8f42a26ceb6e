// SPDX-License-Identifier: MPL-2.0
#include "node/backup/scheduler.hpp"

#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/os/clock.hpp"
#include "base/os/thread.hpp"
#include "base/program/failure.hpp"
#include "base/program/progress.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"
#include "node/backup/backup_directory.hpp"

namespace raftbus::node {
namespace {

using namespace std::chrono_literals;

// The scheduler reads the wall clock and the directory again after this time.
constexpr Duration kScheduleCheckEvery = 1min;
constexpr Duration kBackupRetryMax = 10min;
constexpr Duration kCatchUpRetry = 1s;

struct BackupAbandoned {};

std::int64_t unix_seconds() {
    return wall_now().value / 1'000'000;
}

// After this read, the node has applied every acknowledged write.
NativeRequest linearizable_read() {
    return client::Scan{.keys = client::Range{"", ""}};
}

}  // namespace

BackupScheduler::BackupScheduler(BackupSettings settings, spdlog::logger& log)
    : settings_(std::move(settings)),
      log_(log),
      retention_(settings_.keep, settings_.interval, [this] { pause(0s); }, log) {
    meters_.started_seconds = unix_seconds();
}

std::jthread BackupScheduler::start() {
    return std::jthread([this](const std::stop_token& stop) {
        constexpr int kLowPriority = 10;
        enter_thread("raftbus-backup");
        ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), kLowPriority);
        stop_ = stop;
        const std::stop_callback wake(stop, [this] { gateway_.wake_receiver(); });
        run();
    });
}

void BackupScheduler::back_up_soon() {
    ++requests_;
    gateway_.wake_receiver();
}

void BackupScheduler::run() try {
    for (Duration retry = 5s;;) {
        std::string fault;
        try {
            const Duration left = back_up_if_due();
            pause(std::min(left, kScheduleCheckEvery), /*until_request=*/true);
            retry = 5s;
            continue;
        } catch (const Failure& failure) {
            fault = failure.text("; ");
        } catch (const std::filesystem::filesystem_error& error) {
            fault = fmt::format(
                "cannot use {}: {}; --backup-dir must be a directory that this user may write",
                error.path1().empty() ? settings_.directory : error.path1().string(),
                error.code().message());
        } catch (const std::exception& error) {
            fault = error.what();
        }
        ++meters_.failures;
        retry = std::min({2 * retry, kBackupRetryMax, settings_.interval});
        log_.error("the scheduled backup failed: {}. The next attempt is in {} s", fault,
                   retry / 1s);
        pause(retry);
    }
} catch (const BackupAbandoned&) {
    log_.debug("the backup scheduler has stopped");
}

BackupDirectory BackupScheduler::directory_for(const Value& status) const {
    return {settings_.directory, status[Field::cluster].text(),
            NodeId(static_cast<std::uint32_t>(status[Field::node].number()))};
}

// Returns the time until the next regular backup is due. An extra backup does not postpone it.
Duration BackupScheduler::note_newest(const std::vector<BackupDirectory::File>& files) {
    meters_.bytes = files.back().bytes;
    meters_.made_seconds = files.back().made_seconds;
    return std::chrono::seconds(retention_.regular(files).back().made_seconds) +
           settings_.interval - Duration(wall_now().value);
}

Duration BackupScheduler::time_until_due() {
    const Value status = ask(client::Status{});
    const auto files = directory_for(status).list(unix_seconds());
    if (files.empty()) return 0s;
    const Result<std::uint64_t> revision = retention_.revision_of(files.back());
    if (!revision) {
        log_.warn("the newest backup does not count, and a new one is due: {}",
                  revision.error().message);
        return 0s;
    }
    const Duration left = note_newest(files);
    // A restore raises the revisions, so a node also notices a restore that it was not told of.
    const bool restored = status[Field::applied].number() >= *revision + kIncarnationGap;
    return restored || requests_ != requests_served_ ? 0s : left;
}

// Returns the time until the next attempt, or 0 once the node has caught up. No backup is due, so a
// cluster without a quorum does not count as a failure.
Duration BackupScheduler::catch_up() try {
    ask(linearizable_read());
    has_caught_up_ = true;
    return 0s;
} catch (const Failure&) {
    return kCatchUpRetry;
}

// Returns the time until the schedule must be checked again.
Duration BackupScheduler::back_up_if_due() {
    if (const Duration left = time_until_due(); left > 0s)
        return has_caught_up_ ? left : std::min(left, catch_up());
    const std::uint64_t requests = requests_;
    ask_patiently(linearizable_read());
    has_caught_up_ = true;
    const Value status = ask(client::Status{});
    // A new cluster receives its id, which is part of the files' names, just after its election.
    if (status[Field::cluster] == status[Field::cluster_name] &&
        status[Field::uptime_ms].number() < 10'000)
        return 200ms;
    const BackupDirectory directory = directory_for(status);
    Value piece = ask_patiently(client::Backup{}, backup_begin_timeout(status));
    const BackupHead head = head_of(piece, status, false);
    if (const std::uint64_t missing = directory.missing_space(head.size); missing > 0)
        retention_.make_room(directory.list(unix_seconds()), missing);
    const std::uint64_t backup = piece[Field::backup].number();
    std::uint64_t offset = 0;
    const auto next_piece = [&] {
        if (offset > 0) piece = ask_patiently(client::Backup{.backup = backup, .offset = offset});
        std::string bytes(checked_bytes(piece, offset, head.size));
        offset += bytes.size();
        return bytes;
    };
    const BackupDirectory::File file = directory.add(head, next_piece, [this] { pause(0s); });
    retention_.note_intact(file, head.revision);
    requests_served_ = requests;
    const auto files = directory.list(std::max(unix_seconds(), file.made_seconds));
    const Duration left = files.empty() ? Duration() : note_newest(files);
    log_.info("wrote and verified the backup {} of revision {} ({})", file.path.string(),
              head.revision, bytes_text(file.bytes));
    retention_.prune(files);
    return left;
}

// Throws Failure for a refusal. The gateway answers every request by its deadline.
Value BackupScheduler::ask(NativeRequest request, Duration timeout) {
    request.add({{Field::id, ++last_id_}, {Field::timeout_ms, std::uint64_t(timeout / 1ms)}});
    gateway_.send({}, std::move(request).take());
    gateway_.flush();
    for (;;) {
        for (const LocalClients::Reply& taken : gateway_.take_replies()) {
            Value reply = unpack(taken.body.view()).value();
            if (reply[Field::ok].is_true()) return reply;
            const bool passes =
                client::retry_after(client::error_in(reply)) == client::RetryWhen::soon;
            throw Failure(passes ? Exit::not_executed : Exit::refused,
                          std::string(reply[Field::message].text()));
        }
        if (stop_.stop_requested()) throw BackupAbandoned();
        pollfd replies{gateway_.reply_descriptor(), POLLIN};
        ::poll(&replies, 1, -1);
    }
}

// Repeats the request while the node has no leader or is busy, for example with another backup.
Value BackupScheduler::ask_patiently(const NativeRequest& request, Duration timeout) {
    for (const Moment end = steady_now() + timeout;; pause(500ms)) {
        try {
            return ask(request, timeout);
        } catch (const Failure& failure) {
            if (!failure.transient() || steady_now() >= end) throw;
        }
    }
}

// Throws BackupAbandoned once the thread is to stop.
void BackupScheduler::pause(Duration longest, bool until_request) {
    pollfd woken{gateway_.reply_descriptor(), POLLIN};
    gateway_.take_replies();  // This resets the descriptor; no request is in flight.
    if (until_request && requests_ != requests_served_)
        longest = std::min<Duration>(longest, 200ms);
    if (longest > 0s && !stop_.stop_requested())
        ::poll(&woken, 1, static_cast<int>(milliseconds_of(longest + 999us)));
    if (stop_.stop_requested()) throw BackupAbandoned();
}

}  // namespace raftbus::node
