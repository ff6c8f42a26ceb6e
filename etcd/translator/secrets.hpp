// SPDX-License-Identifier: MPL-2.0
// secrets: the cryptography behind passwords and tokens, as the translator uses it. Passwords and
// tokens end here: the gateway sees only hashes and credentials.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/types.hpp"
#include "messages/auth/credential.hpp"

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

    enum class Verdict : std::uint8_t {
        correct,
        wrong,
        unchecked,  // Too many logins wait, or this one has waited too long.
    };
    struct Attempt {
        int socket = -1;  // The client's connection. Failures are counted by its address.
        std::string user, password;
        std::string password_hash;      // It is empty if the user is unknown, or has no password.
        std::function<bool()> awaited;  // It returns false once the client has given up.
        std::function<void(Verdict)> then;
    };
    // Calls `then` at most once: at once, or in a later turn.
    virtual void verify(Attempt attempt) = 0;

    // Calls `then` in a later turn, with an empty hash if the password cannot be hashed. If the
    // password matches the hash `current`, the result is that hash. Returns false, and never calls
    // `then`, if too many passwords are waiting.
    virtual bool hash(std::string password, std::string current,
                      std::function<void(std::string hash)> then) = 0;

protected:
    ~Secrets() = default;
};

}  // namespace raftbus::etcd
