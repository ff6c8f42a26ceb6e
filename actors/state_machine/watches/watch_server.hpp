// SPDX-License-Identifier: MPL-2.0
// watch_server: begins watches when the state has reached their index, reads the history or the log
// for watches that catch up, and sends the events that the registry has chosen.
//
// Owns: the registry, the watches that have not begun, and the read of the log. Sends: Watching,
// WatchEvents, WatchEnded (gateway); ReadLog (storage). Must not know: how entries are applied.
#pragma once

#include <map>
#include <optional>

#include "actors/state_machine/history/history_reader.hpp"
#include "actors/state_machine/pacer.hpp"
#include "actors/state_machine/queries.hpp"
#include "actors/state_machine/state_condition.hpp"
#include "actors/state_machine/watches/watch_registry.hpp"
#include "actors/state_machine/watches/watch_surge.hpp"

namespace raftbus {

class WatchServer {
public:
    // All references must outlive the server. `piece_bytes` is the size of one read of the log.
    WatchServer(Context& context, TimerTable& timers, StateJobs& jobs, KvReading& state,
                const StateCondition& condition, Pacer& pacer, Queries& queries,
                std::uint64_t piece_bytes)
        : context_(context),
          state_(state),
          condition_(condition),
          pacer_(pacer),
          queries_(queries),
          piece_bytes_(piece_bytes),
          surge_(context, timers, [this] { registry_.release_deferred(); }),
          history_reader_(jobs, state, state_job::kReadHistory) {
        registry_.use_history(state.history(), [&queries] { return queries.pin_end(); });
    }

    WatchRegistry& registry() { return registry_; }
    const WatchRegistry& registry() const { return registry_; }
    // Begins the watch, or holds it while the state is behind or must not be shown.
    void add(const Watch& watch);
    void remove(WatchNumber watch);

    // Reads the next piece of the past, if a watch needs one and none is being read. The state must
    // be usable.
    void read_past();
    // See HistoryReader::pause().
    void pause_reader(bool paused) { history_reader_.pause(paused); }
    // Serves watches from the piece, holds it while a batch is half done, or discards it if the
    // state is damaged or being replaced.
    void on_log_read(const LogRead& read);
    // Discards a piece that is held, because the state is damaged.
    void drop_log_read();

    // The remaining methods require the state to be at one index.
    // Reads the incarnation from the state. Returns true if it has replaced another incarnation.
    bool update_incarnation();
    // Sends the events of the batches that have just been applied.
    void send_applied();
    // Ends the watches that would miss changes, because the state has jumped to its index.
    // The others continue from the history, provided that the old state was `sound`.
    void end_overtaken(bool sound);
    // Begins the watches whose index is applied, and processes a piece that is held.
    void resume();
    // Renews the pins of the watches that report previous values, and of those that have fallen
    // behind.
    void renew_pins();

private:
    // The outcome notes are incomplete while a long deletion runs.
    bool deleting() const;
    void begin(const Watch& watch);
    void on_history_read();
    void serve(const LogRead& read);
    void send(WatchRegistry::News updates);

    Context& context_;
    KvView& state_;
    const StateCondition& condition_;
    Pacer& pacer_;
    Queries& queries_;
    const std::uint64_t piece_bytes_;
    WatchRegistry registry_{piece_bytes_};
    WatchSurge surge_;
    std::multimap<LogIndex, Watch> pending_;  // Ordered by the index that each watch waits for.
    std::optional<LogRead> held_read_;        // This piece arrived while a batch was half done.
    HistoryReader history_reader_;
    // The job stores its piece here, which may then wait for the end of a batch.
    std::shared_ptr<std::optional<HistoryPiece>> piece_;
    LogIndex told_ =
        state_.applied().index;      // The events of the present were sent up to this index.
    StorageNumber last_request_;     // The number of the latest ReadLog.
    std::uint64_t incarnation_ = 0;  // The id of the state's incarnation.
};

}  // namespace raftbus
