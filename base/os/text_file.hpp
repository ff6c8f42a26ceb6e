// SPDX-License-Identifier: MPL-2.0
// text_file: reads the small text files that people edit: configuration files and key files.
//
// Owns: their size limit, encodings and line ends. Must not know: what the lines mean.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace raftbus {

inline constexpr std::size_t kTextFileBytesMax = 1 << 20;
inline constexpr const char* kTextFileTooLarge = "it is larger than the limit of 1 MiB";
inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";  // in UTF-8

// Returns iconv's name for the UTF-16 or UTF-32 encoding whose byte order mark begins `head`, or
// null if there is no such mark.
const char* marked_encoding(std::string_view head);

// Removes the characters from `bytes`, and returns them as UTF-8. An incomplete character at the
// end stays in `bytes`, or is an error if these are the `last` bytes of the text.
Result<std::string> take_as_utf8(std::string_view& bytes, const char* encoding, bool last);

// Converts marked UTF-16 and UTF-32 to UTF-8, removes byte order marks from the start of lines, and
// converts CRLF and CR to LF. Other bytes stay unchanged, even if they are not UTF-8. A NUL byte is
// an error.
Result<std::string> decode_text(std::string_view bytes);

// Returns the decoded content of a file or pipe. The error gives the cause, but not the path.
Result<std::string> read_text_file(const std::string& path);

}  // namespace raftbus
