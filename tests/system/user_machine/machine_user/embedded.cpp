// SPDX-License-Identifier: MPL-2.0
// Runs an embedded node until it is killed. The arguments are pairs of a setting and its value.
#include <unistd.h>

#include <exception>
#include <iostream>
#include <raftbus/node.hpp>

namespace {

class Idle : public raftbus::Machine {
public:
    Reply apply(std::string_view /*command*/, const Entry& /*entry*/) override { return {}; }
    Reply query(std::string_view /*question*/) const override { return {}; }
    void save(std::ostream& /*out*/) const override {}
    void load(std::istream& /*in*/) override {}
};

}  // namespace

int main(int argc, char** argv) try {
    raftbus::Node::Options options;
    options.allow_unbounded_client_port = true;
    for (int i = 1; i + 1 < argc; i += 2) options.settings[argv[i]] = argv[i + 1];
    const raftbus::Node node = raftbus::Node::start<Idle>("idle", 1, options);
    ::pause();
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 2;
}
