// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/top_report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "base/check.hpp"
#include "base/program/display.hpp"
#include "base/program/parsing/values.hpp"
#include "messages/protocol/field.hpp"
#include "observe/why/diagnosis_text.hpp"

namespace raftbus::cli {
namespace {

using FrameLines = std::vector<std::string>;

constexpr std::string_view kNodesTitle = "Nodes (lag: entries, requests: per second, cpu: %)";

struct TopSection {
    std::string_view title;
    Records table;
    std::string remark = {};  // A sentence below the table.
};

// Most clients lack a user, a name or both, so such a table omits its empty columns. A long table
// would hide the sections that follow it.
TopSection client_section(std::string_view title, const Records& all, std::string remark = {}) {
    constexpr std::size_t kRowsMax = 10;
    const auto rows = std::span(all.rows).first(std::min(all.rows.size(), kRowsMax));
    TopSection section{
        title, {{}, std::vector<std::vector<Value>>(rows.size())}, std::move(remark)};
    for (std::size_t column = 0; column < all.columns.size(); ++column) {
        if (std::ranges::all_of(rows, [&](const auto& row) { return row[column].empty(); }))
            continue;
        section.table.columns.push_back(all.columns[column]);
        for (std::size_t row = 0; row < rows.size(); ++row)
            section.table.rows[row].push_back(rows[row][column]);
    }
    if (rows.size() < all.rows.size())
        section.remark = fmt::format("raftbus top -o json lists all {} rows.", all.rows.size());
    return section;
}

// Returns the sections that follow the nodes.
std::vector<TopSection> top_sections(const TopReport& report, bool actors_first) {
    std::vector<TopSection> sections{
        {"Busiest prefixes (requests, bytes: per second)", report.busiest.prefixes},
        client_section("Busiest clients (requests, bytes: per second, errors: %)",
                       report.busiest.clients, report.busiest.caveat),
        client_section("Locks", report.connections.locks),
        {"Replication (lag: entries)", report.peers},
        client_section("Busiest connections (in_flight: requests)", report.connections.counts),
        {"Slowest requests of the last minute", report.slowest}};
    // Waiters cause no load and no finding, so a small screen would not show them otherwise.
    const auto waits = [](const auto& row) { return row[1].text() == "waits"; };
    if (std::ranges::any_of(report.connections.locks.rows, waits))
        std::rotate(sections.begin(), sections.begin() + 2, sections.begin() + 3);
    sections.insert(sections.begin() + (actors_first ? 0 : 3),
                    {"Actors (messages: per second, busy: %, queued: messages)", report.actors});
    sections.insert(sections.begin() + (actors_first ? 1 : 0),
                    {"Machine (version: in force, supports: of the program)", report.machine});
    return sections;
}

void print_top_section(const Output& output, const TopSection& section) {
    if (!section.table.rows.empty())
        output.out << '\n'
                   << output.painted(section.title, Colour::bold) << '\n'
                   << aligned(section.table);
    if (!section.remark.empty()) output.out << '\n' << section.remark << '\n';
}

// Returns the header and one line for each row. A narrow terminal loses the last columns.
FrameLines table_lines(Records table, std::size_t columns) {
    for (; table.columns.size() > 1; table.columns.pop_back()) {
        FrameLines lines = split(aligned(table, columns), '\n');
        if (lines.size() == table.rows.size() + 1) return lines;
    }
    FrameLines lines = split(aligned(table, SIZE_MAX), '\n');
    for (std::string& line : lines) line = shortened(line, columns);
    return lines;
}

// Collects the lines of one frame, and remembers whether anything was omitted.
// Invariant: the lines fit the size.
class TopFrame {
public:
    TopFrame(const Output& output, WindowSize size) : output_(output), size_(size) {}

    std::size_t room() const { return size_.rows - lines_.size(); }
    bool is_complete() const { return complete_; }
    FrameLines take() && { return std::move(lines_); }

    // The details of the diagnosis leave `reserved` rows free.
    void add_diagnosis(const Value& diagnosis, std::size_t reserved) {
        const std::size_t sentence_rows = std::max(room_beyond(reserved), (room() + 2) / 3);
        add(wrap(diagnosis["sentence"]), sentence_rows);
        const observe::FindingLines findings =
            observe::finding_lines(diagnosis["findings"], size_.columns, room_beyond(reserved));
        add(findings.lines, room());
        complete_ = complete_ && findings.complete;
        if (const Value& service = diagnosis["service"]["text"]; !service.empty())
            add(wrap(service), room_beyond(reserved));
        if (const std::string recent = observe::recent_summary(diagnosis); !recent.empty())
            add({shortened(recent, size_.columns)}, room_beyond(reserved));
    }

    // Nodes that are down are the last to be omitted.
    void add_nodes(Records nodes) {
        if (nodes.rows.empty()) return;
        const std::size_t needed = nodes.rows.size() + 1;
        if (room() < needed)
            std::stable_partition(nodes.rows.begin(), nodes.rows.end(),
                                  [](const auto& row) { return row[1].text() == "down"; });
        if (room() >= needed + 2) add({""}, 1);
        if (room() >= needed + 1) add_title(kNodesTitle);
        const FrameLines lines = table_lines(std::move(nodes), size_.columns);
        add(std::span(lines).subspan(room() == 1 ? 1 : 0), room());
    }

    void add_section(const TopSection& section) {
        constexpr std::size_t kLeastRows = 4;  // A blank line, the title, the header and one row.
        if (section.table.rows.empty()) return;
        if (room() < kLeastRows) {
            complete_ = false;
            return;
        }
        add({""}, 1);
        add_title(section.title);
        add(table_lines(section.table, size_.columns), room());
    }

    void add_remark(const Value& text) {
        if (!text.text().empty()) add_whole(wrap(text));
    }

private:
    std::size_t room_beyond(std::size_t reserved) const {
        return room() - std::min(room(), reserved);
    }

    FrameLines wrap(const Value& text) const {
        return wrapped_lines(with_control_escapes(text.text()), size_.columns);
    }

    void add(std::span<const std::string> lines, std::size_t rows_max) {
        CHECK(rows_max <= room());
        complete_ = complete_ && lines.size() <= rows_max;
        lines_.append_range(lines.first(std::min(lines.size(), rows_max)));
    }
    void add(std::initializer_list<std::string> lines, std::size_t rows_max) {
        add(std::span(lines.begin(), lines.size()), rows_max);
    }

    // Adds all lines or none.
    void add_whole(const FrameLines& lines) { add(lines, lines.size() <= room() ? room() : 0); }

    void add_title(std::string_view title) {
        add({output_.painted(shortened(title, size_.columns), Colour::bold)}, 1);
    }

    const Output& output_;
    const WindowSize size_;
    FrameLines lines_;
    bool complete_ = true;
};

}  // namespace

std::vector<std::string> top_frame(const Output& output, const TopReport& report, WindowSize size,
                                   const TopFooter& footers) {
    const std::size_t node_rows = report.nodes.rows.size() + 1;
    // The footer never takes a row from the nodes or from a sentence of usual length.
    const bool has_footer = size.rows > node_rows + 2;
    TopFrame frame(output, {size.columns, size.rows - (has_footer ? 1 : 0)});
    frame.add_diagnosis(report.diagnosis, node_rows + 1);
    frame.add_nodes(report.nodes);
    for (const Value& unknown : report.diagnosis["unknown"].list()) frame.add_remark(unknown);
    for (const TopSection& section : top_sections(report, report.actors_first)) {
        frame.add_section(section);
        frame.add_remark(section.remark);
    }
    const std::string_view footer =
        frame.is_complete() ? footers.if_complete : footers.if_incomplete;
    FrameLines lines = std::move(frame).take();
    if (has_footer && !footer.empty())
        lines.push_back(output.painted(shortened(footer, size.columns), Colour::dim));
    return lines;
}

void print_top_report(const Output& output, const TopReport& report) {
    if (output.format == Format::json) {
        Value::Map all{{"diagnosis", report.diagnosis},
                       {"nodes", report.nodes.as_maps()},
                       {"actors", report.actors.as_maps()},
                       {"peers", report.peers.as_maps()},
                       {"clients", report.connections.counts.as_maps()},
                       {"locks", report.connections.locks.as_maps()},
                       {"slowest", report.slowest.as_maps()},
                       {"busiest_prefixes", report.busiest.prefixes.as_maps()},
                       {"busiest_clients", report.busiest.clients.as_maps()}};
        if (!report.machine.rows.empty()) all.emplace_back("machine", report.machine.as_maps());
        print_json(output, all);
    } else if (output.rows > 0) {
        const WindowSize size{output.columns, std::max<std::size_t>(output.rows - 1, 1)};
        constexpr TopFooter kFooter{{}, "For the whole report, run raftbus top | less."};
        for (const std::string& line : top_frame(output, report, size, kFooter))
            output.out << line << '\n';
    } else {
        output.out << observe::diagnosis_text(report.diagnosis);
        print_top_section(output, {kNodesTitle, report.nodes});
        for (const TopSection& section : top_sections(report, /*actors_first=*/false))
            print_top_section(output, section);
    }
}

}  // namespace raftbus::cli
