// SPDX-License-Identifier: MPL-2.0
// watch_server: begins watches when the state has reached their index, reads the log for watches
// that catch up, and sends the events that the registry has chosen.
//
// Owns: the registry, the watches that have not begun, and the read of the log. Sends: Watching,
// WatchEvents, WatchEnded (gateway); ReadLog (storage). Must not know: how entries are applied.
#pragma once

#include <map>
#include <optional>

#include "actors/state_machine/queries.hpp"
#include "actors/state_machine/watches/watch_registry.hpp"

namespace raftbus {

class WatchServer {
public:
    // All references must outlive the server. `piece_bytes` is the size of one read of the log.
    WatchServer(Context& context, KvReading& state, Queries& queries, std::uint64_t piece_bytes)
        : context_(context), state_(state), queries_(queries), piece_bytes_(piece_bytes) {
        registry_.look_back_in(state.past());
    }

    WatchRegistry& registry() { return registry_; }
    const WatchRegistry& registry() const { return registry_; }
    // Begins the watch or holds it. `at_one_index` is false while the state must not be shown.
    void add(const Watch& watch, bool at_one_index);
    void remove(WatchNumber watch);

    // Requests the next piece of the log, if a watch needs one and none is being read.
    void request_log();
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
    void end_overtaken() { send(registry_.jumped(state_.applied().index)); }
    // Begins the watches whose index is applied, and processes a piece that is held.
    void resume();
    // Keeps the previous values readable for all watches that report them.
    void pin_previous_values();

private:
    void begin(const Watch& watch);
    void serve(const LogRead& read);
    void send(WatchRegistry::News updates);

    Context& context_;
    const KvView& state_;
    Queries& queries_;
    const std::uint64_t piece_bytes_;
    WatchRegistry registry_{piece_bytes_};
    std::multimap<LogIndex, Watch> pending_;  // Ordered by the index that each watch waits for.
    std::optional<LogRead> held_read_;        // This piece arrived while a batch was half done.
    StorageNumber last_request_;              // The number of the latest ReadLog.
    std::uint64_t incarnation_ = 0;           // The id of the state's incarnation.
};

}  // namespace raftbus
