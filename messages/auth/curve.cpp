// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/curve.hpp"

#include <netdb.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>

#include "base/endpoint.hpp"
#include "base/os/text_file.hpp"

namespace raftbus {
namespace {

using Z85Key = std::array<char, 41>;

template <class Keys>
Result<Keys> read_keys(const std::string& path, Result<Keys> (*parse)(std::string_view),
                       const std::string& next) {
    const auto wrong = [&](const std::string& why) {
        return Error{"cannot use the key file " + path + ": " + why + "; " + next};
    };
    const Result<std::string> text = read_text_file(path);
    if (!text) return wrong(text.error().message);
    if (text->find_first_not_of(" \t\n") == std::string::npos) return wrong("it is empty");
    Result<Keys> keys = parse(*text);
    if (!keys) return wrong(keys.error().message);
    if (public_key_of(keys->own.secret) != keys->own.public_key)
        return wrong("its public key and its secret key do not belong together");
    return keys;
}

template <class Keys>
Result<Keys> if_private(const std::string& path, Result<Keys> keys) {
    struct stat status = {};
    // Kubernetes gives a pod's user access to a Secret through the file's group.
    constexpr mode_t kForbidden = S_IWGRP | S_IXGRP | S_IRWXO;
    if (keys && ::stat(path.c_str(), &status) == 0 && (status.st_mode & kForbidden) != 0)
        return Error{"refused the key file " + path +
                     ", since other users can read or change it: run chmod 600 " + path};
    return keys;
}

}  // namespace

auth::KeyPair make_key_pair() {
    Z85Key public_key{}, secret{};
    if (zmq_curve_keypair(public_key.data(), secret.data()) != 0) throw zmq::error_t();
    return {public_key.data(), secret.data()};
}

std::string public_key_of(const std::string& secret) {
    CHECK(auth::is_key(secret));
    Z85Key public_key{};
    if (zmq_curve_public(public_key.data(), secret.c_str()) != 0) throw zmq::error_t();
    return public_key.data();
}

Result<auth::ClientKey> read_client_key(const std::string& path) {
    return read_keys(path, auth::parse_client_key,
                     "an admin can create a key file with raftbus keys add");
}

Result<auth::NodeKeyFile> read_node_keys(const std::string& path) {
    return if_private(path, read_keys(path, auth::parse_node_keys,
                                      "raftbus keys init creates a key file for each node"));
}

Result<auth::Invitation> read_invitation(const std::string& path) {
    return if_private(path, read_keys(path, auth::parse_invitation,
                                      "copy the file from raftbus members invite, and make the "
                                      "node's user its owner"));
}

void connect_with(zmq::socket_t& socket, const auth::ClientKey& key) {
    if (!key) return;
    socket.set(zmq::sockopt::curve_serverkey, key.server);
    socket.set(zmq::sockopt::curve_publickey, key.own.public_key);
    socket.set(zmq::sockopt::curve_secretkey, key.own.secret);
}

void listen_with(zmq::socket_t& socket, const std::string& secret) {
    socket.set(zmq::sockopt::curve_server, !secret.empty());
    if (!secret.empty()) socket.set(zmq::sockopt::curve_secretkey, secret);
}

// A ZMTP 3 peer sends its whole greeting once it has the signature and the major version
// (rfc.zeromq.org/spec/37).
std::string mechanism_at(const std::string& address) {
    constexpr std::string_view kHello{"\xff\0\0\0\0\0\0\0\x01\x7f\x03", 11};
    constexpr std::size_t kMechanismAt = 12, kMechanismEnd = 32;
    constexpr timeval kPatience{0, 300'000};
    auto endpoint = parse_endpoint(address);
    if (!endpoint) return {};
    std::erase_if(endpoint->host, [](char c) { return c == '[' || c == ']'; });
    const addrinfo hints{.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    addrinfo* found = nullptr;
    if (::getaddrinfo(endpoint->host.c_str(), std::to_string(endpoint->port).c_str(), &hints,
                      &found) != 0)
        return {};
    const int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})
        ::setsockopt(fd, SOL_SOCKET, option, &kPatience, sizeof kPatience);
    std::array<char, kMechanismEnd + 1> greeting{};
    const bool greeted = ::connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
                         ::send(fd, kHello.data(), kHello.size(), MSG_NOSIGNAL) > 0 &&
                         ::recv(fd, greeting.data(), kMechanismEnd, MSG_WAITALL) == kMechanismEnd;
    ::freeaddrinfo(found);
    ::close(fd);
    return greeted ? &greeting[kMechanismAt] : "";
}

}  // namespace raftbus
