// SPDX-License-Identifier: MPL-2.0
// decoding: the limits and the error that the protobuf and JSON decoders share.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace raftbus::etcd {

enum class Format : std::uint8_t { protobuf, json };

// The bytes are not the expected message. what() gives the reason.
struct Malformed : std::runtime_error {
    using std::runtime_error::runtime_error;
};

// Bounds the memory and the stack that decoding one request takes.
class DecodingLimits {
public:
    static constexpr std::size_t kDepthMax = 64, kElementsMax = 8'192;

    // Admits more elements if the three lists of a Txn may be that long.
    explicit DecodingLimits(std::size_t txn_ops_max = 0)
        : elements_max_(std::max(kElementsMax, 4 * txn_ops_max)) {}

    void enter() {
        if (++depth_ > kDepthMax)
            throw Malformed("messages are nested more than " + std::to_string(kDepthMax) + " deep");
    }
    void leave() { --depth_; }
    void add_element() {
        if (++elements_ > elements_max_)
            throw Malformed("its lists have more than " + std::to_string(elements_max_) +
                            " elements");
    }

private:
    std::size_t elements_max_;
    std::size_t depth_ = 0, elements_ = 0;
};

// A message with views can only be encoded.
template <class T>
inline constexpr bool kIsBytes =
    std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view>;
template <class T>
inline constexpr bool kIsList = false;
template <class T>
inline constexpr bool kIsList<std::vector<T>> = true;

template <class T>
inline constexpr bool kIsOptional = false;
template <class T>
inline constexpr bool kIsOptional<std::optional<T>> = true;
template <class T>
inline constexpr bool kIsOptional<std::unique_ptr<T>> = true;

// These functions return the content of an optional field, which they create if it is missing.
template <class T>
T& content_of(std::optional<T>& field) {
    return field ? *field : field.emplace();
}
template <class T>
T& content_of(std::unique_ptr<T>& field) {
    if (!field) field = std::make_unique<T>();
    return *field;
}

template <class Enum>
Enum checked_enum(std::int64_t number) {
    if (number < 0 || number >= std::ssize(names_of(Enum())))
        throw Malformed(std::to_string(number) + " is not a value of its enumeration");
    return static_cast<Enum>(number);
}

}  // namespace raftbus::etcd
