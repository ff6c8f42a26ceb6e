// SPDX-License-Identifier: MPL-2.0
// notes: how far an import or a mirror has come, as keys in the cluster that it writes to.
//
// Owns: the keys under one prefix, and the claim on them. A note is written in one transaction with
// what it describes, so the two never disagree. That transaction holds only while the claim does: a
// write of an earlier process that arrives late changes nothing. Must not know: what notes say.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "clients/cpp/blocking/client.hpp"

namespace raftbus::cli::moving {

inline constexpr std::string_view kNotesPrefix = ".raftbus/";
// Every node takes a transaction of 128 parts; one is the claim, and one a note.
inline constexpr std::size_t kStepsMax = 126;

// A step of a transaction that is being collected.
struct KeyWrite {
    std::string key;
    std::optional<std::string> value = {};  // Without a value, the key is deleted.
    std::uint64_t ttl_ms = 0;               // 0: none

    std::size_t bytes() const { return key.size() + (value ? value->size() : 0); }
};
using KeyWrites = std::vector<KeyWrite>;

NativeRequest txn_of(const KeyWrites& steps,
                     const std::optional<client::TxnCondition>& condition = {});

class Notes {
public:
    using Found = std::map<std::string, std::string>;  // by name

    // `client` outlives it.
    Notes(blocking::Client& client, std::string prefix);

    // Takes the notes from any other process, and returns them. Throws Failure.
    Found claim();
    // The same, unless another process has claimed them since this one did.
    std::optional<Found> claim_again();

    std::string key(std::string_view name) const { return prefix_ + std::string(name); }
    // A TXN of these steps. Its reply has `succeeded` false if the claim is lost.
    NativeRequest guarded(const KeyWrites& steps) const;
    // The step that ends the claim.
    KeyWrite release() const;

private:
    std::optional<Found> claim_if(const std::optional<client::TxnCondition>& condition);

    blocking::Client& client_;
    const std::string prefix_;
    const std::string owner_;     // names this process
    std::uint64_t revision_ = 0;  // of the claim
};

}  // namespace raftbus::cli::moving
