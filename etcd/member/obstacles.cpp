// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/obstacles.hpp"

#include <ifaddrs.h>
#include <pthread.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

namespace raftbus::etcd::member {
namespace {

// libzmq lists the interfaces before it binds a TCP address, and aborts at this error.
bool is_netlink_forbidden() {
    ifaddrs* interfaces = nullptr;
    if (::getifaddrs(&interfaces) != 0) return errno == EAFNOSUPPORT;
    ::freeifaddrs(interfaces);
    return false;
}

// Each thread of libzmq sets the policy that it already has. A seccomp filter may kill the process
// for that call, so a child tries it.
bool is_scheduling_forbidden() {
    const pid_t child = ::fork();
    if (child == 0) {
        ::prctl(PR_SET_DUMPABLE, 0);
        int policy = 0;
        sched_param parameters{};
        ::pthread_getschedparam(::pthread_self(), &policy, &parameters);
        ::_exit(::pthread_setschedparam(::pthread_self(), policy, &parameters));
    }
    int status = EXIT_SUCCESS;
    return child > 0 && ::waitpid(child, &status, 0) == child && status != EXIT_SUCCESS;
}

}  // namespace

std::optional<Failure> obstacle_to_start(const EtcdMemberSettings& member) {
    if (is_scheduling_forbidden())
        return Failure(
            Exit::refused, "this process may not call sched_setscheduler, which ZeroMQ needs",
            "add the line SystemCallFilter=@resources to the end of the systemd unit's [Service]");
    const auto is_bound_by_zeromq = [](const etcd::Url& url) { return !url.tls && !url.is_unix(); };
    if (!std::ranges::any_of(member.peer_listeners, is_bound_by_zeromq) || !is_netlink_forbidden())
        return std::nullopt;
    return Failure(Exit::refused,
                   "a peer URL without TLS needs a netlink socket, which this process may not open",
                   "add AF_NETLINK to RestrictAddressFamilies in the systemd unit");
}

std::optional<Failure> obstacle_to_switch(const EtcdMemberSettings& member) {
    if (!member.wants_api_v2) return std::nullopt;
    return Failure(Exit::refused,
                   "--enable-v2 is on, but the switch would end version 2 of the API and its keys",
                   "keep etcd while a client needs that version; otherwise set --enable-v2=false");
}

}  // namespace raftbus::etcd::member
