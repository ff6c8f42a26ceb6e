// SPDX-License-Identifier: MPL-2.0
// credential: what a port inside the node's process has established about a client. It takes the
// place of the public key in a ClientFrame. A remote client cannot forge one, because its key is
// always Z85 text.
//
// A credential contains no secret, so traces and recordings may keep it.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "messages/protocol/route.hpp"

namespace raftbus::auth {

// The credential of the node's own requests.
inline constexpr std::string_view kNodeCredential = "\2";
// The credential of a client that has shown neither a certificate nor a token. The credentials of
// the other clients begin with it.
inline constexpr std::string_view kGuestCredential = "\1";

// The content of a token whose signature is correct. Whether its signer belongs to the cluster is
// not known yet.
struct Login {
    std::string_view user, signer;  // Both are empty if the token is invalid.
    std::uint32_t generation = 0;
};

struct ClientCredential {
    std::string_view common_name;  // It is empty without a verified certificate.
    std::optional<Login> login;    // It is set if the client has sent a token.
};

inline std::string client_credential(std::string_view common_name,
                                     const std::optional<Login>& login = {}) {
    std::string bytes(kGuestCredential);
    if (!common_name.empty() || login) append_frame(bytes, common_name);
    if (login) {
        append_frame(bytes, login->user);
        append_frame(bytes, login->signer);
        append_frame(bytes, std::to_string(login->generation));
    }
    return bytes;
}

// Returns nullopt unless client_credential() has made the bytes. The result points into them.
inline std::optional<ClientCredential> read_client_credential(std::string_view bytes) {
    if (!bytes.starts_with(kGuestCredential)) return std::nullopt;
    bytes.remove_prefix(kGuestCredential.size());
    ClientCredential credential;
    if (bytes.empty()) return credential;
    credential.common_name = take_frame(bytes).value_or("");
    if (bytes.empty()) return credential;
    Login& login = credential.login.emplace();
    login.user = take_frame(bytes).value_or("");
    login.signer = take_frame(bytes).value_or("");
    const std::string_view digits = take_frame(bytes).value_or("");
    std::from_chars(digits.data(), digits.data() + digits.size(), login.generation);
    return credential;
}

// Returns true if the client has shown a certificate or a token, so that permissions may apply.
inline bool claims_user(std::string_view credential) {
    return credential.size() > kGuestCredential.size();
}

}  // namespace raftbus::auth
