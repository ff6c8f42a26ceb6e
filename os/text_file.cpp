// SPDX-License-Identifier: MPL-2.0
#include "os/text_file.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>

namespace raftbus {
namespace {

void append_code_point(std::string& text, char32_t code) {
    constexpr unsigned char kFirstByte[] = {0x00, 0xc0, 0xe0, 0xf0};
    int following = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    text += static_cast<char>(kFirstByte[following] | code >> (6 * following));
    while (following-- > 0) text += static_cast<char>(0x80 | ((code >> (6 * following)) & 0x3f));
}

Result<std::string> utf16_to_utf8(std::string_view bytes, bool big_endian) {
    const Error invalid{"it is neither UTF-8 nor valid UTF-16 text"};
    if (bytes.size() % 2 != 0) return invalid;
    std::string text;
    char32_t high_surrogate = 0;  // the previous unit, if it began a pair
    for (std::size_t at = 0; at < bytes.size(); at += 2) {
        const char32_t unit = static_cast<unsigned char>(bytes[at + !big_endian]) << 8 |
                              static_cast<unsigned char>(bytes[at + big_endian]);
        const bool is_high = (unit & 0xfc00) == 0xd800, is_low = (unit & 0xfc00) == 0xdc00;
        if (is_low != (high_surrogate != 0)) return invalid;
        if (is_low)
            append_code_point(text, 0x10000 + ((high_surrogate & 0x3ff) << 10 | (unit & 0x3ff)));
        else if (!is_high)
            append_code_point(text, unit);
        high_surrogate = is_high ? unit : 0;
    }
    if (high_surrogate != 0) return invalid;
    return text;
}

// Without a byte order mark, UTF-16 is recognized by the zero byte of its first character.
Result<std::string> any_encoding_to_utf8(std::string_view bytes) {
    if (bytes.size() < 2) return std::string(bytes);
    if (bytes.starts_with("\xfe\xff") || bytes[0] == '\0') return utf16_to_utf8(bytes, true);
    if (bytes.starts_with("\xff\xfe") || bytes[1] == '\0') return utf16_to_utf8(bytes, false);
    return std::string(bytes);
}

}  // namespace

Result<std::string> decode_text(std::string_view bytes) {
    const Result<std::string> utf8 = any_encoding_to_utf8(bytes);
    if (!utf8) return utf8;
    if (utf8->find('\0') != std::string::npos)
        return Error{"it contains NUL bytes, so it is not UTF-8 or UTF-16 text"};
    std::string text;
    for (std::string_view rest = *utf8; !rest.empty();) {
        if (rest.starts_with(kByteOrderMark) && (text.empty() || text.back() == '\n')) {
            rest.remove_prefix(kByteOrderMark.size());
            continue;
        }
        text += rest.front() == '\r' ? '\n' : rest.front();
        rest.remove_prefix(rest.starts_with("\r\n") ? 2 : 1);
    }
    return text;
}

Result<std::string> read_text_file(const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    std::string bytes(kTextFileBytesMax + 1, '\0');
    if (!file || file.read(bytes.data(), kTextFileBytesMax + 1).bad())
        return Error{std::strerror(errno)};
    bytes.resize(static_cast<std::size_t>(file.gcount()));
    if (bytes.size() > kTextFileBytesMax) return Error{kTextFileTooLarge};
    return decode_text(bytes);
}

}  // namespace raftbus
