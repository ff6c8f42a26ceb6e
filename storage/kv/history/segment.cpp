// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/segment.hpp"

#include <endian.h>

#include <algorithm>
#include <map>
#include <memory_resource>
#include <ranges>
#include <utility>

namespace raftbus {
namespace {

constexpr std::uint64_t kSegmentFormat = 1, kSegmentFormatWithReferences = 2;
// The blocks of a segment. The other nodes of the index follow the pages.
constexpr std::uint64_t kHeaderBlock = 0, kStartsBlock = 1, kRootBlock = 2, kFirstPageBlock = 3;
// A node ends once it has this size and two entries.
constexpr std::size_t kNodeBytes = 8 << 10;

std::string encode_header(const HistorySegmentHeader& header) {
    const auto& [info, files] = header;
    std::string bytes;
    for (const std::uint64_t number :
         {files.empty() ? kSegmentFormat : kSegmentFormatWithReferences, info.begin_page,
          info.previous.value, info.start.revision.value, info.start.offset, info.last.value,
          info.bytes})
        append_varint(bytes, number);
    if (!files.empty()) append_varint(bytes, info.referenced);
    for (const FileNumber file : files) append_varint(bytes, file);
    return bytes;
}

std::uint64_t end_of_page_blocks(const SegmentInfo& info) {
    return kFirstPageBlock + info.end_page - info.begin_page;
}

std::string encode_starts(std::span<const SharedPage> pages) {
    std::string bytes;
    for (const SharedPage& page : pages) {
        append_varint(bytes, page->start.revision.value);
        append_varint(bytes, page->start.offset);
    }
    return bytes;
}

// Seven bytes of an entry's key, followed by the number of bytes that the key has left, at most 8.
// Such slices sort like the keys, provided that the keys agree before them.
struct KeySlice {
    static constexpr std::size_t kBytes = 7;
    std::uint64_t word = 0;
    std::size_t entry = 0;

    void load(std::string_view rest) {
        word = 0;
        rest.copy(reinterpret_cast<char*>(&word), kBytes);
        word = be64toh(word) | std::min(rest.size(), kBytes + 1);
    }
    bool key_continues() const { return (word & 0xffU) > kBytes; }
    auto operator<=>(const KeySlice&) const = default;
};

// Sorts by key, and keeps the order of entries with equal keys. Keys often share long prefixes, so
// the sort compares one slice at a time as a number, and continues only where the slices are equal.
std::vector<IndexEntry> sorted_by_key(const std::vector<IndexEntry>& entries) {
    std::vector<KeySlice> order(entries.size());
    for (std::size_t i = 0; i < order.size(); ++i) order[i].entry = i;
    // The keys of each group agree in that many bytes.
    std::vector<std::pair<std::span<KeySlice>, std::size_t>> unsorted{{order, 0}};
    while (!unsorted.empty()) {
        const auto [group, common] = unsorted.back();
        unsorted.pop_back();
        for (KeySlice& slice : group) slice.load(entries[slice.entry].key.substr(common));
        if (!std::ranges::is_sorted(group)) std::ranges::sort(group);
        for (auto first = group.begin(), end = first; first != group.end(); first = end) {
            while (end != group.end() && end->word == first->word) ++end;
            if (end - first > 1 && first->key_continues())
                unsorted.emplace_back(std::span(first, end), common + KeySlice::kBytes);
        }
    }
    std::vector<IndexEntry> sorted;
    sorted.reserve(entries.size());
    for (const KeySlice& slice : order) sorted.push_back(entries[slice.entry]);
    return sorted;
}

// The keys are copied to `memory`, where they are close together and so stay in the CPU's cache.
std::vector<IndexEntry> entries_of(std::span<const SharedPage> pages,
                                   std::pmr::memory_resource& memory) {
    std::size_t count = 0;
    for (const SharedPage& page : pages) count += page->key_hashes.size();
    std::vector<IndexEntry> entries;
    entries.reserve(count);
    for (std::size_t number = 0; number < pages.size(); ++number)
        pages[number]->each([&](const ChangeRecord& record, std::size_t offset) {
            char* const key = static_cast<char*>(memory.allocate(record.key.size(), 1));
            entries.push_back({{key, record.key.copy(key, record.key.size())},
                               record.revision,
                               number,
                               offset,
                               record.before ? record.before->revision : 0});
            return true;
        });
    return entries;
}

// Returns the stored form of each page. Without large values that is the page's own `records`;
// `encoded` owns the other blocks.
std::vector<std::string_view> encode_pages(SegmentSource& source, const NewSegment& segment,
                                           std::deque<std::string>& encoded) {
    const auto omits = [&](const PageValue& value) {
        return segment.files.contains(value.ref.place.file);
    };
    // The old values of all pages are read together, which lets the disk order the reads.
    std::map<std::size_t, HistoryPage> completed;
    std::vector<HistoryValue*> unread;
    for (std::size_t number = 0; number < segment.pages.size(); ++number) {
        const HistoryPage& page = *segment.pages[number];
        for (std::size_t i = 0; i < page.values.size(); ++i)
            if (page.values[i].unread() && !omits(page.values[i]))
                unread.push_back(&completed.try_emplace(number, page).first->second.values[i]);
    }
    source.load(std::move(unread));

    std::vector<std::string_view> blocks;
    std::uint64_t omitted = 0;
    for (std::size_t number = 0; number < segment.pages.size(); ++number) {
        const auto copy = completed.extract(number);
        const HistoryPage& page = copy ? copy.mapped() : *segment.pages[number];
        blocks.emplace_back(
            page.values.empty() ? page.records : encoded.emplace_back(page.encode(omits, omitted)));
        for (const PageValue& value : page.values) omitted += omits(value) ? value.ref.size : 0;
    }
    CHECK(omitted == segment.info.referenced);
    return blocks;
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

bool write_segment(SegmentStore& store, const NewSegment& segment) {
    const auto& [info, pages, files] = segment;
    CHECK(!pages.empty() && pages.size() == info.end_page - info.begin_page);
    const std::string starts = encode_starts(pages);
    std::pmr::monotonic_buffer_resource keys;
    const std::vector<std::string> nodes =
        build_index(sorted_by_key(entries_of(pages, keys)), end_of_page_blocks(info));
    std::vector<std::string_view> blocks{{}, starts, nodes.back()};
    std::deque<std::string> encoded;
    const std::vector<std::string_view> stored = encode_pages(store, segment, encoded);
    blocks.insert(blocks.end(), stored.begin(), stored.end());
    const std::string header = encode_header({info, files});
    blocks[kHeaderBlock] = header;
    blocks.insert(blocks.end(), nodes.begin(), std::prev(nodes.end()));
    return store.write_segment(info.end_page, blocks);
}

std::optional<HistorySegmentHeader> read_segment_header(SegmentSource& source,
                                                        std::uint64_t segment) {
    const std::optional<std::string> bytes = source.read_block(segment, kHeaderBlock);
    if (!bytes) return std::nullopt;
    VarintReader in(*bytes);
    const std::uint64_t format = in.number();
    require_intact_history(format == kSegmentFormat || format == kSegmentFormatWithReferences);
    HistorySegmentHeader header{{in.number(),
                                 segment,
                                 LogIndex(in.number()),
                                 {LogIndex(in.number()), in.number()},
                                 LogIndex(in.number()),
                                 in.number()}};
    if (format == kSegmentFormatWithReferences) {
        header.info.referenced = in.number();
        while (!in.done()) header.files.insert(in.number());
    }
    require_intact_history(in.ok() && header.info.begin_page < segment &&
                           header.files.empty() == (header.info.referenced == 0));
    return header;
}

std::vector<HistoryValue> referenced_values(SegmentSource& source, const SegmentInfo& info) {
    std::vector<HistoryValue> values;
    std::uint64_t bytes = 0;
    for (std::uint64_t number = kFirstPageBlock; number < end_of_page_blocks(info); ++number) {
        std::optional<std::string> block = source.read_block(info.end_page, number);
        require_intact_history(block.has_value());
        const HistoryPage page = HistoryPage::decode(*std::move(block), info.end_page);
        for (const HistoryValue& value : page.values) bytes += values.emplace_back(value).ref.size;
    }
    require_intact_history(bytes == info.referenced);
    return values;
}

bool rewrite_segment(SegmentStore& store, SegmentInfo info,
                     const std::function<void(HistoryValue&)>& change) {
    const std::uint64_t complete_bytes = info.bytes + std::exchange(info.referenced, 0);
    std::set<FileNumber> files;
    std::vector<std::string> blocks(kHeaderBlock + 1);
    while (std::optional<std::string> block = store.read_block(info.end_page, blocks.size())) {
        if (blocks.size() < kFirstPageBlock || blocks.size() >= end_of_page_blocks(info)) {
            blocks.push_back(*std::move(block));
            continue;
        }
        HistoryPage page = HistoryPage::decode(*std::move(block), info.end_page);
        const std::uint64_t earlier_bytes = info.referenced;
        for (PageValue& value : page.values) {
            change(value);
            if (!value.unread()) continue;
            info.referenced += value.ref.size;
            files.insert(value.ref.place.file);
        }
        blocks.push_back(page.encode(&PageValue::unread, earlier_bytes));
    }
    require_intact_history(blocks.size() >= end_of_page_blocks(info) &&
                           info.referenced <= complete_bytes);
    info.bytes = complete_bytes - info.referenced;
    blocks[kHeaderBlock] = encode_header({info, files});
    const auto views = std::ranges::to<std::vector<std::string_view>>(blocks);
    return store.has_space_for_history(info.bytes, 0) &&
           store.remove_segments(info.end_page, info.end_page) &&
           store.write_segment(info.end_page, views);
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
        require_intact_history(child > kFirstPageBlock && (number == kRootBlock || child < number));
    }
    require_intact_history(in.ok() && !node.entries.empty());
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
    const ChangeRecord record = PageReader(page_, entry.offset).next();
    require_intact_history(record.key == entry.key && record.revision == entry.revision);
    return record;
}

std::vector<ChangePosition> SegmentReader::page_starts() {
    const std::string bytes = block(kStartsBlock);
    std::vector<ChangePosition> starts;
    VarintReader in(bytes);
    while (!in.done()) starts.push_back({LogIndex(in.number()), in.number()});
    require_intact_history(in.ok() && !starts.empty());
    return starts;
}

HistoryPage SegmentReader::page(std::uint64_t number) {
    return HistoryPage::decode(block(kFirstPageBlock + number), segment_);
}

}  // namespace raftbus
