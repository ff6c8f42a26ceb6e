// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/socket_directory.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>

#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "clients/cpp/core/endpoints.hpp"

namespace raftbus::etcd::member {
namespace {

static_assert(SocketDirectory::kClient == kClientSocketLink);

// The longest name is that of a link with a number of 64 bits.
constexpr std::size_t kDirectoryBytesMax = sizeof sockaddr_un::sun_path - sizeof "/link-" - 20;

void make_private_directory(const std::string& path) {
    if (::mkdir(path.c_str(), S_IRWXU) == 0 || errno == EEXIST) return;
    throw Failure(Exit::refused, with_reason("cannot create the directory " + path),
                  "choose a --data-dir that this user may write to");
}

std::string socket_name(NodeId node, std::string_view kind) {
    return fmt::format("n{}.{}", node.value, kind);
}

}  // namespace

SocketDirectory::SocketDirectory(const std::string& data) {
    std::error_code reported_below;
    const std::filesystem::path parent = std::filesystem::absolute(data).lexically_normal();
    std::filesystem::create_directories((parent / "").parent_path().parent_path(), reported_below);
    make_private_directory(data);
    path_ = std::filesystem::weakly_canonical(std::filesystem::absolute(data), reported_below) /
            kSocketDirectory;
    make_private_directory(path_);
    lock(data);
    empty();
    if (path_.size() <= kDirectoryBytesMax) return;
    path_ = fmt::format("/proc/{}/fd/{}", ::getpid(), descriptor_);
    link(kShortPathLink, path_);
}

SocketDirectory::~SocketDirectory() {
    empty();
    ::close(descriptor_);
}

// The directory may belong to the user of an earlier container, who shares the volume's group. Its
// mode then stays, but the umask keeps the sockets private.
void SocketDirectory::lock(const std::string& data) {
    descriptor_ = ::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const bool is_usable =
        descriptor_ >= 0 && (::fchmod(descriptor_, S_IRWXU) == 0 || errno == EPERM);
    if (is_usable && ::flock(descriptor_, LOCK_EX | LOCK_NB) == 0) return;
    const bool in_use = errno == EWOULDBLOCK;
    const std::string fault = with_reason("cannot use the directory " + path_);
    if (descriptor_ >= 0) ::close(descriptor_);
    if (in_use)
        throw Failure(Exit::refused, "another process is using the data directory " + data,
                      "stop it, or give this member a directory of its own");
    throw Failure(Exit::refused, fault,
                  "run raftbus as the owner of the data directory, or run chown -R on it");
}

// Regular files are not the node's, so they stay.
void SocketDirectory::empty() const {
    std::error_code error, ignored;
    for (std::filesystem::directory_iterator at(path_, error), end; !error && at != end;
         at.increment(error))
        if (at->is_symlink(ignored) || at->is_socket(ignored)) ::unlink(at->path().c_str());
}

void SocketDirectory::link(std::string_view name, const std::string& target) const {
    if (::symlinkat(target.c_str(), descriptor_, std::string(name).c_str()) == 0) return;
    throw Failure(Exit::refused, with_reason("cannot create the link " + path_of(name)),
                  "the data directory needs a file system with links and sockets");
}

std::string SocketDirectory::path_of(NodeId node, std::string_view kind) const {
    return path_of(socket_name(node, kind));
}

void SocketDirectory::link_to(NodeId self) const {
    for (const std::string_view kind : {kClient, kTrace}) link(kind, socket_name(self, kind));
}

}  // namespace raftbus::etcd::member
