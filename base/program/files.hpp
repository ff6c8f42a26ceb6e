// SPDX-License-Identifier: MPL-2.0
// files: reads whole files, creates private ones, and says why a file could not be read or written.
//
// Owns: the text for a failed system call. Must not know: what is in the files.
#pragma once

#include <cstddef>
#include <fstream>
#include <string>
#include <string_view>

namespace raftbus::inline program {

// Reads the rest of the stream, but stops soon after `most` bytes: a stream may have no end.
std::string read_all(std::istream& stream, std::size_t most);
// The content of a file. Throws Failure{refused}: "cannot read WHAT from "FILE": No such file or
// directory"; `next` as in Failure. A signal ends the wait for a pipe with a Failure.
std::string read_file(const std::string& path, std::string_view what, std::size_t most,
                      std::string next = {});

// Opens a file for writing, and empties it. Only this user can read it afterwards, unless it is a
// device or a pipe. Throws Failure{refused}.
std::ofstream private_file(const std::string& path);

// Creates an empty file that only this user can read. Throws Failure{refused} if the file exists.
void create_private_file(const std::string& path);

// Makes it durable that the file was created or renamed. Throws Failure{refused}.
void sync_directory_of(const std::string& path);

// "cannot write x: No space left on device": adds the reason why the last system call failed. Use
// it right after the call; set errno to 0 before calls that may fail without setting it.
std::string with_reason(std::string what);

}  // namespace raftbus::inline program
