// SPDX-License-Identifier: MPL-2.0
// attached_values: the large values of a snapshot or a backup under OldRules::unpacked_values.
//
// The attachments hold the values of the keys in the order of the keys, and an attachment ends
// where a value does. One further attachment then follows for each segment of the history that
// refers to values, the oldest first, and the receiver copies those values into the segment.
//
// A snapshot has no format marker: the flushed configuration decides its form. The writer is needed
// too, because a follower may need a snapshot of an old state before a newer version can commit.
#pragma once

#include "storage/values/transfer.hpp"

namespace raftbus {

// Finds the values of keys in attachments of the older form, which have these sizes.
class AttachedPlaces {
public:
    explicit AttachedPlaces(std::vector<std::uint64_t> sizes) : sizes_(std::move(sizes)) {}
    // Of the next key's value; `file` counts attachments from 0. Throws StateDamaged if it has
    // none.
    ValuePlace next(std::uint32_t size);

private:
    const std::vector<std::uint64_t> sizes_;
    ValuePlace next_;
};

// These two are the old forms of attach_values() and adopt_values().
std::shared_ptr<Attachments> attach_unpacked_values(KvBase& base, std::shared_ptr<ValueFiles> files,
                                                    std::uint64_t bytes_each,
                                                    const std::vector<SegmentInfo>& segments);
Result<std::vector<FilePin>> adopt_unpacked_values(KvBase& incoming,
                                                   ReceivedAttachments& attachments,
                                                   ValueFiles* files);

}  // namespace raftbus
