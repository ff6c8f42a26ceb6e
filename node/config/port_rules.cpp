// SPDX-License-Identifier: MPL-2.0
#include "node/config/port_rules.hpp"

#include <fmt/format.h>

#include "base/net/http_server.hpp"
#include "base/program/failure.hpp"
#include "clients/cpp/core/endpoints.hpp"

namespace raftbus::node {
namespace {

void check_tls_files(const HttpSettings& port, std::string_view option) {
    if (!port.address && !(port.certificate + port.key).empty())
        throw Failure(Exit::refused,
                      fmt::format("TLS files are given for --{}, but the port is off", option),
                      fmt::format("add --{} HOST:PORT, or remove these options", option));
    if (port.certificate.empty() != port.key.empty())
        throw Failure(Exit::refused, fmt::format("TLS for --{} needs two files", option),
                      fmt::format("set --{0}-cert and --{0}-key; raftbus keys certificate --host "
                                  "creates these files",
                                  option));
}

}  // namespace

bool web_ui_has_login(const NodeSettings& settings) {
    return !settings.keys.empty() && !settings.ports.http.certificate.empty();
}

void check_http_settings(const NodeSettings& settings) {
    const HttpSettings& web = settings.ports.http;
    check_tls_files(web, "http");
    check_tls_files(settings.ports.metrics, "metrics");
    if (web.address && !http::is_local_host(web.address->host) && !web_ui_has_login(settings))
        throw Failure(
            Exit::refused,
            fmt::format("--http {} is not a loopback address, so the web UI needs TLS and "
                        "a login",
                        short_form(web.address->text())),
            "set --keys, --http-cert and --http-key, or use 127.0.0.1; for Prometheus and "
            "probes on other machines, use --metrics");
}

void check_etcd_settings(const NodeSettings& settings) {
    const EtcdSettings& port = settings.ports.etcd;
    const int files = !port.certificate.empty() + !port.key.empty() + !port.authority.empty();
    const std::string make_files =
        "set --etcd-cert, --etcd-key and --etcd-ca; raftbus keys certificate creates these files "
        "(docs/etcd/port.md)";
    if (files > 0 && !port.address)
        throw Failure(Exit::refused, "TLS files are given for the etcd port, but the port is off",
                      "add --etcd HOST:PORT, or remove these options");
    if (!port.advertised.empty() && !port.address)
        throw Failure(Exit::refused, "--etcd-advertise is given, but the etcd port is off",
                      "add --etcd HOST:PORT, or remove that option");
    if (!port.address || files == 3) return;
    if (files > 0)
        throw Failure(Exit::refused, "TLS on the etcd port needs three files", make_files);
    if (!settings.keys.empty())
        throw Failure(Exit::refused,
                      "with --keys, the etcd port identifies users by their TLS certificates",
                      make_files);
    if (!http::is_local_host(port.address->host) && !settings.insecure_bind)
        throw Failure(Exit::refused, "--etcd is not a loopback address, so the port needs TLS",
                      make_files);
}

}  // namespace raftbus::node
