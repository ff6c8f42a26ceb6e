// SPDX-License-Identifier: MPL-2.0
// offline: the subcommands of `raftbus keys` that work on files alone.
#include <spdlog/fmt/fmt.h>
#include <sys/stat.h>

#include <filesystem>

#include "base/os/text_file.hpp"
#include "base/program/display.hpp"
#include "base/program/files.hpp"
#include "base/program/ids.hpp"
#include "cli/auth/actions.hpp"
#include "cli/runner.hpp"
#include "clients/cpp/blocking/key_files.hpp"
#include "messages/auth/curve.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus::cli::keys {
namespace {

// "3", or the ids: "2,4,5".
std::map<NodeId, auth::KeyPair> pairs_for_nodes(const std::string& text) {
    constexpr std::uint64_t kCountMax = 100;
    const bool counts = !text.contains(',');
    std::map<NodeId, auth::KeyPair> pairs;
    for (const std::string& item : split_list(text)) {
        const std::uint64_t last = number_from(item).value_or(0);
        if (last == 0 || last > (counts ? kCountMax : UINT32_MAX)) return {};
        for (std::uint64_t id = counts ? 1 : last; id <= last; ++id)
            pairs[NodeId(static_cast<NodeId::rep>(id))] = make_key_pair();
    }
    return pairs;
}

void make_empty_directory(const std::string& directory) {
    if (::mkdir(directory.c_str(), S_IRWXU) == 0) return;
    if (errno != EEXIST) throw Failure(Exit::refused, with_reason("cannot create " + directory));
    std::error_code error;
    if (!std::filesystem::is_empty(directory, error))
        throw Failure(
            Exit::refused, directory + " is not empty",
            "choose a new directory; overwriting key files would destroy their credentials");
}

}  // namespace

void init(Session& session) {
    const std::string nodes = session.options.text("nodes", "3");
    const auto pairs = pairs_for_nodes(nodes);
    if (pairs.empty())
        refuse("--nodes", nodes, "is neither a count up to 100 nor a list of node IDs",
               "use a value such as 5 or 2,4,5");
    const std::filesystem::path directory = session.options.words[1];
    auth::KeyPair server = make_key_pair();
    if (session.options.given("node-file")) {
        server.secret = node_keys_in(session.options.text("node-file")).server_secret;
        server.public_key = public_key_of(server.secret);
    }
    make_empty_directory(directory);

    const auth::KeyPair admin = make_key_pair();
    auth::NodeKeyFile file{.cluster = id_text(draw_id()),
                           .server_secret = server.secret,
                           .founding = {admin.public_key, {.serial = 1}}};
    for (const auto& [node, pair] : pairs)
        file.founding.nodes.nodes.push_back({node, {pair.public_key}});
    Records written{{"file", "copy to", "use"}, {}};
    const auto write = [&](const std::string& name, const auto& keys, std::string to,
                           const char* use) {
        const std::string path = directory / name;
        SecretFile(path, file_text(keys), SecretFile::Existing::refused).keep();
        written.rows.push_back({path, std::move(to), use});
    };
    for (const auto& [node, pair] : pairs) {
        file.node = node;
        file.own = pair;
        write(fmt::format("n{}.key", node.value), file, fmt::format("node {} only", node.value),
              "raftbus node --keys FILE");
    }
    write("admin.key", auth::ClientKey{server.public_key, admin}, "the admin",
          "RAFTBUS_KEY=FILE, or ~/.config/raftbus/key");
    session.runner.note_change();
    print_list(session.output, written);
    session.output.note(fmt::format(
        "created the key files of cluster {}. Copy each file with scp -p, and keep it secret.\n"
        "Once the nodes are running, create a user for each application: raftbus keys add NAME "
        "--write PREFIX",
        session.output.err_terminal ? in_quotes(file.cluster) : file.cluster));
}

void recover(Session& session) {
    const Options& options = session.options;
    if (options.given("out") == options.given("public"))
        throw Failure(Exit::refused, "keys recover needs either --out or --public",
                      "use --out FILE on the first node to create the admin's key file, and "
                      "--public KEY on the other nodes");
    auth::NodeKeyFile file = node_keys_in(options.text("node-file"));
    std::string& endorsed = file.founding.endorsed = options.text("public");
    if (options.given("out")) {
        const auth::ClientKey key{public_key_of(file.server_secret), make_key_pair()};
        SecretFile(options.text("out"), file_text(key), SecretFile::Existing::refused).keep();
        endorsed = key.own.public_key;
    }
    if (!auth::is_key(endorsed)) refuse("--public", endorsed, "is not 40 characters of Z85");
    SecretFile(options.text("node-file"), file_text(file), SecretFile::Existing::replaced).keep();
    session.runner.note_change();
    print_record(
        session.output, {{"node", std::uint64_t{file.node.value}}, {"public_key", endorsed}},
        fmt::format(
            "n{} will endorse the credential when you restart it. The credential becomes an "
            "admin's once a majority of the voters have endorsed it. On the other nodes, run\n"
            "  raftbus keys recover --node-file FILE --public='{}'",
            file.node.value, endorsed));
}

void refresh_from_file(Session& session) {
    const std::string path = session.options.text("node-file"), from = session.options.text("from");
    auth::NodeKeyFile file = node_keys_in(path);
    const Result<std::string> text = read_text_file(from);
    if (!text)
        refuse("--from", from, "cannot read the nodes' public keys: " + text.error().message);
    const auto nodes = auth::parse_peer_keys(*text);
    if (!nodes) refuse("--from", from, nodes.error().message);
    const PublicKeys* own = nodes->of(file.node);
    if (nodes->serial < file.founding.nodes.serial || !own || own->current != file.own.public_key)
        refuse("--from", from, "is older than " + path + ", or belongs to another cluster",
               "use the key file with the highest serial");
    file.founding.nodes = *nodes;
    SecretFile(path, file_text(file), SecretFile::Existing::replaced).keep();
    session.output.note(path + " now has the nodes' public keys from " + from +
                        "; restart its node");
}

}  // namespace raftbus::cli::keys
