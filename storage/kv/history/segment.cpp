// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/segment.hpp"

#include <algorithm>

#include "storage/kv/table_key.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kSegmentFormat = 1;
// The blocks of a segment. The other nodes of the index follow the pages.
constexpr std::uint64_t kHeaderBlock = 0, kStartsBlock = 1, kRootBlock = 2, kFirstPageBlock = 3;
// A node ends once it has this size and two entries.
constexpr std::size_t kNodeBytes = 8 << 10;

void require_intact(bool intact) {
    if (!intact) throw StateDamaged("the state is damaged: its history cannot be read");
}

std::string encode_header(const SegmentInfo& info) {
    std::string bytes;
    for (const std::uint64_t number :
         {kSegmentFormat, info.begin_page, info.previous.value, info.start.revision.value,
          info.start.ordinal, info.last.value, info.bytes})
        append_varint(bytes, number);
    return bytes;
}

std::string encode_starts(std::span<const SharedPage> pages) {
    std::string bytes;
    for (const SharedPage& page : pages) {
        append_varint(bytes, page->start.revision.value);
        append_varint(bytes, page->start.ordinal);
    }
    return bytes;
}

std::vector<IndexEntry> sorted_entries(std::span<const SharedPage> pages) {
    // TableKey holds the first bytes of a key, so most comparisons do not touch the pages.
    struct Sorted {
        TableKey key;
        std::size_t entry;
    };
    std::size_t count = 0;
    for (const SharedPage& page : pages) count += page->key_hashes.size();
    std::vector<IndexEntry> entries;
    std::vector<Sorted> order;
    entries.reserve(count);
    order.reserve(count);
    for (std::size_t number = 0; number < pages.size(); ++number)
        pages[number]->each([&](const ChangeRecord& record, std::size_t offset) {
            order.push_back({TableKey(record.key), entries.size()});
            entries.push_back({record.key, record.revision, number, offset,
                               record.before ? record.before->revision : 0});
            return true;
        });
    std::ranges::sort(order, [](const Sorted& a, const Sorted& b) {
        const int keys = TableKey::compare(a.key, b.key);
        return keys != 0 ? keys < 0 : a.entry < b.entry;
    });
    std::vector<IndexEntry> sorted;
    sorted.reserve(count);
    for (const Sorted& one : order) sorted.push_back(entries[one.entry]);
    return sorted;
}

// Returns the nodes in the order of their blocks, which begin at `first_block`. The root is last.
std::vector<std::string> build_index(std::vector<IndexEntry> entries, std::uint64_t first_block) {
    std::vector<std::string> nodes;
    std::uint64_t child = first_block;
    for (std::uint64_t height = 0; height == 0 || entries.size() > 1; ++height) {
        std::vector<IndexEntry> parents;
        for (auto entry = entries.begin(); entry != entries.end();) {
            std::string& node = nodes.emplace_back();
            append_varint(node, height);
            const auto first = entry;
            for (; entry != entries.end() && (entry - first < 2 || node.size() < kNodeBytes);
                 ++entry) {
                append_sized(node, entry->key);
                for (const std::uint64_t number :
                     {entry->revision, entry->page, entry->offset, entry->replaced})
                    append_varint(node, number);
                if (height > 0) append_varint(node, child++);
            }
            parents.push_back(*std::prev(entry));
        }
        entries = std::move(parents);
    }
    return nodes;
}

}  // namespace

bool write_segment(SegmentStore& store, const SegmentInfo& info,
                   std::span<const SharedPage> pages) {
    CHECK(!pages.empty() && pages.size() == info.end_page - info.begin_page);
    const std::string header = encode_header(info), starts = encode_starts(pages);
    const std::vector<std::string> nodes =
        build_index(sorted_entries(pages), kFirstPageBlock + pages.size());
    std::vector<std::string_view> blocks{header, starts, nodes.back()};
    for (const SharedPage& page : pages) blocks.emplace_back(page->records);
    blocks.insert(blocks.end(), nodes.begin(), std::prev(nodes.end()));
    return store.write_segment(info.end_page, blocks);
}

std::optional<SegmentInfo> read_segment_info(SegmentSource& source, std::uint64_t segment) {
    const std::optional<std::string> bytes = source.read_block(segment, kHeaderBlock);
    if (!bytes) return std::nullopt;
    VarintReader in(*bytes);
    require_intact(in.number() == kSegmentFormat);
    const SegmentInfo info{in.number(),           segment,
                           LogIndex(in.number()), {LogIndex(in.number()), in.number()},
                           LogIndex(in.number()), in.number()};
    require_intact(in.ok() && info.begin_page < info.end_page);
    return info;
}

std::string SegmentReader::block(std::uint64_t number) {
    std::optional<std::string> bytes = source_.read_block(segment_, number);
    if (!bytes) throw SegmentMissing{segment_};
    return *std::move(bytes);
}

const SegmentReader::Node& SegmentReader::node(std::size_t depth, std::uint64_t number) {
    Node& node = depth < path_.size() ? path_[depth] : path_.emplace_back();
    if (node.block == number) return node;
    node.bytes = block(number);
    node.entries.clear();
    node.children.clear();
    VarintReader in(node.bytes);
    const bool inner = in.number() > 0;
    while (!in.done()) {
        node.entries.push_back({in.sized(), in.number(), in.number(), in.number(), in.number()});
        if (!inner) continue;
        // A child precedes its parent, except that the root comes first. So every descent ends.
        const std::uint64_t child = node.children.emplace_back(in.number());
        require_intact(child > kFirstPageBlock && (number == kRootBlock || child < number));
    }
    require_intact(in.ok() && !node.entries.empty());
    node.block = number;
    return node;
}

SegmentReader::Neighbours SegmentReader::seek(const IndexEntry& target) {
    Neighbours found;
    std::uint64_t number = kRootBlock;
    for (std::size_t depth = 0;; ++depth) {
        const Node& here = node(depth, number);
        const auto next = std::ranges::partition_point(
            here.entries, [&](const IndexEntry& entry) { return entry.order() < target.order(); });
        if (next != here.entries.begin()) found.previous = *std::prev(next);
        if (next == here.entries.end()) return found;
        found.next = *next;
        if (here.children.empty()) return found;
        number = here.children[static_cast<std::size_t>(next - here.entries.begin())];
    }
}

IndexEntry SegmentReader::last() {
    return node(0, kRootBlock).entries.back();
}

ChangeRecord SegmentReader::record_of(const IndexEntry& entry) {
    if (page_number_ != entry.page) page_ = page(entry.page);
    page_number_ = entry.page;
    require_intact(entry.offset < page_.size());
    VarintReader in(std::string_view(page_).substr(entry.offset));
    const ChangeRecord record = read_change(in);
    require_intact(in.ok() && record.key == entry.key && record.revision == entry.revision);
    return record;
}

std::vector<HistoryPosition> SegmentReader::page_starts() {
    const std::string bytes = block(kStartsBlock);
    std::vector<HistoryPosition> starts;
    VarintReader in(bytes);
    while (!in.done()) starts.push_back({LogIndex(in.number()), in.number()});
    require_intact(in.ok() && !starts.empty());
    return starts;
}

std::string SegmentReader::page(std::uint64_t number) {
    return block(kFirstPageBlock + number);
}

}  // namespace raftbus
