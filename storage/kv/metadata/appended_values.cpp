// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/appended_values.hpp"

#include <utility>
#include <vector>

#include "storage/commands/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {

std::uint64_t AppendedValues::add(std::string_view key, std::string_view value,
                                  std::uint64_t index) {
    const auto newest = newest_.find(key);
    const bool extends =
        newest != newest_.end() && value.starts_with(*runs_.at(newest->second).value);
    const std::uint64_t number = extends ? newest->second : ++last_number_;
    numbered_ = numbered_ || !extends;
    Run run = extends ? extract(number) : Run{std::string(key), nullptr};
    if (extends && !run.frozen)
        run.value->append(value.substr(run.value->size()));
    else
        run.value = std::make_shared<std::string>(value);
    run.index = index;
    run.frozen = false;
    insert(number, std::move(run));
    changed_.insert(number);
    while (bytes_ > bytes_max_) drop_oldest();
    return number;
}

std::optional<std::string_view> AppendedValues::find(std::uint64_t run, std::uint64_t size) const {
    const auto found = runs_.find(run);
    if (found == runs_.end() || found->second.value->size() < size) return std::nullopt;
    return std::string_view(*found->second.value).substr(0, size);
}

void AppendedValues::compact_before(std::uint64_t index) {
    while (!by_index_.empty() && by_index_.begin()->first < index) drop_oldest();
}

std::uint64_t AppendedValues::bytes_of(const Run& run) {
    constexpr std::uint64_t kRunOverhead = 256;
    return kRunOverhead + 2 * run.key.size() + run.value->capacity();
}

void AppendedValues::insert(std::uint64_t number, Run run) {
    bytes_ += bytes_of(run);
    by_index_.insert({run.index, number});
    newest_.insert_or_assign(run.key, number);
    runs_.emplace(number, std::move(run));
}

AppendedValues::Run AppendedValues::extract(std::uint64_t number) {
    Run run = std::move(runs_.extract(number).mapped());
    bytes_ -= bytes_of(run);
    by_index_.erase({run.index, number});
    if (const auto newest = newest_.find(run.key);
        newest != newest_.end() && newest->second == number)
        newest_.erase(newest);
    return run;
}

void AppendedValues::drop_oldest() {
    const std::uint64_t number = by_index_.begin()->second;
    if (extract(number).stored)
        changed_.insert(number);
    else
        changed_.erase(number);
}

std::function<void(KvTable&)> AppendedValues::freeze() {
    std::vector<std::pair<std::uint64_t, Run>> changes;  // a run without a value was dropped
    for (const std::uint64_t number : std::exchange(changed_, {})) {
        const auto found = runs_.find(number);
        if (found != runs_.end()) found->second.frozen = found->second.stored = true;
        changes.emplace_back(number, found == runs_.end() ? Run() : found->second);
    }
    const std::uint64_t last_number = std::exchange(numbered_, false) ? last_number_ : 0;
    return [changes = std::move(changes), last_number](KvTable& table) {
        for (const auto& [number, run] : changes) {
            std::string name(1, kSpace);
            append_big_endian(name, number);
            std::optional<std::string> content;
            if (run.value) {
                append_varint(content.emplace(), run.index);
                append_sized(*content, run.key);
                append_sized(*content, *run.value);
            }
            table.note(std::move(name), std::move(content));
        }
        if (last_number == 0) return;
        std::string content;
        append_varint(content, last_number);
        table.note(std::string(1, kSpace), std::move(content));
    };
}

bool AppendedValues::load(std::string_view name, std::string_view content) {
    VarintReader in(content);
    if (name.size() == 1) {
        last_number_ = in.number();
        return in.ok();
    }
    if (name.size() != 1 + kBigEndianBytes) return false;
    Run run{.index = in.number(), .stored = true};
    run.key = in.sized();
    run.value = std::make_shared<std::string>(in.sized());
    if (in.ok()) insert(big_endian_at(name.substr(1)), std::move(run));
    return in.ok();
}

}  // namespace raftbus
