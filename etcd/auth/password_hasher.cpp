// SPDX-License-Identifier: MPL-2.0
#include "etcd/auth/password_hasher.hpp"

#include <crypt.h>

#include <array>
#include <memory>
#include <utility>

#include "base/os/thread.hpp"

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
    callbacks_.push_back(std::move(then));
    {
        const std::lock_guard lock(mutex_);
        jobs_.push_back({std::move(password), std::move(setting)});
    }
    job_added_.notify_one();
    if (!thread_.joinable())
        thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

void PasswordHasher::finish_jobs() {
    if (callbacks_.empty()) return;
    std::unique_lock lock(mutex_);
    std::deque<std::string> hashes = std::exchange(hashes_, {});
    lock.unlock();
    for (std::string& hash : hashes) {
        const OnHash then = std::move(callbacks_.front());
        callbacks_.pop_front();
        then(std::move(hash));
    }
}

void PasswordHasher::run(const std::stop_token& stop) {
    enter_thread("raftbus-bcrypt");
    std::unique_lock lock(mutex_);
    while (job_added_.wait(lock, stop, [this] { return !jobs_.empty(); }) &&
           !stop.stop_requested()) {
        const Job job = std::move(jobs_.front());
        jobs_.pop_front();
        lock.unlock();
        std::string hash = bcrypt_of(job.password, job.setting);
        lock.lock();
        hashes_.push_back(std::move(hash));
        wake_owner_();
    }
}

}  // namespace raftbus::etcd
