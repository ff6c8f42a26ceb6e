// SPDX-License-Identifier: MPL-2.0
// key_files: reads a node's key file, and writes files that contain secrets.
//
// Errors throw Failure. Must not know: what a key may do.
#pragma once

#include "clients/cpp/core/user_files.hpp"

namespace raftbus {

auth::NodeKeyFile node_keys_in(const std::string& path);
// Also refuses the key file of another node.
auth::NodeKeyFile keys_of_node(const std::string& path, NodeId node);

// A file that only its owner can read. It is durable as PATH.new before the cluster hears of its
// key, so that no crash loses a key that is in force.
class SecretFile {
public:
    // `superseded` also replaces the draft of an interrupted attempt.
    enum class Existing { refused, replaced, superseded };
    SecretFile(std::string path, std::string_view text, Existing existing);

    std::string draft() const { return path_ + ".new"; }
    void keep() const;
    void discard() const;

private:
    std::string path_;
};

// If stdout is a file, makes it its owner's alone.
void protect_stdout();

}  // namespace raftbus
