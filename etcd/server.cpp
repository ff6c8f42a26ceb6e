// SPDX-License-Identifier: MPL-2.0
#include "etcd/server.hpp"

#include <ctime>

#include "base/os/clock.hpp"
#include "etcd/transport/session.hpp"

namespace raftbus::etcd {
namespace {

constexpr Duration kDrainWithin = std::chrono::seconds(2);
constexpr std::size_t kWaitingScrapesMax = 64, kWaitingStatusCallsMax = 16'384;
// Lua's JSON encoder, which APISIX uses, keeps 14 digits.
constexpr std::int64_t kShortRevisionEnd = 100'000'000'000'000;

std::optional<net::TlsFiles> preferring_http2(std::optional<net::TlsFiles> files) {
    if (files) files->prefers_http2 = true;
    return files;
}

}  // namespace

Server::Server(const ServerOptions& options, LocalClients& gateway, spdlog::logger& log)
    : gateway_(gateway),
      log_(log),
      listeners_(options.listeners),
      names_users_(options.names_users),
      needs_user_(options.needs_user),
      is_member_(options.member.has_value()),
      keepalive_(options.keepalive),
      tls_(preferring_http2(options.tls)),
      logins_(
          options.logins, [&gateway] { gateway.wake_receiver(); },
          std::bind_front(&Server::on_complaint, this)),
      scrapes_([&gateway] { gateway.wake_receiver(); }, kWaitingScrapesMax),
      disk_usage_([&gateway] { gateway.wake_receiver(); }, kWaitingStatusCallsMax),
      translator_(gateway, translator_options(options), steady_now()),
      compaction_(translator_, options.retention),
      sockets_(*this,
               {.tls = tls_ ? &*tls_ : nullptr,
                .connections_max = options.connections_max,
                .stall_max = kStallMax,
                .limit_name = options.member ? "RAFTBUS_CONNECTIONS_MAX" : "--connections-max"}) {
    const auto inform = [this](const std::string& text) { log_.info("etcd port: {}", text); };
    const auto warn = std::bind_front(&Server::on_complaint, this);
    translator_.quota().report_to([this](const std::string& text) { log_.warn("{}", text); });
    if (options.member)
        startup_ = std::make_unique<MemberStartup>(translator_, *options.member, inform, warn);
    else
        startup_ = std::make_unique<PortStartup>(translator_, options.startup, inform, warn);
}

TranslatorOptions Server::translator_options(const ServerOptions& options) {
    TranslatorOptions translator = options.translator;
    translator.secrets = &logins_;
    translator.measure_disk = std::bind_front(&Collector<DiskUsage>::ask, &disk_usage_);
    if (options.member)
        translator.scrape = std::bind_front(&Collector<std::string>::ask, &scrapes_);
    return translator;
}

Result<std::unique_ptr<Server>> Server::open(const ServerOptions& options, LocalClients& gateway,
                                             spdlog::logger& log) {
    std::unique_ptr<Server> server(new Server(options, gateway, log));
    if (server->tls_)
        if (const Result<bool> loaded = server->tls_->reload(); !loaded) return loaded.error();
    if (server->tls_ && server->tls_->expires() < std::time(nullptr))
        log.warn(
            "etcd port: the node's certificate has expired, so clients will refuse it; replace its "
            "files");
    for (const auto& [url, offer, also_plain] : options.listeners) {
        CHECK(!url.tls || server->tls_, "an https listener must not become plain");
        const net::TlsUse tls = also_plain ? net::TlsUse::optional : net::TlsUse::required;
        const Status bound =
            server->sockets_.listen({url.address, url.path}, url.tls ? tls : net::TlsUse::never,
                                    url.tls && offer == Offer::metrics);
        if (bound) continue;
        const std::string_view flag = flag_of(offer);
        return Error{
            fmt::format("cannot listen for etcd clients on {}: {}; choose another address with {}",
                        url.location(), bound.error().message, options.member ? flag : "--etcd")};
    }
    return server;
}

void Server::start(StrandPool& pool, std::function<void()> on_drained) {
    on_drained_ = std::move(on_drained);
    const std::shared_ptr<Strand> strand = pool.add(Strand::Kind::clients);
    gateway_.set_receiver(strand);
    sockets_.start(strand);
}

void Server::drain() noexcept {
    drain_wanted_ = true;
    gateway_.wake_receiver();
}

std::unique_ptr<net::Session> Server::open_session(const net::Stream& stream,
                                                   std::string_view greeting,
                                                   std::function<void()> on_output) {
    // No method of HTTP/1.1 begins like the preface of HTTP/2.
    constexpr std::string_view kHttp2Start = "PRI ";
    static_assert(kHttp2Start.size() <= net::Connection::kGreetingBytes);
    const bool is_http2 = greeting.starts_with(kHttp2Start);
    const Offer offer = listeners_[stream.listener()].offer;
    // With TLS, any client may have negotiated HTTP/2, so only its requests show what it wants.
    const bool is_grpc = is_http2 && (stream.tls() == nullptr || offer == Offer::grpc);
    if (is_grpc ? !has_grpc(offer) : offer == Offer::grpc) {
        sockets_.complain(fmt::format("refused {} on a URL of {}; send that client to a URL of {}",
                                      is_grpc ? "gRPC" : "HTTP/1.1", flag_of(offer),
                                      flag_of(is_grpc ? Offer::grpc : Offer::pages)));
        return nullptr;
    }
    if (is_http2 && is_member_ && stream.tls() != nullptr && !net::suits_http2(*stream.tls())) {
        sockets_.complain("refused gRPC from " + stream.peer() +
                          ": HTTP/2 prohibits its cipher suite; use one with GCM or CHACHA20");
        return nullptr;
    }
    // etcd's clients leave an endpoint only if it has no connection.
    if (is_grpc && !translator_.serves()) return nullptr;
    const std::string name = user_of(stream);
    if (needs_user_ && name.empty()) {
        sockets_.complain("refused a TLS handshake from " + stream.peer() +
                          ": the certificate must have exactly one common name");
        return nullptr;
    }
    SessionContext context{
        .translator = translator_,
        .route = {translator_.new_route(), auth::client_credential(name), stream.socket()},
        .on_output = std::move(on_output),
        .offer = offer,
        .certifies_only_grpc = is_member_,
        .keepalive = keepalive_};
    return is_http2 ? make_http2_session(std::move(context))
                    : make_http1_session(std::move(context));
}

// Returns the empty string if the client's certificate names no user. A member follows etcd, which
// takes the last common name.
std::string Server::user_of(const net::Stream& stream) const {
    if (!names_users_ || stream.tls() == nullptr) return {};
    const std::vector<std::string> names = net::common_names_of_peer(*stream.tls());
    const bool names_user = is_member_ ? !names.empty() : names.size() == 1;
    return names_user ? names.back() : std::string();
}

void Server::on_woken() {
    for (const auto& [body, shared] : gateway_.take_replies()) translator_.on_reply(body, shared);
    logins_.finish_jobs();
    scrapes_.deliver();
    disk_usage_.deliver();
    if (!drain_wanted_ || drained_by_) return;
    drained_by_ = translator_.now() + kDrainWithin;
    translator_.run_at(*drained_by_, [] {});  // The strand must have a turn then.
    translator_.enter(Translator::Phase::stopping);
}

// A busy gateway gets the new requests before this strand turns to the responses.
void Server::end_turn(Moment now) {
    logins_.advance(now);
    translator_.advance(now);
    gateway_.flush();
}

std::optional<Moment> Server::next_due() const {
    const std::optional<Moment> calls = translator_.next_due(), logins = logins_.next_due();
    if (calls && logins) return std::min(calls, logins);
    return calls ? calls : logins;
}

void Server::on_flushed() {
    gateway_.flush();
    if (drained_by_ && on_drained_ && (translator_.idle() || translator_.now() >= *drained_by_))
        std::exchange(on_drained_, nullptr)();
    if (translator_.view().header().revision >= kShortRevisionEnd &&
        !std::exchange(warned_of_revisions_, true))
        on_complaint(
            "the revisions have more than 14 digits, which clients in Lua, such as APISIX, round; "
            "for such clients, stop all clients, take a backup, and restore it into a new cluster "
            "with --keep-revisions, which makes revisions and fencing tokens fall");
}

void Server::on_reload(const Result<bool>& reloaded) {
    if (reloaded)
        log_.info("etcd port: loaded new certificates");
    else
        log_.warn("etcd port: {}; the earlier certificates stay in use", reloaded.error().message);
}

}  // namespace raftbus::etcd
