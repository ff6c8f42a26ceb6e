// SPDX-License-Identifier: MPL-2.0
#include "base/program/terminal/flow.hpp"

#include <algorithm>
#include <span>

#include "base/program/display.hpp"
#include "base/program/parsing/values.hpp"

namespace raftbus::inline program {
namespace {

// Removes and returns as many characters as fit into `columns`, and at least one.
std::string_view take_fitting(std::string_view& text, std::size_t columns) {
    std::size_t end = 0;
    for (std::size_t used = 0; end < text.size();) {
        std::size_t next = end + 1;
        while (next < text.size() && (text[next] & 0xc0) == 0x80) ++next;
        used += width(text.substr(end, next - end));
        if (end > 0 && used > columns) break;
        end = next;
    }
    const std::string_view taken = text.substr(0, end);
    text.remove_prefix(end);
    return taken;
}

std::size_t indent_before(std::span<const std::string> words, const Flow& flow) {
    std::size_t needed = words.size() - 1;
    for (const std::string& word : words) needed += width(word);
    const std::size_t spare = flow.columns - std::min(needed, flow.columns);
    return std::max(width(flow.margin), std::min(spare, flow.indent_max));
}

}  // namespace

std::string flowed(const std::vector<std::string>& words, const Flow& flow) {
    std::string text;
    std::size_t at = flow.taken;
    for (auto word = words.begin(); word != words.end(); ++word) {
        const std::size_t blanks = at == 0 ? 0 : 1;
        if (at + blanks + width(*word) <= flow.columns) {
            text += std::string(blanks, ' ') + *word;
            at += blanks + width(*word);
            continue;
        }
        const std::size_t indent = indent_before({word, words.end()}, flow);
        for (std::string_view rest = *word; !rest.empty();) {
            const std::string_view piece =
                take_fitting(rest, flow.columns - std::min(indent, flow.columns));
            text += "\n" + padded(flow.margin, indent) + std::string(piece);
            at = indent + width(piece);
        }
    }
    return text;
}

std::string hanging_paragraph(std::string_view head, std::string_view text, std::size_t columns) {
    const std::size_t taken = width(head);
    const std::string margin(head.empty() ? 0 : std::min(taken + 1, columns / 2), ' ');
    return std::string(head) + flowed(split_list(text, ' '), {columns, taken, margin}) + "\n";
}

}  // namespace raftbus::inline program
