// SPDX-License-Identifier: MPL-2.0
// image_info: what a node records beside the image of a user's machine, so that any host reads the
// image as it was written, and notices if the result is another state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/commands/numbers.hpp"

namespace raftbus {

// An image of an older release has no such record, and is read in the global locale.
struct ImageInfo {
    // How a locale writes numbers, as in std::numpunct.
    struct Punctuation {
        char decimal_point = '.';
        char thousands_separator = ',';
        std::string grouping;
    };

    std::uint32_t version = 0;  // The machine's version in the program that has saved the image.
    std::uint64_t hash = 0;     // The result of that version's hash(), or 0.
    // It is set if the image was written in a global locale other than the classic one.
    std::optional<Punctuation> punctuation = {};

    std::string encode() const {
        std::string bytes;
        append_varint(bytes, version);
        append_varint(bytes, hash);
        std::string signs;
        if (punctuation)
            signs = std::string{punctuation->decimal_point, punctuation->thousands_separator} +
                    punctuation->grouping;
        append_sized(bytes, signs);
        return bytes;
    }
    static std::optional<ImageInfo> decode(std::string_view bytes) {
        VarintReader in(bytes);
        ImageInfo info{.version = static_cast<std::uint32_t>(in.number()), .hash = in.number()};
        const std::string_view signs = in.sized();
        if (!in.ok() || signs.size() == 1) return std::nullopt;
        if (!signs.empty())
            info.punctuation = Punctuation{signs[0], signs[1], std::string(signs.substr(2))};
        return info;
    }
};

}  // namespace raftbus
