// SPDX-License-Identifier: MPL-2.0
#include "storage/log/own_address.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "base/endpoint.hpp"

namespace raftbus {
namespace {

constexpr const char* kAddressFile = "address";

std::string to_file(const OwnAddress& address) {
    std::string text =
        "# Where this node is reached, as its command line says. Written by raftbus.";
    for (const auto& [name, value] :
         {std::pair("listed", &address.listed), std::pair("peer", &address.peer),
          std::pair("client", &address.client), std::pair("at", &address.at)}) {
        CHECK(value->find_first_of(" \t\r\n") == std::string::npos, "white space ends a value");
        text += "\n" + std::string(name) + "=" + *value;
    }
    text += std::string("\nnews=") + (address.news ? "yes" : "no") + "\n";
    return text + "crc32c=" + std::to_string(crc32c(text)) + "\n";
}

// The value after "\nNAME="; empty if it is missing.
std::string value_in(const std::string& text, const std::string& name) {
    const std::size_t at = text.find("\n" + name + "=");
    if (at == std::string::npos) return {};
    const std::size_t begin = at + name.size() + 2;
    return text.substr(begin, text.find_first_of(" \t\r\n", begin) - begin);
}

}  // namespace

OwnAddress follow_command_line(OwnAddress address, const std::string& listed,
                               const std::string& peer, const std::string& client) {
    const auto changed = [](const std::string& now, const std::string& before) {
        return !now.empty() && now != before;
    };
    if (changed(listed, address.listed)) {
        address.at = listed;
        address.news = true;
    } else if (changed(peer, address.peer) && parse_reachable(peer)) {
        address.at = peer;
        address.news = true;
    }
    if (changed(client, address.client) && !address.client.empty()) address.news = true;
    if (!listed.empty()) address.listed = listed;
    if (!peer.empty()) address.peer = peer;
    if (!client.empty()) address.client = client;
    return address;
}

OwnAddress load_own_address(Disk& disk) {
    const std::vector<std::string> names = disk.list();
    if (!std::binary_search(names.begin(), names.end(), kAddressFile)) return {};
    const std::unique_ptr<DiskFile> file = disk.open(kAddressFile);
    const std::string text = file->read(0, file->size());
    const OwnAddress address{value_in(text, "listed"), value_in(text, "peer"),
                             value_in(text, "client"), value_in(text, "at"),
                             value_in(text, "news") == "yes"};
    // Only an undamaged file is the same when it is written again from what was read.
    return text == to_file(address) ? address : OwnAddress();
}

bool save_own_address(Disk& disk, const OwnAddress& address) {
    return disk.replace(kAddressFile, to_file(address));
}

}  // namespace raftbus
