// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/bolt_writer.hpp"

#include "base/check.hpp"
#include "base/fnv.hpp"
#include "etcd/database/bolt_format.hpp"

namespace raftbus::etcd::database {
namespace {

constexpr std::uint64_t kFreelistPage = 2;
// bbolt ends its process if it has to rebalance a branch with fewer children.
constexpr std::size_t kElementsMin = 2;
// A leaf that has this many pages always meets the limit of its unused bytes.
constexpr std::size_t kUnusedOneIn = 16;

std::size_t pages_for(std::size_t bytes) {
    return (bytes + BoltWriter::kPageBytes - 1) / BoltWriter::kPageBytes;
}

// Appends a page of zeros with its header, and returns its start.
char* append_page(std::string& output, std::uint64_t id, PageKind kind, std::size_t pages = 1) {
    const std::size_t start = output.size();
    output.resize(start + pages * BoltWriter::kPageBytes);
    char* const page = &output[start];
    put_number(page + kPageIdAt, id);
    put_number(page + kPageKindAt, kind);
    put_number(page + kPageOverflowAt, static_cast<std::uint32_t>(pages - 1));
    return page;
}

}  // namespace

std::string BoltWriter::head(const BoltLayout& layout) {
    std::string pages;
    for (std::uint64_t id = 0; id < kFreelistPage; ++id) {
        char* const page = append_page(pages, id, PageKind::meta);
        put_number(page + kMetaMagicAt, kBoltMagic);
        put_number(page + kMetaVersionAt, kBoltVersion);
        put_number(page + kMetaPageBytesAt, std::uint32_t{kPageBytes});
        put_number(page + kMetaRootAt, layout.root);
        put_number(page + kMetaFreelistAt, kFreelistPage);
        put_number(page + kMetaPagesAt, layout.pages);
        put_number(page + kMetaTransactionAt, id);  // A commit writes the page of its parity.
        const std::string_view fields(page + kMetaMagicAt, kMetaChecksumAt - kMetaMagicAt);
        put_number(page + kMetaChecksumAt, std::uint64_t{fnv1a(fields)});
    }
    append_page(pages, kFreelistPage, PageKind::freelist);
    return pages;
}

std::size_t BoltWriter::Node::bytes() const {
    return kPageHeaderBytes + elements.size() * kElementBytes + content_bytes;
}

void BoltWriter::begin_bucket(std::string_view name) {
    end_bucket();
    bucket_ = name;
    CHECK(!name.empty() && !roots_.contains(bucket_), "each bucket has a name of its own");
}

void BoltWriter::end_bucket() {
    if (!bucket_.empty()) roots_.emplace(std::exchange(bucket_, {}), end_tree());
}

// A leaf ends where a further entry would need another page, unless that leaves much of the leaf
// empty. A leaf with large values therefore has overflow pages, and later entries fill them.
BoltWriter::Node& BoltWriter::add_to_leaf(std::string_view key, std::size_t value_bytes) {
    CHECK(key > last_key_, "the keys of a bucket ascend");
    last_key_ = key;
    const std::size_t bytes = levels_.front().bytes();
    const std::size_t capacity = pages_for(bytes) * kPageBytes, unused = capacity - bytes;
    if (levels_.front().elements.size() >= kElementsMin &&
        kElementBytes + key.size() + value_bytes > unused && unused <= capacity / kUnusedOneIn)
        pass_up(0);
    Node& leaf = levels_.front();
    leaf.elements.push_back(
        {static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(value_bytes)});
    leaf.content += key;
    leaf.content_bytes += key.size() + value_bytes;
    return leaf;
}

// A full branch leaves its last child to the next branch, which may get only one further child.
void BoltWriter::add_child(std::size_t level, std::string_view key, std::uint64_t child) {
    if (level == levels_.size()) levels_.emplace_back();
    if (Node& full = levels_[level]; full.elements.size() > kElementsMin &&
                                     full.bytes() + kElementBytes + key.size() > kPageBytes) {
        const std::size_t last_key = full.content.size() - full.elements.back().key_bytes;
        Node next{
            {full.elements.back()}, full.content.substr(last_key), full.elements.back().key_bytes};
        full.elements.pop_back();
        full.content.resize(last_key);
        full.content_bytes = last_key;
        pass_up(level);
        levels_[level] = std::move(next);
    }
    levels_[level].elements.push_back({static_cast<std::uint32_t>(key.size()), 0, child});
    levels_[level].content += key;
    levels_[level].content_bytes += key.size();
}

// Writes the node of that level, and adds it to its parent. The next node reuses its memory.
void BoltWriter::pass_up(std::size_t level) {
    Node node = std::exchange(levels_[level], {});
    const std::string_view first_key(node.content.data(), node.elements.front().key_bytes);
    add_child(level + 1, first_key, write_page(node, level == 0));
    node.elements.clear();
    node.content.clear();
    node.content_bytes = 0;
    levels_[level] = std::move(node);
}

std::uint64_t BoltWriter::write_page(const Node& node, bool leaf) {
    const std::size_t pages = pages_for(node.bytes());
    const std::uint64_t id = std::exchange(next_page_, next_page_ + pages);
    if (mode_ == WriterMode::measure) return id;
    CHECK(node.content.size() == node.content_bytes, "each value has the size that was announced");
    char* const page = append_page(output_, id, leaf ? PageKind::leaf : PageKind::branch, pages);
    put_number(page + kPageCountAt, static_cast<std::uint16_t>(node.elements.size()));
    char* place = page + kPageHeaderBytes;
    char* content = place + node.elements.size() * kElementBytes;
    node.content.copy(content, node.content.size());
    for (const Element& element : node.elements) {
        const auto offset = static_cast<std::uint32_t>(content - place);
        if (leaf) {
            put_number(place + kLeafFlagsAt, leaf_flags_);
            put_number(place + kLeafOffsetAt, offset);
            put_number(place + kLeafKeyBytesAt, element.key_bytes);
            put_number(place + kLeafValueBytesAt, element.value_bytes);
        } else {
            put_number(place + kBranchOffsetAt, offset);
            put_number(place + kBranchKeyBytesAt, element.key_bytes);
            put_number(place + kBranchChildAt, element.child);
        }
        place += kElementBytes;
        content += element.key_bytes + element.value_bytes;
    }
    return id;
}

// Returns the root page.
std::uint64_t BoltWriter::end_tree() {
    for (std::size_t level = 0; level + 1 < levels_.size(); ++level) pass_up(level);
    const std::uint64_t root = write_page(levels_.back(), levels_.size() == 1);
    levels_.assign(1, {});
    last_key_.clear();
    return root;
}

BoltLayout BoltWriter::finish() {
    end_bucket();
    leaf_flags_ = kBucketFlag;
    for (const auto& [name, root] : roots_) {
        std::string header(kBucketHeaderBytes, '\0');
        put_number(header.data(), root);
        add(name, header);
    }
    const std::uint64_t root = end_tree();
    return {root, next_page_};
}

}  // namespace raftbus::etcd::database
