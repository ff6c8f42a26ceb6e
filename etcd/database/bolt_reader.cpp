// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/bolt_reader.hpp"

#include <fmt/format.h>

#include <optional>

#include "base/fnv.hpp"
#include "etcd/api/decoding.hpp"
#include "etcd/database/bolt_format.hpp"

namespace raftbus::etcd::database {
namespace {

constexpr std::uint64_t kPageBytesMin = 512, kPageBytesMax = 64 << 10;
// A leaf holds up to four values of any size, and a node stores no value above 15 MiB.
constexpr std::uint64_t kOverflowBytesMax = 64 << 20;
constexpr std::size_t kTreeDepthMax = 32;

bool is_meta_page(std::string_view page) {
    const std::string_view fields = page.substr(kMetaMagicAt, kMetaChecksumAt - kMetaMagicAt);
    const auto page_bytes = number_at<std::uint32_t>(page, kMetaPageBytesAt);
    return number_at<std::uint32_t>(page, kMetaMagicAt) == kBoltMagic &&
           number_at<std::uint32_t>(page, kMetaVersionAt) == kBoltVersion &&
           number_at<std::uint64_t>(page, kMetaChecksumAt) == fnv1a(fields) &&
           page_bytes >= kPageBytesMin && page_bytes <= kPageBytesMax;
}

// Hands out the keys and values of a page. bbolt stores them in order and without gaps, so a
// damaged count, offset or size shows as a gap.
class PageContent {
public:
    PageContent(std::string_view page, std::uint64_t id)
        : page_(page),
          id_(id),
          count_(number_at<std::uint16_t>(page, kPageCountAt)),
          next_(element_at(count_)) {
        if (next_ > page.size()) fail();
    }

    static std::size_t element_at(std::size_t place) {
        return kPageHeaderBytes + place * kElementBytes;
    }
    std::size_t count() const { return count_; }
    std::uint32_t field(std::size_t place, std::size_t offset) const {
        return number_at<std::uint32_t>(page_, element_at(place) + offset);
    }
    void expect_next(std::size_t place, std::size_t offset_field) const {
        if (element_at(place) + field(place, offset_field) != next_) fail();
    }
    std::string_view take(std::size_t bytes) {
        if (bytes > page_.size() - next_) fail();
        next_ += bytes;
        return page_.substr(next_ - bytes, bytes);
    }

private:
    [[noreturn]] void fail() const {
        throw Malformed(fmt::format("the elements of page {} do not fit together", id_));
    }

    const std::string_view page_;
    const std::uint64_t id_;
    const std::size_t count_;
    std::size_t next_;  // The offset of the next key or value; at most the size of the page.
};

}  // namespace

// The state of one pass over a tree.
struct BoltReader::Walk {
    const Visit& visit;
    std::uint32_t flags = 0;       // Every element of a leaf must have these flags.
    std::uint64_t pages_left = 0;  // A pass that needs more pages has met one of them twice.
    std::string last = {};         // The key that was visited last; no key is empty.
    std::string least = {};        // No later key is below this key of a branch.
};

BoltReader::BoltReader(const File& file) : file_(file), meta_(newest_meta(file)) {
    if (meta_.pages > file.size() / meta_.page_bytes)
        throw Malformed(fmt::format("it is cut short: it has {} of its {} pages",
                                    file.size() / meta_.page_bytes, meta_.pages));
    const Visit add = [this](std::string_view name, std::string_view bucket) {
        if (bucket.size() < kBucketHeaderBytes) throw Malformed("a bucket has no header");
        buckets_.emplace(name, bucket);
    };
    Walk walk{add, kBucketFlag, meta_.pages};
    walk_page(meta_.root, 0, walk);
}

// The first page gives the position of the second one. If the first page is damaged, each possible
// position is tried.
BoltReader::Meta BoltReader::newest_meta(const File& file) {
    const auto meta_at = [&](std::uint64_t offset) -> std::optional<Meta> {
        if (offset + kMetaBytes > file.size()) return std::nullopt;
        const std::string page = file.read(offset, kMetaBytes);
        if (!is_meta_page(page)) return std::nullopt;
        return Meta{number_at<std::uint32_t>(page, kMetaPageBytesAt),
                    number_at<std::uint64_t>(page, kMetaRootAt),
                    number_at<std::uint64_t>(page, kMetaPagesAt),
                    number_at<std::uint64_t>(page, kMetaTransactionAt),
                    number_at<std::uint64_t>(page, kMetaChecksumAt)};
    };
    const std::optional<Meta> first = meta_at(0);
    for (std::uint64_t offset = kPageBytesMin; offset <= kPageBytesMax; offset *= 2) {
        if (first && offset != first->page_bytes) continue;
        const std::optional<Meta> second = meta_at(offset);
        if (!second || second->page_bytes != offset) continue;
        return first && first->transaction >= second->transaction ? *first : *second;
    }
    if (!first) throw Malformed("it has no valid meta page");
    return *first;
}

void BoltReader::each(std::string_view bucket, const Visit& visit) {
    const auto found = buckets_.find(bucket);
    if (found == buckets_.end()) return;
    Walk walk{visit, 0, meta_.pages};
    if (const auto root = number_at<std::uint64_t>(found->second, 0))
        return walk_page(root, 0, walk);
    const std::string_view page = std::string_view(found->second).substr(kBucketHeaderBytes);
    if (page.size() < kPageHeaderBytes || number_at<PageKind>(page, kPageKindAt) != PageKind::leaf)
        throw Malformed(fmt::format("the bucket {} has no page", bucket));
    walk_leaf(page, walk);
}

void BoltReader::keep_end_of(std::string_view bucket) {
    const auto found = buckets_.find(bucket);
    if (found == buckets_.end()) return;
    const Visit nothing;
    Walk walk{nothing, 0, meta_.pages};
    auto id = number_at<std::uint64_t>(found->second, 0);
    for (std::size_t depth = 0; id != 0 && depth <= kTreeDepthMax; ++depth) {
        const std::string& page = kept_pages_.emplace(id, read_page(id, walk)).first->second;
        if (number_at<PageKind>(page, kPageKindAt) != PageKind::branch) return;
        const std::size_t count = PageContent(page, id).count();
        if (count == 0) return;
        id = number_at<std::uint64_t>(page, PageContent::element_at(count - 1) + kBranchChildAt);
    }
}

std::string BoltReader::read_page(std::uint64_t id, Walk& walk) {
    if (const auto kept = kept_pages_.find(id); kept != kept_pages_.end()) return kept->second;
    if (id >= meta_.pages) throw Malformed(fmt::format("page {} is beyond its last page", id));
    std::string page = file_.read(id * meta_.page_bytes, meta_.page_bytes);
    const std::uint64_t pages = 1 + std::uint64_t{number_at<std::uint32_t>(page, kPageOverflowAt)};
    if (number_at<std::uint64_t>(page, kPageIdAt) != id || pages > meta_.pages - id)
        throw Malformed(fmt::format("page {} has a wrong header", id));
    if (pages * meta_.page_bytes > kOverflowBytesMax)
        throw Malformed(fmt::format("page {} is larger than {} MiB", id, kOverflowBytesMax >> 20));
    if (pages > walk.pages_left) throw Malformed(fmt::format("page {} is used twice", id));
    walk.pages_left -= pages;
    bytes_read_ += pages * meta_.page_bytes;
    return pages == 1 ? page : file_.read(id * meta_.page_bytes, pages * meta_.page_bytes);
}

void BoltReader::walk_page(std::uint64_t id, std::size_t depth, Walk& walk) {
    if (depth > kTreeDepthMax) throw Malformed(fmt::format("page {} is part of a cycle", id));
    const std::string page = read_page(id, walk);
    const auto kind = number_at<PageKind>(page, kPageKindAt);
    const bool may_be_empty = depth == 0 && kind == PageKind::leaf;
    if (!may_be_empty && number_at<std::uint16_t>(page, kPageCountAt) == 0)
        throw Malformed(fmt::format("page {} is empty", id));
    if (kind == PageKind::leaf) return walk_leaf(page, walk);
    if (kind == PageKind::branch) return walk_branch(page, depth, walk);
    throw Malformed(fmt::format("page {} is neither a leaf nor a branch", id));
}

void BoltReader::walk_branch(std::string_view page, std::size_t depth, Walk& walk) {
    const auto id = number_at<std::uint64_t>(page, kPageIdAt);
    PageContent content(page, id);
    for (std::size_t place = 0; place < content.count(); ++place) {
        content.expect_next(place, kBranchOffsetAt);
        walk.least = content.take(content.field(place, kBranchKeyBytesAt));
        if (walk.least <= walk.last)
            throw Malformed(fmt::format("the keys of page {} are out of order", id));
        const std::size_t child = PageContent::element_at(place) + kBranchChildAt;
        walk_page(number_at<std::uint64_t>(page, child), depth + 1, walk);
    }
}

void BoltReader::walk_leaf(std::string_view page, Walk& walk) {
    const auto id = number_at<std::uint64_t>(page, kPageIdAt);
    PageContent content(page, id);
    for (std::size_t place = 0; place < content.count(); ++place) {
        content.expect_next(place, kLeafOffsetAt);
        const std::string_view key = content.take(content.field(place, kLeafKeyBytesAt));
        const std::string_view value = content.take(content.field(place, kLeafValueBytesAt));
        if (content.field(place, kLeafFlagsAt) != walk.flags)
            throw Malformed(fmt::format("an element of page {} has wrong flags", id));
        if (key <= walk.last || key < walk.least)
            throw Malformed(fmt::format("the keys of page {} are out of order", id));
        walk.last = key;
        walk.visit(key, value);
    }
}

}  // namespace raftbus::etcd::database
