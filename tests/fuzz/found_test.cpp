// SPDX-License-Identifier: MPL-2.0
// Bugs that came to light with the fuzz targets, each with the input that showed it.
#include <gtest/gtest.h>

#include "tests/testing/log_scene.hpp"

namespace raftbus::testing {
namespace found_test {

// Its checksum is right, and its last index is 2^64 further than it should be.
TEST(Found, ABatchThatEndsBeforeItBeginsIsRefused) {
    for (const std::uint64_t count : {std::uint64_t{0}, UINT64_MAX - 3, UINT64_MAX}) {
        LogScene scene(kSegmentBytesMin);
        scene.open();
        scene.append({make_batch(1, 1), make_batch(2, 1), make_batch(3, 1)});
        Batch batch = make_batch(4, 1, "");
        batch.header.count = count;
        RecordParts record = make_batch_record(batch);
        const std::uint64_t at = scene.record_offsets(1).back();
        finish_record(record, scene.id(1), at, at);
        scene.disk.overwrite(segment_name(1), at, record.head);
        const auto opened = scene.try_open();
        ASSERT_FALSE(opened.ok()) << count;
        EXPECT_NE(opened.error().message.find("ends before it begins"), std::string::npos);
    }
}

}  // namespace found_test
}  // namespace raftbus::testing
