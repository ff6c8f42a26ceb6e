// SPDX-License-Identifier: MPL-2.0
#include "messages/auth/key_files.hpp"

#include <sstream>

#include "base/endpoint.hpp"

namespace raftbus::auth {
namespace {

// The locale of a program that embeds a node may separate the digits of one number by spaces.
std::istringstream classic_stream(std::string_view text) {
    std::istringstream in{std::string(text)};
    in.imbue(std::locale::classic());
    return in;
}

// Keeps the first fault.
class KeyLines {
public:
    explicit KeyLines(std::string_view text) {
        std::istringstream in = classic_stream(text);
        for (std::string word, rest; in >> word && std::getline(in, rest);)
            lines_.emplace(word, rest);
    }

    bool has(const std::string& word) const { return lines_.contains(word); }

    template <class T>
    T value(const std::string& word) {
        T value{};
        if (lines_.count(word) != 1 || !(classic_stream(lines_.find(word)->second) >> value))
            fail("it must have exactly one line \"" + word + " …\"");
        return value;
    }

    std::string key(const std::string& word) {
        auto key = value<std::string>(word);
        if (!is_key(key)) fail("the line \"" + word + "\" does not contain 40 characters of Z85");
        return key;
    }

    std::vector<NodeKey> peers() {
        std::vector<NodeKey> peers;
        for (auto [line, end] = lines_.equal_range("peer"); line != end; ++line) {
            auto& [node, keys] = peers.emplace_back();
            classic_stream(line->second) >> node.value >> keys.current >> keys.previous >>
                keys.previous_until.value;
            if (!node || !is_key(keys.current) || !(keys.previous.empty() || is_key(keys.previous)))
                fail("a line \"peer\" does not contain a node ID and a public key");
        }
        return peers;
    }

    std::vector<Invitation::Contact> contacts() {
        std::vector<Invitation::Contact> contacts;
        for (auto [line, end] = lines_.equal_range("member"); line != end; ++line) {
            auto& [client, peer, key] = contacts.emplace_back();
            classic_stream(line->second) >> client >> peer >> key;
            if (!parse_reachable(client) || !parse_reachable(peer) || !is_key(key))
                fail("a line \"member\" does not contain two addresses and a public key");
        }
        if (contacts.empty()) fail("it has no line \"member …\"");
        return contacts;
    }

    template <class T>
    Result<T> checked(T read) const {
        if (fault_) return *fault_;
        return read;
    }

private:
    void fail(std::string why) {
        if (!fault_) fault_ = Error{std::move(why)};
    }

    std::multimap<std::string, std::string> lines_;
    std::optional<Error> fault_;
};

std::string pair_text(const KeyPair& pair) {
    const std::string text = "public " + pair.public_key + "\n";
    return pair.secret.empty() ? text : text + "secret " + pair.secret + "\n";
}

}  // namespace

KeyChange founding_change(const Founding& founding) {
    return {
        .action = Action::found, .name = "admin", .key = founding.admin, .nodes = founding.nodes};
}

std::string file_text(const ClientKey& key) {
    return "server " + key.server + "\n" + pair_text(key.own);
}

std::string file_text(const Invitation& invitation) {
    std::string text = "invitation " + std::to_string(invitation.node.value) + "\n" +
                       file_text(ClientKey{invitation.server, invitation.own});
    for (const auto& [client, peer, key] : invitation.contacts)
        text += "member " + client + " " + peer + " " + key + "\n";
    return text;
}

std::string file_text(const NodeKeyFile& file) {
    const Founding& founding = file.founding;
    std::string text = "cluster " + file.cluster + "\nnode " + std::to_string(file.node.value) +
                       "\n" + pair_text(file.own) + "server-secret " + file.server_secret +
                       "\nadmin " + founding.admin + "\nserial " +
                       std::to_string(founding.nodes.serial) + "\n";
    for (const auto& [node, keys] : founding.nodes.nodes) {
        text += "peer " + std::to_string(node.value) + " " + keys.current;
        if (keys.previous_until)
            text += " " + keys.previous + " " + std::to_string(keys.previous_until.value);
        text += "\n";
    }
    return founding.endorsed.empty() ? text : text + "endorse " + founding.endorsed + "\n";
}

Result<ClientKey> parse_client_key(std::string_view text) {
    KeyLines lines(text);
    if (lines.has("node")) return Error{"it is a node's key file, not a client's"};
    return lines.checked(
        ClientKey{lines.key("server"), {lines.key("public"), lines.key("secret")}});
}

Result<NodeKeyFile> parse_node_keys(std::string_view text) {
    KeyLines lines(text);
    if (lines.has("invitation")) return Error{"it is an invitation, which belongs in --invitation"};
    if (lines.has("server")) return Error{"it is a client's key file, not a node's"};
    return lines.checked(
        NodeKeyFile{.cluster = lines.value<std::string>("cluster"),
                    .node = NodeId(lines.value<NodeId::rep>("node")),
                    .own = {lines.key("public"), lines.key("secret")},
                    .server_secret = lines.key("server-secret"),
                    .founding = {.admin = lines.key("admin"),
                                 .nodes = {lines.value<std::uint64_t>("serial"), lines.peers()},
                                 .endorsed = lines.has("endorse") ? lines.key("endorse") : ""}});
}

Result<Invitation> parse_invitation(std::string_view text) {
    KeyLines lines(text);
    return lines.checked(Invitation{.node = NodeId(lines.value<NodeId::rep>("invitation")),
                                    .server = lines.key("server"),
                                    .own = {lines.key("public"), lines.key("secret")},
                                    .contacts = lines.contacts()});
}

Result<NodeKeys> parse_peer_keys(std::string_view text) {
    KeyLines lines(text);
    return lines.checked(NodeKeys{lines.value<std::uint64_t>("serial"), lines.peers()});
}

}  // namespace raftbus::auth
