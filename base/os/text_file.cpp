// SPDX-License-Identifier: MPL-2.0
#include "base/os/text_file.hpp"

#include <iconv.h>

#include <cerrno>
#include <cstring>
#include <fstream>

namespace raftbus {

const char* marked_encoding(std::string_view head) {
    using namespace std::string_view_literals;
    if (head.starts_with("\xff\xfe\0\0"sv)) return "UTF-32LE";
    if (head.starts_with("\0\0\xfe\xff"sv)) return "UTF-32BE";
    if (head.starts_with("\xff\xfe")) return "UTF-16LE";
    if (head.starts_with("\xfe\xff")) return "UTF-16BE";
    return nullptr;
}

Result<std::string> take_as_utf8(std::string_view& bytes, const char* encoding, bool last) {
    const iconv_t converter = ::iconv_open("UTF-8", encoding);
    if (converter == iconv_t(-1))  // NOLINT(performance-no-int-to-ptr): POSIX requires the cast.
        return Error{std::string("it is ") + encoding + ", which this system's iconv cannot read"};
    std::string text(2 * bytes.size(), '\0');
    char* in = const_cast<char*>(bytes.data());
    char* out = text.data();
    std::size_t unread = bytes.size(), room = text.size();
    ::iconv(converter, &in, &unread, &out, &room);
    const bool valid = unread == 0 || (errno == EINVAL && !last);
    ::iconv_close(converter);
    if (!valid)
        return Error{std::string("it begins as ") + encoding +
                     ", but has an invalid or incomplete character"};
    bytes.remove_prefix(bytes.size() - unread);
    text.resize(text.size() - room);
    return text;
}

Result<std::string> decode_text(std::string_view bytes) {
    const char* const encoding = marked_encoding(bytes);
    const Result<std::string> utf8 =
        encoding ? take_as_utf8(bytes, encoding, /*last=*/true) : std::string(bytes);
    if (!utf8) return utf8;
    if (utf8->contains('\0'))
        return Error{"it contains NUL bytes, like binary data or UTF-16 without a byte order mark"};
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
