// SPDX-License-Identifier: MPL-2.0
// file_kind: recognizes a file by its first bytes, so that a command can name a file that is meant
// for another command.
//
// Owns: the signatures, and the advice for each kind. Must not know: how a kind is read.
#pragma once

#include <string>
#include <string_view>

#include "base/program/input/input.hpp"

namespace raftbus::inline program {

struct FileKind {
    std::string_view name;    // "a raftbus backup"; empty: the kind is unknown
    std::string_view advice;  // what to do with such a file
    std::string_view store;   // the value of `import --from` that reads it, if there is one
    bool binary = true;       // the file cannot be JSON

    // Consumes nothing.
    static FileKind of(Input& input);
};

// Throws Failure{refused}: "NAME is not EXPECTED: it is KIND". The next step is the kind's advice,
// or else `advice`.
[[noreturn]] void refuse_file_kind(Input& input, std::string_view expected,
                                   std::string_view advice);

// Throws Failure{refused} if `path` holds a backup or another recognized file, unless `replaceable`
// accepts its kind and its first bytes. Call it before a command empties an output file.
void refuse_overwriting(const std::string& path,
                        bool (*replaceable)(const FileKind& kind, std::string_view head));

}  // namespace raftbus::inline program
