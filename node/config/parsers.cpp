// SPDX-License-Identifier: MPL-2.0
#include "node/config/parsers.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "base/program/parsing/values.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "node/config/history.hpp"
#include "node/config/row.hpp"
#include "node/discovery.hpp"

namespace raftbus::node {

Endpoint http_address_of(const Setting& setting) {
    std::string address = setting.value;
    for (const std::string_view scheme : {"http://", "tcp://"})
        if (address.starts_with(scheme)) address.erase(0, scheme.size());
    const auto endpoint = parse_endpoint("tcp://" + address);
    if (!endpoint) refuse(setting, "is not HOST:PORT", "use an address such as 127.0.0.1:7240");
    return *endpoint;
}

std::vector<Member> parse_peers(const std::string& where, const std::string& text) {
    std::vector<Member> members;
    for (const std::string& item : split_list(text)) {
        const std::size_t equals = std::min(item.find('='), item.size());
        const auto id = number_from(trim_blanks(item.substr(0, equals)));
        if (!id || *id == 0 || *id > UINT32_MAX || equals == item.size()) {
            refuse(where, item, "is not N=tcp://host:port",
                   "use a list such as 1=tcp://127.0.0.1:7239,2=tcp://127.0.0.1:7249,…");
        }
        const auto endpoint = parse_reachable(trim_blanks(item.substr(equals + 1)));
        if (!endpoint)
            refuse(where, item, endpoint.error().message,
                   "use the form N=tcp://host:port, with commas between the nodes");
        const NodeId node(static_cast<std::uint32_t>(*id));
        if (std::ranges::contains(members, node, &Member::node))
            refuse(where, text, fmt::format("node {} is listed twice", *id),
                   "every node needs its own ID");
        if (std::ranges::contains(members, endpoint->text(), &Member::peer))
            refuse(where, text, fmt::format("{} is listed twice", endpoint->text()),
                   "every node needs its own address");
        members.push_back({.node = node, .peer = endpoint->text()});
    }
    if (members.empty())
        refuse(where, text, "contains no node", "use a list such as 1=tcp://127.0.0.1:7239,…");
    std::ranges::sort(members, {}, &Member::node);
    return members;
}

namespace node_config {

void read_id(const Setting& setting, NodeSettings& settings) {
    if (setting.value == "hostname") {
        std::array<char, 256> host{};
        ::gethostname(host.data(), host.size() - 1);
        settings.id = node_of_host(host.data());
        if (settings.id) return;
        refuse(
            setting,
            fmt::format("the host name {} does not end in a number below 4294967295", host.data()),
            "give the ID as a number, or use host names such as raftbus-0");
    }
    const std::uint64_t id = count_of(setting);
    if (id == 0 || id > UINT32_MAX) refuse(setting, "must be from 1 to 4294967295");
    settings.id = NodeId(static_cast<std::uint32_t>(id));
}

void read_peers(const Setting& setting, NodeSettings& settings) {
    settings.members = parse_peers(setting.where, setting.value);
}

void read_cluster(const Setting& setting, NodeSettings& settings) {
    if (setting.value.empty() || setting.value.find_first_of(" \t\r\n") != std::string::npos)
        refuse(setting, "must be one word");
    settings.cluster = setting.value;
}

void read_http(const Setting& setting, NodeSettings& settings) {
    settings.ports.http.address = http_address_of(setting);
}

void read_metrics(const Setting& setting, NodeSettings& settings) {
    settings.ports.metrics.address = http_address_of(setting);
}

void read_discover(const Setting& setting, NodeSettings& settings) {
    if (setting.value.empty() || setting.value.find_first_of(" \t:/,=") != std::string::npos)
        refuse(setting, "is not a DNS name", "use a name such as _peer._tcp.raftbus.example.org");
    settings.discovery.name = setting.value;
}

void read_backup_every(const Setting& setting, NodeSettings& settings) {
    if (number_from(setting.value)) refuse(setting, "has no unit", "use a time such as 6h");
    settings.backups.interval = duration_of(setting, 1s);
    if (settings.backups.interval < 1s || settings.backups.interval > 366 * 24h)
        refuse(setting, "must be from 1s to 366d", "omit --backup-dir to write no backups");
}

void read_etcd(const Setting& setting, NodeSettings& settings) {
    const auto endpoint = parse_endpoint("tcp://" + setting.value);
    if (!endpoint) refuse(setting, "is not HOST:PORT", "use an address such as 127.0.0.1:2379");
    settings.ports.etcd.address = *endpoint;
}

void read_etcd_advertise(const Setting& setting, NodeSettings& settings) {
    constexpr std::size_t kBytesMax = 1'024;
    const auto is_url = [](const std::string& url) {
        return (url.starts_with("http://") || url.starts_with("https://")) &&
               parse_endpoint("tcp" + url.substr(url.find(':')));
    };
    const std::vector<std::string> urls = split_list(setting.value);
    if (urls.empty() || !std::ranges::all_of(urls, is_url) || setting.value.size() > kBytesMax)
        refuse(setting, "is not a short list of URLs with ports",
               "use a list such as https://db1.example:2379,https://10.0.0.1:2379");
    settings.ports.etcd.advertised = fmt::format("{}", fmt::join(urls, ","));
}

void read_peer_encryption(const Setting& setting, NodeSettings& settings) {
    if (setting.value == "allow") settings.peer_encryption = PeerEncryption::allow;
    if (setting.value == "prefer") settings.peer_encryption = PeerEncryption::prefer;
}

void read_plain_client(const Setting& setting, NodeSettings& settings) {
    settings.plain_client = is_ipc(setting.value) ? setting.value : address_of(setting);
}

void read_history(const Setting& setting, NodeSettings& settings) {
    settings.state.history = history_from(setting);
}

void read_election_timeout(const Setting& setting, NodeSettings& settings) {
    const auto parts = split(setting.value, '-');
    const auto min = parts.size() == 2 ? duration_from(parts[0], 1ms) : std::nullopt;
    const auto max = parts.size() == 2 ? duration_from(parts[1], 1ms) : std::nullopt;
    if (!min || !max) refuse(setting, "is not MIN-MAX", "use a range such as 300ms-600ms");
    settings.raft.election_timeout_min = *min;
    settings.raft.election_timeout_max = *max;
}

void read_lease_duration(const Setting& setting, NodeSettings& settings) {
    if (setting.value == "off" || duration_of(setting, 1ms) == 0ms)
        refuse(setting, "is not a lease", "remove --lease-duration to run without a leader lease");
    settings.raft.lease = duration_of(setting, 1ms);
}

void read_clock_drift(const Setting& setting, NodeSettings& settings) {
    Setting number = setting;
    if (number.value.ends_with('%')) number.value.pop_back();
    settings.raft.clock_drift_percent = count_of(number);
}

void read_priority(const Setting& setting, NodeSettings& settings) {
    settings.raft.priority =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(count_of(setting), UINT32_MAX));
}

void read_log_writes(const Setting& setting, NodeSettings& settings) {
    settings.disk.direct_appends = setting.value == "direct";
}

void read_scheduling(const Setting& setting, NodeSettings& settings) {
    if (setting.value == "batch") settings.threads.scheduling = Scheduling::batch;
    if (setting.value == "normal") settings.threads.scheduling = Scheduling::normal;
}

void read_cpus(const Setting& setting, NodeSettings& settings) {
    cpu_set_t allowed;
    CPU_ZERO(&allowed);
    sched_getaffinity(0, sizeof allowed, &allowed);
    for (const std::string& item : split_list(setting.value)) {
        const auto cpu = number_from(item);
        if (!cpu) refuse(setting, "is not N,N,…", "use a list such as 0,1,2");
        if (*cpu >= CPU_SETSIZE || !CPU_ISSET(*cpu, &allowed))
            refuse(setting, fmt::format("this process is not allowed to use CPU {}", *cpu),
                   "`taskset -pc $$` lists the allowed CPUs");
        settings.threads.cpus.push_back(static_cast<int>(*cpu));
    }
}

std::string show_election_timeout(NodeSettings& settings) {
    return time_text(settings.raft.election_timeout_min) + "-" +
           time_text(settings.raft.election_timeout_max);
}

std::string show_clock_drift(NodeSettings& settings) {
    return std::to_string(settings.raft.clock_drift_percent);
}

std::string show_backup_every(NodeSettings& settings) {
    return time_text(settings.backups.interval);
}

std::string show_priority(NodeSettings& settings) {
    return std::to_string(settings.raft.priority);
}

std::string show_log_writes(NodeSettings& settings) {
    return settings.disk.direct_appends ? "direct" : "cached";
}

}  // namespace node_config
}  // namespace raftbus::node
