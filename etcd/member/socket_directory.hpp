// SPDX-License-Identifier: MPL-2.0
// socket_directory: the directory with the Unix sockets of `raftbus etcd`.
//
// The sockets have no authentication, so only the member's user may connect to them. The process
// locks the directory, and empties it at the start and at the end.
#pragma once

#include <string>
#include <string_view>

#include "base/types.hpp"

namespace raftbus::etcd::member {

class SocketDirectory {
public:
    // The names of the sockets of a node end in these words.
    static constexpr std::string_view kClient = "client", kTrace = "trace";

    // Creates the directory in `data`, and that one too. Throws Failure{refused}.
    explicit SocketDirectory(const std::string& data);
    SocketDirectory(SocketDirectory&&) = delete;
    ~SocketDirectory();

    // Returns a path that fits into a socket address, and works for the owner's other processes
    // too.
    std::string path_of(std::string_view name) const { return path_ + "/" + std::string(name); }
    // Returns the path of "n2.client". A node's sockets have the same names on all members.
    std::string path_of(NodeId node, std::string_view kind) const;
    // Links the names "client" and "trace" to the sockets of this node.
    void link_to(NodeId self) const;

private:
    void lock(const std::string& data);
    void empty() const;
    void link(std::string_view name, const std::string& target) const;

    std::string path_;
    int descriptor_ = -1;
};

}  // namespace raftbus::etcd::member
