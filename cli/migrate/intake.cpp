// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/intake.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "base/os/clock.hpp"
#include "base/program/failure.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/json.hpp"
#include "base/program/progress.hpp"
#include "cli/migrate/notes.hpp"
#include "messages/protocol/lock_keys.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::cli::moving {
namespace {

struct SpoolHead {
    std::uint64_t key_bytes, value_bytes, ttl_ms, expires_at_ms;
};

// Such a key may have been named by any revision up to now.
bool looks_like_sequence_key(std::string_view key) {
    return key.size() > client::kSequenceDigits &&
           key.find_first_not_of("0123456789", key.size() - client::kSequenceDigits) ==
               std::string_view::npos;
}

}  // namespace

std::optional<std::uint64_t> ttl_now_ms(const Pair& pair) {
    if (pair.expires_at_ms == 0) return pair.ttl_ms;
    const auto now_ms = static_cast<std::uint64_t>(wall_now().value / 1000);
    if (pair.expires_at_ms <= now_ms) return std::nullopt;
    return std::min(pair.expires_at_ms - now_ms, kIndexEnd - 1);
}

Intake::Intake(const Options& options)
    : prefix_(options.text("prefix")),
      directory_(spool_directory(options)),
      key_bytes_max_(options.bytes("key-bytes-max").value_or(4 << 10)),
      value_bytes_max_(options.bytes("value-bytes-max").value_or(1 << 20)) {
    if (const auto ttl = options.duration("ephemeral-ttl", std::chrono::seconds(1)))
        ephemeral_ttl_ms_ = static_cast<std::uint64_t>((ttl->count() + 999) / 1000);
    if (!options.text("report").empty()) report_.emplace(options.text("report"), /*replaces=*/true);
}

std::string Intake::obstacle(const Pair& pair) const {
    if (!pair.key.starts_with(prefix_)) return {};
    if (pair.key.empty()) return "the key is empty";
    if (pair.key.size() > key_bytes_max_)
        return fmt::format("the key is longer than {} (--key-bytes-max)",
                           bytes_text(key_bytes_max_));
    if (pair.value.size() > value_bytes_max_)
        return fmt::format("the value is longer than {} (--value-bytes-max)",
                           bytes_text(value_bytes_max_));
    return {};
}

void Intake::take(const Pair& pair) {
    throw_if_interrupted("interrupted: nothing was written");
    if (!pair.key.starts_with(prefix_)) return;
    if (const std::string why = obstacle(pair); !why.empty())
        return skip(pair.key, "left out: " + why);
    // These keys are kept all the same: the input's name must not depend on the time or the
    // release.
    if (!ttl_now_ms(pair)) lose(pair.key, "left out: the key has expired");
    if (is_progress_record(pair.key))
        lose(pair.key, "left out: a progress record of a mirror or an import");
    has_locks_ = has_locks_ || pair.key.starts_with(client::kLockPrefix);
    is_sorted_ = is_sorted_ && last_key_ < pair.key;
    if (is_sorted_) last_key_ = pair.key;
    if (looks_like_sequence_key(pair.key)) note_revision(kIncarnationGap);
    const SpoolHead head{pair.key.size(), pair.value.size(), pair.ttl_ms, pair.expires_at_ms};
    put({reinterpret_cast<const char*>(&head), sizeof head});
    put(pair.key);
    put(pair.value);
    ++keys_;
    bytes_ += pair.key.size() + pair.value.size();
}

void Intake::take_ephemeral(Pair pair, std::string_view kind) {
    if (ephemeral_ttl_ms_ == 0)
        return skip(pair.key, fmt::format("left out: {} (--ephemeral-ttl keeps it)", kind));
    if (obstacle(pair).empty()) lose(pair.key, fmt::format("given a time to live: {}", kind));
    pair.ttl_ms = ephemeral_ttl_ms_;
    take(pair);
}

void Intake::lose(std::string_view key, std::string_view reason) {
    if (key.starts_with(prefix_)) lose_other(key, reason);
}

void Intake::skip(std::string_view key, std::string_view reason) {
    skipped_ += key.starts_with(prefix_);
    lose(key, reason);
}

void Intake::lose_other(std::string_view name, std::string_view reason) {
    throw_if_interrupted("interrupted: nothing was written");
    auto loss = std::ranges::find(losses_, reason, &Tally::what);
    if (loss == losses_.end()) loss = losses_.insert(loss, Tally{std::string(reason)});
    loss->add(name);
    if (report_)
        report_->add(to_json(Value::Map{{"key", Blob{std::string(name)}}, {"reason", reason}}) +
                     '\n');
}

void Intake::close(Plan& plan) {
    spool_.rewind();
    if (report_) report_->finish();
    plan.losses = losses_;
    for (const std::string& doubt : doubts_)
        plan.findings.push_back({&Policy::incomplete_source, doubt,
                                 "to import this input as it is, add --accept-loss"});
    if (skipped_ == 0) return;
    std::string text =
        fmt::format("the import would skip {} key{}:", skipped_, skipped_ == 1 ? "" : "s");
    for (const Tally& loss : losses_) text += loss.line();
    plan.findings.push_back(
        {&Policy::skipped_keys, text, "to import the other keys, add --accept-loss"});
}

void Intake::each(const std::function<void(Pair&, std::uint64_t)>& visit) {
    const auto get = [&](void* into, std::size_t size) {
        const std::size_t read = spool_.read({static_cast<char*>(into), size});
        CHECK(read == size, "the spool has every key that was taken");
    };
    spool_.rewind();
    Pair pair;
    for (std::uint64_t position = 1; position <= keys_; ++position) {
        SpoolHead head{};
        get(&head, sizeof head);
        pair.key.resize(head.key_bytes);
        pair.value.resize(head.value_bytes);
        get(pair.key.data(), pair.key.size());
        get(pair.value.data(), pair.value.size());
        pair.ttl_ms = head.ttl_ms;
        pair.expires_at_ms = head.expires_at_ms;
        if (!is_progress_record(pair.key)) visit(pair, position);
    }
}

std::string Intake::name() const {
    return fmt::format("{}-{}-{:08x}", keys_, bytes_, checksum_);
}

void Intake::put(std::string_view bytes) {
    checksum_ = crc32c(bytes, checksum_);
    spool_.add(bytes);
}

}  // namespace raftbus::cli::moving
