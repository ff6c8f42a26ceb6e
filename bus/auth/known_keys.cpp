// SPDX-License-Identifier: MPL-2.0
#include "bus/auth/known_keys.hpp"

#include <spdlog/fmt/fmt.h>

#include "base/os/clock.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus {

KnownKeys::KnownKeys(const NodeConfig& config, const NodeLog& log)
    : options_(config.keys),
      guard_all_ports_(config.security() == "keys"),
      log_(log),
      complaints_(log, 1min) {}

void KnownKeys::follow(const KeysInForce& keys) {
    CHECK(options_.has_value(), "the gateway has keys only if the bus has");
    options_->keyring = std::move(auth::Keyring::decode(keys.keyring.view()).value());
    options_->file.founding.nodes = keys.nodes;
}

void KnownKeys::complain(std::string_view whom, const std::string& address,
                         const std::string& why) {
    constexpr std::size_t kCauseBytes = 32;  // what follows may hold the time
    complaints_.say(LogLevel::warning,
                    fmt::format("{} {} {}", whom, address, why.substr(0, kCauseBytes)),
                    fmt::format("refused a {} from {}: {}", whom, address, why), steady_now());
}

// ---- peers

std::string KnownKeys::peer_secret() const {
    return options_ && options_->peers != PeerEncryption::allow ? options_->file.own.secret : "";
}

std::vector<auth::ClientKey> KnownKeys::ways_to(NodeId peer) const {
    std::vector<auth::ClientKey> ways;
    if (const PublicKeys* keys = options_ ? options_->file.founding.nodes.of(peer) : nullptr)
        for (const std::string& key : {keys->current, keys->previous})
            if (keys->honours(key, wall_now())) ways.push_back({key, options_->file.own});
    if (!options_ || options_->peers != PeerEncryption::require) ways.emplace_back();
    return ways;
}

bool KnownKeys::sent_by(NodeId peer, const zmq::message_t& frame) const {
    if (!options_ || options_->peers == PeerEncryption::allow) return true;
    const PublicKeys* keys = options_->file.founding.nodes.of(peer);
    return keys && keys->honours(Zap::key_of(frame), wall_now());
}

std::optional<auth::NodeKeyFile> KnownKeys::file_for_invited(const zmq::message_t& frame) const {
    if (!options_) return std::nullopt;
    for (const auto& [node, keys] : options_->file.founding.nodes.nodes) {
        if (keys.current != Zap::key_of(frame) || !options_->keyring.redeemed_invitation(node))
            continue;
        return auth::NodeKeyFile{.cluster = options_->file.cluster,
                                 .node = node,
                                 .own = {.public_key = keys.current},
                                 .server_secret = options_->file.server_secret,
                                 .founding = {.admin = options_->file.founding.admin,
                                              .nodes = options_->file.founding.nodes}};
    }
    return std::nullopt;
}

Zap::Verdict KnownKeys::judge_peer(const std::string& address, const std::string& key) {
    for (const NodeKey& node : options_->file.founding.nodes.nodes)
        if (node.keys.honours(key, wall_now())) return Zap::Verdict::admit;
    complain("peer", address,
             "its credential does not belong to a known node; if credentials changed while this "
             "node was offline, run raftbus keys refresh on this node's key file");
    return Zap::Verdict::refuse;
}

// The peers get a moment to learn of the new key first.
bool KnownKeys::own_key_changed(Moment now) {
    if (!options_) return false;
    auth::NodeKeyFile& held = options_->file;
    const PublicKeys* wanted = held.founding.nodes.of(held.node);
    if (!wanted || wanted->current == held.own.public_key) return false;
    if (!rotated_) rotated_ = now;
    if (now - *rotated_ < 500ms) return false;
    rotated_.reset();
    const auto file = read_node_keys(options_->path);
    if (!file || file->own.public_key != wanted->current) {
        complaints_.say(LogLevel::error, "rotated",
                        "the cluster has another credential for this node, but " +
                            (file ? options_->path + " does not contain it: install the node's key "
                                                     "file of this cluster, or the one from "
                                                     "raftbus keys rotate, at that path"
                                  : file.error().message),
                        now);
        return false;
    }
    held.own = file->own;
    log_.write(LogLevel::info, ActorName::bus, "this node now uses its new credential");
    return true;
}

// ---- clients and tracers

std::string KnownKeys::refusal(std::string_view key) const {
    return options_->keyring.refusal(options_->keyring.by_key(key), wall_now());
}

std::string KnownKeys::tracer_refusal(const std::string& key) const {
    if (std::string why = refusal(key); !why.empty()) return why;
    const auth::Holder& who = options_->keyring.holder(options_->keyring.by_key(key));
    auth::Needs needs(who.grant);
    if (needs.inspect().met()) return {};
    return fmt::format("{} lacks the permission \"{}\"", who.name, needs.missing());
}

Zap::Verdict KnownKeys::judge_tracer(const std::string& address, const std::string& key) {
    if (const std::string why = tracer_refusal(key); !why.empty()) {
        complain("tracer", address, why);
        return Zap::Verdict::refuse;
    }
    tracers_.insert(key);
    return Zap::Verdict::admit;
}

bool KnownKeys::a_tracer_has_to_go() {
    return std::erase_if(tracers_,
                         [&](const std::string& key) { return !tracer_refusal(key).empty(); }) > 0;
}

}  // namespace raftbus
