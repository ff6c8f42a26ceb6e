// SPDX-License-Identifier: MPL-2.0
// packer: appends msgpack to a string, for commands, transactions and sessions.
//
// Must not know: what they hold.
#pragma once

#include <cstdint>
#include <msgpack/pack.hpp>
#include <string>
#include <string_view>

#include "base/check.hpp"

namespace raftbus {

// What msgpack::packer writes to.
struct Sink {
    std::string& out;
    void write(const char* bytes, std::size_t size) { out.append(bytes, size); }
};
using Packer = msgpack::packer<Sink>;

inline void pack_bytes(Packer& packer, std::string_view bytes) {
    const auto size = static_cast<std::uint32_t>(bytes.size());
    CHECK(size == bytes.size(), "msgpack's bin ends at 4 GiB");
    packer.pack_bin(size).pack_bin_body(bytes.data(), size);
}

inline void pack_bool(Packer& packer, bool truth) {
    truth ? packer.pack_true() : packer.pack_false();
}

}  // namespace raftbus
