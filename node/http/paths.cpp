// SPDX-License-Identifier: MPL-2.0
#include "node/http/paths.hpp"

#include <fmt/format.h>

#include "base/program/json.hpp"
#include "base/program/parsing/values.hpp"
#include "messages/protocol/value_codec.hpp"
#include "node/http/trouble.hpp"

namespace raftbus::node {
namespace {

constexpr const char* kIndex =
    "/                web UI\n"
    "/metrics         Prometheus metrics\n"
    "/livez           200 if this node's actors respond\n"
    "/readyz?verbose  200 if this node can serve clients; lists each check\n"
    "                 exclude=CHECK in the query omits a check\n"
    "/status          this node's STATUS reply as JSON\n";

// In the form of Kubernetes's own probes.
http::Response verdict_of(const std::vector<HealthCheck>& checks, bool verbose) {
    http::Response response;
    for (const auto& [name, fault] : checks) {
        if (!fault.empty()) {
            response.status = 503;
            response.body += fmt::format("[-]{} failed: {}\n", name, fault);
        } else if (verbose) {
            response.body += fmt::format("[+]{} ok\n", name);
        }
    }
    if (response.status == 200) response.body += "ok\n";
    return response;
}

// Removes the checks that the query excludes. Returns a warning if it excludes an unknown check.
std::string exclude_checks(std::vector<HealthCheck>& checks, std::string_view query) {
    const std::vector<HealthCheck> known = checks;
    constexpr std::string_view kExclude = "exclude=";
    std::string warning;
    for (const std::string& parameter : split(query, '&')) {
        if (!parameter.starts_with(kExclude)) continue;
        const auto is_named = [&](const HealthCheck& check) {
            return check.name == parameter.substr(kExclude.size());
        };
        if (std::ranges::none_of(known, is_named))
            warning = "warning: exclude names an unknown check; ?verbose lists the checks\n";
        std::erase_if(checks, is_named);
    }
    return warning;
}

}  // namespace

Value status_in(const Vitals* vitals) {
    return vitals ? Value(unpack(vitals->gateway.status.view()).value()) : Value();
}

http::Response answer_path(const Observed& observed, const http::Request& request) {
    if (request.post) return {405, "this port is read-only: use GET\n"};
    const std::string_view path = request.path;
    if (path != "/metrics" && path != "/livez" && path != "/readyz" && path != "/status")
        return {404, kIndex};
    const auto vitals = observed.node.vitals(std::chrono::seconds(1));
    const Value status = status_in(vitals.get());
    if (path == "/metrics")
        return {200, metrics_text(observed, vitals.get()),
                "text/plain; version=0.0.4; charset=utf-8"};
    if (vitals && path == "/status") return {200, to_json(status) + "\n", "application/json"};
    std::vector<HealthCheck> checks;
    std::string warning;
    if (vitals && path == "/readyz") {
        checks = readiness_of(status);
        for (const auto& port : observed.ports) port->add_checks(checks);
        warning = exclude_checks(checks, request.query);
    }
    checks.insert(checks.begin(), {"actors", vitals ? "" : "no answer within a second"});
    http::Response response = verdict_of(checks, request.query.contains("verbose"));
    response.body += warning;
    return response;
}

}  // namespace raftbus::node
