// SPDX-License-Identifier: MPL-2.0
#include "observe/page/listing.hpp"

#include <algorithm>
#include <optional>

#include "base/os/clock.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/key_prefix.hpp"

namespace raftbus::observe::page {
namespace {

// Reads the keys with a prefix in ascending order, one SCAN at a time.
class KeyCursor {
public:
    KeyCursor(ReadScan read, const Value& request)
        : read_(std::move(read)),
          prefix_(request[Field::prefix].text()),
          end_(client::end_of_prefix(prefix_)) {
        seek(std::max(prefix_, std::string(request[Field::start].text())));
    }

    bool done() const { return !start_; }
    Value next() const { return start_ ? Value(Blob{*start_}) : Value(); }

    void seek(std::optional<std::string> start) {
        start_ = start && end_ && *start >= *end_ ? std::nullopt : std::move(start);
    }

    // Returns the items of a SCAN, and moves behind them.
    Value::List scan(std::uint64_t limit) {
        if (!start_) return {};
        client::Scan request{
            .keys = client::Range{*start_, end_}, .limit = limit, .keys_only = true};
        if (*start_ == prefix_) request.keys = client::Prefix{prefix_};
        const Value reply = read_(request);
        const Value::List& items = reply[Field::items].list();
        if (reply[Field::more].is_true() && !items.empty())
            seek(std::string(items.back()[0].text()) + '\0');
        else
            start_.reset();
        return items;
    }

private:
    const ReadScan read_;
    const std::string prefix_;
    const std::optional<std::string> end_;
    std::optional<std::string> start_;  // The least key that was not read; nothing at the end.
};

// The SCAN before these reads was linearizable, so they need no further round of heartbeats.
Value::List describe_rows(const Read& read, const std::vector<ListedRow>& rows,
                          const ListingLimits& limits) {
    const Moment deadline = steady_now() + limits.time;
    std::size_t bytes = 0;
    Value::List records;
    for (const auto& [name, revision, count, exact] : rows) {
        if (count > 0) {
            records.emplace_back(
                Value::Map{{"folder", Blob{name}}, {"count", count}, {"exact", exact}});
            continue;
        }
        Value::Map record{{"key", Blob{name}}, {"revision", revision}};
        Value reply;
        if (bytes < limits.value_bytes && steady_now() < deadline)
            reply = read(client::Get{
                .key = name, .consistency = client::Consistency::local, .with_ttl = true});
        if (reply[Field::found].is_true()) {
            const std::string_view value = reply[Field::value].text();
            bytes += value.size();
            record.insert(record.end(), {{"size", std::uint64_t{value.size()}},
                                         {"preview", head_of(value, limits.preview_bytes)},
                                         {"ttl_ms", reply[Field::ttl_ms]},
                                         {"lease", reply[Field::lease]}});
        }
        records.emplace_back(std::move(record));
    }
    return records;
}

}  // namespace

ListedPage list_rows(const ReadScan& read, const Value& request, const ListingLimits& limits) {
    const std::size_t depth = request[Field::prefix].text().size();
    // Without a "/", npos + 1 is 0.
    const std::size_t folder_size = request[Field::prefix].text().rfind('/') + 1;
    const std::string_view wanted = request["contains"].text();
    const bool flat = request["flat"].is_true() || !wanted.empty();
    const Moment deadline = steady_now() + limits.time;
    KeyCursor cursor(read, request);
    std::vector<ListedRow> rows;
    std::uint64_t examined = 0;
    bool overflows = false;  // Whether the first row of the next page was seen.
    do {
        bool in_folder = false;  // Whether the last key of this SCAN is in the last row's folder.
        for (const Value& item :
             cursor.scan(wanted.empty() ? limits.browse_keys : limits.sweep_keys)) {
            const std::string_view key = item[0].text();
            if (in_folder && key.starts_with(rows.back().name)) {
                ++rows.back().count;
            } else if (key.substr(folder_size).contains(wanted)) {
                in_folder = false;
                overflows = rows.size() == limits.rows;
                if (overflows) {
                    cursor.seek(std::string(key));
                    break;
                }
                const std::size_t slash = flat ? std::string_view::npos : key.find('/', depth);
                in_folder = slash != std::string_view::npos;
                rows.push_back({std::string(in_folder ? key.substr(0, slash + 1) : key),
                                item[2].number(), in_folder ? 1U : 0U});
            }
            ++examined;
        }
        if (in_folder && !cursor.done()) {  // The next SCAN skips the rest of the folder.
            rows.back().exact = false;
            cursor.seek(client::end_of_prefix(rows.back().name));
        }
    } while (!cursor.done() && !overflows && steady_now() < deadline);
    return {std::move(rows), examined, cursor.next()};
}

Value list_keys(const Read& read, const Value& request, const ListingLimits& limits) {
    const ListedPage page = list_rows(read, request, limits);
    return Value::Map{{"ok", true},
                      {"rows", describe_rows(read, page.rows, limits)},
                      {"examined", page.examined},
                      {"next", page.next}};
}

Value::List describe_keys(const Read& read, const Value::List& items, const ListingLimits& limits) {
    std::vector<ListedRow> rows;
    for (const Value& item : items) rows.push_back({std::string(item[0].text()), item[2].number()});
    return describe_rows(read, rows, limits);
}

Value count_keys(const Read& read, const Value& request, const ListingLimits& limits) {
    KeyCursor cursor(read, request);
    const Moment deadline = steady_now() + limits.time;
    std::uint64_t count = 0;
    do {  // A node may end a SCAN before its limit.
        count += cursor.scan(limits.sweep_keys - count).size();
    } while (!cursor.done() && count < limits.sweep_keys && steady_now() < deadline);
    return Value::Map{{"ok", true}, {"count", count}, {"next", cursor.next()}};
}

Blob head_of(std::string_view value, std::size_t bytes) {
    // A character has at most three continuation bytes.
    for (int i = 0; i < 3 && bytes > 0 && bytes < value.size() && (value[bytes] & 0xc0) == 0x80;
         ++i)
        --bytes;
    return {std::string(value.substr(0, bytes))};
}

}  // namespace raftbus::observe::page
