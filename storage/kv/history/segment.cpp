// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/segment.hpp"

#include <algorithm>
#include <utility>

#include "storage/kv/table_key.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kSegmentFormat = 1, kSegmentFormatWithReferences = 2;
// The blocks of a segment. The other nodes of the index follow the pages.
constexpr std::uint64_t kHeaderBlock = 0, kStartsBlock = 1, kRootBlock = 2, kFirstPageBlock = 3;
// A node ends once it has this size and two entries.
constexpr std::size_t kNodeBytes = 8 << 10;

void require_intact(bool intact) {
    if (!intact) throw StateDamaged("the state is damaged: its history cannot be read");
}

std::string encode_header(const HistorySegmentHeader& header) {
    const auto& [info, files] = header;
    std::string bytes;
    for (const std::uint64_t number :
         {files.empty() ? kSegmentFormat : kSegmentFormatWithReferences, info.begin_page,
          info.previous.value, info.start.revision.value, info.start.ordinal, info.last.value,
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

bool write_segment(SegmentStore& store, const NewSegment& segment) {
    const auto& [info, pages, values] = segment;
    CHECK(!pages.empty() && pages.size() == info.end_page - info.begin_page);
    const std::string starts = encode_starts(pages);
    const std::vector<std::string> nodes =
        build_index(sorted_entries(pages), end_of_page_blocks(info));
    std::vector<std::string_view> blocks{{}, starts, nodes.back()};
    HistorySegmentHeader header{info};
    std::deque<std::string> shortened;
    std::uint64_t omitted = 0;
    for (std::size_t page = 0; page < pages.size(); ++page) {
        std::string_view& block = blocks.emplace_back(pages[page]->records);
        if (values.at(page).empty()) continue;
        block = shortened.emplace_back(omit_values(block, values[page], omitted));
        for (const PageValue& value : values[page]) {
            omitted += value.ref.size;
            header.files.insert(value.ref.place.file);
        }
    }
    CHECK(omitted == info.referenced);
    const std::string header_block = encode_header(header);
    blocks[kHeaderBlock] = header_block;
    blocks.insert(blocks.end(), nodes.begin(), std::prev(nodes.end()));
    return store.write_segment(info.end_page, blocks);
}

std::optional<HistorySegmentHeader> read_segment_header(SegmentSource& source,
                                                        std::uint64_t segment) {
    const std::optional<std::string> bytes = source.read_block(segment, kHeaderBlock);
    if (!bytes) return std::nullopt;
    VarintReader in(*bytes);
    const std::uint64_t format = in.number();
    require_intact(format == kSegmentFormat || format == kSegmentFormatWithReferences);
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
    require_intact(in.ok() && header.info.begin_page < segment &&
                   header.files.empty() == (header.info.referenced == 0));
    return header;
}

std::vector<ValueRef> referenced_values(SegmentSource& source, const SegmentInfo& info) {
    std::vector<ValueRef> refs;
    std::uint64_t bytes = 0;
    for (std::uint64_t number = kFirstPageBlock; number < end_of_page_blocks(info); ++number) {
        const std::optional<std::string> block = source.read_block(info.end_page, number);
        require_intact(block.has_value());
        const StoredPage page(*block);
        for (const PageValue& value : page.values()) bytes += refs.emplace_back(value.ref).size;
    }
    require_intact(bytes == info.referenced);
    return refs;
}

bool copy_values_into_segment(SegmentStore& store, SegmentInfo info, std::string_view values) {
    const auto copy = [&](const std::vector<ValueRead>& reads) {
        for (const ValueRead& read : reads) {
            verify_value(read.ref, values.substr(0, read.ref.size));
            values.remove_prefix(values.copy(read.into, read.ref.size));
        }
    };
    info.bytes += std::exchange(info.referenced, 0);
    std::vector<std::string> blocks{encode_header({info})};
    while (std::optional<std::string> block = store.read_block(info.end_page, blocks.size())) {
        const bool page =
            blocks.size() >= kFirstPageBlock && blocks.size() < end_of_page_blocks(info);
        blocks.push_back(page ? StoredPage(*block).records(copy) : *std::move(block));
    }
    require_intact(values.empty() && blocks.size() >= end_of_page_blocks(info));
    const std::vector<std::string_view> views(blocks.begin(), blocks.end());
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
    std::string stored = block(kFirstPageBlock + number);
    if (!StoredPage::omits_values(stored)) return stored;
    const StoredPage page(stored);
    return page.records([&](std::vector<ValueRead> reads) {
        if (!source_.read_values(segment_, page.earlier_bytes(), std::move(reads)))
            throw SegmentMissing{segment_};
    });
}

}  // namespace raftbus
