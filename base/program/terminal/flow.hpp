// SPDX-License-Identifier: MPL-2.0
// flow: breaks a sequence of words into lines of a given width.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace raftbus::inline program {

struct Flow {
    std::size_t columns = 0;  // The width of a line.
    std::size_t taken = 0;    // The columns that the caller has used on the first line.
    std::string margin = {};  // Further lines begin with this text.
    // Further lines are indented up to this column, as far as all remaining words still fit.
    std::size_t indent_max = 0;
};

// Returns the words, each preceded by a blank or by a line break. A word is split only if it is
// wider than a whole line.
std::string flowed(const std::vector<std::string>& words, const Flow& flow);

// Returns `head`, a blank and `text`, whose further lines begin below its first word. The result
// ends with a line break. An empty head gives a plain paragraph.
std::string hanging_paragraph(std::string_view head, std::string_view text, std::size_t columns);

}  // namespace raftbus::inline program
