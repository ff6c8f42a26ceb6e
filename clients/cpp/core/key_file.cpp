// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/key_file.hpp"

#include <sys/stat.h>

#include <filesystem>
#include <utility>

#include "base/check.hpp"
#include "clients/cpp/core/warning.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus::v1::detail {

ClientKeyFile::ClientKeyFile(const std::string& path, auth::ClientKey key)
    : path_(path), key_(std::move(key)) {
    std::error_code error;
    if (const auto absolute = std::filesystem::absolute(path, error); !error) path_ = absolute;
    // No file has this stamp. The file may have changed since the caller has read it.
    if (current_stamp()) stamp_.emplace();
}

void ClientKeyFile::refresh() {
    const Stamp stamp = current_stamp();
    if (std::exchange(stamp_, stamp) == stamp) return;
    candidate_ = {};
    reported_ = false;
    if (!stamp) return report("it is missing, or is no regular file");
    const Result<auth::ClientKey> read = read_client_key(path_);
    if (!read) return report(read.error().message);
    if (*read != key_) candidate_ = *read;
}

void ClientKeyFile::adopt(std::string_view user) {
    CHECK(static_cast<bool>(candidate_));
    auth::ClientKey accepted = std::exchange(candidate_, {});
    if (user_.empty() || user_ == user) {
        key_ = std::move(accepted);
        return;
    }
    reported_ = false;
    report("it belongs to the user " + std::string(user) + ", and a change from " + user_ +
           " needs a restart");
}

void ClientKeyFile::report(const std::string& problem) {
    if (std::exchange(reported_, true)) return;
    warn("the key file " + path_ +
         " has changed, but the client keeps its previous key: " + problem);
}

ClientKeyFile::Stamp ClientKeyFile::current_stamp() const {
    struct stat status = {};
    if (::stat(path_.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return std::nullopt;
    return std::array<std::int64_t, 4>{static_cast<std::int64_t>(status.st_ino), status.st_size,
                                       status.st_ctim.tv_sec, status.st_ctim.tv_nsec};
}

}  // namespace raftbus::v1::detail
