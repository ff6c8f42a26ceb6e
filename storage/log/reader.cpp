// SPDX-License-Identifier: MPL-2.0
#include "storage/log/reader.hpp"

#include <utility>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "storage/log/damage.hpp"
#include "storage/log/format.hpp"
#include "storage/values/reference.hpp"

namespace raftbus {

Result<SharedBytes> read_sideloaded(Disk& disk, const BatchView& batch) {
    const std::string name = value_file_name(batch.sideloaded.number);
    std::string body = disk.open(name)->read(0, batch.sideloaded.bytes);
    if (body.size() != batch.sideloaded.bytes || crc32c(body) != batch.header.body_crc)
        return Error{"the batch's body in " + name + " is damaged"};
    return SharedBytes::own(std::move(body));
}

Batch LogReader::read(const BatchLocation& location) {
    CHECK(location.segment > 0, "a batch that was never placed");
    CHECK(location.offset >= kSegmentHeaderBytes, "a batch that was never placed");
    const auto damaged = [&location](std::string_view what) {
        return DiskFailed(damage_text(segment_name(location.segment), location.offset, what));
    };
    if (!file_ || segment_ != location.segment) {
        file_ = disk_.open(segment_name(location.segment));
        segment_ = location.segment;
    }
    const SharedBytes bytes = SharedBytes::own(file_->read(location.offset, location.bytes));
    const auto record = parse_record(bytes.view(), {identity_, location.segment}, location.offset);
    if (!record || record->kind != RecordKind::batch)
        throw damaged("a batch that was written there can no longer be read");
    const Result<BatchView> batch = parse_batch(record->payload);
    if (!batch) throw damaged(batch.error().message);
    if (batch->header.first != location.first || batch->header.count != location.count)
        throw damaged("it holds another batch than the one that was written there");
    if (!batch->sideloaded.number) return {batch->header, bytes.part(batch->body)};
    const Result<SharedBytes> body = read_sideloaded(disk_, *batch);
    if (!body) throw damaged(body.error().message);
    return {batch->header, *body};
}

}  // namespace raftbus
