// SPDX-License-Identifier: MPL-2.0
// chunks: streams over a list of strings, so that a large saved state needs no contiguous memory.
#pragma once

#include <cstdint>
#include <deque>
#include <streambuf>
#include <string>
#include <utility>

namespace raftbus {

using Chunks = std::deque<std::string>;

// Collects the bytes of an output stream in chunks of one size. The stream fails once the bytes
// exceed the limit.
class ChunkWriter final : public std::streambuf {
public:
    ChunkWriter(std::uint64_t chunk_bytes, std::uint64_t bytes_max)
        : chunk_bytes_(chunk_bytes), bytes_max_(bytes_max) {}

    std::uint64_t bytes() const {
        return completed_ + static_cast<std::uint64_t>(pptr() - pbase());
    }
    // Returns the chunks, of which none is empty. The stream must not be used afterwards.
    Chunks finish() {
        if (!chunks_.empty()) chunks_.back().resize(static_cast<std::size_t>(pptr() - pbase()));
        return std::move(chunks_);
    }

private:
    int_type overflow(int_type byte) override {
        if (traits_type::eq_int_type(byte, traits_type::eof())) return traits_type::not_eof(byte);
        if (bytes() > bytes_max_) return traits_type::eof();
        completed_ = bytes();
        std::string& chunk = chunks_.emplace_back(chunk_bytes_, '\0');
        setp(chunk.data(), chunk.data() + chunk.size());
        return sputc(traits_type::to_char_type(byte));
    }

    const std::uint64_t chunk_bytes_;
    const std::uint64_t bytes_max_;
    Chunks chunks_;
    std::uint64_t completed_ = 0;  // The bytes of all chunks except the last one.
};

// Feeds chunks to an input stream, and frees each chunk when the stream has read it.
class ChunkReader final : public std::streambuf {
public:
    explicit ChunkReader(Chunks chunks) : chunks_(std::move(chunks)) {}

private:
    int_type underflow() override {
        while (!chunks_.empty() && chunks_.front().empty()) chunks_.pop_front();
        if (chunks_.empty()) return traits_type::eof();
        current_ = std::move(chunks_.front());
        chunks_.pop_front();
        setg(current_.data(), current_.data(), current_.data() + current_.size());
        return traits_type::to_int_type(current_.front());
    }

    Chunks chunks_;
    std::string current_;
};

}  // namespace raftbus
