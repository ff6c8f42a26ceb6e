// SPDX-License-Identifier: MPL-2.0
#include "node/startup/node_data.hpp"

#include <algorithm>
#include <filesystem>

#include "clients/cpp/blocking/key_files.hpp"
#include "node/config/memory_budget.hpp"
#include "node/inspector.hpp"
#include "node/startup/address_change.hpp"
#include "node/startup/file_budget.hpp"
#include "node/startup/invitation.hpp"
#include "node/startup/own_identity.hpp"
#include "node/startup/trails.hpp"
#include "node/test_hooks.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/inspection.hpp"
#include "storage/kv/rocksdb/archive.hpp"
#include "storage/log/log_mark.hpp"
#include "storage/startup.hpp"

namespace raftbus::node {
namespace {

// Opening the log would create a first segment, beside which the missing ones cannot be put back.
void refuse_lost_log(Disk& disk, const Identity& identity, const std::string& path,
                     spdlog::logger& log) {
    if (const Status exists = check_log_exists(disk, identity); !exists)
        throw Failure(Exit::refused, path + ": " + exists.error().message);
    const auto is_segment = [](const std::string& name) { return name.starts_with("seg-"); };
    if (std::ranges::any_of(disk.list(), is_segment)) return;
    const Inspection found = inspect(disk, path, [](auto, auto, auto) {});
    if (!found.log || !found.state) return;
    const Result<bool> together = judge_together(*found.log, found.state->applied, found.installed);
    if (!together) throw Failure(Exit::refused, path + ": " + together.error().message);
    if (found.state->applied.index) return;
    // Without a mark, the files cannot distinguish these two causes.
    log.warn(
        "{} has an empty state and no log files, so the node starts empty: either it has never "
        "taken part in a cluster, or it has lost the log that an earlier release wrote",
        path);
}

// A cluster never goes back to an older version, so neither may its data.
std::unique_ptr<Log> open_known_log(const NodeData& data, const LogOptions& options,
                                    const std::string& path) {
    auto log = open_log(*data.disk, data.identity, options);
    // After a compaction, only the state may show why the log cannot be read.
    if (const auto newer = log ? std::nullopt : KvArchive::newer_format(path + "/state"))
        throw Failure(Exit::refused, path + ": " + *newer);
    std::unique_ptr<Log> opened = or_refuse(std::move(log));
    for (const StoredConfiguration& stored : opened->recovered().configurations)
        or_refuse(check_cluster_version(path, stored.body.view(), data.versions));
    return opened;
}

std::optional<KeyOptions> keys_for(const NodeSettings& settings) {
    if (settings.keys.empty()) return std::nullopt;
    const auth::NodeKeyFile file = keys_of_node(settings.keys, settings.id);
    return KeyOptions{settings.keys, file, auth::provisional_keyring(file.founding),
                      settings.peer_encryption};
}

// The keyring may still be only in the log, so a node also marks each start with keys.
void require_keys_once_secured(NodeData& data, const std::string& path) {
    constexpr const char* kKeysMark = "has-keys";
    const bool marked = std::ranges::contains(data.disk->list(), kKeysMark);
    if (data.keys) {
        if (!marked) data.disk->replace(kKeysMark, {});  // On a full disk, the next start retries.
    } else if (data.state->keyring().has_keys() || (marked && data.log->last().index)) {
        throw Failure(Exit::refused,
                      path +
                          " belongs to a cluster with authentication, and without --keys the "
                          "node would serve its data to anybody",
                      "start the node with --keys and its key file");
    }
}

// The state knows what has changed since the key file was written.
void update_keys(KeyOptions& keys, const auth::Keyring& keyring) {
    auth::Founding& founding = keys.file.founding;
    if (keyring.has_keys()) keys.keyring = keyring;
    if (keyring.nodes().serial >= founding.nodes.serial) founding.nodes = keyring.nodes();
}

void open_state(NodeData& data, const NodeSettings& settings, std::shared_ptr<ValueFiles> values,
                const NodeHooks& hooks, spdlog::logger& log) {
    KvRocksdbOptions state_options;
    state_options.versions = data.versions;
    state_options.values = data.recorder->witnessed(std::move(values));
    state_options.open_files_max = static_cast<int>(tables_open_max(open_files_limit()));
    state_options.layers = settings.state;
    if (settings.state.machine) {
        const HostedMachine::Options options{settings.data, data.log->recovered().last.index,
                                             settings.accept_new_replies};
        data.machine =
            std::make_unique<HostedMachine>(*settings.state.machine, data.identity, options, log);
        state_options.layers.machine = &data.machine->type();
    }
    state_options.memory_bytes = MemoryBudget(settings.memory).state_bytes();
    state_options.make_room = [disk = data.disk.get()](bool start) {
        return disk->release_reserve(start);
    };
    state_options.hold_reserve = [disk = data.disk.get()] { return disk->hold_reserve(); };
    state_options.failed = [&hooks, &log](const std::string& what) {
        fail_fatally(what + ". Check the disk before you restart the node", hooks, log);
    };
    state_options.wrap_base = [&](auto base) { return data.recorder->witnessed(base); };
    data.recorder->open_state([&] {
        OpenedState opened = or_refuse(open_rocksdb_state(settings.data + "/state", state_options));
        data.meters = opened.meters;
        data.state = std::move(opened.state);
    });
}

// An empty store in place of etcd's would look to its clients as if every key had been deleted.
void refuse_etcd_directory(const std::string& data) {
    std::error_code unknown;  // Opening the directory reports it.
    const auto has = [&](const char* name) {
        return std::filesystem::exists(data + name, unknown);
    };
    if (has("/identity") || (!has("/member/snap/db") && !has("/member/wal"))) return;
    throw Failure(Exit::refused, data + " is a data directory of etcd, which a node cannot read",
                  "start raftbus etcd on that directory, with etcd's flags "
                  "(docs/etcd/switch.md)");
}

}  // namespace

NodeData open_node_data(const NodeSettings& settings, Inspector& inspector, const NodeHooks& hooks,
                        spdlog::logger& log) try {
    refuse_etcd_directory(settings.data);
    accept_invitation(settings, log);
    NodeData data;
    data.keys = keys_for(settings);
    data.disk = or_refuse(open_posix_disk(settings.data, settings.disk));
    data.identity = establish_identity(*data.disk, settings, data.keys, log);
    LogOptions log_options = settings.log;
    log_options.align_bodies = settings.disk.direct_appends;
    log_options.values = std::make_shared<ValueFiles>(
        open_posix_value_disk(settings.data, data.disk.get(),
                              value_files_open_max(open_files_limit())),
        settings.log.segment_bytes, settings.state.values.threshold);
    data.versions = spoken_versions(log);
    refuse_lost_log(*data.disk, data.identity, settings.data, log);
    data.log = open_known_log(data, log_options, settings.data);
    save_log_mark(*data.disk, data.identity.disk);
    data.recorder =
        std::make_unique<recording::DataRecorder>(std::bind_front(&Inspector::tape, &inspector));
    open_state(data, settings, log_options.values, hooks, log);
    data.disk->hold_reserve();  // again, as far as there is room
    data.state = with_faults(std::move(data.state), log);
    if (const Status together = bring_together(*data.log, *data.state); !together)
        throw Failure(Exit::refused, settings.data + ": " + together.error().message);
    const LogIndex last = data.log->recovered().last.index;
    if (const Status whole = check_applied_mark(*data.disk, data.identity, last); !whole)
        throw Failure(Exit::refused, settings.data + ": " + whole.error().message);
    require_keys_once_secured(data, settings.data);
    data.address = own_address(data, settings, log);
    if (data.keys) update_keys(*data.keys, data.state->keyring());
    data.audit = open_trail(settings.audit, data, log);
    data.archive = open_trail(settings.archive, data, log);
    return data;
} catch (const Failure&) {
    if (hooks.on_data_refused) hooks.on_data_refused();
    throw;
}

}  // namespace raftbus::node
