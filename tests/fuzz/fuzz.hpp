// SPDX-License-Identifier: MPL-2.0
// fuzz: what the fuzz targets share. A target takes any bytes, and throws if our code breaks a
// promise. fuzz_test runs all targets; with clang each is also a libFuzzer program
// (CMakeLists.txt).
//
// Targets run our own code only: no parser of msgpack-c, no RocksDB, no socket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

// The name of a target's function: libFuzzer's entry point, or fuzz_NAME in fuzz_test. The function
// returns 0, as libFuzzer wants. Its `data` is exactly `size` bytes, so that the address sanitizer
// sees a read beyond them.
#ifdef RAFTBUS_LIBFUZZER
#define RAFTBUS_FUZZ_TARGET(name) LLVMFuzzerTestOneInput
#else
#define RAFTBUS_FUZZ_TARGET(name) fuzz_##name
#endif

namespace raftbus::fuzz {

// How many inputs were valid. Shows whether changed inputs get past the first checks.
inline std::uint64_t accepted = 0;

inline std::string_view view_of(const std::uint8_t* data, std::size_t size) {
    return {reinterpret_cast<const char*>(data), size};
}

}  // namespace raftbus::fuzz
