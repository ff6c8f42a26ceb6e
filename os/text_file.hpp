// SPDX-License-Identifier: MPL-2.0
// text_file: reads the small text files that people edit: configuration files and key files.
//
// Owns: their size limit, encodings and line ends. Must not know: what the lines mean.
#pragma once

#include <string>
#include <string_view>

#include "messages/result.hpp"

namespace raftbus {

inline constexpr std::size_t kTextFileBytesMax = 1 << 20;
inline constexpr const char* kTextFileTooLarge = "it is larger than the limit of 1 MiB";
inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";  // in UTF-8

struct TextEncoding {
    std::size_t unit_bytes = 1;  // 1 for UTF-8, 2 for UTF-16, 4 for UTF-32
    bool big_endian = false;
};

// Removes UTF-16 or UTF-32 characters from the front of `bytes`, and returns them as UTF-8. Stops
// before the first character that is invalid or incomplete.
std::string take_as_utf8(std::string_view& bytes, TextEncoding encoding);

// Converts UTF-16 to UTF-8, removes byte order marks from the start of lines, and converts CRLF and
// CR to LF. Other bytes stay unchanged, even if they are not UTF-8. Binary data is an error.
Result<std::string> decode_text(std::string_view bytes);

// Returns the decoded content of a file or pipe. The error gives the cause, but not the path.
Result<std::string> read_text_file(const std::string& path);

}  // namespace raftbus
