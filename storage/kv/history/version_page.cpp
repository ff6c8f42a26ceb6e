// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/version_page.hpp"

#include <algorithm>
#include <utility>

namespace raftbus {
namespace {

// A page grows to this size rather than end inside its only revision.
constexpr std::uint64_t kRevisionBytesMax = 16 << 20;

}  // namespace

void VersionPage::set_newest(const std::optional<Item>& held) {
    CHECK(lacks_value_);
    lacks_value_ = false;
    if (!held) return;
    if (versions_.empty())
        versions_.push_back({KeyEvent::set, held->value, held->revision});
    else
        versions_.front().value = held->value;
}

// The last change before the page is needed, because it has replaced the page's first value.
bool VersionPage::skip() {
    if (offset_left_ <= 1) return false;
    --offset_left_;
    return true;
}

void VersionPage::add(const ChangeRecord& change) {
    CHECK(!complete_);
    if (offset_left_ > 0) {
        --offset_left_;
    } else {
        KeyVersion version{change.event, {}, change.revision};
        if (held_ && *held_) version.value = (*held_)->value;
        if (!held_ && change.value) version.value = SharedBytes::copy(*change.value);
        if (!held_ && !change.value) lacks_value_ = true;
        if (change.event != KeyEvent::expire && change.before && change.before->expires_at) {
            version.prev_ttl_ms =
                std::max<std::uint64_t>(1, ms_until(change.before->expires_at, change.clock));
            version.prev_lease = change.leased.id;
        }
        push(std::move(version));
    }
    held_.emplace();
    if (change.before && !complete_)
        *held_ = Item{{}, SharedBytes::copy(change.before->value), change.before->revision};
}

// The last version is what the key held before all of its changes.
void VersionPage::end() {
    if (!complete_ && offset_left_ == 0) {
        if (!held_) lacks_value_ = true;
        if (held_ && *held_) push({KeyEvent::set, (*held_)->value, (*held_)->revision});
    }
    complete_ = true;
}

void VersionPage::push(KeyVersion version) {
    bytes_ += query_.key.size() + version.value.size();
    const bool full =
        !versions_.empty() && (versions_.size() >= query_.limit || bytes_ > query_.bytes_max);
    // Without an offset the next page begins at a revision, so this page holds whole revisions.
    const bool inside = full && !query_.offset && versions_.back().revision == version.revision;
    if (inside && versions_.front().revision == version.revision) {
        if (bytes_ > kRevisionBytesMax) too_large_ = {version.revision, kRevisionBytesMax};
    } else if (full) {
        while (inside && versions_.back().revision == version.revision) versions_.pop_back();
        more_ = true;
    }
    complete_ = more_ || too_large_;
    if (!complete_) versions_.push_back(std::move(version));
}

Answer VersionPage::answer(LogIndex first) const {
    CHECK(complete_ && !lacks_value_);
    if (too_large_) return *too_large_;
    return HistoryAnswer{query_.key, versions_, std::max(first, LogIndex(1)), more_};
}

}  // namespace raftbus
