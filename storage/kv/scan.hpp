// SPDX-License-Identifier: MPL-2.0
// scan: how a range of keys is read from one layer or from several.
//
// Owns: the cursor that every layer offers, the merge of layers, and the assembly of an answer.
// Must not know: what a layer is made of.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.hpp"
#include "messages/local/local.hpp"
#include "storage/kv/scan_gaps.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

class ValueIndex;
struct ValueRef;

// A query with at least this limit is a bulk scan, which does not put its blocks into a cache.
inline constexpr std::uint64_t kBulkScanKeys = 16'384;

// Walks over the entries of a layer in the order of their keys, by unsigned bytes, or in reverse.
// next() and the members that describe an entry may be called only while valid(); views are valid
// until the cursor moves.
class KvCursor {
public:
    virtual ~KvCursor() = default;
    virtual bool valid() const = 0;
    virtual void next() = 0;
    // Moves to the first entry at or after `key`; in reverse, to the last before it. Does nothing
    // if the cursor is there or past it.
    virtual void seek(std::string_view key) = 0;
    // Not valid, but not at the end either: the next step would have to pass over more entries than
    // it may. Stays so.
    virtual bool lost() const { return false; }
    // Returns true if the cursor is lost because its next step would wait for the disk.
    virtual bool cold() const { return false; }
    // Returns the key that a lost forward cursor has reached. The cursor has offered all entries
    // before that key.
    virtual std::string lost_at() const { return {}; }
    // Entries that the last step passed over without offering them.
    virtual std::uint64_t hidden() const { return 0; }
    virtual std::string_view key() const = 0;
    // True: the key is deleted, whatever older layers say; it has no value and no revision.
    virtual bool erased() const = 0;
    virtual std::string_view value() const = 0;
    virtual std::uint64_t revision() const = 0;
    virtual KeyOrigin origin() const = 0;
    virtual WallTime expires_at() const = 0;  // 0: never
};

// Assembles the answer to one query. Its items share a few blocks of memory, so that no byte is
// copied twice.
class ScanCollector {
public:
    // `query` must outlive the collector.
    explicit ScanCollector(const ScanQuery& query) : query_(query) {}

    // Takes the next item in order. False: the answer is full; the item was not taken, and there is
    // more. `large`: the reference to a large value that the caller puts in later.
    bool add(std::string_view key, std::string_view value, std::uint64_t revision,
             const ValueRef* large = nullptr, KeyOrigin origin = {});
    bool empty() const { return answer_.items.empty(); }
    std::size_t size() const { return answer_.items.size(); }
    // The answer ends here although there is more.
    void end_early() {
        CHECK(!empty(), "the rest is asked for from the last item on");
        answer_.more = true;
    }
    ScanAnswer finish() { return std::move(answer_); }

private:
    SharedBytes keep(std::string_view bytes);

    const ScanQuery& query_;
    ScanAnswer answer_{.with_version = query_.with_version};
    std::shared_ptr<char[]> block_;  // The next bytes are copied into this block.
    std::size_t block_bytes_ = 0, block_used_ = 0;
};

// How far a scan may go in one step.
struct ScanBounds {
    // Deleted keys to pass over before the step ends; the next one hops over them.
    std::uint64_t passed_max = UINT64_MAX;
    // Once the work is used up a scan ends early, before the next key. If this is set the caller
    // goes on from there and joins the parts. If not, a scan that began late in a turn does not end
    // early but starts again in a later turn: its answer would be short for no good reason.
    bool in_parts = false;
    // Large values count with their sizes, but are left empty. Null: there are none.
    const ValueIndex* large = nullptr;
};

// The result of one step of a scan.
struct ScanStep {
    std::optional<ScanAnswer> answer = {};  // nullopt: not finished; the gaps know how far it came
    // Not finished: a layer could not say which key comes next, from this one on; in reverse,
    // before it. That rest of the range is never empty. Nullopt: another step is enough.
    std::optional<std::string> lost_at = {};
    // Not finished: the key that the step has reached. Nullopt: the step began too late in a turn.
    std::optional<std::string> reached = {};
};

// A query in reverse has an end. Merges layers, the newest first: of the entries under one key only
// the newest counts. Hops over known gaps, except one that the query begins in, and adds those that
// it finds. Spends `work` on every entry of every layer from the start of the range to the end of
// the answer, except in gaps.
ScanStep scan_layers(const ScanQuery& query, const std::vector<std::unique_ptr<KvCursor>>& layers,
                     KvGaps& gaps, const ScanBounds& bounds, Work& work);

// True if there can be no key in the query's range.
bool empty_range(const ScanQuery& query);

}  // namespace raftbus
