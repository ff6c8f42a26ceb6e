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
#include "actors/state_machine/watches/watch_registry.hpp"
#include "actors/state_machine/watches/watch_surge.hpp"

namespace raftbus {

class WatchServer {
public:
    // All references must outlive the server. `piece_bytes` is the size of one read of the log.
    WatchServer(Context& context, KvReading& state, Pacer& pacer, Queries& queries,
                std::uint64_t piece_bytes)
        : context_(context),
          state_(state),
          pacer_(pacer),
          queries_(queries),
          piece_bytes_(piece_bytes) {
        registry_.use_history(state.history(), [&queries] { return queries.pin_end(); });
    }

    WatchRegistry& registry() { return registry_; }
    const WatchRegistry& registry() const { return registry_; }
    // Begins the watch or holds it. `at_one_index` is false while the state must not be shown.
    void add(const Watch& watch, bool at_one_index);
    void remove(WatchNumber watch);
    void on_timer(TimerId timer) {
        if (surge_.ended(timer)) registry_.release_deferred();
    }

    // Reads the next piece of the past, if a watch needs one and none is being read. The state must
    // be usable.
    void read_past(bool at_one_index);
    HistoryReader& history_reader() { return history_reader_; }
    // Call it after each job of that reader. It acts like the next method.
    void on_history_read(bool usable, bool at_one_index);
    // Serves watches from the piece, holds it while a batch is half done, or discards it if the
    // state is not `usable` because it is damaged or being replaced.
    void on_log_read(const LogRead& read, bool usable, bool at_one_index);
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
    void serve(const LogRead& read);
    void send(WatchRegistry::News updates);

    Context& context_;
    KvView& state_;
    Pacer& pacer_;
    Queries& queries_;
    const std::uint64_t piece_bytes_;
    WatchRegistry registry_{piece_bytes_};
    WatchSurge surge_{context_};
    std::multimap<LogIndex, Watch> pending_;  // Ordered by the index that each watch waits for.
    std::optional<LogRead> held_read_;        // This piece arrived while a batch was half done.
    HistoryReader history_reader_{context_, state_, state_job::kReadHistory};
    // The job stores its piece here, which may then wait for the end of a batch.
    std::shared_ptr<std::optional<HistoryPiece>> piece_;
    LogIndex told_ =
        state_.applied().index;      // The events of the present were sent up to this index.
    StorageNumber last_request_;     // The number of the latest ReadLog.
    std::uint64_t incarnation_ = 0;  // The id of the state's incarnation.
};

}  // namespace raftbus
