// SPDX-License-Identifier: MPL-2.0
#include "cli/data/differences.hpp"

namespace raftbus::cli {

const OptionSpec kOnlyPrefix{
    .name = "prefix", .value = "PREFIX", .help = "include only keys with this prefix"};

std::vector<KeyDifference> differences(Session& session, std::uint64_t from,
                                       std::optional<std::uint64_t> to,
                                       const std::optional<KeyRange>& part) {
    const KeyRange range =
        part.value_or(KeyRange::from(session.options.text("prefix"), session.options));
    ScanItems old(*session.client, range, {.keys = {}, .as_of = LogIndex(from)});
    ScanItems recent(*session.client, range, {.keys = {}, .as_of = LogIndex(to.value_or(0))});
    std::vector<KeyDifference> all;
    while (old.item() || recent.item()) {
        const Value *before = old.item(), *after = recent.item();
        if (before && after && (*before)[0].text() < (*after)[0].text()) after = nullptr;
        if (before && after && (*after)[0].text() < (*before)[0].text()) before = nullptr;
        if (!before || !after || (*before)[2] != (*after)[2])
            all.push_back({std::string((before ? *before : *after)[0].text()),
                           before ? *before : Value(), after ? *after : Value()});
        if (before) old.next();
        if (after) recent.next();
    }
    return all;
}

void print_differences(const Output& output, const std::vector<KeyDifference>& all) {
    Records records{{"change", "key", "before", "after"}, {}};
    for (const KeyDifference& one : all)
        records.rows.push_back({one.before.empty()  ? "added"
                                : one.after.empty() ? "deleted"
                                                    : "changed",
                                Blob{one.key}, one.before[1], one.after[1]});
    if (!all.empty() || output.format == Format::json) print_list(output, records);
}

}  // namespace raftbus::cli
