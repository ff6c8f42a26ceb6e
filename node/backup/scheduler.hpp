// SPDX-License-Identifier: MPL-2.0
// scheduler: the thread that backs up this node at regular intervals (docs/operations/backup.md).
//
// It is a client of the node's gateway, so the actors treat it like `raftbus backup`. A failed
// backup is logged, counted and retried; it never stops the node.
#pragma once

#include <spdlog/logger.h>

#include <atomic>
#include <filesystem>
#include <thread>

#include "base/value.hpp"
#include "bus/client_port/local_clients.hpp"
#include "messages/protocol/request_encoding.hpp"
#include "node/backup/retention.hpp"
#include "node/config/options.hpp"

namespace raftbus::node {

class BackupScheduler {
public:
    // The number of files that a backup and its verification may open.
    static constexpr std::uint64_t kFilesMax = 288;

    // Any thread may read these figures.
    struct Meters {
        // The Unix time of the newest verified backup; 0 if there is no such backup.
        std::atomic<std::int64_t> made_seconds{0};
        std::atomic<std::uint64_t> bytes{0}, failures{0};
        std::int64_t started_seconds = 0;
    };

    // The scheduler must outlive the node, and `log` the scheduler.
    BackupScheduler(BackupSettings settings, spdlog::logger& log);

    LocalClients& clients() { return gateway_; }
    const Meters& meters() const { return meters_; }
    // Works until the result is destroyed, which abandons a backup in progress.
    [[nodiscard]] std::jthread start();
    // Makes the next backup due at once. Any thread may call this method, which does not wait.
    void back_up_soon();

private:
    void run();
    Duration back_up_if_due();
    Duration catch_up();
    Duration time_until_due();
    Duration note_newest(const std::vector<BackupDirectory::File>& files);
    BackupDirectory directory_for(const Value& status) const;
    static constexpr Duration kRequestTimeout = std::chrono::seconds(60);
    Value ask(NativeRequest request, Duration timeout = kRequestTimeout);
    Value ask_patiently(const NativeRequest& request, Duration timeout = kRequestTimeout);
    void pause(Duration longest, bool until_request = false);

    const BackupSettings settings_;
    spdlog::logger& log_;
    LocalClients gateway_;
    Meters meters_;
    std::stop_token stop_;
    std::uint64_t last_id_ = 0;
    // Until its first linearizable read, the node may not have applied a restore that it missed.
    bool has_caught_up_ = false;
    BackupRetention retention_;
    // The calls of back_up_soon() so far, and those that had come before the newest backup began.
    std::atomic<std::uint64_t> requests_{0};
    std::uint64_t requests_served_ = 0;
};

}  // namespace raftbus::node
