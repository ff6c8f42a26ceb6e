// SPDX-License-Identifier: MPL-2.0
// transfer: large values in snapshots and backups. They travel as attachments, without garbage. The
// places that the sender's references name mean nothing to the receiver, which works out new ones.
//
// From cluster version 12 on, the attachments hold each value once (packed_values.hpp). Earlier
// versions have another form (storage/old/attached_values.hpp).
//
// Owns: the choice between these forms. Must not know: how a snapshot is stored or sent.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/result.hpp"
#include "storage/kv/snapshot.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

class KvBase;
struct HistoryValue;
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

// Verifies the values of a state that was received, stores them in `files`, and makes that state
// refer to them. Returns their pins. The error says why the snapshot cannot be used.
Result<std::vector<FilePin>> adopt_values(KvBase& incoming, ReceivedAttachments& attachments,
                                          ValueFiles* files);

// As everywhere, a history that does not fit on the disk loses its oldest part.
Status rewrite_or_drop(KvBase& incoming, const SegmentInfo& segment,
                       const std::function<void(HistoryValue&)>& change);

}  // namespace raftbus
