// SPDX-License-Identifier: MPL-2.0
#include "library/embedded/embedded_settings.hpp"

#include <algorithm>
#include <filesystem>

#include "base/os/this_process.hpp"
#include "base/program/failure.hpp"
#include "node/config/sources.hpp"
#include "node/config/table.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::embedded {
namespace {

bool is_switch_option(const std::string& name) {
    const auto spec = std::ranges::find(node::node_option_specs(), name, &OptionSpec::name);
    return spec != node::node_option_specs().end() && spec->value.empty();
}

void refuse_if_given(const Options& options, std::string_view name, const std::string& reason,
                     const char* next) {
    if (const Setting* setting = options.find(name)) refuse(*setting, reason, next);
}

void refuse_options_of_process(const Options& options) {
    for (const char* name : {"print-config", "print-example"})
        refuse_if_given(options, name, "is an action of the command line", "remove the setting");
    refuse_if_given(options, "log-file", "would redirect the stderr of the whole process",
                    "write the file in Options::on_log");
    refuse_if_given(options, "discover", "could block Node::start() for ever",
                    "list the nodes in peers, or use join");
    if (options.text("scheduling", "normal") != "normal")
        refuse(*options.find("scheduling"), "would affect all threads of the process",
               "remove the setting");
}

// Returns true if the options ask for a client port.
bool check_client_port(const Options& options, bool allowed) {
    const bool wanted = options.given("client") || options.given("client-bind");
    if (!allowed)
        for (const char* name : {"client", "client-bind", "plain-client"})
            refuse_if_given(options, name,
                            "opens a client port, but an embedded node cannot bound the memory of "
                            "partly received requests",
                            "remove the setting, or set Options::allow_unbounded_client_port if "
                            "only trusted clients can reach the port");
    if (!wanted)
        for (const char* name : {"http", "join", "plain-client"})
            refuse_if_given(options, name, "needs a client port",
                            "set client and Options::allow_unbounded_client_port");
    return wanted;
}

// The host may change its working directory while the node runs.
Options with_absolute_paths(Options options) {
    for (const node::node_config::Row& row : node::node_config::kRows) {
        const Setting* const given = options.find(row.name);
        if (!std::holds_alternative<node::node_config::Path>(row.kind) || given == nullptr)
            continue;
        // Only the start reads the key for a join, and its value need not be a path.
        if (given->value.empty() || row.name == "join-key") continue;
        Setting setting = *given;
        setting.value = std::filesystem::absolute(setting.value);
        options.replace(row.name, std::move(setting));
    }
    return options;
}

}  // namespace

Options embedded_options(const embedded::Node::Options& given) {
    std::vector<std::string> flags;
    if (!given.config_file.empty()) flags.push_back("--config=" + given.config_file);
    Options switches;
    for (const auto& [name, value] : given.settings) {
        const std::string flag = "--" + name;
        if (value.empty())
            refuse(flag, value, "has no value", "give a value, or remove the setting");
        if (!is_switch_option(name))
            flags.push_back(std::string(flag).append("=").append(value));
        else if (const std::optional<bool> on = switch_from(value))
            switches.add(name, {*on ? "true" : "false", flag, value});
        else
            refuse(flag, value, "is a switch", "use true or false");
    }
    Options options = parse_arguments(node::node_option_specs(), flags);
    for (const OptionSpec& spec : node::node_option_specs())
        if (const Setting* setting = switches.find(spec.name)) options.add(spec.name, *setting);
    // The variables RAFTBUS_… would configure all nodes of the process alike.
    options = node::read_node_options(std::move(options), [](const std::string& name) {
        return name == "HOME" ? environment_variable(name) : std::nullopt;
    });
    return with_absolute_paths(std::move(options));
}

node::NodeSettings embedded_settings(const Options& options, const MachineType& machine,
                                     bool allows_client_port) {
    refuse_options_of_process(options);
    const bool has_client_port = check_client_port(options, allows_client_port);
    Options completed = options;
    // The default client address could conflict with another port, although it is never opened.
    if (!has_client_port) completed.add("client", {"tcp://127.0.0.1:1", "--client"});
    node::NodeSettings settings = node::node_settings(completed);
    if (!has_client_port) settings.client = settings.client_bind = "";
    settings.threads.scheduling = Scheduling::normal;
    node::use_machine(settings, &machine);
    return settings;
}

}  // namespace raftbus::embedded
