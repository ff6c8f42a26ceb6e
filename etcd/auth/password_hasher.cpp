// SPDX-License-Identifier: MPL-2.0
#include "etcd/auth/password_hasher.hpp"

#include <crypt.h>

#include <array>
#include <memory>
#include <utility>

namespace raftbus::etcd {
namespace {

// A setting of another method, or with an absurd cost, could occupy the thread for days.
bool is_usable_setting(const std::string& setting) {
    constexpr std::size_t kCostAt = 4;
    return setting.size() > kCostAt + 2 && setting.starts_with("$2") &&
           setting[kCostAt - 1] == '$' && setting.substr(kCostAt, 2) <= "16";
}

std::string bcrypt_of(const std::string& password, const std::string& setting) {
    if (password.contains('\0') || !is_usable_setting(setting)) return {};
    const auto scratch = std::make_unique<crypt_data>();
    const char* const hash =
        ::crypt_rn(password.c_str(), setting.c_str(), scratch.get(), sizeof *scratch);
    return hash != nullptr ? hash : "";
}

}  // namespace

std::string PasswordHasher::new_setting(unsigned cost) {
    std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
    const char* const made =
        ::crypt_gensalt_rn("$2b$", cost, nullptr, 0, setting.data(), setting.size());
    return made != nullptr ? made : "";
}

void PasswordHasher::add(std::string password, std::string setting, OnHash then) {
    if (!thread_.running()) thread_.start("raftbus-bcrypt");
    ++unfinished_;
    thread_.post([this, password = std::move(password), setting = std::move(setting),
                  then = std::move(then)]() mutable {
        hashed_.post([this, hash = bcrypt_of(password, setting), then = std::move(then)]() mutable {
            --unfinished_;
            then(std::move(hash));
        });
    });
}

}  // namespace raftbus::etcd
