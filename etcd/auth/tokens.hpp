// SPDX-License-Identifier: MPL-2.0
// tokens: issues and checks the tokens that clients get for their passwords.
//
// A token has a user, the generation of its password, the time of issue, the issuer's public key,
// and an Ed25519 signature. Each process has its own key pair, and the gateway accepts only the
// public keys in the keyring. Tokens thus work on every node, although neither the log nor a backup
// has a secret with which one could be forged.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/types.hpp"
#include "messages/auth/credential.hpp"

namespace raftbus::etcd {

// One thread uses an instance.
class Tokens {
public:
    // If more tokens are in use, the others expire one TTL after their issue.
    static constexpr std::size_t kRememberedMax = 16'384;

    // A simple token of etcd expires at a node once that node has not seen it for the TTL. A JWT
    // expires one TTL after its issue.
    enum class Expiry : std::uint8_t { after_last_use, after_issue };

    // Is told of each token of another process that is refused for its age by this node's clock.
    using OnTooOld = std::function<void(std::string_view user, Duration age)>;

    Tokens(Duration ttl, Expiry expiry, OnTooOld on_too_old = {});

    const std::string& signer() const { return signer_; }
    std::string issue(std::string_view user, std::uint32_t generation, WallTime time) const;
    // Returns an empty login if the token is forged or has expired. The result is valid until the
    // next call.
    auth::Login check(const std::string& token, Moment now, WallTime time);

private:
    struct Content {
        std::string user, signer;
        std::uint32_t generation = 0;
        Moment valid_from;  // The TTL counts from this time.
    };
    std::optional<Content> verified(std::string_view token, Moment now, WallTime time) const;
    const Content& remember(const std::string& token, Content content, Moment now);

    const Duration ttl_;
    const Expiry expiry_;
    const OnTooOld on_too_old_;
    std::shared_ptr<EVP_PKEY> key_;
    std::string signer_;  // The public key, in base64.
    std::unordered_map<std::string, Content> remembered_;
    Content unremembered_;  // The last token that did not fit into remembered_.
    Moment purge_at_;       // Expired tokens are not looked for before this time.
};

}  // namespace raftbus::etcd
