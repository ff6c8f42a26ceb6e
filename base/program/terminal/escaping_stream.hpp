// SPDX-License-Identifier: MPL-2.0
// escaping_stream: output for a terminal, in which stored data cannot reorder text or send C1
// controls.
//
// ASCII passes unchanged, because commands write line breaks and colours. A command escapes the
// ASCII controls of its data itself. Must not know: formats, verbs.
#pragma once

#include <ostream>
#include <string>

namespace raftbus::inline program {

// Applies with_unicode_escapes() (base/program/display.hpp) to everything that is written.
class EscapingStream : private std::streambuf, public std::ostream {
public:
    // `target` must outlive the stream.
    explicit EscapingStream(std::ostream& target) : std::ostream(this), target_(target) {}

private:
    std::streamsize xsputn(const char* bytes, std::streamsize count) override;
    int overflow(int byte) override;
    int sync() override;

    std::ostream& target_;
    std::string unfinished_;  // the first bytes of a character whose rest was not written yet
};

}  // namespace raftbus::inline program
