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

#include "cli/migrate/key_writes.hpp"
#include "clients/cpp/blocking/client.hpp"

namespace raftbus::cli::moving {

inline constexpr std::string_view kNotesPrefix = ".raftbus/";

// Recognizes the notes of any mirror or import by their names, whatever their prefix is.
bool is_progress_record(std::string_view key);

class Notes {
public:
    using Found = std::map<std::string, std::string>;  // by name

    // `client` outlives it.
    Notes(blocking::Client& client, std::string prefix);

    // Returns the notes without claiming them; none if this client may not read them.
    Found read() const;
    // Takes the notes from any other process, and returns them. Throws Failure.
    Found claim();
    // The same, unless another process has claimed them since this one did.
    std::optional<Found> claim_again();

    std::string key(std::string_view name) const { return prefix_ + std::string(name); }
    // A TXN of these steps. Its reply has `succeeded` false if the claim is lost.
    NativeRequest guarded(const KeyWrites& steps) const;
    // The revision of the claim.
    std::uint64_t revision() const { return revision_; }
    // The step that ends the claim.
    KeyWrite release() const;

private:
    Found notes_in(const Value& scan) const;
    std::optional<Found> claim_if(const std::optional<client::TxnCondition>& condition);

    blocking::Client& client_;
    const std::string prefix_;
    const std::string owner_;     // names this process
    std::uint64_t revision_ = 0;  // of the claim
};

}  // namespace raftbus::cli::moving
