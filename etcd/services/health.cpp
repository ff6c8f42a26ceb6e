// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/health.hpp"

#include <fmt/format.h>

#include <set>

#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"
#include "messages/raft/alarms.hpp"

namespace raftbus::etcd {
namespace {

struct HealthCheckResponse {
    static constexpr std::uint64_t kServing = 1, kNotServing = 2, kServiceUnknown = 3;
    std::uint64_t status = 0;
    static void fields(auto& self, auto&& use) { use(1, "status", self.status); }
};

constexpr Duration kQuotaPatience = std::chrono::milliseconds(200);

struct ProbeCheck {
    std::string_view name;
    std::string_view fault;  // It is empty if the check has passed.
};

bool has_parameter(const Exchange& exchange, std::string_view parameter) {
    return fmt::format("&{}&", exchange.call().query).contains(fmt::format("&{}&", parameter));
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

bool is_corrupt(const ValueView& status) {
    return !status[Field::diverged].empty() || !status[Field::damaged].empty();
}

std::string_view service_fault(Exchange& exchange, const ValueView& status) {
    if (!exchange.translator().serves() || !succeeded(status))
        return "the node is stopping, removed, damaged or far behind";
    if (!status[Field::stalled].empty()) return "the node is stalled";
    if (!exchange.translator().prepared()) return "the node is starting";
    if (setting_in(status, "key-versions")[Field::value].number() == 0)
        return "run raftbus config set key-versions on";
    return {};
}

// Tells `then` whether a quorum confirms the node's leader.
void check_quorum(Exchange& exchange, const ValueView& status,
                  const std::function<void(bool)>& then) {
    if (status[Field::leader].number() == 0) return then(false);
    exchange.ask_as_node(client::Heartbeat{},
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
    if (passed && !exchange.call().query.contains("verbose")) lines.clear();
    exchange.send_bytes(passed ? lines + "ok\n" : lines);
    exchange.finish({passed ? Code::ok : Code::unavailable});
}

// Answers one request for /health. The probe sends its questions to the node together, and reports
// as soon as the replies decide the result. The disk and the state of another member do not count.
//
// Invariant: the probe asks for a quorum at most once. The pending replies own the probe, and call
// it only while the exchange is open.
class HealthProbe : public std::enable_shared_from_this<HealthProbe> {
public:
    explicit HealthProbe(Exchange& exchange)
        : exchange_(exchange), needs_quorum_(!has_parameter(exchange, "serializable=true")) {}

    void start() {
        exchange_.with_status(std::bind_front(&HealthProbe::on_status, shared_from_this()));
        // Without a leader, such questions would pile up until their timeouts.
        if (needs_quorum_ && !exchange_.translator().view().leaderless_for()) ask_quorum();
    }

private:
    struct NodeHealth {
        bool storage_full, corrupt, serves_with_leader;
    };

    void on_status(const ValueView& status) {
        node_ = {status[Field::storage_full].is_true(), is_corrupt(status),
                 service_fault(exchange_, status).empty() && status[Field::leader].number() != 0};
        decide();
    }

    void ask_quorum() {
        if (std::exchange(asked_quorum_, true)) return;
        exchange_.ask_as_node(client::Heartbeat{},
                              [self = shared_from_this()](const ValueView& reply) {
                                  self->confirmed_ = succeeded(reply);
                                  self->decide();
                              });
    }

    void decide() {
        if (!node_) return;
        const bool no_space = node_->storage_full || exchange_.translator().quota().state().alarm();
        if (no_space && !excludes(exchange_, "NOSPACE")) return report(false, "ALARM NOSPACE");
        if (node_->corrupt && !excludes(exchange_, "CORRUPT"))
            return report(false, "ALARM CORRUPT");
        if (!needs_quorum_) return report(true);
        if (!node_->serves_with_leader) return report(false);
        if (confirmed_) return report(*confirmed_);
        ask_quorum();
    }

    void report(bool healthy, std::string reason = {}) {
        Meters& meters = exchange_.translator().meters();
        ++(healthy ? meters.health_successes : meters.health_failures);
        exchange_.send(HealthPage{{healthy ? "true" : "false"}, {std::move(reason)}});
        exchange_.finish({healthy ? Code::ok : Code::unavailable});
    }

    Exchange& exchange_;
    const bool needs_quorum_;
    bool asked_quorum_ = false;
    std::optional<NodeHealth> node_;  // It is set once the status has arrived.
    std::optional<bool> confirmed_;   // Whether a quorum has confirmed the leader, once known.
};

void scrape_metrics(Exchange& exchange) {
    const auto reply = exchange.if_open([&exchange](const std::string& text) {
        exchange.send_bytes(text);
        exchange.finish();
    });
    if (!exchange.translator().options().scrape(reply)) exchange.finish(too_many_requests());
}

}  // namespace

std::vector<AlarmMember> alarms_in(const ValueView& status) {
    std::set<std::pair<std::uint64_t, AlarmType>> distinct;
    for (const ValueView& alarm : status[Field::alarms].list()) {
        const bool corrupt = alarm[Field::cause].text() == name_of_cause(AlarmCause::state);
        distinct.emplace(alarm[Field::node].number(),
                         corrupt ? AlarmType::corrupt : AlarmType::no_space);
    }
    std::vector<AlarmMember> alarms;
    alarms.reserve(distinct.size());
    for (const auto& [member, type] : distinct) alarms.push_back({member, type});
    return alarms;
}

const ValueView& setting_in(const ValueView& status, std::string_view name) {
    for (const ValueView& setting : status[Field::settings].list())
        if (setting[Field::name].text() == name) return setting;
    return ValueView::none();
}

void serve_health(Exchange& exchange, const Empty&) {
    std::make_shared<HealthProbe>(exchange)->start();
}

// Any reply shows that the node's main thread runs.
void serve_liveness(Exchange& exchange, const Empty&) {
    exchange.with_status(
        [&exchange](const ValueView&) { report_checks(exchange, {{"serializable_read", {}}}); });
}

void serve_readiness(Exchange& exchange, const Empty&) {
    exchange.with_status([&exchange](const ValueView& status) {
        const std::vector<ProbeCheck> local{
            {"data_corruption", is_corrupt(status) ? "alarm CORRUPT" : ""},
            {"serializable_read", service_fault(exchange, status)},
            {"non_learner",
             status[Field::role].text() == "learner" ? "the node is a learner" : ""}};
        if (omits_check(exchange, "linearizable_read")) return report_checks(exchange, local);
        check_quorum(exchange, status, [&exchange, local](bool confirmed) {
            std::vector<ProbeCheck> all = local;
            all.push_back({"linearizable_read", confirmed ? "" : "no quorum confirms a leader"});
            report_checks(exchange, all);
        });
    });
}

void serve_metrics(Exchange& exchange, const Empty&) {
    if (!exchange.translator().options().scrape)
        return exchange.finish(
            own_error(Code::not_found, "this port has no metrics: start the node with --metrics"));
    // The metrics must also report a main thread that does not answer, so they do not wait for it
    // for long.
    const auto scrape_once = [&exchange, asked = std::make_shared<bool>()] {
        if (!std::exchange(*asked, true)) scrape_metrics(exchange);
    };
    exchange.translator().quota().refresh(exchange.if_open(scrape_once));
    exchange.run_after(kQuotaPatience, scrape_once);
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
