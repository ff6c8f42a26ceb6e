// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/key_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "base/os/posix_calls.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "messages/auth/curve.hpp"

namespace raftbus {

auth::NodeKeyFile node_keys_in(const std::string& path) {
    return or_refuse(read_node_keys(path));
}

auth::NodeKeyFile keys_of_node(const std::string& path, NodeId node) {
    auth::NodeKeyFile file = node_keys_in(path);
    if (file.node != node)
        throw program::Failure(Exit::refused,
                               fmt::format("{} is the key file of node {}, but --id is {}", path,
                                           file.node.value, node.value),
                               "give each node its own key file");
    return file;
}

SecretFile::SecretFile(std::string path, std::string_view text, Existing existing)
    : path_(std::move(path)) {
    struct stat old = {};
    const bool exists = ::stat(path_.c_str(), &old) == 0;
    if (exists && (existing == Existing::refused || !S_ISREG(old.st_mode)))
        throw program::Failure(
            Exit::refused, path_ + " already exists",
            "choose another path; overwriting a key file would destroy its credential");
    if (exists) path_ = std::filesystem::canonical(path_);
    if (existing == Existing::superseded) discard();
    const posix::Fd fd(
        ::open(draft().c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR));
    if (!fd) {
        const char* const next = errno == EEXIST
                                     ? "an earlier attempt left this file: rename it if raftbus "
                                       "keys show lists its public key, and otherwise delete it"
                                     : "";
        throw program::Failure(Exit::refused, with_reason("cannot write " + draft()), next);
    }
    errno = posix::write_all(fd.get(), 0, {posix::to_iovec(text)});
    // Root may rewrite the file of a node that runs as another user.
    if (errno != 0 || (exists && ::fchown(fd.get(), old.st_uid, -1) != 0) ||
        ::fsync(fd.get()) != 0) {
        const std::string why = with_reason("cannot write " + draft());
        discard();
        throw program::Failure(Exit::refused, why);
    }
    sync_directory_of(path_);
}

void SecretFile::keep() const {
    if (::rename(draft().c_str(), path_.c_str()) != 0)
        throw program::Failure(Exit::refused, with_reason("cannot write " + path_),
                               "the credential is in " + draft());
    sync_directory_of(path_);
}

void SecretFile::discard() const {
    ::unlink(draft().c_str());
}

void protect_stdout() {
    struct stat status = {};
    if (::fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode))
        ::fchmod(STDOUT_FILENO, S_IRUSR | S_IWUSR);
}

}  // namespace raftbus
