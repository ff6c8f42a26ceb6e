// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/machine_restore.hpp"

#include <fmt/format.h>

#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/progress.hpp"
#include "cli/maintenance/restore_plan.hpp"
#include "clients/cpp/blocking/cluster_facts.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "messages/protocol/field.hpp"
#include "storage/machine/machine_journal.hpp"
#include "storage/machine/machine_records.hpp"
#include "storage/machine/machine_versions.hpp"

namespace raftbus::cli::moving {
namespace {

struct StoredMachine {
    MachineHead head;
    std::uint64_t image_bytes = 0, journal_bytes = 0;
};

void each_machine_record(const StateCopy& copy,
                         const std::function<void(MachineRecord, std::string_view)>& use) {
    const auto visit = [&](std::string_view name, std::string_view content) {
        throw_if_interrupted();
        use(machine_record_kind(name), content);
    };
    or_refuse(copy.stored().each_note(kMachineSpace, visit), "use another backup");
}

StoredMachine stored_machine(const StateCopy& copy) {
    StoredMachine stored;
    each_machine_record(copy, [&](MachineRecord kind, std::string_view content) {
        if (kind == MachineRecord::image) stored.image_bytes += content.size();
        if (kind == MachineRecord::journal) stored.journal_bytes += content.size();
        if (kind == MachineRecord::head && !stored.head.read(content))
            throw Failure(Exit::refused, "the backup's machine is damaged", "use another backup");
    });
    return stored;
}

void send_piece(blocking::Client& client, const client::LoadMachine& request) {
    const Value reply = client.ask(request, blocking::Effect::writes_once);
    if (reply[Field::rejected].is_true())
        throw Failure(Exit::refused,
                      "the nodes cannot load the backup's machine: " +
                          with_control_escapes(reply[Field::value].text()),
                      "the cluster's machine is unchanged; remove the cause, and restore "
                      "again. If the other replies or the other state are right, add "
                      "--accept-new-replies");
}

}  // namespace

std::uint64_t machine_version_in(const StateCopy& copy) {
    return stored_machine(copy).head.versions.in_force();
}

void check_machine(Session& session, const StateCopy& copy) {
    const std::string_view name = machine_of_cluster(copy.head().cluster_name);
    const Value status = session.client->ask(client::Status{});
    if (name != status[Field::machine].text())
        refuse_restore(
            fmt::format("the backup has {}, but the cluster has {}",
                        with_control_escapes(machine_text(name)),
                        with_control_escapes(machine_text(status[Field::machine].text()))),
            "restore it into a cluster that runs the same program");
    if (name.empty()) return;
    if (copy.revision() != copy.head().revision || session.options.given("archive"))
        refuse_restore(
            fmt::format("the backup has its machine only as of revision {}, because "
                        "neither a history nor an archive records a machine",
                        copy.head().revision),
            fmt::format("restore with --at {}, and without --archive, which loses all later writes",
                        copy.head().revision));
    const StoredMachine stored = stored_machine(copy);
    const std::uint64_t version = stored.head.versions.in_force();
    if (version > status[Field::machine_version].number())
        refuse_restore(fmt::format("the backup has version {} of the machine, but the cluster uses "
                                   "version {}",
                                   version, status[Field::machine_version].number()),
                       "start all nodes with the newer program");
    if (status[Field::machine_commands].number() > 0 && !session.options.on("force"))
        refuse_restore("the cluster's machine has already executed commands",
                       "restore into a new cluster, or replace the machine's state with --force");
}

bool restore_machine(Session& session, const StateCopy& copy) {
    constexpr std::uint64_t kPieceBytes = 512 << 10;
    // The reply to the last piece follows load(), which may be slow.
    constexpr std::chrono::microseconds kLoadPatience = std::chrono::minutes(10);
    const StoredMachine stored = stored_machine(copy);
    if (stored.head.commands == 0) return false;
    blocking::Client& given = *session.client;
    const std::uint64_t piece_bytes =
        std::min(blocking::ClusterFacts::lowest(given, "value-bytes-max").value_or(kPieceBytes),
                 kPieceBytes);
    blocking::Client client(given.endpoints(), std::max(given.timeout(), kLoadPatience),
                            given.key());
    Progress progress(session.output);
    std::uint64_t offset = 0;
    JournalReader journal;
    each_machine_record(copy, [&](MachineRecord kind, std::string_view content) {
        if (kind != MachineRecord::image && kind != MachineRecord::journal) return;
        std::string unchecked;  // The nodes check only the records that have a checksum.
        if (kind == MachineRecord::journal && session.options.on("accept-new-replies")) {
            journal.read(content, [&](JournalRecord record) {
                record.checksum = 0;
                record.append_to(unchecked);
            });
            content = unchecked;
        }
        while (!content.empty()) {
            const std::string_view bytes = content.substr(0, piece_bytes);
            send_piece(client, {.value = bytes, .offset = offset});
            content.remove_prefix(bytes.size());
            offset += bytes.size();
            progress.bytes("restoring", offset, stored.image_bytes + stored.journal_bytes);
        }
    });
    std::optional<ImageInfo> info = stored.head.image;
    if (info && session.options.on("accept-new-replies")) info->hash = 0;
    const std::string encoded = info ? info->encode() : "";
    const auto time_offset = static_cast<std::uint64_t>(stored.head.time_offset.count());
    send_piece(client, {.value = {},
                        .offset = offset,
                        .image_bytes = stored.image_bytes,
                        .time_us = copy.head().time_us + time_offset,
                        .image_info = encoded});
    return true;
}

}  // namespace raftbus::cli::moving
