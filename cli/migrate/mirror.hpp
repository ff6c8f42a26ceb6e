// SPDX-License-Identifier: MPL-2.0
// mirror: keeps the keys under a prefix equal to those of another cluster.
//
// Owns: the watch at the source, the copy of the keys that were there before it, and the place up
// to which the target has both. The place is a note (notes.hpp), written with the changes. The
// copy goes page by page between the changes, so that a long one does not outlast the source's log:
// a page is read after all changes so far, and only later changes of copied keys are needed. Must
// not know: options, output, the lag.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cli/data/requests.hpp"
#include "cli/migrate/change_route.hpp"
#include "cli/migrate/notes.hpp"
#include "cli/migrate/revision_floor.hpp"
#include "clients/cpp/blocking/client.hpp"
#include "clients/cpp/blocking/watch_feed.hpp"

namespace raftbus::cli::moving {

struct MirrorSettings {
    std::string prefix;
    std::string notes;  // a prefix; keys with it are neither copied nor deleted
    // At the start, keys that no mirror of this source has written may be deleted.
    bool replace = false;
    bool keep_revisions = false;  // the target's revisions are not raised
};

// What a node of the source says after a linearizable read.
struct SourceState {
    std::string cluster;
    std::uint64_t incarnation = 0;
    std::uint64_t revision = 0;  // no acknowledged write is newer
    std::string name = {};       // The name is for messages; `cluster` is the ID.
    std::uint64_t epoch = 0;
};
SourceState state_of(blocking::Client& cluster, const std::string& prefix);

class Mirror {
public:
    using Clock = std::chrono::steady_clock;

    // The clients outlive it. `tell` gets lines for the user.
    Mirror(blocking::Client& source, blocking::Client& target, MirrorSettings settings,
           std::function<void(std::string_view)> tell);

    // Writes one batch of changes, and one page while it copies. Waits for changes until
    // `deadline`. Throws Failure; the next call then begins at the noted place.
    void step(Clock::time_point deadline);
    // Notes a place that has advanced without changes.
    void save();

    // Ends the mirror. No expiry reaches the target afterwards, so each key that expires at the
    // source gets its remaining time. Throws Failure.
    void finish();

    // The target has all changes up to this revision of the source. nullopt while keys are copied.
    std::optional<std::uint64_t> revision() const;
    std::uint64_t incarnation() const { return place_.incarnation; }
    std::uint64_t copied() const { return copied_; }    // keys, by this process
    std::uint64_t changes() const { return changes_; }  // the same

private:
    struct Place {
        std::string cluster;
        std::uint64_t incarnation = 0;
        std::uint64_t from = 0;  // the next change, as in WATCH
        std::uint64_t from_part = 0;
        std::optional<std::string> copy_from;  // the first key that is not copied yet
        bool has_ttls = false;  // After finish(), keys of the target may expire by themselves.

        bool belongs_to(const SourceState& source) const {
            return cluster == source.cluster && incarnation == source.incarnation;
        }
        bool continues_in(const SourceState& source) const {
            return belongs_to(source) && from <= source.revision + 1;
        }
    };

    void begin();
    void expect_safe(const SourceState& source);
    static std::optional<Place> place_in(std::string_view note);
    std::optional<Place> noted_place();
    std::optional<std::string> first_mirrored(blocking::Client& cluster) const;
    void expect_no_echo(const Value& change) const;
    void expect_same_source();
    std::size_t probe_steps_max();
    bool follow(Clock::time_point deadline);
    bool batch_full() const;
    std::size_t batch_size() const;
    void copy_page();
    enum class Ttls : std::uint8_t { given, removed };
    void rewrite_expiring_keys(Ttls ttls);
    // Writes any number of steps. Only the last transaction notes `after`.
    void write_in_parts(KeyWrites steps, const Place& after);
    void write(KeyWrites steps, const Place& place, const ChangeRoute& route);
    void write(KeyWrites steps, const Place& place) { write(std::move(steps), place, own_route()); }
    ChangeRoute own_route() const { return ChangeRoute(source_stop_); }
    void keep_above(std::uint64_t revision);
    bool mirrored(std::string_view key) const { return !key.starts_with(settings_.notes); }

    blocking::Client& source_;
    blocking::Client& target_;
    const MirrorSettings settings_;
    const std::function<void(std::string_view)> tell_;
    Notes notes_;
    RevisionFloor floor_;
    std::uint64_t source_epoch_ = 0;
    KeyRange keys_;                          // those with the prefix
    std::string source_stop_, target_stop_;  // see ChangeRoute
    bool started_ = false;              // begin() has succeeded once: `replace` no longer applies
    std::uint64_t replaces_up_to_ = 0;  // the source's revision then, if `replace` was given
    bool claimed_ = false;
    bool changes_gone_ = false;  // the noted place is of no use
    std::size_t steps_max_ = kStepsMax;
    Place place_;
    std::uint64_t noted_from_ = 0;  // `from` in the note
    Clock::time_point noted_at_;
    std::optional<blocking::WatchFeed> feed_;  // nullopt: begin() is due
    std::deque<Value> waiting_;                // changes after place_
    std::size_t waiting_bytes_ = 0;
    std::uint64_t copied_ = 0;
    std::uint64_t changes_ = 0;
};

}  // namespace raftbus::cli::moving
