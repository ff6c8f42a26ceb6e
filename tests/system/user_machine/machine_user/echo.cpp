// SPDX-License-Identifier: MPL-2.0
// A machine that replies with its command, perhaps through the program's own libraries.
#include <raftbus/machine.hpp>

#ifdef OTHER_LIBRARIES
#include <spdlog/spdlog.h>

#include <nlohmann/json.hpp>
#endif

namespace {

class Echo : public raftbus::Machine {
public:
    Reply apply(std::string_view command, const Entry& /*entry*/) override {
#ifdef OTHER_LIBRARIES
        spdlog::info("the user's spdlog logs {}", command);
        return {fmt::format("{}", nlohmann::json::parse(command).dump())};
#else
        return {std::string(command)};
#endif
    }
    Reply query(std::string_view /*question*/) const override { return {}; }
    void save(std::ostream& /*out*/) const override {}
    void load(std::istream& /*in*/) override {}
};

}  // namespace

int run_echo(int argc, char** argv) {
    return raftbus::run<Echo>(argc, argv, "echo");
}
