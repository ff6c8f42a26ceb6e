// SPDX-License-Identifier: MPL-2.0
// Compares crc32c() with the portable form. It needs no library, so it is easy to cross-compile.
#include <cstdio>
#include <string>

#include "base/crc32c.hpp"

int main() {
    std::string bytes(6'000, '\0');
    for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(i * i + i / 251);
    bool correct = raftbus::crc32c("123456789") == 0xe3069283;
    // The sizes cover every loop of the hardware form, and the offsets cover every alignment.
    for (std::size_t size = 0; size + 8 <= bytes.size(); ++size) {
        const std::string_view part = std::string_view(bytes).substr(size / 8 % 8, size);
        correct &= raftbus::crc32c(part, 12'345) == raftbus::crc32c_portable(part, 12'345);
    }
    std::puts(correct ? "CRC32C is correct" : "CRC32C is wrong");
    return correct ? 0 : 1;
}
