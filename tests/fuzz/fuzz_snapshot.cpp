// SPDX-License-Identifier: MPL-2.0
// A snapshot that comes in, up to the files that it is written to; nothing opens those. The first
// byte says in how large pieces it comes.
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <optional>

#include "base/check.hpp"
#include "storage/kv/rocksdb/snapshot_files.hpp"
#include "tests/fuzz/fuzz.hpp"
#include "tests/testing/temp_directory.hpp"

namespace raftbus::fuzz {
namespace {

constexpr std::size_t kPieceBytesMax = 1 << 20;

// In memory if possible: a disk would take milliseconds to sync each file.
const std::string& place() {
    static const bool in_memory =
        ::access("/dev/shm", W_OK) == 0 && ::setenv("TMPDIR", "/dev/shm", 1) == 0;
    static_cast<void>(in_memory);
    static const testing::TempDirectory directory;
    return directory.path();
}

// Receives the snapshot, and returns what this node would send to another one. Nullopt: refused.
std::optional<std::string> passed_on(std::string_view bytes, std::size_t piece) {
    DirectoryIntake intake(place() + "/incoming");
    for (std::size_t at = 0; at < bytes.size(); at += piece)
        CHECK(intake.append(bytes.substr(at, piece)), "there is room");
    if (const Status whole = intake.finish(); !whole) {
        CHECK(!whole.error().message.empty(), "a refusal says why");
        return std::nullopt;
    }
    DirectorySnapshot snapshot(intake.directory(), {});
    return snapshot.read(0, snapshot.size());
}

void check_snapshot(std::string_view bytes, std::size_t piece) {
    const std::optional<std::string> files = passed_on(bytes, piece);
    CHECK(passed_on(bytes, kPieceBytesMax) == files, "the size of the pieces makes no difference");
    if (!files) return;
    ++accepted;
    // The files may have come in another order, or one of them twice.
    CHECK(files->size() <= bytes.size(), "nothing is added");
    CHECK(passed_on(*files, piece) == files, "what is passed on stays the same");
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(snapshot)(const std::uint8_t* data, std::size_t size) {
    if (size > 0)
        raftbus::fuzz::check_snapshot(raftbus::fuzz::view_of(data + 1, size - 1), data[0] + 1U);
    return 0;
}
