// SPDX-License-Identifier: MPL-2.0
// listing: pages of folders and keys for the web UI and `scan`, and counts of keys.
//
// Owns: the rule that "/" separates folders, and the bounds on the work of one call. The cost of a
// call does not depend on the size of the store: a call that reaches a bound returns `next`, which
// the caller passes as `start` to continue. Must not know: how a request reaches the cluster.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "base/value.hpp"
#include "messages/protocol/request_encoding.hpp"

namespace raftbus::observe::page {

// Sends a read, and returns its successful reply. Throws Failure otherwise.
using Read = std::function<Value(NativeRequest)>;
using ReadScan = std::function<Value(const client::Scan&)>;

struct ListingLimits {
    std::size_t rows = 50;                // The rows of a page.
    std::uint64_t browse_keys = 128;      // The keys of one SCAN for a page.
    std::uint64_t sweep_keys = 10'000;    // The keys of one SCAN for a search or a count.
    std::size_t value_bytes = 16 << 20;   // After reading this much, rows get no details.
    std::size_t preview_bytes = 160;      // The part of a value that a row contains.
    std::chrono::milliseconds time{400};  // For the SCANs of a page, and again for its details.
};

struct ListedRow {
    std::string name;            // A key, or a folder with its closing "/".
    std::uint64_t revision = 0;  // Only for a key.
    std::uint64_t count = 0;     // The keys that were seen in a folder; 0 for a key.
    bool exact = true;           // False if the folder may contain further keys.
};

struct ListedPage {
    std::vector<ListedRow> rows;
    std::uint64_t examined = 0;  // The number of keys that were read for the rows.
    Value next;                  // It is empty on the last page.
};

// As list_keys(), but reads no details.
ListedPage list_rows(const ReadScan& read, const Value& request, const ListingLimits& limits);

// `request` has `prefix`, and optionally `start`, `flat` (no folders) and `contains` (a search in
// each key after the prefix's last "/"; implies `flat`). The reply has `rows`, `examined` and
// `next`. A row is {folder, count, exact}, or {key, revision} with the details `size`, `preview`,
// `ttl_ms` and `lease`.
Value list_keys(const Read& read, const Value& request, const ListingLimits& limits = {});

// Returns a row as in list_keys() for each item of a SCAN.
Value::List describe_keys(const Read& read, const Value::List& items, const ListingLimits& limits);

// Counts at most `sweep_keys` keys with `prefix`, from `start` on. The reply has `count` and
// `next`.
Value count_keys(const Read& read, const Value& request, const ListingLimits& limits = {});

// Returns at most `bytes` bytes from the start of the value, without splitting a UTF-8 character.
Blob head_of(std::string_view value, std::size_t bytes);

}  // namespace raftbus::observe::page
