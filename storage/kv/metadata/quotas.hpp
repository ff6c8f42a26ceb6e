// SPDX-License-Identifier: MPL-2.0
// quotas: how many keys and bytes there may be under some prefixes, and how many there are.
//
// Owns: both, as replicated state. Must not know: the keys themselves:
// it is told of each change.
//
// The quota on all keys may be the backend quota, whose refusals raise an alarm. Any change that
// frees space ends that alarm. The rule compares no sizes, because the nodes interleave a long
// deletion with later writes in different orders. A manual alarm is independent of all quotas.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "messages/local/state.hpp"
#include "messages/raft/alarms.hpp"

namespace raftbus {

class Quotas {
public:
    using Size = std::optional<std::uint64_t>;  // of a key's value; nullopt: the key is absent

    const std::vector<Quota>& all() const { return all_; }  // by prefix
    const Quota* find(std::string_view prefix) const;
    // Adds, replaces or, if it has no limits, removes it.
    void set(Quota quota);

    // Makes `quota`, which is on all keys, the backend quota. Without a limit, it only counts.
    void set_backend(Quota quota, NodeId by);
    const Quota* backend() const {
        return !all_.empty() && all_[0].backend ? all_.data() : nullptr;
    }
    // Raises the alarm for `node` if the refusal is the backend quota's.
    void note_refusal(const Obstructed& refusal, NodeId node);
    void raise_alarm(NodeId node) { manual_alarm_ = node; }
    // An alarm remains while the store exceeds the backend quota.
    void disarm() { manual_alarm_ = refused_at_ = std::nullopt; }
    std::vector<NodeAlarm> alarms() const;
    // Replaces a mark (messages/protocol/flag_quota.hpp), if there is one, by what it stands for. A
    // mark names no member, so its alarm is listed for `node`.
    void convert_mark(NodeId node);

    bool cover(std::string_view key) const {
        if (manual_alarm_) return true;
        return !all_.empty() && std::ranges::any_of(all_, [&](const Quota& quota) {
            return key.starts_with(quota.prefix.view());
        });
    }
    void count(std::string_view key, Size before, Size after);
    // `planned`: a copy of these quotas that has counted a write. The write is refused if it makes
    // something grow that is then beyond its limit: one that frees room always passes.
    std::optional<Obstructed> obstacle(const Quotas& planned) const;

    // Returns the highest ratio of `used` to `limit` in millionths, or nullopt if no quota has that
    // limit.
    std::optional<std::uint64_t> fullest(std::uint64_t Quota::* used,
                                         std::uint64_t Quota::* limit) const;

    // As one note, under this name.
    static constexpr char kSpace = 'q';
    std::string encode() const;
    bool load(std::string_view content);
    // A second note follows, which is empty without a backend quota and alarms.
    static constexpr std::string_view kAlarmsNote = "qa";
    std::string encode_alarms() const;
    bool load_alarms(std::string_view content);

private:
    std::vector<Quota> all_;
    std::optional<NodeId> backend_of_;    // The node that has set backend(), if that exists.
    std::optional<NodeId> refused_at_;    // The node whose write has raised the quota's alarm.
    std::optional<NodeId> manual_alarm_;  // The node for which a client has raised the alarm.
    std::int64_t growth_ = 0;  // The sum of the counted bytes. Only differences have a meaning.
};

}  // namespace raftbus
