// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/key_checksums.hpp"

#include <algorithm>
#include <numeric>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "base/fnv.hpp"

namespace raftbus::etcd::takeover {
namespace {

constexpr std::size_t kChecksumBytes = 4, kWideBytes = 8;
constexpr std::size_t kKeyHashBytes = kWideBytes + kChecksumBytes;
constexpr std::size_t kChangeSortBytes = 8 << 20;
// A report has at most 192 KiB of checksums, and two reports must fit into 1 MiB.
constexpr std::uint64_t kSeriesSteps[] = {1, 64, 4096}, kSeriesLengthMax = 16'384;

void append_sortable(std::string& out, std::uint64_t number, std::size_t bytes) {
    while (bytes-- > 0) out.push_back(static_cast<char>(number >> (8 * bytes)));
}

std::uint64_t sortable_in(std::string_view bytes) {
    std::uint64_t number = 0;
    for (const char byte : bytes) number = number << 8 | static_cast<std::uint8_t>(byte);
    return number;
}

// Returns no bytes if the series lacks the revision.
std::string_view checksum_at(const ChecksumSeries& series, std::uint64_t revision) {
    if (series.step == 0 || revision > series.newest) return {};
    const std::uint64_t distance = series.newest - revision, position = distance / series.step;
    if (distance % series.step != 0 || position >= series.checksums.size() / kChecksumBytes)
        return {};
    return std::string_view(series.checksums).substr(position * kChecksumBytes, kChecksumBytes);
}

// Builds one series from the amounts by which revisions change the checksum, in any order.
class SeriesBuilder {
public:
    SeriesBuilder(std::uint64_t oldest, std::uint64_t newest, std::uint64_t step)
        : newest_(newest),
          step_(step),
          amounts_(std::min((newest - oldest) / step + 1, kSeriesLengthMax)) {}

    void add(std::uint64_t revision, std::uint32_t amount) {
        if (revision > newest_) return;
        amounts_[std::min<std::uint64_t>((newest_ - revision) / step_, amounts_.size() - 1)] +=
            amount;
    }

    ChecksumSeries finish() {
        std::partial_sum(amounts_.rbegin(), amounts_.rend(), amounts_.rbegin());
        ChecksumSeries series{newest_, step_};
        for (const std::uint32_t sum : amounts_)
            append_sortable(series.checksums, sum, kChecksumBytes);
        return series;
    }

private:
    std::uint64_t newest_, step_;
    std::vector<std::uint32_t> amounts_;  // The newest is first. The last includes all older ones.
};

}  // namespace

std::optional<KeyComparison> compare_keys(const KeyChecksums& a, const KeyChecksums& b) {
    std::optional<KeyComparison> newest;
    for (const ChecksumSeries& one : a) {
        for (const ChecksumSeries& other : b) {
            const std::uint64_t revision = std::min(one.newest, other.newest);
            const std::string_view left = checksum_at(one, revision),
                                   right = checksum_at(other, revision);
            if (!left.empty() && !right.empty() && (!newest || revision > newest->revision))
                newest = KeyComparison{revision, left == right};
        }
    }
    return newest;
}

KeyChecksummer::KeyChecksummer(const std::string& scratch_directory)
    : changes_(scratch_directory, kChangeSortBytes) {}

void KeyChecksummer::add(std::string_view key, std::string_view record, std::uint64_t revision) {
    entry_.clear();
    append_sortable(entry_, fnv1a(key), kWideBytes);
    append_sortable(entry_, crc32c(key), kChecksumBytes);
    append_sortable(entry_, revision, kWideBytes);
    std::string checksum;
    append_sortable(checksum, record.empty() ? 0 : crc32c(record), kChecksumBytes);
    changes_.add(entry_, checksum);
}

KeyChecksums KeyChecksummer::finish(std::uint64_t oldest, std::uint64_t newest) {
    CHECK(oldest <= newest, "a compaction keeps the newest revision");
    std::vector<SeriesBuilder> builders;
    builders.emplace_back(oldest, oldest, 1);
    for (const std::uint64_t step : kSeriesSteps)
        if (const std::uint64_t multiple = newest - newest % step; multiple >= oldest)
            builders.emplace_back(oldest, multiple, step);
    std::string key;
    std::uint32_t previous = 0;
    for (RunSorter::Cursor change(changes_); change.valid(); change.next()) {
        if (const std::string_view next = change.key().substr(0, kKeyHashBytes); next != key) {
            key = next;
            previous = 0;
        }
        const std::uint64_t revision = sortable_in(change.key().substr(kKeyHashBytes));
        const auto checksum = static_cast<std::uint32_t>(sortable_in(change.value()));
        for (SeriesBuilder& builder : builders) builder.add(revision, checksum - previous);
        previous = checksum;
    }
    KeyChecksums all;
    for (SeriesBuilder& builder : builders) all.push_back(builder.finish());
    return all;
}

}  // namespace raftbus::etcd::takeover
