// SPDX-License-Identifier: MPL-2.0
// bolt_writer: writes a bbolt file as a stream, from entries that arrive in the order of their
// keys.
//
// The writer holds one unfinished page for each level of a tree. The pages at the start of the file
// depend on its end, so the caller must either seek back, or measure the file first: entries with
// the same keys and sizes always give the same layout. Must not know: what buckets hold.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace raftbus::etcd::database {

struct BoltLayout {
    std::uint64_t root = 0;   // The root page of the list of buckets.
    std::uint64_t pages = 0;  // The number of all pages, including those of head().
    bool operator==(const BoltLayout&) const = default;
};

// A writer that only measures finds the layout, but copies no value and produces no bytes.
enum class WriterMode : std::uint8_t { write, measure };

class BoltWriter {
public:
    static constexpr std::size_t kPageBytes = 4096;

    explicit BoltWriter(WriterMode mode = WriterMode::write) : mode_(mode) {}

    // Returns the first pages of the file. Everything that take() returns follows them.
    static std::string head(const BoltLayout& layout);

    // Ends the previous bucket. Each name is used once, in any order.
    void begin_bucket(std::string_view name);
    // The key is not empty, and is greater than the previous key of its bucket.
    void add(std::string_view key, std::string_view value) {
        add(key, value.size(), [value](std::string& out) { out += value; });
    }
    // This overload adds a value of `value_bytes` bytes. The writer calls `append` with the leaf's
    // content only in the mode `write`, and `append` must then add exactly that many bytes.
    template <class Append>
    void add(std::string_view key, std::size_t value_bytes, const Append& append) {
        Node& leaf = add_to_leaf(key, value_bytes);
        if (mode_ == WriterMode::write) append(leaf.content);
    }
    // Nothing may be added afterwards.
    BoltLayout finish();
    std::size_t finished_bytes() const { return output_.size(); }
    // Removes the finished pages from the writer, and returns them. The next pages use the memory
    // of `spare`.
    std::string take(std::string spare = {}) {
        spare.clear();
        return std::exchange(output_, std::move(spare));
    }

private:
    static constexpr std::uint64_t kHeadPages = 3;  // Two meta pages, and an empty freelist.

    struct Element {
        std::uint32_t key_bytes = 0, value_bytes = 0;
        std::uint64_t child = 0;  // Only an element of a branch has a child.
    };
    // An unfinished page.
    struct Node {
        std::vector<Element> elements;
        std::string content;            // The keys and values of the elements, one after the other.
        std::size_t content_bytes = 0;  // It includes the values that a measuring writer omits.
        std::size_t bytes() const;
    };

    Node& add_to_leaf(std::string_view key, std::size_t value_bytes);
    void add_child(std::size_t level, std::string_view key, std::uint64_t child);
    void pass_up(std::size_t level);
    std::uint64_t write_page(const Node& node, bool leaf);
    std::uint64_t end_tree();
    void end_bucket();

    WriterMode mode_;
    std::vector<Node> levels_ = std::vector<Node>(1);  // The leaf comes first.
    std::string bucket_;    // The name of the current bucket; empty if no bucket has begun.
    std::string last_key_;  // The key that was added to that bucket last.
    std::uint32_t leaf_flags_ = 0;
    std::map<std::string, std::uint64_t> roots_;  // The root pages of the finished buckets.
    std::uint64_t next_page_ = kHeadPages;
    std::string output_;
};

}  // namespace raftbus::etcd::database
