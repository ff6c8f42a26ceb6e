// SPDX-License-Identifier: MPL-2.0
// recorder: makes a node's data actors (storage, state machine, gateway), so that each writes to a
// tape of its own (docs/operations/replay.md): storage and gateway with pictures, the state machine
// its whole life.
//
// Owns: the witnesses between those actors and the disk. The state's tables, sessions, leases and
// cache are on the actor's side of them, so a replay computes all of that again. Must not know:
// whether the world is real or simulated.
#pragma once

#include "actors/gateway/options.hpp"
#include "actors/repair_advice.hpp"
#include "actors/state_machine/limits.hpp"
#include "node/recording/data/pictures.hpp"
#include "storage/audit/files.hpp"
#include "storage/kv/layers_options.hpp"
#include "storage/log/log.hpp"

namespace raftbus {
class Gateway;
class KvBase;
class KvState;
class StateMachine;
class StorageActor;
}  // namespace raftbus

namespace raftbus::recording {

// All that a state machine is made with; see its constructor.
struct MachineOptions {
    KvLayersOptions state;
    EntryId log_end;
    std::uint64_t past_piece_bytes = kPastPieceBytes;
    std::uint64_t work_max = kStateWorkMax;
    std::uint64_t answer_bytes_max = kTxnAnswerBytesMax;
    std::string audit, archive;  // the names of those files; make_state_machine() sets them
    std::string machine;         // The name of the user's machine, which that method also sets.
    std::string repair_advice = kRepairAdvice;
};

// Outlives the state and the actors.
class DataRecorder {
public:
    // `tape_of` returns a tape that outlives this object, or null: that actor is made as it is.
    explicit DataRecorder(const std::function<Tape*(Part)>& tape_of);
    DataRecorder(DataRecorder&&) = delete;
    ~DataRecorder();

    // The state has to be made of these, within open_state().
    std::shared_ptr<KvBase> witnessed(std::shared_ptr<KvBase> base) const;
    std::shared_ptr<ValueFiles> witnessed(std::shared_ptr<ValueFiles> files) const;
    // Calls `open`, and keeps what it reads for the state machine's first turn.
    void open_state(const std::function<void()>& open);

    // Each at most once. `audit` and `archive` may be null.
    std::unique_ptr<Actor> make_storage(Context& context, Log& log,
                                        const std::string& repair_advice = kRepairAdvice);
    std::unique_ptr<Actor> make_state_machine(Context& context, KvState& state,
                                              MachineOptions options, TrailFiles* audit = nullptr,
                                              TrailFiles* archive = nullptr);
    std::unique_ptr<Actor> make_gateway(Context& context, const GatewayOptions& options);
    // In a replay, in place of those. Throws wire::Malformed.
    std::unique_ptr<Actor> make_again(Context& context, const Made& made,
                                      const MachineType* machine);
    std::unique_ptr<Actor> make_again(Context& context, const DataPicture& picture);
    // Of storage or gateway, as a DataPicture has it; see picture_of().
    std::string members_of(ActorName actor, bool named = false,
                           std::size_t bytes_max = SIZE_MAX) const;

    StorageActor& storage() const { return *storage_; }
    StateMachine& state_machine() const { return *state_machine_; }
    Gateway& gateway() const { return *gateway_; }

private:
    using Make = std::function<std::unique_ptr<Actor>(Context&)>;
    std::unique_ptr<Actor> recorded(Context& world, Made made, const Make& make) const;
    Recorded::BeforeTurn pictures(Tape& tape, Context& world, const Made& made) const;
    std::unique_ptr<Actor> new_storage(Context& context, Log* log, const std::string& repair_advice,
                                       EntryId last = {});
    std::unique_ptr<Actor> new_gateway(Context& context, const GatewayOptions& options);
    std::unique_ptr<Actor> new_state_machine(Context& context, KvState& state,
                                             const MachineOptions& options, TrailFiles* audit,
                                             TrailFiles* archive);
    Tape* tape(Part part) const { return tapes_[static_cast<std::size_t>(part)]; }

    std::array<Tape*, kParts.size()> tapes_{};
    std::string opening_;  // the steps of open_state()
    std::unique_ptr<Log> log_;
    std::vector<std::unique_ptr<TrailFiles>> trails_;
    std::unique_ptr<KvState> replayed_state_;
    SharedBytes replayed_picture_;  // the gateway may point into it
    StorageActor* storage_ = nullptr;
    StateMachine* state_machine_ = nullptr;
    Gateway* gateway_ = nullptr;
};

}  // namespace raftbus::recording
