// SPDX-License-Identifier: MPL-2.0
#include "node/drop_in/member_process.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>

#include "bus/peers/endpoint.hpp"
#include "etcd/api/url.hpp"
#include "node/drop_in/first_start.hpp"
#include "node/drop_in/tls_tunnels.hpp"
#include "node/join.hpp"
#include "node/takeover/takeover.hpp"
#include "storage/startup.hpp"
#include "toolkit/failure.hpp"

namespace raftbus::cli::drop_in {
namespace {

bool has_identity(const std::string& data) {
    std::error_code unknown;  // Opening the directory reports it.
    return std::filesystem::exists(data + "/identity", unknown);
}

// An empty store beside that node's data would look as if every key had been deleted.
const std::string& checked_directory(const std::string& directory) {
    if (!has_identity(directory)) return directory;
    throw Failure(
        Exit::refused, directory + " is the data directory of a node, not of raftbus etcd",
        "start it with raftbus node --etcd, or pass its parent if raftbus etcd created it");
}

std::string bind_text(const Endpoint& address) {
    return address.port == 0 ? fmt::format("tcp://{}:*", address.host) : address.text();
}

}  // namespace

EtcdMemberProcess::EtcdMemberProcess(NodeSettings& settings, spdlog::logger& log)
    : member_(settings.ports.etcd.member),
      log_(log),
      sockets_(checked_directory(member_->directory)) {
    for (const std::string& note : member_->notes) log.info("{}", note);
    for (const std::string& warning : member_->warnings) log.warn("{}", warning);
    if (member_->peer_tls) tunnels_ = std::make_unique<TlsTunnels>(*member_, sockets_, log);
    convert_etcd_data(settings);
    settings.id = prepare_identity(settings);
    settings.client = "ipc://" + sockets_.path_of(settings.id, SocketDirectory::kClient);
    settings.trace = "ipc://" + sockets_.path_of(settings.id, SocketDirectory::kTrace);
    settings.client_bind = settings.client;
    settings.trace_bind = settings.trace;
    sockets_.link_to(settings.id);
}

EtcdMemberProcess::~EtcdMemberProcess() = default;

// etcd ignores the --initial-… flags once it has data, so the members come from that data.
void EtcdMemberProcess::convert_etcd_data(NodeSettings settings) const {
    const EtcdDirectory source{member_->directory, member_->wal_directory};
    if (!needs_take_over(source, settings.data)) return;
    const EtcdMembership membership = read_etcd_membership(source);
    for (const EtcdMember& member : membership.members) {
        const auto urls = etcd::parse_urls(fmt::format("{}", fmt::join(member.peer_urls, ",")),
                                           etcd::UrlUse::publish);
        if (!urls)
            throw Failure(Exit::refused,
                          fmt::format("etcd's member {:x} cannot be converted: {}", member.id,
                                      urls.error().message),
                          "start etcd, and correct the URL with etcdctl member update");
        const NodeId node(static_cast<std::uint32_t>(settings.members.size() + 1));
        settings.members.push_back({node, !member.learner, urls->front().address.text()});
        if (member.id == membership.own_id) settings.id = node;
    }
    take_over_etcd(source, settings, log_);
}

// A first start that has never reached a peer does not count, so that wrong flags can be corrected.
NodeId EtcdMemberProcess::prepare_identity(const NodeSettings& settings) const {
    std::unique_ptr<Disk> disk = or_refuse(open_posix_disk(settings.data, settings.disk));
    const std::optional<Identity> known = or_refuse(load_identity(*disk));
    const bool unused = known && never_took_part(*disk, *known);
    if (known && !unused) {
        disk.reset();
        if (member_->recover) member_->recover(settings.data);
        return known->node;
    }
    if (member_->recover || (settings.expect_existing && !known))
        throw Failure(
            Exit::refused,
            fmt::format("{} has no data, which {} needs", member_->directory,
                        member_->recover ? "--force-new-cluster" : "RAFTBUS_EXPECT_EXISTING"),
            "correct --data-dir, or remove that setting to create an empty member");
    Identity identity = member_->initial.exists ? joining_identity(*member_, tunnels_.get(), log_)
                                                : founding_identity(*member_);
    if (unused) {
        // A leader may have bound the member to this directory already.
        identity.disk = known->disk;
        if (identity == *known) return identity.node;
        forget_first_start(*disk);
    }
    expect_saved(save_identity(*disk, identity), settings.data);
    return identity.node;
}

void EtcdMemberProcess::configure(NodeConfig& config) const {
    config.peer_urls = PeerUrlOptions{.tunnels = tunnels_.get()};
    if (tunnels_) {
        config.peer_bind = "ipc://" + sockets_.path_of(TlsTunnels::kPeerSocket);
        return;
    }
    std::vector<std::string>& binds = config.peer_urls->more_binds;
    std::ranges::transform(member_->peer_listeners, std::back_inserter(binds), bind_text);
    config.insecure_bind = !std::ranges::all_of(binds, is_loopback);
    config.peer_bind = binds.front();
    binds.erase(binds.begin());
}

const net::TlsContext* EtcdMemberProcess::peer_tls() const {
    return tunnels_ ? &tunnels_->tls() : nullptr;
}

std::uint64_t EtcdMemberProcess::files_max(const NodeSettings& settings, std::uint64_t members) {
    constexpr std::uint64_t kEntrancesOfMember = 4;
    const auto& member = settings.ports.etcd.member;
    return member && member->peer_tls ? TlsTunnels::files_max() + kEntrancesOfMember * members : 0;
}

}  // namespace raftbus::cli::drop_in
