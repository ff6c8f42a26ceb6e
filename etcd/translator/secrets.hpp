// SPDX-License-Identifier: MPL-2.0
// secrets: the cryptography behind passwords and tokens, as the translator uses it. Passwords and
// tokens end here: the gateway sees only hashes and credentials.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "messages/auth/credential.hpp"
#include "messages/types.hpp"

namespace raftbus::etcd {

// All methods and callbacks run on the translator's thread.
class Secrets {
public:
    // Returns the public key of this process, which the keyring must have for its tokens to count.
    virtual const std::string& signer() const = 0;
    virtual std::string issue_token(std::string_view user, std::uint32_t generation) = 0;
    // Returns an empty login if the token is forged or has expired. The result is valid until the
    // next call.
    virtual auth::Login check_token(const std::string& token, Moment now) = 0;

    struct Attempt {
        int socket = -1;  // The client's connection. Failures are counted by its address.
        std::string user, password;
        std::string password_hash;  // It is empty if the user is unknown, or has no password.
    };
    // These two methods call `then` in a later turn. They return false, and never call it, if too
    // many passwords are waiting, or if this client has failed too often. The hash is empty if the
    // password cannot be hashed.
    virtual bool hash(std::string password, std::function<void(std::string hash)> then) = 0;
    virtual bool verify(Attempt attempt, std::function<void(bool correct)> then) = 0;

protected:
    ~Secrets() = default;
};

}  // namespace raftbus::etcd
