// SPDX-License-Identifier: MPL-2.0
// sink: what a msgpack::packer writes to, on the way to the end of a string.
//
// Owns: a small buffer. msgpack comes a byte or two at a time, and each append to a string costs
// as much as packing a whole field. Must not know: what is packed.
#pragma once

#include <algorithm>
#include <array>
#include <cstring>
#include <string>

namespace raftbus {

class MsgpackSink {
public:
    // `out` must outlive this. It has all that was written after flushed(), and once this is gone.
    explicit MsgpackSink(std::string& out) : out_(out) {}
    MsgpackSink(const MsgpackSink&) = delete;
    MsgpackSink& operator=(const MsgpackSink&) = delete;
    ~MsgpackSink() { flushed(); }

    void write(const char* bytes, std::size_t size) {
        if (size > buffer_.size() - used_) return write_long(bytes, size);
        if (size > 0) std::memcpy(buffer_.data() + used_, bytes, size);
        used_ += size;
    }
    std::string& flushed() {
        if (used_ > 0) out_.append(buffer_.data(), used_);
        used_ = 0;
        return out_;
    }

private:
    // A few short fields usually follow, for which the long bytes must not be copied again.
    [[gnu::noinline]] void write_long(const char* bytes, std::size_t size) {
        constexpr std::size_t kTailBytes = 128;
        if (const std::size_t needed = out_.size() + used_ + size; needed > out_.capacity())
            out_.reserve(std::max(needed + kTailBytes, 2 * out_.capacity()));
        flushed().append(bytes, size);
    }

    std::string& out_;
    std::size_t used_ = 0;
    std::array<char, 512> buffer_;
};

}  // namespace raftbus
