// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/translation.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>

#include "base/os/tcp_probe.hpp"
#include "base/program/failure.hpp"
#include "bus/peers/endpoint.hpp"
#include "etcd/member/bus_advice.hpp"
#include "etcd/member/damaged_member.hpp"
#include "etcd/member/go_duration.hpp"
#include "etcd/member/trials.hpp"
#include "etcd/services/cluster/cluster.hpp"
#include "messages/peers/member_advice.hpp"
#include "node/config/memory_budget.hpp"
#include "node/config/table.hpp"

namespace raftbus::etcd::member {
namespace {

static_assert(std::ranges::all_of(kFlags,
                                  [](const Flag& flag) {
                                      return flag.option.empty() ||
                                             std::ranges::count(node::node_config::kRows,
                                                                flag.option,
                                                                &node::node_config::Row::name) == 1;
                                  }),
              "a flag can translate only to an option of raftbus node");

// Options with these beginnings name the node or open a port, which only etcd's flags may do.
constexpr std::string_view kReservedOptions[] = {
    "id",      "data",    "peer",     "join",          "discover",     "initial-nodes",
    "learner", "cluster", "client",   "trace",         "http",         "metrics",
    "etcd",    "keys",    "key-file", "insecure-bind", "plain-client", "config"};

// OpenSSL would offer more cipher suites for TLS 1.2 than Go does.
constexpr const char* kCipherSuitesOfGo =
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,"
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,"
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305,"
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA,TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA,"
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA,TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA";

std::vector<Url> urls_in(const Setting& setting, UrlUse use) {
    if (setting.value.empty()) return {};
    Result<std::vector<Url>> urls = etcd::parse_urls(setting.value, use);
    if (!urls)
        refuse(setting, urls.error().message,
               "use URLs such as http://127.0.0.1:2379, with commas");
    if (use != UrlUse::listen && etcd::list_of(*urls).size() > MemberLabels::kBytesMax)
        refuse(setting, fmt::format("exceeds {} bytes", MemberLabels::kBytesMax));
    return std::move(*urls);
}

// As in Go, each wildcard address covers both IPv4 and IPv6, as far as the machine has them.
std::vector<Url> bound_urls(const std::vector<Url>& urls) {
    std::vector<Url> bound;
    for (Url url : urls) {
        if (!url.is_unix() && url.address.kind == HostKind::any)
            url.address.host = bind_error("[::]", 0) == 0 ? "[::]" : "0.0.0.0";
        if (!std::ranges::contains(bound, url)) bound.push_back(url);
    }
    return bound;
}

bool is_local(const Url& url) {
    return url.is_unix() || is_loopback(url.address.text());
}

// As in etcd, an address that is listed with and without TLS serves both kinds of client.
void add_listener(std::vector<etcd::ListenUrl>& listeners, const Url& url, Offer offer) {
    const Url counterpart{!url.tls, url.address, url.path};
    const auto other = std::ranges::find(listeners, counterpart, &etcd::ListenUrl::url);
    const bool has_fixed_address = url.is_unix() || url.address.port != 0;
    if (other == listeners.end() || other->offer != offer || !has_fixed_address) {
        listeners.push_back({url, offer});
        return;
    }
    other->url.tls = true;
    other->also_plain = true;
}

// Returns the hosts as a certificate lists them.
std::vector<std::string> hosts_of(const std::vector<Url>& urls) {
    std::set<std::string> hosts;
    for (const Url& url : urls) {
        const std::string& host = url.address.host;
        if (host.empty() || url.address.kind == HostKind::any) continue;
        hosts.insert(host.starts_with('[') ? host.substr(1, host.find_first_of("%]") - 1) : host);
    }
    return std::ranges::to<std::vector>(hosts);
}

// A list without a name would turn the restriction off.
std::vector<std::string> allowed_names_in(const Setting& setting) {
    std::vector<std::string> names = split_list(setting.value);
    if (names.empty() && !setting.value.empty())
        refuse(setting, "lists no name", "list the allowed names, or remove the flag");
    return names;
}

net::TlsPolicy::Version tls_version_in(const Setting& setting) {
    if (setting.value == "TLS1.2") return net::TlsPolicy::Version::v1_2;
    if (setting.value != "TLS1.3") refuse(setting, "is neither TLS1.2 nor TLS1.3");
    return net::TlsPolicy::Version::v1_3;
}

// Returns the range of an option of `raftbus node`.
template <class Kind>
const Kind& kind_of_option(node::node_config::Name option) {
    return std::get<Kind>(
        std::ranges::find(node::node_config::kRows, option.text, &node::node_config::Row::name)
            ->kind);
}

class FlagTranslator {
public:
    explicit FlagTranslator(const FlagValues& flags) : flags_(flags) {
        member_.warnings = flags.warnings();
    }

    Translation run(const Environment& environment,
                    std::function<void(const std::string& data)> recover) {
        follow_table();
        read_member();
        read_client_urls();
        read_client_tls();
        read_peer_urls();
        member_.server.translator.peer_schemes = member_.peer_schemes();
        read_tokens();
        read_bcrypt_cost();
        read_limits();
        read_quota();
        read_progress_interval();
        read_keepalive();
        read_retention();
        read_timeouts();
        read_logging();
        if (flags_.on("force-new-cluster")) member_.recover = std::move(recover);
        node::NodeSettings settings = node::node_settings(options_with(environment));
        derive_network_timeouts(settings);
        derive_limits_from_memory(settings);
        settings.ports.etcd.advertised = etcd::list_of(member_.server.member->client_urls);
        settings.log_rotation = log_rotation_;
        if (log_rotation_ && settings.log_file.empty())
            member_.warnings.push_back(flags_["enable-log-rotation"].where +
                                       " has no effect without a log file; set --log-outputs FILE");
        settings.raft.found_with_quorum = true;  // Installers of etcd rely on that.
        settings.repair_advice = replace_member_advice() + " (docs/etcd/members.md)";
        return {std::move(options_), std::move(settings), std::move(member_)};
    }

private:
    // A flag that the user has set overrides the RAFTBUS_* variable, which overrides its default.
    void set_option(std::string_view option, const Flag& flag, std::string value) {
        (flags_.given(flag) ? options_ : defaults_)
            .add(option, {value, flags_.setting_of(flag).where, value});
    }
    void set_option(node::node_config::Name option, FlagName flag, std::string value) {
        set_option(option.text, *find_flag(flag.text), std::move(value));
    }

    const Options& options_with(const Environment& environment) {
        Options variables;
        add_environment(variables, node::node_option_specs(), environment);
        std::ranges::move(warnings_of_misspelt_options(node::node_option_specs()),
                          std::back_inserter(member_.warnings));
        defaults_.add("id", {"1", "the id"});  // EtcdMemberProcess finds the real one.
        defaults_.add("history", {"4GiB", "the history"});
        defaults_.add("key-bytes-max", {"32KiB", "the size of keys"});
        // etcd does not limit these numbers. Their limits in bytes remain.
        for (const char* option :
             {"watches-max", "watches-per-client-max", "requests-max", "requests-per-client-max"})
            defaults_.add(option, {"1000000000", "the limits"});
        const bool logs_to_terminal =
            ::isatty(member_.logs_to_stdout ? STDOUT_FILENO : STDERR_FILENO) != 0 &&
            !options_.given("log-file") && !variables.given("log-file");
        if (!logs_to_terminal) defaults_.add("log-format", {"json", "the format of the log"});
        for (const OptionSpec& spec : node::node_option_specs()) {
            const auto begins = [&](std::string_view start) {
                return spec.name.starts_with(start);
            };
            if (variables.given(spec.name) && std::ranges::any_of(kReservedOptions, begins))
                refuse(*variables.find(spec.name), "does not apply to raftbus etcd",
                       "unset the variable, and use etcd's flags");
            for (const Options* source : {&variables, &defaults_})
                if (const Setting* setting = source->find(spec.name))
                    options_.add(spec.name, *setting);
        }
        return options_;
    }

    void follow_table() {
        std::vector<std::string> ignored;
        for (const Flag& flag : kFlags) {
            const Setting setting = flags_.setting_of(flag);
            if (flag.use == Use::refused && setting.value != flag.fallback)
                refuse(setting, "is not supported", std::string(flag.text));
            if (flag.use == Use::ignored && !flag.text.empty() && setting.value != flag.fallback)
                member_.warnings.push_back(fmt::format("{}: {}", setting.where, flag.text));
            else if (flag.use == Use::ignored && flags_.given(flag))
                ignored.push_back(fmt::format("--{}", flag.name));
            if (!flag.option.empty() && !setting.value.empty())
                set_option(flag.option, flag, setting.value);
        }
        if (!ignored.empty())
            member_.notes.push_back(
                fmt::format("ignoring flags that only tune etcd: {}", fmt::join(ignored, ", ")));
    }

    void read_member() {
        const Setting name = flags_["name"], state = flags_["initial-cluster-state"];
        if (name.value.size() > MemberLabels::kBytesMax ||
            std::ranges::any_of(name.value,
                                [](char c) { return c < ' ' || c > '~' || c == ',' || c == '='; }))
            refuse(name, "must be short, printable ASCII without commas and equals signs");
        if (state.value != "new" && state.value != "existing")
            refuse(state, "is neither new nor existing");
        member_.server.member->name = name.value;
        member_.directory =
            flags_.given("data-dir") ? flags_["data-dir"].value : name.value + ".etcd";
        member_.wal_directory = flags_["wal-dir"].value;
        member_.wants_api_v2 = flags_.on("enable-v2");
        options_.add("data",
                     {std::filesystem::path(member_.directory) / kNodeSubdirectory, "--data-dir"});
        member_.initial = {flags_["initial-cluster"], flags_["initial-cluster-token"].value,
                           state.value == "existing"};
        member_.server.member->joins = member_.initial.exists;
    }

    void read_client_urls() {
        const bool has_gateway = flags_.on("enable-grpc-gateway");
        const Offer usual = has_gateway ? Offer::everything : Offer::grpc_and_pages;
        const auto listen = [&](FlagName flag, Offer offer) {
            const std::vector<Url> urls = urls_in(flags_[flag], UrlUse::listen);
            for (const Url& url : urls) {
                if (url.tls && !flags_.given("cert-file") && !flags_.on("auto-tls"))
                    refuse(flags_[flag], "has a URL with TLS, but no certificate is given",
                           "set --cert-file and --key-file, or --auto-tls");
                if ((has_grpc(offer) || has_json(offer)) && !url.tls) warn_of_plain_clients(url);
            }
            for (const Url& url : bound_urls(urls))
                add_listener(member_.server.listeners, url, offer);
        };
        listen("listen-client-urls", flags_.given("listen-client-http-urls") ? Offer::grpc : usual);
        listen("listen-client-http-urls", has_gateway ? Offer::json_and_pages : Offer::pages);
        listen("listen-metrics-urls", Offer::metrics);
        member_.server.member->client_urls =
            flags_.given("advertise-client-urls")
                ? urls_in(flags_["advertise-client-urls"], UrlUse::publish)
                : urls_in(flags_["listen-client-urls"], UrlUse::listen);
    }

    void warn_of_plain_clients(const Url& url) {
        if (flags_.given("trusted-ca-file"))
            member_.warnings.push_back(url.text() +
                                       " has no TLS, so its clients need no certificate");
        else if (!is_local(url))
            member_.warnings.push_back(url.text() +
                                       " serves clients beyond loopback without encryption; use an "
                                       "https URL with --cert-file and --key-file");
    }

    // Refuses the first of the flags that has an effect.
    void refuse_any(std::initializer_list<FlagName> names, const std::string& reason,
                    const std::string& next) const {
        for (const FlagName name : names)
            if (flags_.given(name) && flags_[name].value != "false")
                refuse(flags_[name], reason, next);
    }

    // Returns true if the switch is on, and the user has named no file that overrides it.
    bool is_automatic(FlagName automatic, FlagName certificate, FlagName key) {
        if (!flags_.on(automatic)) return false;
        if (!flags_.given(certificate) && !flags_.given(key)) return true;
        member_.warnings.push_back(fmt::format("--{} has no effect, because --{} is set",
                                               automatic.text, certificate.text));
        return false;
    }

    // The files have etcd's paths, so that a member keeps its certificate through the switch.
    net::TlsFiles automatic_files(std::string_view side, const std::vector<Url>& urls) {
        constexpr std::uint64_t kYearsMax = 1'000;
        constexpr std::chrono::days kYear(365);
        const Setting validity = flags_["self-signed-cert-validity"];
        if (count_of(validity) == 0) refuse(validity, "must be at least 1 year");
        const std::uint64_t years = count_up_to(validity, kYearsMax);
        const auto directory = std::filesystem::path(member_.directory) / "fixtures" / side;
        const AutomaticCertificate wanted{
            directory / "cert.pem",
            directory / "key.pem",
            {"raftbus", hosts_of(urls), kYear * static_cast<int>(years)}};
        member_.automatic_certificates.push_back(wanted);
        return with_policy({wanted.certificate, wanted.key});
    }

    net::TlsFiles given_files(FlagName certificate, FlagName key) const {
        if (!flags_.given(certificate) || !flags_.given(key))
            throw Failure(Exit::refused,
                          fmt::format("TLS needs both --{} and --{}", certificate.text, key.text),
                          "set both flags");
        return with_policy({flags_[certificate].value, flags_[key].value});
    }

    net::TlsFiles with_policy(net::TlsFiles files) const {
        files.policy = {tls_version_in(flags_["tls-min-version"]),
                        tls_version_in(flags_["tls-max-version"]),
                        split_list(flags_["cipher-suites"].value)};
        if (files.policy.cipher_suites.empty())
            files.policy.cipher_suites = split_list(kCipherSuitesOfGo);
        files.follows_go = true;
        files.advice_on_purpose = "issue it with the extended key usage serverAuth";
        if (files.policy.oldest > files.policy.newest)
            refuse(flags_["tls-min-version"], "is above --tls-max-version");
        return files;
    }

    void read_client_tls() {
        const auto has_tls = [](const etcd::ListenUrl& one) { return one.url.tls; };
        const auto protects_keys = [](const etcd::ListenUrl& one) {
            return one.url.tls && one.offer != Offer::metrics;
        };
        const std::string next = "use https in --listen-client-urls, or remove the flag";
        if (std::ranges::none_of(member_.server.listeners, protects_keys))
            refuse_any({"client-cert-auth", "trusted-ca-file", "client-cert-allowed-hostname",
                        "client-crl-file"},
                       "cannot protect the clients, because no client URL has TLS", next);
        if (std::ranges::none_of(member_.server.listeners, has_tls))
            return refuse_any({"cert-file", "key-file", "auto-tls"},
                              "cannot protect the clients, because no client URL has TLS", next);
        if (!flags_.given("trusted-ca-file"))
            refuse_any({"client-cert-auth", "client-cert-allowed-hostname", "client-crl-file"},
                       "needs an authority to check certificates with", "set --trusted-ca-file");
        std::vector<Url> urls = member_.server.member->client_urls;
        for (const etcd::ListenUrl& listener : member_.server.listeners)
            urls.push_back(listener.url);
        member_.server.tls = is_automatic("auto-tls", "cert-file", "key-file")
                                 ? automatic_files("client", urls)
                                 : given_files("cert-file", "key-file");
        member_.server.tls->authority = flags_["trusted-ca-file"].value;
        member_.server.tls->revocations = flags_["client-crl-file"].value;
        member_.server.tls->policy.hosts = allowed_names_in(flags_["client-cert-allowed-hostname"]);
        member_.server.names_users = flags_.on("client-cert-auth");
        restrict_plain_gateway(*member_.server.tls);
    }

    // etcd's JSON gateway is a client of its gRPC URLs. Returns why that client cannot connect, or
    // the empty string.
    std::string fault_of_gateway(const net::TlsFiles& server) const {
        if (!server.policy.hosts.empty()) return "--client-cert-allowed-hostname is set";
        const net::TlsFiles gateway = flags_.given("client-cert-file")
                                          ? given_files("client-cert-file", "client-key-file")
                                          : net::TlsFiles{server.certificate, server.key};
        const Status admitted = try_handshake(server, gateway, "localhost");
        if (admitted) return {};
        return fmt::format("{} is not valid for a client ({})", gateway.certificate,
                           admitted.error().message);
    }

    // Where etcd's gateway cannot connect, a URL without TLS gives no access to the keys.
    void restrict_plain_gateway(const net::TlsFiles& server) {
        const auto has_plain_grpc = [](const etcd::ListenUrl& one) {
            return !one.url.tls && has_grpc(one.offer);
        };
        if (!server.verifies() || std::ranges::any_of(member_.server.listeners, has_plain_grpc))
            return;
        for (etcd::ListenUrl& listener : member_.server.listeners) {
            if (listener.offer != Offer::json_and_pages ||
                (listener.url.tls && !listener.also_plain))
                continue;
            const std::string fault = fault_of_gateway(server);
            if (fault.empty()) return;
            listener.offer = Offer::pages;
            member_.warnings.push_back(fmt::format(
                "as in etcd, {} serves no JSON, because {}; to serve JSON, list it only with https",
                listener.url.location(), fault));
        }
    }

    void read_peer_urls() {
        const std::vector<Url> listen = urls_in(flags_["listen-peer-urls"], UrlUse::listen);
        member_.server.member->peer_urls =
            urls_in(flags_["initial-advertise-peer-urls"], UrlUse::advertise);
        member_.peer_listeners = bound_urls(listen);
        if (is_automatic("peer-auto-tls", "peer-cert-file", "peer-key-file")) {
            read_automatic_peer_tls(listen);
        } else if (flags_.given("peer-cert-file") || flags_.given("peer-key-file")) {
            read_peer_tls();
        } else {
            const std::string next = "set --peer-cert-file and --peer-key-file";
            if (std::ranges::any_of(listen, &Url::tls))
                refuse(flags_["listen-peer-urls"],
                       "has a URL with TLS, but no certificate is given",
                       next + ", or --peer-auto-tls");
            refuse_peer_checks("cannot protect the peers without a certificate", next);
        }
        for (const Url& url : listen) warn_of_open_peer_url(url);
    }

    void refuse_peer_checks(const std::string& reason, const std::string& next) const {
        refuse_any({"peer-client-cert-file", "peer-client-key-file", "peer-trusted-ca-file",
                    "peer-client-cert-auth", "peer-cert-allowed-cn", "peer-cert-allowed-hostname",
                    "peer-crl-file"},
                   reason, next);
    }

    void read_automatic_peer_tls(std::vector<Url> urls) {
        refuse_peer_checks("has no effect with --peer-auto-tls, which verifies no peer",
                           "remove the flag, or set --peer-cert-file and --peer-key-file");
        std::ranges::copy(member_.server.member->peer_urls, std::back_inserter(urls));
        const net::TlsFiles files = automatic_files("peer", urls);
        member_.peer_tls = {files, files};
    }

    void read_peer_tls() {
        PeerTls tls{given_files("peer-cert-file", "peer-key-file"), {}};
        tls.client = flags_.given("peer-client-cert-file") || flags_.given("peer-client-key-file")
                         ? given_files("peer-client-cert-file", "peer-client-key-file")
                         : tls.server;
        for (net::TlsFiles* const files : {&tls.server, &tls.client}) {
            files->authority = flags_["peer-trusted-ca-file"].value;
            files->revocations = flags_["peer-crl-file"].value;
            files->policy.common_names = allowed_names_in(flags_["peer-cert-allowed-cn"]);
            files->policy.hosts = allowed_names_in(flags_["peer-cert-allowed-hostname"]);
        }
        if (!flags_.given("peer-trusted-ca-file")) trust_system_for_peers(tls);
        tls.checks_hosts = !flags_.on("peer-skip-client-san-verification");
        member_.peer_tls = std::move(tls);
    }

    // As in etcd, a member then verifies the peers that it connects to, but asks for a certificate
    // only with --peer-client-cert-auth.
    void trust_system_for_peers(PeerTls& tls) {
        tls.client.trusts_system = true;
        tls.server.trusts_system = flags_.on("peer-client-cert-auth");
        if (!tls.server.trusts_system)
            refuse_any({"peer-cert-allowed-cn", "peer-cert-allowed-hostname", "peer-crl-file"},
                       "needs an authority to check certificates with",
                       "set --peer-trusted-ca-file");
        else if (tls.server.policy.common_names.empty() && tls.server.policy.hosts.empty())
            member_.warnings.emplace_back(
                "a certificate of any authority that this system trusts can act as a member; set "
                "--peer-trusted-ca-file or --peer-cert-allowed-hostname");
    }

    void warn_of_open_peer_url(const Url& url) {
        const auto warn = [&](std::string_view lack, std::string_view next) {
            member_.warnings.push_back(fmt::format(
                "{} serves peers without {}, so anyone who can reach it can read and change the "
                "data; {}",
                url.text(), lack, next));
        };
        if (!url.tls && member_.peer_tls)
            warn("TLS", "the --peer-… flags protect only URLs with https or unixs");
        else if (!url.tls && !is_local(url))
            warn("TLS", "use an https URL with the --peer-… flags");
        else if (!is_local(url) && !member_.peer_tls.value().server.verifies())
            warn("authentication", "use certificates of an authority, and --peer-trusted-ca-file");
    }

    // Clients do not look into a token, so the member's own signed tokens take the place of JWTs.
    void read_tokens() {
        const Setting setting = flags_["auth-token"];
        const std::vector<std::string> items = split_list(setting.value);
        const std::string next = "use simple, or a value such as jwt,sign-method=RS256,ttl=10m";
        if (items.empty() || (items.front() != "simple" && items.front() != "jwt"))
            refuse(setting, "has an unknown type of token", next);
        std::map<std::string, std::string> parameters;
        for (const std::string& item : std::span(items).subspan(1)) {
            const std::size_t equals = item.find('=');
            if (equals == std::string::npos ||
                !parameters.emplace(item.substr(0, equals), item.substr(equals + 1)).second)
                refuse(setting, "has an option that is repeated, or is not NAME=VALUE", next);
        }
        if (items.front() == "simple")
            return set_option("etcd-token-ttl", "auth-token-ttl",
                              token_ttl_in(flags_["auth-token-ttl"]));
        const std::string given = parameters["ttl"].empty() ? "0" : parameters["ttl"];
        const std::string where = "the ttl of " + setting.where;
        const std::string ttl = token_ttl_in({given, where, given});
        options_.replace(node::node_config::Name("etcd-token-ttl").text, {ttl, where, ttl});
        member_.server.logins.token_expiry = etcd::Tokens::Expiry::after_issue;
        member_.notes.emplace_back(
            "members sign tokens with keys of their own, so the key files of --auth-token are not "
            "read, and JWTs of other issuers are not accepted");
    }

    // As in etcd, zero selects the default.
    std::string token_ttl_in(const Setting& setting) {
        const Duration most = kind_of_option<node::node_config::Time>("etcd-token-ttl").most;
        const auto wanted =
            std::chrono::ceil<std::chrono::milliseconds>(go_duration_of(setting, 1s));
        if (wanted == 0s) return "5m";
        if (wanted <= most) return fmt::format("{}ms", wanted.count());
        const std::string days = fmt::format("{}d", most / 24h);
        warn_of_replacement(setting, "exceeds the maximum", days);
        return days;
    }

    // As in etcd, a cost that bcrypt does not have selects the default.
    void read_bcrypt_cost() {
        constexpr std::uint64_t kCostMaxOfBcrypt = 31;
        const auto& range = kind_of_option<node::node_config::Count>("etcd-bcrypt-cost");
        const Setting setting = flags_["bcrypt-cost"];
        const std::uint64_t wanted = count_of(setting);
        const std::uint64_t cost = wanted < range.least || wanted > kCostMaxOfBcrypt
                                       ? default_instead_of("bcrypt-cost")
                                       : count_up_to(setting, range.most);
        set_option("etcd-bcrypt-cost", "bcrypt-cost", std::to_string(cost));
    }

    // A value that etcd accepts is not a reason to refuse the start.
    void warn_of_replacement(const Setting& setting, std::string_view reason,
                             std::string_view applied) {
        member_.warnings.push_back(
            fmt::format("{} {} {}, so {} applies", setting.where, setting.value, reason, applied));
    }

    std::uint64_t count_up_to(const Setting& setting, std::uint64_t most) {
        const std::uint64_t wanted = count_of(setting);
        if (wanted > most)
            warn_of_replacement(setting, "exceeds the maximum", std::to_string(most));
        return std::min(wanted, most);
    }

    std::uint64_t default_instead_of(FlagName flag) {
        const std::string fallback(find_flag(flag.text)->fallback);
        warn_of_replacement(flags_[flag], "is not usable", fallback);
        return std::stoull(fallback);
    }

    std::uint64_t limit_in(FlagName flag, std::string_view tunable) {
        const std::uint64_t limit = count_up_to(flags_[flag], find_tunable(tunable)->most);
        return limit > 0 ? limit : default_instead_of(flag);
    }

    void read_limits() {
        member_.server.translator.request_bytes_max =
            limit_in("max-request-bytes", "value-bytes-max");
        member_.server.translator.txn_ops_max = limit_in("max-txn-ops", "txn-parts-max");
        if (flags_.given("max-learners"))
            member_.server.translator.learners_max = count_of(flags_["max-learners"]);
        set_option("value-bytes-max", "max-request-bytes",
                   std::to_string(member_.server.translator.request_bytes_max));
    }

    // For etcd, a negative number selects no limit, or the default.
    bool is_unset_or_negative(FlagName flag) const {
        const std::string value = flags_[flag].value;
        return value.empty() ||
               (value.size() > 1 && value[0] == '-' && value[1] >= '0' && value[1] <= '9');
    }

    void read_quota() {
        if (is_unset_or_negative("quota-backend-bytes")) return;
        member_.server.member->quota_bytes =
            std::min(bytes_of(flags_["quota-backend-bytes"]), etcd::BackendQuota::kBytesMax);
    }

    // Returns zero for a flag that is off. etcd's configuration file has a number of nanoseconds.
    Duration interval_in(FlagName flag) const {
        if (is_unset_or_negative(flag)) return 0s;
        return std::chrono::ceil<Duration>(go_duration_of(flags_[flag], 1ns));
    }

    // As in etcd, pings need both flags.
    void read_keepalive() {
        const Duration interval = interval_in("grpc-keepalive-interval");
        const Duration timeout = interval_in("grpc-keepalive-timeout");
        if (timeout > 0s) member_.server.keepalive = {interval, timeout};
    }

    void read_progress_interval() {
        constexpr Duration kLeast = 100ms, kMost = 10min;
        const Setting setting = flags_["watch-progress-notify-interval"];
        const Duration wanted = interval_in("watch-progress-notify-interval");
        if (wanted == 0s) return;
        member_.server.translator.progress_interval = std::clamp(wanted, kLeast, kMost);
        if (member_.server.translator.progress_interval != wanted)
            member_.warnings.push_back(fmt::format("{} is not from 100ms to 10m, so {} applies",
                                                   setting.where,
                                                   wanted < kLeast ? "100ms" : "10m"));
    }

    void derive_limits_from_memory(node::NodeSettings& settings) {
        const node::MemoryBudget budget(settings.memory);
        settings.gateway.watch_bytes_max = budget.member_watch_bytes();
        settings.gateway.txn_bytes_max = find_tunable("value-bytes-max")->most;
        member_.server.connections_max =
            options_.given("connections-max")
                ? settings.connections_max
                : std::max(settings.connections_max, budget.member_connections());
        member_.server.translator.streams_max = budget.member_streams();
        if (!flags_.given("max-concurrent-streams")) return;
        if (const std::uint64_t wanted = count_of(flags_["max-concurrent-streams"]); wanted > 0)
            member_.server.translator.streams_max =
                std::min<std::uint64_t>(member_.server.translator.streams_max, wanted);
    }

    void read_retention() {
        const Setting mode = flags_["auto-compaction-mode"];
        const Setting amount = flags_["auto-compaction-retention"];
        if (mode.value == "revision")
            member_.server.retention.revisions = revisions_in(amount);
        else if (mode.value == "periodic")
            member_.server.retention.time = std::chrono::ceil<Duration>(go_duration_of(amount, 1h));
        else
            refuse(mode, "is neither periodic nor revision");
    }

    // etcd takes the nanoseconds of a duration for the number of revisions.
    std::uint64_t revisions_in(const Setting& amount) {
        if (std::ranges::all_of(amount.value, absl::ascii_isdigit)) return count_of(amount);
        const auto revisions = static_cast<std::uint64_t>(go_duration_of(amount, 1ns).count());
        member_.warnings.push_back(fmt::format(
            "as in etcd, {} {} keeps {} revisions; for a time, set --auto-compaction-mode periodic",
            amount.where, amount.value, revisions));
        return revisions;
    }

    // etcd draws each timeout from one to two times the flag.
    void read_timeouts() {
        constexpr std::uint64_t kMillisecondsMax = 50'000;
        const Setting timeout = flags_["election-timeout"];
        const std::uint64_t least = count_of(timeout);
        if (least == 0 || least > kMillisecondsMax)
            refuse(timeout, fmt::format("must be from 1 to {} milliseconds", kMillisecondsMax));
        set_option("election-timeout", "election-timeout",
                   fmt::format("{}ms-{}ms", least, 2 * least));
    }

    void derive_network_timeouts(node::NodeSettings& settings) {
        member_.link =
            link_options_for(settings.raft.election_timeout_min, member_.peer_tls.has_value());
        member_.link.advice = kPeerAdvice;
        settings.gateway.confirmation_lasts =
            std::max(settings.gateway.confirmation_lasts, settings.raft.election_timeout_max);
    }

    void read_logging() {
        set_option("log-level", "log-level",
                   choice_in(flags_["log-level"], {{"debug", "debug"},
                                                   {"info", "info"},
                                                   {"warn", "warning"},
                                                   {"warning", "warning"},
                                                   {"error", "error"},
                                                   {"dpanic", "error"},
                                                   {"panic", "error"},
                                                   {"fatal", "error"}}));
        if (flags_.given("log-format"))
            set_option("log-format", "log-format",
                       choice_in(flags_["log-format"], {{"json", "json"}, {"console", "text"}}));
        std::vector<std::string> outputs = split_list(flags_["log-outputs"].value);
        const auto is_file = [](const std::string& output) {
            return output != "default" && output != "stderr" && output != "stdout" &&
                   output != "systemd/journal";
        };
        const auto file = std::ranges::find_if(outputs, is_file);
        if (file != outputs.end()) set_option("log-file", "log-outputs", *file);
        member_.logs_to_stdout = file == outputs.end() && std::ranges::contains(outputs, "stdout");
        const char* const stream = member_.logs_to_stdout ? "stdout" : "stderr";
        if (outputs.size() > 1)
            member_.notes.push_back("the log goes only to " +
                                    (file != outputs.end() ? *file : stream));
        if (flags_.on("enable-log-rotation")) read_log_rotation();
    }

    // As in etcd, zero selects the default size, and keeps any number of files for any time.
    void read_log_rotation() {
        const Setting setting = flags_["log-rotation-config-json"];
        node::LogRotation& rotation = log_rotation_.emplace();
        try {
            const nlohmann::json json = nlohmann::json::parse(setting.value);
            if (const std::uint64_t mib = json.value("maxsize", 0U); mib > 0)
                rotation.file_bytes = mib << 20;
            rotation.files_max = json.value("maxbackups", 0U);
            rotation.age_max = std::chrono::days(std::min(json.value("maxage", 0U), 36'500U));
            if (json.value("compress", false))
                member_.warnings.push_back("compress in " + setting.where + " has no effect");
        } catch (const nlohmann::json::exception&) {
            refuse(setting, "is not a valid configuration",
                   R"(use JSON such as {"maxsize":100,"maxbackups":5})");
        }
    }

    static std::string choice_in(const Setting& setting,
                                 const std::map<std::string, std::string>& choices) {
        if (const auto found = choices.find(absl::AsciiStrToLower(setting.value));
            found != choices.end())
            return found->second;
        refuse(setting,
               fmt::format("must be one of {}", fmt::join(std::views::keys(choices), ", ")));
    }

    const FlagValues& flags_;
    Options options_, defaults_;
    EtcdMemberSettings member_;
    std::optional<node::LogRotation> log_rotation_;
};

}  // namespace

Translation translate(const FlagValues& flags, const Environment& environment,
                      std::function<void(const std::string& data)> recover) {
    return FlagTranslator(flags).run(environment, std::move(recover));
}

std::string version_text() {
    return fmt::format("etcd Version: {}\nraftbus Version: {}\n", etcd::kEtcdVersion,
                       RAFTBUS_VERSION);
}

}  // namespace raftbus::etcd::member
