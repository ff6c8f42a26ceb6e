// SPDX-License-Identifier: MPL-2.0
// values: parses counts, sizes, durations, switches and lists as people write them.
//
// Every parser returns nullopt for a text that is invalid or has more than one plausible meaning.
// Must not know: which option a value belongs to.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace raftbus::inline program {

// Accepts only decimal digits.
std::optional<std::uint64_t> number_from(std::string_view text);

// Also accepts groups of three digits: "100,000" and "100_000".
std::optional<std::uint64_t> count_from(std::string_view text);

// Accepts "50ms", "1.5 h", "1m30s" and "90 days". A number without a unit counts in `unit`.
std::optional<std::chrono::microseconds> duration_from(std::string_view text,
                                                       std::chrono::microseconds unit);

// Accepts "4096", "64 KiB" and "1.5GiB". K, Ki and KiB are 1024 bytes; KB is 1000 bytes. The same
// holds for M, G and T, in upper or lower case.
std::optional<std::uint64_t> bytes_from(std::string_view text);

// Accepts true, yes, on, 1, false, no, off and 0, in upper or lower case.
std::optional<bool> switch_from(std::string_view text);

// Splits the text at each separator, and omits empty parts.
std::vector<std::string> split(std::string_view text, char separator);

// Splits a list that a user wrote: like split(), but without the blanks around each item.
std::vector<std::string> split_list(std::string_view text, char separator = ',');

// Removes leading and trailing blanks, including the no-break and zero-width spaces of web pages.
std::string_view trim_blanks(std::string_view text);

}  // namespace raftbus::inline program
