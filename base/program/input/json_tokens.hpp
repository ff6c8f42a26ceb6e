// SPDX-License-Identifier: MPL-2.0
// json_tokens: takes the common tokens of JSON off the start of a line that is in memory.
//
// It is many times faster than JsonReader, but explains nothing. Invariant: a token that it takes
// means the same to JsonReader, and has no line break. A caller that fails to get a token passes
// the whole value to JsonReader. Must not know: which fields a value should have.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus::inline program {

class JsonTokens {
public:
    explicit JsonTokens(std::string_view text) : rest_(text) {}

    // Each of these functions first skips spaces.

    // Takes `token` if it comes next.
    bool take(std::string_view token);
    // Takes a whole number without a sign.
    std::optional<std::uint64_t> take_number();
    // Takes a string, or an object {"base64": "…"}, and returns its bytes.
    std::optional<std::string> take_bytes();

    // The text that follows the last token, or the place of a failure.
    std::string_view rest() const { return rest_; }
    // Returns true if a failure was close enough to the end that more text might prevent it.
    bool may_be_cut() const;

private:
    void skip_spaces();
    std::string_view take_prefix(std::size_t count);
    std::optional<std::string> take_string();
    bool take_escape(std::string& into);
    std::optional<std::uint32_t> take_code_unit();

    std::string_view rest_;
};

}  // namespace raftbus::inline program
