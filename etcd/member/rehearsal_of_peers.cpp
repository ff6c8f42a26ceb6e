// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/rehearsal_of_peers.hpp"

#include <algorithm>

#include "base/program/interrupt.hpp"
#include "bus/peers/inquiry.hpp"
#include "etcd/member/rehearsal_of_tls.hpp"
#include "etcd/member/trials.hpp"
#include "etcd/member/url_dialer.hpp"

namespace raftbus::etcd::member {
namespace {

// etcd names its cluster in a header of the response.
constexpr std::string_view kEtcdMembersRequest = "GET /members HTTP/1.0\r\n\r\n";

// A member that has switched already answers with the greeting of ZeroMQ.
Status check_answer_of_peer(const std::string& answer, std::uint64_t cluster) {
    const std::string header = fmt::format("\r\nX-Etcd-Cluster-Id: {:x}\r\n", cluster);
    if (answer.starts_with('\xff') || answer.contains(header)) return Done{};
    return Error{"the program at that URL is not a member of this cluster"};
}

Status contact_on_route(const EtcdMemberSettings& settings, const PeerRoute& route,
                        std::uint64_t cluster, Duration patience) {
    net::TlsFiles files;
    if (settings.peer_tls && !is_automatic_certificate(settings, settings.peer_tls->client))
        files = settings.peer_tls->client;
    net::TlsContext tls(files, net::TlsRole::relay_client);
    if (route.transport.tls)
        if (const Result<bool> loaded = tls.reload(); !loaded) return loaded.error();
    const Result<std::string> answer =
        try_request({route.address, route.transport.unix_socket ? route.socket_name() : ""},
                    tls.current().get(), route.host, kEtcdMembersRequest, patience);
    throw_if_interrupted();
    if (!answer) return answer.error();
    return check_answer_of_peer(*answer, cluster);
}

// The error is that of the first route.
Status contact_peer(const EtcdMemberSettings& settings, const takeover::ReportedMember& peer,
                    std::uint64_t cluster) {
    const Duration patience =
        std::max<Duration>(std::chrono::seconds(5), settings.link.handshake_timeout);
    const auto urls = etcd::parse_urls(peer.url, etcd::UrlUse::connect);
    if (!urls) return urls.error();
    UrlDialer dialer(settings);
    dialer.expect(*urls);
    const auto routes = routes_to(parse_endpoint(peer.peer).value(), dialer, patience);
    if (!routes) return routes.error();
    std::optional<Error> first_error;
    for (const PeerRoute& route : *routes) {
        const Status contacted = contact_on_route(settings, route, cluster, patience);
        if (contacted) return Done{};
        if (!first_error) first_error = contacted.error();
    }
    return first_error.value();
}

void report_missing_peer(const takeover::ReportedMember& peer, const std::string& reason,
                         Findings& findings) {
    const Failure failure(
        Exit::refused,
        fmt::format("the {} {} {}", peer.learner ? "learner" : "voter", peer.text(), reason),
        fmt::format("start or repair that member, or remove it with etcdctl member remove {:x}",
                    peer.id));
    if (peer.learner)
        findings.warn(failure);
    else
        findings.object(failure);
}

}  // namespace

void rehearse_peers(const EtcdMemberSettings& settings, const takeover::StateReport& report,
                    bool connects, Findings& findings) {
    for (const takeover::ReportedMember& peer : report.members) {
        if (peer.id == report.member) continue;
        // A running member may be so new that the database does not have its name yet.
        const Status contacted = connects ? contact_peer(settings, peer, report.cluster) : Error{};
        if (contacted)
            findings.print("peer", peer.text() + " answers");
        else if (peer.name.empty())
            report_missing_peer(peer, "has never started", findings);
        else if (connects)
            report_missing_peer(peer, "is down or cannot be reached: " + contacted.error().message,
                                findings);
    }
}

}  // namespace raftbus::etcd::member
