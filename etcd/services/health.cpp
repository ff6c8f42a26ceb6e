// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/health.hpp"

#include <fmt/format.h>

#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

struct HealthCheckResponse {
    static constexpr std::uint64_t kServing = 1, kNotServing = 2, kServiceUnknown = 3;
    std::uint64_t status = 0;
    static void fields(auto& self, auto&& use) { use(1, "status", self.status); }
};

struct ProbeCheck {
    std::string_view name;
    std::string_view fault;  // It is empty if the check has passed.
};

bool has_parameter(const Exchange& exchange, std::string_view parameter) {
    return fmt::format("&{}&", exchange.call().query).find(fmt::format("&{}&", parameter)) !=
           std::string::npos;
}

bool excludes(const Exchange& exchange, std::string_view name) {
    return has_parameter(exchange, fmt::format("exclude={}", name));
}

// A path such as /readyz/non_learner asks for that check alone.
bool omits_check(const Exchange& exchange, std::string_view name) {
    const std::string_view path = exchange.call().method->json_path;
    const std::size_t slash = path.rfind('/');
    return excludes(exchange, name) || (slash > 0 && path.substr(slash + 1) != name);
}

bool has_alarm(const ValueView& status, AlarmType type) {
    return std::ranges::count(alarms_in(status), type, &AlarmMember::alarm) > 0;
}

std::string_view service_fault(Exchange& exchange, const ValueView& status) {
    if (!exchange.translator().serves() || !succeeded(status))
        return "the node is stopping, removed, damaged or far behind";
    if (!exchange.translator().prepared()) return "the node is starting";
    if (setting_in(status, "key-versions")["value"].number() == 0)
        return "run raftbus config set key-versions on";
    return {};
}

// Tells `then` whether a quorum confirms the node's leader.
void check_quorum(Exchange& exchange, const ValueView& status,
                  const std::function<void(bool)>& then) {
    if (status["leader"].number() == 0) return then(false);
    exchange.ask_as_node({{"op", "HEARTBEAT"}},
                         [then](const ValueView& reply) { then(succeeded(reply)); });
}

void report_checks(Exchange& exchange, const std::vector<ProbeCheck>& checks) {
    std::string lines;
    bool passed = true;
    for (const auto& [name, fault] : checks) {
        if (omits_check(exchange, name)) continue;
        passed = passed && fault.empty();
        lines += fault.empty() ? fmt::format("[+]{} ok\n", name)
                               : fmt::format("[-]{} failed: {}\n", name, fault);
    }
    if (passed && exchange.call().query.find("verbose") == std::string::npos) lines.clear();
    exchange.send_bytes(passed ? lines + "ok\n" : lines);
    exchange.finish({passed ? Code::ok : Code::unavailable});
}

}  // namespace

std::vector<AlarmMember> alarms_in(const ValueView& status) {
    std::vector<AlarmMember> alarms;
    const std::uint64_t node = status["node"].number();
    if (status["storage_full"].is_true()) alarms.push_back({node, AlarmType::no_space});
    if (!status["diverged"].empty() || !status["damaged"].empty())
        alarms.push_back({node, AlarmType::corrupt});
    return alarms;
}

const ValueView& setting_in(const ValueView& status, std::string_view name) {
    for (const ValueView& setting : status["settings"].list())
        if (setting["name"].text() == name) return setting;
    return ValueView::none();
}

void serve_health(Exchange& exchange, const Empty&) {
    const auto report = [&exchange](bool healthy) {
        exchange.send(HealthPage{{healthy ? "true" : "false"}});
        exchange.finish({healthy ? Code::ok : Code::unavailable});
    };
    exchange.with_status([&exchange, report](const ValueView& status) {
        if ((has_alarm(status, AlarmType::no_space) && !excludes(exchange, "NOSPACE")) ||
            (has_alarm(status, AlarmType::corrupt) && !excludes(exchange, "CORRUPT")))
            return report(false);
        if (has_parameter(exchange, "serializable=true")) return report(true);
        if (!service_fault(exchange, status).empty()) return report(false);
        check_quorum(exchange, status, report);
    });
}

// Any reply shows that the node's main thread runs.
void serve_liveness(Exchange& exchange, const Empty&) {
    exchange.with_status([&exchange](const ValueView&) {
        report_checks(exchange, {{"serializable_read", {}}});
    });
}

void serve_readiness(Exchange& exchange, const Empty&) {
    exchange.with_status([&exchange](const ValueView& status) {
        const std::vector<ProbeCheck> local{
            {"data_corruption", has_alarm(status, AlarmType::corrupt) ? "alarm CORRUPT" : ""},
            {"serializable_read", service_fault(exchange, status)},
            {"non_learner", status["role"].text() == "learner" ? "the node is a learner" : ""}};
        if (omits_check(exchange, "linearizable_read")) return report_checks(exchange, local);
        check_quorum(exchange, status, [&exchange, local](bool confirmed) {
            std::vector<ProbeCheck> all = local;
            all.push_back({"linearizable_read", confirmed ? "" : "no quorum confirms a leader"});
            report_checks(exchange, all);
        });
    });
}

void serve_metrics(Exchange& exchange, const Empty&) {
    const auto& scrape = exchange.translator().options().scrape;
    if (!scrape)
        return exchange.finish(
            own_error(Code::not_found, "this port has no metrics: start the node with --metrics"));
    const bool accepted = scrape([waiting = exchange.weak_from_this()](const std::string& text) {
        const std::shared_ptr<Exchange> asker = waiting.lock();
        if (!asker) return;
        asker->send_bytes(text);
        asker->finish();
    });
    if (!accepted) exchange.finish(too_many_requests());
}

void serve_health_check(Exchange& exchange, const HealthCheckRequest& request) {
    if (!request.service.value.empty())
        return exchange.finish({Code::not_found, "unknown service"});
    exchange.reply(HealthCheckResponse{exchange.translator().serves()
                                           ? HealthCheckResponse::kServing
                                           : HealthCheckResponse::kNotServing});
}

// The stream ends when the node ceases to serve.
void serve_health_watch(Exchange& exchange, const HealthCheckRequest& request) {
    exchange.send(HealthCheckResponse{request.service.value.empty()
                                          ? HealthCheckResponse::kServing
                                          : HealthCheckResponse::kServiceUnknown});
}

}  // namespace raftbus::etcd
