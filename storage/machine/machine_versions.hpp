// SPDX-License-Identifier: MPL-2.0
// machine_versions: decides which version of a user's machine is in force.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "messages/raft/membership.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/machine/image_info.hpp"

namespace raftbus {

// Each node announces its program's version in the log after a start. The version in force is
// replicated state. It never decreases, and it rises only when every member has announced at least
// that version. A new cluster takes the first version that is announced.
class MachineVersions {
public:
    std::uint32_t in_force() const { return std::max(in_force_, 1U); }

    void announce(NodeId node, std::uint32_t version) {
        announced_[node] = version;
        if (in_force_ == 0) in_force_ = version;
    }
    // Call it after each announcement, and with each new configuration.
    void follow(const Configuration& configuration) {
        std::erase_if(announced_,
                      [&](const auto& one) { return configuration.was_removed(one.first); });
        std::uint32_t common = UINT32_MAX;
        for (const Member& member : configuration.everybody()) {
            const auto found = announced_.find(member.node);
            common = std::min(common, found == announced_.end() ? 0 : found->second);
        }
        in_force_ = std::max(in_force_, common);
    }

    void append_to(std::string& out) const {
        append_varint(out, in_force_);
        append_varint(out, announced_.size());
        for (const auto& [node, version] : announced_) {
            append_varint(out, node.value);
            append_varint(out, version);
        }
    }
    // The caller checks in.ok().
    void read(VarintReader& in) {
        const auto number = [&] { return static_cast<std::uint32_t>(in.number()); };
        in_force_ = number();
        for (std::uint64_t left = in.number(); left > 0 && in.ok(); --left) {
            const NodeId node(number());
            announced_[node] = number();
        }
    }

private:
    std::uint32_t in_force_ = 0;  // 0: no node has announced a version yet.
    std::map<NodeId, std::uint32_t> announced_;
};

// The record '|h' of a stored machine.
struct MachineHead {
    std::uint64_t commands = 0;  // A restore and a call of wake() each count as one command.
    MachineVersions versions;
    // Older releases neither read nor write the remaining members, which are then 0.
    std::uint64_t last_index = 0;  // The entry of the last command, and the cluster's time there.
    WallTime last_time;
    Duration wall_offset{};  // How far the last proposer's wall clock was ahead of the cluster's.
    // These two measurements differ between nodes, and only decide when a node saves.
    Duration replay_time{};  // The time that the commands since the last save have taken.
    Duration last_save{};
    // The machine's time is this far ahead of the cluster's, because its backup was.
    Duration time_offset{};
    std::optional<ImageInfo> image;  // A flush of an older release drops it.

    std::string encode() const {
        std::string content;
        append_varint(content, commands);
        versions.append_to(content);
        append_varint(content, last_index);
        for (const std::int64_t us : {last_time.value, wall_offset.count(), replay_time.count(),
                                      last_save.count(), time_offset.count()})
            append_varint(content, static_cast<std::uint64_t>(us));
        if (image) append_sized(content, image->encode());
        return content;
    }
    // Returns false if the content is damaged.
    bool read(std::string_view content) {
        VarintReader in(content);
        commands = in.number();
        versions.read(in);
        if (in.done()) return in.ok();
        last_index = in.number();
        last_time = WallTime(static_cast<std::int64_t>(in.number()));
        for (Duration* time : {&wall_offset, &replay_time, &last_save, &time_offset})
            *time = Duration(static_cast<std::int64_t>(in.number()));
        if (in.done()) return in.ok();
        image = ImageInfo::decode(in.sized());
        return in.ok() && image;
    }
};

}  // namespace raftbus
