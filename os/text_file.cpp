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

// Without a byte order mark, UTF-16 is recognized by the zero byte of its first character.
Result<std::string> any_encoding_to_utf8(std::string_view bytes) {
    if (bytes.size() < 2) return std::string(bytes);
    const bool big_endian = bytes.starts_with("\xfe\xff") || bytes[0] == '\0';
    if (!big_endian && !bytes.starts_with("\xff\xfe") && bytes[1] != '\0')
        return std::string(bytes);
    std::string text = take_as_utf8(bytes, {2, big_endian});
    if (!bytes.empty()) return Error{"it is neither UTF-8 nor valid UTF-16 text"};
    return text;
}

}  // namespace

std::string take_as_utf8(std::string_view& bytes, TextEncoding encoding) {
    const std::size_t size = encoding.unit_bytes;
    const auto unit_at = [&](std::size_t at) {
        char32_t unit = 0;
        for (std::size_t i = 0; i < size; ++i)
            unit = unit << 8 |
                   static_cast<unsigned char>(bytes[at + (encoding.big_endian ? i : size - 1 - i)]);
        return unit;
    };
    std::string text;
    while (bytes.size() >= size) {
        char32_t code = unit_at(0);
        const bool is_pair = size == 2 && bytes.size() >= 4 && (code & 0xfc00) == 0xd800 &&
                             (unit_at(2) & 0xfc00) == 0xdc00;
        if (is_pair) code = 0x10000 + ((code & 0x3ff) << 10 | (unit_at(2) & 0x3ff));
        if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) break;
        append_code_point(text, code);
        bytes.remove_prefix(is_pair ? 4 : size);
    }
    return text;
}

Result<std::string> decode_text(std::string_view bytes) {
    const Result<std::string> utf8 = any_encoding_to_utf8(bytes);
    if (!utf8) return utf8;
    if (utf8->contains('\0'))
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
