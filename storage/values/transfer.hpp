// SPDX-License-Identifier: MPL-2.0
// transfer: large values in snapshots and backups. They travel as attachments, without garbage. The
// places that the sender's references name mean nothing to the receiver, which works out new ones.
//
// From kKnowsPackedValues on, the attachments hold each value once (packed_values.hpp). In earlier
// cluster versions they hold the values of the keys in the order of the keys, and an attachment
// ends where a value does. One further attachment then follows for each segment of the history that
// refers to values, the oldest first, and the receiver copies those values into the segment.
//
// Owns: the choice between these forms, and the older one. Must not know: how a snapshot is stored
// or sent.
#pragma once

#include <memory>
#include <vector>

#include "messages/result.hpp"
#include "storage/kv/snapshot.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

class KvBase;
struct KvProgress;
struct SegmentInfo;

// Returns true if the snapshots of that state have packed values.
bool packs_values(const KvProgress& progress);
// Returns true if the flushed state has a configured history.
bool has_history(KvBase& base);

// Returns the segments of the flushed history that refer to large values. Throws StateDamaged.
std::vector<SegmentInfo> segments_with_references(KvBase& base);

// The values that `base` refers to, in attachments of about `bytes_each`; null if there are none.
// Their files stay pinned as long as the result lives. Throws StateDamaged.
std::shared_ptr<Attachments> attach_values(KvBase& base, std::shared_ptr<ValueFiles> files,
                                           std::uint64_t bytes_each, bool with_history);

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

// Verifies the values of a state that was received, stores them in `files`, and makes that state
// refer to them. Returns their pins. The error says why the snapshot cannot be used.
Result<std::vector<FilePin>> adopt_values(KvBase& incoming, ReceivedAttachments& attachments,
                                          ValueFiles* files);

}  // namespace raftbus
