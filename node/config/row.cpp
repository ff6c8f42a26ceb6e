// SPDX-License-Identifier: MPL-2.0
#include "node/config/row.hpp"

#include <fmt/format.h>

#include "base/program/failure.hpp"

namespace raftbus::node::node_config {
namespace {

// "48MiB"
std::string size_text(std::uint64_t bytes) {
    for (const auto& [shift, unit] : {std::pair(30, "GiB"), {20, "MiB"}, {10, "KiB"}})
        if (bytes > 0 && bytes % (1ULL << shift) == 0)
            return fmt::format("{}{}", bytes >> shift, unit);
    return std::to_string(bytes);
}

template <class T, class Format>
T within(const Setting& setting, T value, T least, T most, Format format) {
    if (value < least) refuse(setting, "must be at least " + format(least));
    if (value > most) refuse(setting, "must be at most " + format(most));
    return value;
}

struct ReadValue {
    const Setting& setting;
    NodeSettings& settings;

    void operator()(const Switch& kind) const { kind.at(settings) = setting.value == "true"; }
    void operator()(const OnOff& kind) const { kind.at(settings) = setting.value == "on"; }
    void operator()(const Count& kind) const {
        kind.at(settings) = within(setting, count_of(setting), kind.least, kind.most,
                                   [](std::uint64_t count) { return std::to_string(count); });
    }
    void operator()(const Size& kind) const {
        kind.at(settings) = within(setting, bytes_of(setting), kind.least, kind.most, size_text);
    }
    void operator()(const Time& kind) const {
        kind.at(settings) =
            within<Duration>(setting, duration_of(setting, kind.unit), 0s, kind.most, time_text);
    }
    // A number without a unit counts as seconds only if it is too large to be meant as days.
    void operator()(const Retention& kind) const {
        const Duration keep = duration_of(setting, 1s);
        if (keep < 24h && keep != duration_of(setting, 1us))
            refuse(setting, "has no unit",
                   fmt::format("write {0}d for days, or {0}s for seconds", setting.value));
        kind.at(settings) = keep;
    }
    void operator()(const Path& kind) const { kind.at(settings) = setting.value; }
    void operator()(const Address& kind) const { kind.at(settings) = address_of(setting); }
    void operator()(const Choice& kind) const { kind.at(settings) = setting.value; }
    void operator()(const Custom& kind) const { kind.read(setting, settings); }
};

struct ShowValue {
    NodeSettings& settings;

    std::string operator()(const Switch& kind) const {
        return kind.at(settings) ? "true" : "false";
    }
    std::string operator()(const OnOff& kind) const { return kind.at(settings) ? "on" : "off"; }
    std::string operator()(const Count& kind) const { return std::to_string(kind.at(settings)); }
    std::string operator()(const Size& kind) const { return size_text(kind.at(settings)); }
    std::string operator()(const Time& kind) const { return time_text(kind.at(settings)); }
    std::string operator()(const Retention&) const { return {}; }
    std::string operator()(const Path& kind) const { return kind.at(settings); }
    std::string operator()(const Address& kind) const { return kind.at(settings); }
    std::string operator()(const Choice& kind) const { return kind.at(settings); }
    std::string operator()(const Custom& kind) const {
        return kind.show ? kind.show(settings) : "";
    }
};

struct DescribeValue {
    OptionSpec operator()(const Switch&) const { return {}; }
    OptionSpec operator()(const OnOff&) const { return {.value = "on|off", .choices = "on|off"}; }
    OptionSpec operator()(const Count&) const { return {.value = "N"}; }
    OptionSpec operator()(const Size&) const { return {.value = "SIZE"}; }
    OptionSpec operator()(const Time&) const { return {.value = "TIME"}; }
    OptionSpec operator()(const Retention&) const { return {.value = "TIME"}; }
    OptionSpec operator()(const Path& kind) const {
        return {.value = kind.placeholder, .free_text = true};
    }
    OptionSpec operator()(const Address&) const { return {.value = "ENDPOINT"}; }
    OptionSpec operator()(const Choice& kind) const {
        return {.value = kind.placeholder, .choices = kind.choices};
    }
    OptionSpec operator()(const Custom& kind) const {
        return {.value = kind.placeholder, .choices = kind.choices, .free_text = kind.free_text};
    }
};

}  // namespace

void read_row(const Row& row, const Setting& setting, NodeSettings& settings) {
    try {
        std::visit(ReadValue{setting, settings}, row.kind);
    } catch (const Failure&) {
        if (!setting.value.empty()) throw;
        throw Failure(Exit::refused, setting.where + " has no value",
                      "give a value, or remove the option to use its default");
    }
}

std::string default_text(const Row& row) {
    NodeSettings defaults;
    return std::visit(ShowValue{defaults}, row.kind);
}

std::string help_text(const Row& row) {
    std::string help(row.help);
    const std::string value = default_text(row);
    if (const std::size_t at = help.find("{}"); at != std::string::npos)
        return help.replace(at, 2, value);
    const bool is_complete =
        value.empty() || std::holds_alternative<Switch>(row.kind) || help.contains("(default");
    return is_complete ? help : fmt::format("{} (default {})", help, value);
}

OptionSpec spec_for(const Row& row, std::string_view help) {
    OptionSpec spec = std::visit(DescribeValue{}, row.kind);
    spec.name = row.name;
    spec.help = help;
    spec.from_surroundings = true;
    return spec;
}

std::string time_text(Duration time) {
    if (time == 0s) return "0";
    if (time % 1s == 0s) return fmt::format("{}s", time / 1s);
    if (time % 1ms == 0ms) return fmt::format("{}ms", time / 1ms);
    return fmt::format("{}us", time / 1us);
}

std::string address_of(const Setting& setting) {
    const auto endpoint = parse_endpoint(trim_blanks(setting.value));
    if (!endpoint)
        refuse(setting, endpoint.error().message, "use an address such as tcp://127.0.0.1:PORT");
    return endpoint->text();
}

}  // namespace raftbus::node::node_config
