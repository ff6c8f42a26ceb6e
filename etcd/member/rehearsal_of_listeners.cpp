// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/rehearsal_of_listeners.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/os/resolver.hpp"
#include "base/os/tcp_probe.hpp"
#include "base/program/files.hpp"

namespace raftbus::etcd::member {
namespace {

struct PlannedListener {
    etcd::Url url;
    std::string_view flag;
    std::vector<std::string> places = {};  // Its numeric addresses, or its absolute path.

    std::string text() const { return fmt::format("{} of {}", url.text(), flag); }
};

Result<std::vector<std::string>> places_of_socket(const std::string& name) {
    namespace fs = std::filesystem;
    std::error_code unknown;  // access() reports it.
    const fs::path path = fs::weakly_canonical(fs::absolute(name, unknown), unknown);
    if (::access((path.parent_path() / "").c_str(), W_OK) != 0)
        return Error{with_reason("cannot write to its directory")};
    if (fs::exists(path, unknown) && !fs::is_socket(path, unknown))
        return Error{"a file that is not a socket has this name"};
    return std::vector{path.string()};
}

// As at a real start, the addresses of a name that this machine lacks are skipped.
Result<std::vector<std::string>> places_of_port(const Endpoint& address, bool must_be_free) {
    const std::string& host = address.host;
    Resolved resolved =
        resolve_host(host.starts_with('[') ? host.substr(1, host.size() - 2) : host);
    if (resolved.addresses.empty()) return Error{resolved.fault};
    std::erase_if(resolved.addresses, [](const auto& one) { return bind_error(one, 0) != 0; });
    if (resolved.addresses.empty()) return Error{"this machine does not have that address"};
    for (const std::string& one : resolved.addresses)
        if (must_be_free && bind_error(one, address.port) == EADDRINUSE)
            return Error{std::strerror(EADDRINUSE)};
    return resolved.addresses;
}

bool listeners_collide(const PlannedListener& a, const PlannedListener& b) {
    if (a.url.is_unix() != b.url.is_unix()) return false;
    if (!a.url.is_unix()) {
        if (a.url.address.port == 0 || a.url.address.port != b.url.address.port) return false;
        if (a.url.address.kind == HostKind::any || b.url.address.kind == HostKind::any) return true;
    }
    return std::ranges::find_first_of(a.places, b.places) != a.places.end();
}

}  // namespace

void rehearse_listeners(const EtcdMemberSettings& member, bool is_stopped, Findings& findings) {
    std::vector<PlannedListener> all;
    for (const etcd::ListenUrl& one : member.server.listeners)
        all.push_back({one.url, etcd::flag_of(one.offer)});
    for (const etcd::Url& url : member.peer_listeners) all.push_back({url, "--listen-peer-urls"});
    for (auto one = all.begin(); one != all.end(); ++one) {
        const auto places = one->url.is_unix() ? places_of_socket(one->url.path)
                                               : places_of_port(one->url.address, is_stopped);
        if (places)
            one->places = *places;
        else
            findings.object(
                {Exit::refused,
                 fmt::format("cannot listen on {}: {}", one->text(), places.error().message),
                 "choose another address"});
        for (auto earlier = all.begin(); earlier != one; ++earlier)
            if (listeners_collide(*earlier, *one))
                findings.object({Exit::refused,
                                 fmt::format("{} collides with {}", one->text(), earlier->text()),
                                 "remove one of the two URLs, or give it another address"});
    }
}

}  // namespace raftbus::etcd::member
