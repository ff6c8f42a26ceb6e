// SPDX-License-Identifier: MPL-2.0
// result: a value, or the reason why there is none. For bad input and the state of the world;
// bugs are CHECKs, and a disk that fails ends the process.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "base/check.hpp"

namespace raftbus {

struct Damage;  // storage/log/damage.hpp

struct Error {
    std::string message;  // the cause and, where there is one, the next step; no trailing full stop
    // A newer release wrote the data. It is not damaged, so nothing may repair or delete it.
    bool newer_format = false;
    // The place of the damage that the message describes, or null.
    std::shared_ptr<const Damage> damage = nullptr;
};

// `what` names the data, and `evidence` says how it is newer.
inline Error newer_format_error(const std::string& what, const std::string& evidence) {
    return {what + " was written by a newer release (" + evidence +
                "); use that release or a later one",
            true};
}
inline Error newer_format_error(const std::string& what, std::uint64_t version,
                                std::uint64_t newest) {
    return newer_format_error(what, "its format is version " + std::to_string(version) +
                                        ", and this program reads up to " + std::to_string(newest));
}

template <class T>
class [[nodiscard]] Result {
public:
    Result(T value) : state_(std::move(value)) {}
    // Cold, so that the compiler does not inline the code that builds the message.
    [[gnu::cold, gnu::noinline]] Result(Error error) : state_(std::move(error)) {}

    bool ok() const { return state_.index() == 0; }
    explicit operator bool() const { return ok(); }
    // CHECKs ok().
    auto& value(this auto&& self) {
        CHECK(self.ok(), self.error_text());
        return std::get<0>(self.state_);
    }
    auto& operator*(this auto&& self) { return self.value(); }
    auto* operator->(this auto&& self) { return &self.value(); }
    // CHECKs !ok().
    const Error& error() const {
        CHECK(!ok());
        return std::get<1>(state_);
    }

private:
    std::string_view error_text() const {
        return ok() ? std::string_view{} : std::string_view(std::get<1>(state_).message);
    }
    std::variant<T, Error> state_;
};

struct Done {};  // the value of a Result that has nothing else to say
using Status = Result<Done>;

}  // namespace raftbus
