// SPDX-License-Identifier: MPL-2.0
// request_keys: describes the keys of a request for traces, the journal and the load statistics.
#pragma once

#include <array>

#include "actors/context.hpp"
#include "messages/protocol/operation_keys.hpp"

namespace raftbus {

// Returns the text of the mark that begins a request, such as "Set colour (3 B)".
std::string mark_text_of(const client::Operation& operation);

// A copy of the first keys of a request, which outlives the request's frame. Every request has one,
// so it has a fixed size and allocates nothing. Written keys come first, and no key comes twice.
class KeySummary {
public:
    void clear() {
        size_ = 0;
        omitted_ = false;
    }
    // Replaces the summary.
    void describe(const client::Operation& operation);

    // Returns the first key, prefix or start of a range; nullopt if the request has no keys.
    std::optional<std::string_view> first() const {
        if (size_ == 0) return std::nullopt;
        return std::string_view(&bytes_[kHeadBytes], static_cast<std::uint8_t>(bytes_[1]));
    }
    // Only for a SET: the TTL that the request gives its key, or 0.
    std::uint64_t ttl_ms() const { return ttl_ms_; }
    // Returns "colour, user/* and more"; empty if the request has no keys.
    std::string text() const;
    // The result points into the summary.
    std::vector<client::KeyUse> uses() const;

private:
    // The byte after those that are shown makes the text end in dots.
    static constexpr std::size_t kPartBytesMax = client::kShownKeyBytes + 1;
    static constexpr std::size_t kHeadBytes = 3;

    void describe_key(std::string_view key);
    void describe_other(const client::Operation& operation);
    void describe_many(const client::Operation& operation);
    void append(const client::KeyUse& use);

    // Each use is its extent, the sizes of its key and its end, and then their bytes.
    std::array<char, 222> bytes_;
    std::uint8_t size_ = 0;
    bool omitted_ = false;  // Some keys did not fit.
    std::uint64_t ttl_ms_ = 0;
};

}  // namespace raftbus
