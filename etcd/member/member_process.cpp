// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/member_process.hpp"

#include <fmt/format.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/net/sockets.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "bus/peers/endpoint.hpp"
#include "etcd/member/automatic_certificate.hpp"
#include "etcd/member/bus_advice.hpp"
#include "etcd/member/damaged_member.hpp"
#include "etcd/member/first_start.hpp"
#include "etcd/member/live_quorum.hpp"
#include "etcd/member/obstacles.hpp"
#include "etcd/member/recovery_mark.hpp"
#include "etcd/member/rehearsal_of_listeners.hpp"
#include "etcd/member/rehearsal_of_tls.hpp"
#include "etcd/member/switch_from_etcd.hpp"
#include "etcd/member/tls_tunnels.hpp"
#include "etcd/member/url_dialer.hpp"
#include "messages/peers/converted_cluster.hpp"
#include "messages/peers/member_advice.hpp"
#include "node/join.hpp"
#include "storage/log/recovery.hpp"
#include "storage/startup.hpp"

namespace raftbus::etcd::member {
namespace {

// An empty store beside that node's data would look as if every key had been deleted. From here
// on, the files and directories that the process creates are private, as etcd's are.
const std::string& checked_directory(const std::string& directory) {
    ::umask(::umask(0) | S_IRWXG | S_IRWXO);
    std::error_code unknown;  // Opening the directory reports it.
    if (!std::filesystem::exists(directory + "/identity", unknown)) return directory;
    throw Failure(
        Exit::refused, directory + " is the data directory of a node, not of raftbus etcd",
        "start it with raftbus node --etcd, or pass its parent if raftbus etcd created it");
}

std::string stored_origin(const std::string& data) {
    constexpr std::size_t kOriginBytesMax = 1 << 20;
    std::ifstream file(data + "/" + takeover::kEtcdChoiceFile, std::ios::binary);
    return file ? read_all(file, kOriginBytesMax) : std::string();
}

// Such a member would continue alone with no key at all.
void refuse_recovery_without_data(Disk& disk, const Identity& identity) {
    if (!identity.cluster.starts_with(kConvertedClusterPrefix)) return;
    const Result<Recovery> log = judge_log(disk, {.identity = identity_hash(identity)});
    if (log && !report_of(*log).last.index)
        throw Failure(Exit::refused,
                      "this member has not received the cluster's data yet, which "
                      "--force-new-cluster needs",
                      "use another member; if all others are lost, undo the switch on this one, "
                      "which loses the writes since its etcd stopped (docs/etcd/switch.md)");
}

// The client URLs open only after the switch, when etcd can no longer be started.
void refuse_unusable_client_urls(const EtcdMemberSettings& member) {
    std::ostringstream unused;
    Findings findings(unused);
    rehearse_client_tls(member, findings);
    rehearse_listeners(member, false, findings);
    findings.throw_first_objection();
}

std::string bind_text(const etcd::Url& url) {
    if (url.is_unix()) return ipc_endpoint(url.path);
    return url.address.port == 0 ? fmt::format("tcp://{}:*", url.address.host) : url.address.text();
}

// Returns the endpoints of the peer URLs without TLS, on which ZeroMQ listens itself.
std::vector<std::string> plain_binds(const EtcdMemberSettings& member) {
    std::vector<std::string> binds;
    for (const etcd::Url& url : member.peer_listeners)
        if (!url.tls) binds.push_back(bind_text(url));
    return binds;
}

// Returns the security mode of a member whose peer URLs all have TLS.
std::string_view tls_security_of(const EtcdMemberSettings& member) {
    const bool is_local = std::ranges::all_of(
        member.peer_listeners, [](const etcd::Url& url) { return is_loopback(bind_text(url)); });
    return member.peer_tls.value().server.verifies() || is_local ? "tls" : "unverified-peers";
}

}  // namespace

std::vector<node::ListenAddress> peer_addresses(const EtcdMemberSettings& member) {
    std::vector<node::ListenAddress> all;
    for (const Url& url : member.peer_listeners)
        if (!url.is_unix()) all.push_back({url.address.text(), kPeerUrlsRole});
    return all;
}

EtcdMemberProcess::EtcdMemberProcess(const EtcdMemberSettings& member, node::NodeSettings& settings,
                                     spdlog::logger& log)
    : member_(member), log_(log), sockets_(checked_directory(member_.directory)) {
    for (const std::string& note : member_.notes) log.info("{}", note);
    for (const std::string& warning : member_.warnings) log.warn("{}", warning);
    for (const AutomaticCertificate& wanted : member_.automatic_certificates)
        provide_certificate(wanted, log);
    open_peer_listeners();
    settings.id = prepare_directory(settings);
    origin_ = stored_origin(settings.data);
    settings.client = "ipc://" + sockets_.path_of(settings.id, SocketDirectory::kClient);
    settings.trace = "ipc://" + sockets_.path_of(settings.id, SocketDirectory::kTrace);
    settings.client_bind = settings.client;
    settings.trace_bind = settings.trace;
    sockets_.link_to(settings.id);
}

// ZeroMQ leaves the files of its Unix sockets behind.
EtcdMemberProcess::~EtcdMemberProcess() {
    for (const etcd::Url& url : member_.peer_listeners)
        if (url.is_unix() && !url.tls) std::ignore = net::remove_stale_socket(url.path);
}

// ZeroMQ binds the plain URLs later, and would take a Unix socket away from another process.
void EtcdMemberProcess::open_peer_listeners() {
    for (const etcd::Url& url : member_.peer_listeners) {
        if (!url.is_unix() || url.tls) continue;
        if (const Status removed = net::remove_stale_socket(url.path); !removed)
            throw Failure(Exit::refused,
                          fmt::format("cannot listen for peers on {}: {}", url.text(),
                                      removed.error().message),
                          "choose another address with --listen-peer-urls");
    }
    if (member_.peer_tls) tunnels_ = std::make_unique<TlsTunnels>(member_, sockets_, log_);
    dialer_ = std::make_unique<UrlDialer>(member_, tunnels_.get());
}

PeerAccess EtcdMemberProcess::peer_access(const node::NodeSettings& settings) const {
    PeerAccess access{plain_binds(member_), *dialer_, settings.raft.election_timeout_min};
    if (access.binds.size() < member_.peer_listeners.size())
        access.binds.push_back("ipc://" + sockets_.path_of(TlsTunnels::kPeerSocket));
    return access;
}

// The guard files are durable before a recovery or the node writes to the log.
NodeId EtcdMemberProcess::prepare_directory(const node::NodeSettings& settings) const {
    const takeover::EtcdDirectory directory{member_.directory, member_.wal_directory,
                                            settings.data};
    switch (takeover::content_of_directory(directory)) {
        case takeover::DirectoryContent::etcd_data:
            if (const std::optional<Failure> obstacle = obstacle_to_switch(member_))
                throw Failure(*obstacle);
            refuse_unusable_client_urls(member_);
            switch_from_etcd(directory, settings, member_, peer_access(settings), log_);
            log_.warn("{}", takeover::warning_of_guard_file(directory));
            break;
        case takeover::DirectoryContent::node_data:
            ::chmod(settings.data.c_str(), S_IRWXU);  // An older release has left it readable.
            takeover::guard_database(directory);
            break;
        case takeover::DirectoryContent::only_guard_file:
            if (member_.initial.exists) break;
            throw Failure(Exit::refused,
                          fmt::format("raftbus has run on {}, but its data in {} is missing",
                                      directory.data, directory.node),
                          "put that directory back, or " + damaged_member_advice());
        case takeover::DirectoryContent::only_wal:
            if (member_.initial.exists) break;
            throw Failure(
                Exit::refused,
                fmt::format(
                    "{} has no data, but the WAL in {} shows that this member has run before",
                    directory.data, directory.wal),
                "put the data directory back, or " + damaged_member_advice());
        case takeover::DirectoryContent::nothing:
            break;
    }
    const NodeId node = prepare_identity(settings);
    takeover::guard_database(directory);
    try {
        takeover::guard_wal(directory);
    } catch (const DiskFailed& failed) {
        // An older release has only read that directory, and its members must keep starting.
        log_.warn(
            "cannot put a guard file into etcd's outdated WAL: {}; make --wal-dir writable, and "
            "restart this member",
            failed.what());
    }
    return node;
}

// A first start that has never reached a peer does not count, so that wrong flags can be corrected.
NodeId EtcdMemberProcess::prepare_identity(const node::NodeSettings& settings) const {
    std::unique_ptr<Disk> disk = or_refuse(open_posix_disk(settings.data, settings.disk));
    const std::optional<Identity> known = or_refuse(load_identity(*disk));
    const bool unused = known && never_took_part(*disk, *known);
    if (known && !unused) {
        if (member_.recover)
            recover(std::move(disk), *known, settings);
        else
            clear_recovery_mark(*disk);
        return known->node;
    }
    if (member_.recover || (settings.expect_existing && !known))
        throw Failure(
            Exit::refused,
            fmt::format("{} has no data, which {} needs", member_.directory,
                        member_.recover ? "--force-new-cluster" : "RAFTBUS_EXPECT_EXISTING"),
            "correct --data-dir; if the data is lost, remove that setting when you " +
                replace_member_advice());
    const std::uint64_t own_disk = known ? known->disk : 0;
    Identity identity = member_.initial.exists
                            ? joining_identity(member_, *dialer_, own_disk, log_)
                            : founding_identity(member_, peer_access(settings), own_disk, log_);
    if (unused) {
        // A leader may have bound the member to this directory already.
        identity.disk = known->disk;
        if (identity == *known) return identity.node;
        forget_first_start(*disk);
    }
    node::expect_saved(save_identity(*disk, identity), settings.data);
    return identity.node;
}

// The recovery opens the directory itself, so it needs the lock that `disk` holds.
void EtcdMemberProcess::recover(std::unique_ptr<Disk> disk, const Identity& identity,
                                const node::NodeSettings& settings) const {
    refuse_recovery_without_data(*disk, identity);
    const Inspection own = inspect(*disk, settings.data, [](auto, auto, auto) {});
    refuse_repeated_recovery(*disk, own);
    refuse_recovery_beside_quorum(own, peer_access(settings), log_);
    disk.reset();
    member_.recover(settings.data);
    disk = or_refuse(open_posix_disk(settings.data, settings.disk));
    node::expect_saved(set_recovery_mark(*disk), settings.data);
}

void EtcdMemberProcess::configure(NodeConfig& config) const {
    config.link = member_.link;
    config.peer_binds = plain_binds(member_);
    config.peer_role = kPeerUrlsRole;
    config.insecure_bind = !std::ranges::all_of(config.peer_binds, is_loopback);
    config.dialer = dialer_.get();
    if (member_.peer_schemes().tls_only)
        config.dialer_security = tls_security_of(member_);
    else if (config.insecure_bind)
        config.dialer_security = "plain-peers";
    config.origin = origin_;  // A new member knows only peer URLs, so it asks the peer port.
    config.measures_round_trips = true;
    if (tunnels_) config.pool = tunnels_->pool();
}

node::NodeHooks EtcdMemberProcess::hooks(const std::string& data) const {
    const auto log_removal = [this] {
        log_.warn("this member was removed from the cluster, and stops; to run it again, {}",
                  add_member_advice());
    };
    return {.on_removed = log_removal,
            .on_data_refused = [data] { refuse_damaged_member(data); },
            .files_max = std::bind_front(&EtcdMemberProcess::files_max, this),
            .configure_bus = std::bind_front(&EtcdMemberProcess::configure, this),
            .peer_tls = tunnels_ ? &tunnels_->tls() : nullptr};
}

std::uint64_t EtcdMemberProcess::files_max(std::size_t members) const {
    constexpr std::uint64_t kEntrancesOfMember = 4;
    return tunnels_ ? TlsTunnels::files_max() + kEntrancesOfMember * members : 0;
}

}  // namespace raftbus::etcd::member
