// SPDX-License-Identifier: MPL-2.0
#include "sim/checkers/value_rules.hpp"

#include <algorithm>

#include "actors/state_machine/state_machine.hpp"
#include "messages/text.hpp"
#include "sim/sim_base.hpp"
#include "storage/log/format.hpp"
#include "storage/values/transfer.hpp"

namespace raftbus::sim {
namespace {

std::vector<SimNode*> sound_members(Cluster& cluster) {
    std::vector<SimNode*> nodes;
    const Configuration now = cluster.configuration().value_or(Configuration());
    for (const Member& member : now.members) {
        SimNode& node = cluster.node(member.node);
        if (node.runs() && node.state_machine().readable()) nodes.push_back(&node);
    }
    return nodes;
}

// Directories are copied, so a bit of any disk may show at any node.
Broken without_cause(Cluster& cluster, const SimNode& node, const std::string& damage) {
    if (!damage.contains("val-")) return std::nullopt;  // it is not of a value
    for (std::uint32_t n = 1; n <= cluster.size(); ++n)
        if (cluster.node(n).disk().has_flipped_bits() && damage.ends_with("checksum"))
            return std::nullopt;
    return to_text(node.id()) + ": its disk is not at fault, but " + damage;
}

}  // namespace

Broken check_damage(Cluster& cluster, const SimNode& node) {
    const std::optional<StateDamage>& damage = node.state_machine().damage();
    if (damage) return without_cause(cluster, node, damage->what);
    const std::optional<HistoryDamaged>& past = node.state_machine().history_damage();
    return past ? without_cause(cluster, node, past->what()) : std::nullopt;
}

Broken check_files(SimNode& node) {
    SimDisk& disk = node.disk();
    Broken broken;
    if (!disk.take_removals()) return broken;
    const auto require = [&](FileNumber file) {
        if (!disk.has(value_file_name(file)) && !disk.has(segment_name(file)))
            broken = to_text(node.id()) + ": removes a file that its flushed state refers to";
    };
    node.base().each_note(ValueRef::kSpace, [&](std::string_view, std::string_view content) {
        require(decode_reference(content).place.file);
    });
    for (const SegmentInfo& segment : segments_with_references(node.base())) {
        const HistorySegmentHeader header =
            read_segment_header(node.base(), segment.end_page).value();
        std::ranges::for_each(header.files, require);
    }
    return broken;
}

bool garbage_is_collected(Cluster& cluster) {
    return std::ranges::all_of(sound_members(cluster), [](SimNode* node) {
        if (node->disk().has_flipped_bits()) return true;  // a node alone keeps a damaged file
        const ValueUsage usage = node->kv().values().usage();
        return 2 * (usage.files - usage.pinned) <= 3 * usage.live;
    });
}

Broken check_values(Cluster& cluster) {
    const ScanQuery everything{.limit = UINT64_MAX, .bytes_max = UINT64_MAX};
    std::map<LogIndex, std::vector<Item>> seen;
    for (SimNode* node : sound_members(cluster)) {
        KvState& state = node->kv();
        const std::string name = to_text(node->id());
        std::vector<Item> items;
        const std::string damage = damage_in([&] { items = state.scan(everything).items; });
        if (Broken broken = without_cause(cluster, *node, damage)) return broken;
        if (!damage.empty()) continue;
        if (seen.try_emplace(state.applied().index, items).first->second != items)
            return name + ": holds other values than another node at the same index";
        std::uint64_t large = 0;
        for (const Item& item : items)
            if (state.values().index().find(item.key.view())) large += item.value.size();
        if (state.values().usage().live != large) return name + ": miscounts its live bytes";
    }
    return std::nullopt;
}

}  // namespace raftbus::sim
