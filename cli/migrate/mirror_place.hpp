// SPDX-License-Identifier: MPL-2.0
// mirror_place: how far a mirror has come, and the note in the target that records it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus::cli::moving {

inline constexpr std::string_view kPlaceNote = "place";

struct MirrorPlace {
    // The newest write that the target has. A source that lacks it was rolled back.
    struct Witness {
        std::string key = {};
        std::uint64_t revision = 0;  // 0: none is known.
        std::uint64_t checksum = 0;  // The CRC-32C of the value.
    };

    std::string cluster;  // The source's id.
    std::uint64_t incarnation = 0;
    std::uint64_t from = 0;  // The next change, as in WATCH.
    std::uint64_t from_part = 0;
    std::optional<std::string> copy_from = {};  // The first key that is not compared yet.
    Witness witness = {};
    // Every key of the target came from the source, or may be deleted. A mirror of release 2.0.0
    // did not watch for other writers, so its place lacks this mark.
    bool is_exclusive = false;
    std::optional<std::string> foreign = {};  // A key that another client has written.

    // Returns nullopt unless the note is a place.
    static std::optional<MirrorPlace> decode(std::string_view note);
    std::string encode(const std::string& prefix) const;
    // The target gets this write of the source.
    void note_write(std::string_view key, std::string_view value, std::uint64_t revision);
};

}  // namespace raftbus::cli::moving
