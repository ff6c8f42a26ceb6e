// SPDX-License-Identifier: MPL-2.0
// requests: the bodies of a load's requests, and what it reads of the replies.
//
// Owns: both forms, by docs/reference/protocol.md. A body is made once; then only its number, key
// and value change, so that sending costs next to nothing. Must not know: sockets, time.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus::bench {

enum class Op : std::uint8_t { set, get, scan, apply };
inline constexpr std::size_t kOps = 4;
std::string_view to_string(Op op);

struct RequestShape {
    std::uint64_t keys = 100'000;  // from 1
    std::uint64_t value_bytes = 64;
    std::uint64_t scan_limit = 100;  // keys
    std::string consistency;         // of reads; empty: left out
    std::string prefix = "key";      // of all keys
    bool random_values = false;      // Otherwise, values differ only in their first 8 bytes.
    std::string command;             // Every APPLY sends this command to the user's machine.
};

inline constexpr std::size_t kKeyDigits = 13;  // a key is the prefix, and its number
// Whether a load of this shape can write the key.
bool is_key_of(const RequestShape& shape, std::string_view key);

// Maps `uniform`, from [0, 1), to a key below `keys` by Zipf's law with the exponent 1: the key of
// rank r is drawn with a probability of about 1 / r. The popular keys are spread over all keys.
std::uint64_t zipfian_key(double uniform, std::uint64_t keys);

class Requests {
public:
    explicit Requests(const RequestShape& shape);

    // The body of a request with that number (`id`) for a key below `keys`. Valid until the next
    // call.
    std::string_view make(Op op, std::uint32_t number, std::uint64_t key);

private:
    struct Template {
        std::string body;
        std::size_t number_at = 0;      // 4 bytes, big-endian
        std::size_t key_at = 0;         // kKeyDigits digits; 0 if the request has no key
        std::size_t value_at = 0;       // The offset of the value.
        std::size_t varying_bytes = 0;  // How many of its bytes differ from request to request.
    };
    static Template make_template(Op op, const RequestShape& shape);

    std::array<Template, kOps> templates_;
    std::uint64_t salt_ = 0;
};

struct ReplyHead {
    std::uint32_t number = 0;
    bool ok = false;
    std::string_view error;  // its code; points into the body
};
// nullopt if it does not answer one of these requests.
std::optional<ReplyHead> read_reply(std::string_view body);

}  // namespace raftbus::bench
