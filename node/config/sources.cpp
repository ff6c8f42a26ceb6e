// SPDX-License-Identifier: MPL-2.0
#include "node/config/sources.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/os/text_file.hpp"
#include "base/program/failure.hpp"
#include "base/program/files.hpp"
#include "base/program/parsing/config_file.hpp"
#include "clients/cpp/core/user_files.hpp"
#include "node/config/table.hpp"

namespace raftbus::node {
namespace {

bool path_exists(const std::string& path) {
    std::error_code error;
    return std::filesystem::exists(path, error);
}

// Returns the names of the file's options that `options` had already, in the order of the file.
std::vector<std::string> add_config_file(Options& options, const Setting& config,
                                         const Environment& environment) {
    const std::string path =
        path_exists(config.value) ? config.value : expand_home(config.value, environment);
    const std::string bytes =
        read_file(path, "the configuration", kTextFileBytesMax,
                  config.where + " must be a file with lines of the form name = value");
    if (bytes.size() > kTextFileBytesMax)
        throw Failure(Exit::refused,
                      fmt::format("cannot read all of {}: {}", path, kTextFileTooLarge),
                      "shorten the file, or check the path");
    const Options stronger = options;
    add_file(options, node_option_specs(), path, bytes);
    std::vector<std::string> overridden;
    for (const ConfigLine& line : parse_config_lines(*decode_text(bytes), path))
        if (stronger.given(line.name) && !std::ranges::contains(overridden, line.name))
            overridden.push_back(line.name);
    return overridden;
}

// Returns why a path is probably not the one that its author meant; empty if it is plausible.
std::string_view doubt_about_path(const std::string& path) {
    if (path.empty()) return {};
    const std::string word = absl::AsciiStrToLower(path);
    for (const char* other : {"none", "null", "disabled", "enabled", "stderr", "stdout", "-"})
        if (word == other) return "is a path, not a keyword";
    if (switch_from(word) && !number_from(word)) return "is a path, not a switch";
    if (path.starts_with('~')) return "begins with a ~ that is not this user's home directory";
    if (const std::size_t at = path.find('$');
        at != std::string::npos && !path_exists(path.substr(0, path.find('/', at))))
        return "contains a variable, which raftbus does not expand";
    if (path.find_first_of("\"'=") == 0 || path.find_last_of("\"';,") == path.size() - 1)
        return "begins or ends with a stray quote or punctuation mark";
    return {};
}

// If an older release has created a file under the verbatim text, the node must not start without
// that data.
void resolve_path(Options& options, std::string_view name, const Environment& environment) {
    const Setting* found = options.find(name);
    if (found == nullptr) return;
    if (name == node_config::Name("key-file").text && found->value == "none") return;
    Setting setting = *found;
    setting.value = expand_home(setting.value, environment);
    if (setting.value != setting.verbatim && path_exists(setting.verbatim))
        throw Failure(Exit::refused,
                      fmt::format("{} means {}, but its literal text is the existing path {}",
                                  setting.where, excerpt_of(setting.value),
                                  excerpt_of(std::filesystem::absolute(setting.verbatim).string())),
                      "rename that path to the intended one");
    if (const std::string_view doubt = doubt_about_path(setting.value); !doubt.empty())
        refuse(setting, std::string(doubt),
               "write the full path, or remove the option to use its default");
    options.replace(name, std::move(setting));
}

// An older release may have stored the cluster's name with its quotes, and a name cannot change.
void resolve_cluster_name(Options& options, const std::string& data) {
    const std::string_view name = node_config::Name("cluster").text;
    const Setting* found = options.find(name);
    if (found == nullptr || found->value == found->verbatim) return;
    const Result<std::string> identity = read_text_file(data + "/identity");
    if (identity && identity->contains("cluster=" + found->verbatim + '\n'))
        options.replace(name, {found->verbatim, found->where, found->verbatim});
}

// In a file, LEASE_DURATION = 5 means five seconds. In release 1.x, 30 and more were milliseconds.
void resolve_lease_unit(Options& options) {
    const std::string_view name = node_config::Name("lease-duration").text;
    const Setting* found = options.find(name);
    if (found == nullptr || found->value.find_first_not_of("0123456789.") != std::string::npos)
        return;
    Setting setting = *found;
    if (duration_of(setting, 1s) >= 30s)
        refuse(setting, "has no unit",
               fmt::format("write {0}ms for milliseconds, or {0}s for seconds", setting.value));
    setting.value += 's';
    setting.where += " (read as seconds)";
    options.replace(name, std::move(setting));
}

// Other durations without a unit count milliseconds, but etcd's flag for this one counts seconds.
void require_unit_of_token_ttl(const Options& options) {
    const Setting* ttl = options.find(node_config::Name("etcd-token-ttl").text);
    if (ttl != nullptr && duration_of(*ttl, 1s) != duration_of(*ttl, 1ms))
        refuse(*ttl, "has no unit",
               fmt::format("write {0}s for seconds, or {0}m for minutes", ttl->value));
}

}  // namespace

Options read_node_options(Options flags, const Environment& environment,
                          std::vector<std::string>* overridden) {
    Options options = std::move(flags);
    add_environment(options, node_option_specs(), environment);
    const bool file_may_set_lease = !options.given(node_config::Name("lease-duration").text);
    if (const Setting* config = options.find("config")) {
        std::vector<std::string> names = add_config_file(options, Setting(*config), environment);
        if (overridden != nullptr) *overridden = std::move(names);
    }
    // The systemd unit supplies a directory that the configuration file can override.
    constexpr const char* kDefaultData = "RAFTBUS_DEFAULT_DATA";
    if (const auto directory = environment(kDefaultData); directory && !directory->empty())
        options.add(node_config::Name("data").text, {*directory, kDefaultData, *directory});
    for (const node_config::Row& row : node_config::kRows)
        if (std::holds_alternative<node_config::Path>(row.kind))
            resolve_path(options, row.name, environment);
    const std::string data = options.text(node_config::Name("data").text);
    resolve_cluster_name(options, data);
    if (file_may_set_lease) resolve_lease_unit(options);
    require_unit_of_token_ttl(options);
    return options;
}

}  // namespace raftbus::node
