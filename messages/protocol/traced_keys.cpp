// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/traced_keys.hpp"

#include <algorithm>
#include <optional>

#include "base/fnv.hpp"
#include "messages/text.hpp"

namespace raftbus {
namespace {

constexpr std::size_t kTracedBoundBytesMax = 256;
// Beyond this size, one unbounded range replaces all items. The hashes of the largest
// transaction fit.
constexpr std::size_t kTracedKeysBytesMax = 24 << 10;

// The results compare as the bytes do.
std::string bound_in_hex(std::string_view bytes) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::string text(2 * bytes.size(), '0');
    char* digit = text.data();
    for (const unsigned char byte : bytes) {
        *digit++ = kDigits[byte >> 4];
        *digit++ = kDigits[byte & 15];
    }
    return text;
}

std::string hash_item(std::string_view key) {
    return "#" + hex(fnv1a(key));
}

std::string range_item(const client::KeyUse& use) {
    std::optional<std::string> end(use.end);
    if (use.extent == client::KeyUse::Extent::prefix) end = client::end_of_prefix(use.key);
    if (end && end->size() > kTracedBoundBytesMax)
        end = client::end_of_prefix(end->substr(0, kTracedBoundBytesMax));
    if (end && *end <= use.key) return "-";  // The range is empty.
    return bound_in_hex(use.key.substr(0, kTracedBoundBytesMax)) + ".." +
           bound_in_hex(end.value_or(""));
}

std::string_view take_traced_item(std::string_view& encoded) {
    const std::string_view item = encoded.substr(0, encoded.find(' '));
    encoded.remove_prefix(std::min(item.size() + 1, encoded.size()));
    return item;
}

}  // namespace

std::string encode_traced_keys(std::span<const client::KeyUse> uses) {
    std::string text = uses.empty() ? "- " : "";
    for (const client::KeyUse& use : uses) {
        if (text.size() > kTracedKeysBytesMax) return ".. ";
        text += use.extent == client::KeyUse::Extent::key ? hash_item(use.key) : range_item(use);
        text += ' ';
    }
    for (const client::KeyUse& use : uses) {
        if (use.extent != client::KeyUse::Extent::key) continue;
        const std::size_t kept = std::min(kTracedBoundBytesMax, kTracedKeysBytesMax / uses.size());
        text += use.key.size() > kept ? '~' : '=';
        text.append(bound_in_hex(use.key.substr(0, kept))) += ' ';
    }
    return text;
}

bool traced_keys_include(std::string_view encoded, std::string_view key) {
    const std::string hash = hash_item(key), in_hex = bound_in_hex(key);
    while (!encoded.empty()) {
        const std::string_view item = take_traced_item(encoded);
        if (item == hash) return true;
        const std::size_t dots = item.find("..");
        if (dots == std::string_view::npos) continue;
        const std::string_view start = item.substr(0, dots), end = item.substr(dots + 2);
        if (start <= in_hex && (end.empty() || in_hex < end)) return true;
    }
    return false;
}

bool traced_keys_touch_prefix(std::string_view encoded, std::string_view prefix) {
    const std::string in_hex = bound_in_hex(prefix);
    while (!encoded.empty()) {
        const std::string_view item = take_traced_item(encoded);
        const bool shortened = item.starts_with('~');
        if ((shortened || item.starts_with('=')) && item.substr(1).starts_with(in_hex)) return true;
        if (shortened && in_hex.starts_with(item.substr(1))) return true;
        const std::size_t dots = item.find("..");
        if (dots == std::string_view::npos) continue;
        const std::string_view start = item.substr(0, dots), end = item.substr(dots + 2);
        if ((start <= in_hex || start.starts_with(in_hex)) && (end.empty() || in_hex < end))
            return true;
    }
    return false;
}

}  // namespace raftbus
