// SPDX-License-Identifier: MPL-2.0
#include "observe/health/figures.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/program/options.hpp"

namespace raftbus::observe {
namespace {

// "+Inf" is no number to from_chars.
double figure_at(std::string_view text) {
    double figure = INFINITY;
    std::from_chars(text.begin(), text.end(), figure);
    return figure;
}

}  // namespace

Figures::Figures(std::string_view text) {
    for (const std::string& line : split(text, '\n')) {
        const std::size_t name = line.starts_with("raftbus_") ? 8 : 0;
        const std::size_t labels = line.find_first_of("{ "), blank = line.rfind(' ');
        if (line.starts_with('#') || blank == std::string::npos) continue;
        series_[line.substr(name, labels - name)][line.substr(labels, blank - labels)] =
            figure_at(line.substr(blank + 1));
    }
}

double Figures::sum(std::string_view name, std::string_view label) const {
    double sum = 0;
    if (const auto family = series_.find(name); family != series_.end())
        for (const auto& [labels, figure] : family->second)
            if (labels.contains(label)) sum += figure;
    return sum;
}

std::uint64_t Figures::of_peer(std::string_view name, std::uint64_t peer) const {
    return static_cast<std::uint64_t>(sum(name, "peer=\"" + std::to_string(peer) + '"'));
}

double Figures::quantile(std::string_view name, double share, std::string_view label) const {
    const auto family = series_.find(std::string(name) + "_bucket");
    if (family == series_.end()) return 0;
    std::map<double, double> up_to;
    for (const auto& [labels, count] : family->second)
        if (const std::size_t bound = labels.rfind("le=\"");
            bound != std::string::npos && labels.contains(label))
            up_to[figure_at(labels.substr(bound + 4))] += count;
    const double rank = share * up_to[INFINITY];
    double lower = 0, below = 0;
    for (const auto& [upper, count] : up_to) {
        if (rank <= 0 || std::isinf(upper)) break;
        if (count >= rank) return lower + (upper - lower) * (rank - below) / (count - below);
        lower = upper;
        below = count;
    }
    return lower;
}

void Figures::add_growth(const Figures& before, const Figures& after) {
    for (const auto& [name, family] : after.series_)
        for (const auto& [labels, figure] : family) series_[name][labels] += figure;
    for (const auto& [name, family] : before.series_)
        for (const auto& [labels, figure] : family) series_[name][labels] -= figure;
}

void Figures::subtract(std::string_view name, std::string_view label, double amount) {
    if (const auto family = series_.find(name); family != series_.end())
        for (auto& [labels, figure] : family->second)
            if (labels.contains(label)) figure = std::max(figure - amount, 0.0);
}

void Figures::drop(std::string_view label) {
    for (auto& [name, family] : series_)
        std::erase_if(family, [&](const auto& one) { return one.first.contains(label); });
}

}  // namespace raftbus::observe
