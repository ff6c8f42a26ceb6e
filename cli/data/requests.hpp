// SPDX-License-Identifier: MPL-2.0
// requests: what the verbs on keys share: their common options, ranges, and paging.
#pragma once

#include "cli/verb.hpp"
#include "clients/cpp/blocking/client.hpp"

namespace raftbus::cli {

extern const OptionSpec kConsistency, kAt, kStart, kEnd, kNoRetry, kLiteral, kFile;

client::Consistency consistency_from(const Options& options);
// Returns a GET with what --consistency and --at say.
client::Get get_from(const Options& options, std::string_view key);
// Returns 0 if the option is not given. Throws Failure unless it is a number from 1.
std::uint64_t positive_option(const Options& options, std::string_view name);
// Sends a write, and retries it unless --no-retry is given. Throws Failure unless it succeeds.
Value write(Session& session, NativeRequest request);
// Returns a value from the command line. Without --literal, throws Failure for "-", and for "@FILE"
// if that file exists: other tools read stdin or the file there, so the user may expect its
// content. `file_option` is the option that reads a file instead.
std::string value_from(const Options& options, const std::string& word,
                       std::string_view file_option = "--file");
// Returns the content of a file, or of stdin for "-". Throws Failure.
std::string value_in_file(const std::string& path);
// Returns the content of --file if that is given, and otherwise the last argument.
std::string last_value_from(const Options& options);

// In milliseconds, rounded up; a plain number is seconds. Throws Failure.
std::uint64_t ttl_from(const Setting& setting);
// Throws Failure unless the word is a number from 1. `what`: "revision".
std::uint64_t positive_from(std::string_view what, const std::string& word);

// All keys with a prefix, or those of --start and --end.
struct KeyRange {
    std::string start;
    std::optional<std::string> end;  // nullopt: up to the last key
    bool prefix = false;             // `start` is one

    static KeyRange of_prefix(const std::string& prefix);
    // Throws Failure if there are both.
    static KeyRange from(const std::optional<std::string>& prefix, const Options& options);
    // The result points into this object.
    client::KeySpan span() const;
};

// The items of a scan, all of one revision, in as many requests as the nodes' limits require.
class ScanItems {
public:
    // Each page is read with `request`, whose keys and limit are replaced.
    ScanItems(blocking::Client& client, KeyRange range, const client::Scan& request = {.keys = {}},
              std::uint64_t limit = UINT64_MAX)
        : client_(client), range_(std::move(range)), request_(request), left_(limit) {}

    // Each page is read at the newest revision instead, so a long scan outlasts any failover.
    ScanItems unpinned() && {
        pinned_ = false;
        return std::move(*this);
    }

    // [key, value, revision]; null at the end. Valid until next(). Throws Failure.
    const Value* item();
    void next() { ++at_; }
    // At the end: it was the limit.
    bool more() const { return more_; }

private:
    blocking::Client& client_;
    KeyRange range_;  // what is left
    client::Scan request_;
    std::uint64_t left_;
    Value page_;
    std::size_t at_ = 0;
    bool more_ = true;
    bool pinned_ = true;
};

}  // namespace raftbus::cli
