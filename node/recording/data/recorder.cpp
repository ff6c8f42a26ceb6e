// SPDX-License-Identifier: MPL-2.0
#include "node/recording/data/recorder.hpp"

#include "actors/gateway/gateway.hpp"
#include "actors/state_machine/state_machine.hpp"
#include "actors/storage/storage_actor.hpp"
#include "messages/peers/machine_cluster.hpp"
#include "node/recording/data/witness.hpp"

namespace raftbus::recording {
namespace {

Made made_with(const Context& world, std::string options) {
    return {world.self().node, world.wall_time(), std::move(options)};
}

}  // namespace

DataRecorder::DataRecorder(const std::function<Tape*(Part)>& tape_of) {
    for (const Part part : kParts)
        if (part != Part::raft) tapes_[static_cast<std::size_t>(part)] = tape_of(part);
}

DataRecorder::~DataRecorder() = default;

// ---- the state

std::shared_ptr<KvBase> DataRecorder::witnessed(std::shared_ptr<KvBase> base) const {
    Tape* const to = tape(Part::state_machine);
    return to ? witnessed_base(*to, std::move(base)) : base;
}

std::shared_ptr<ValueFiles> DataRecorder::witnessed(std::shared_ptr<ValueFiles> files) const {
    Tape* const to = tape(Part::state_machine);
    return to ? witnessed_files(*to, std::move(files)) : files;
}

void DataRecorder::open_state(const std::function<void()>& open) {
    Tape* const to = tape(Part::state_machine);
    if (!to) return open();
    const Tape::Listener for_later = [this](std::string_view step) { opening_ += step; };
    const Listening listening(*to, &for_later);
    open();
}

// ---- the actors

std::unique_ptr<Actor> DataRecorder::recorded(Context& world, Made made, const Make& make) const {
    Tape* const to = tape(part_of(world.self().actor));
    if (!to) return make(world);
    auto outer = std::make_unique<Recorded>(*to, world, pictures(*to, world, made));
    outer->adopt(std::move(made), [&] { return make(outer->as_context()); });
    return outer;
}

// Storage's only option is among its members. In the place of options is the log's end, which only
// describe() needs.
Recorded::BeforeTurn DataRecorder::pictures(Tape& tape, Context& world, const Made& made) const {
    const ActorName actor = world.self().actor;
    if (actor == ActorName::state_machine || tape.replays()) return {};
    const auto options = [this, actor, given = made.options] {
        return actor == ActorName::storage ? packed(log_->last()) : given;
    };
    const auto members = [this, actor](std::size_t most) { return members_of(actor, false, most); };
    return std::bind_front(&Photographer::before_turn, Photographer(tape, world, options, members));
}

std::string DataRecorder::members_of(ActorName actor, bool named, std::size_t bytes_max) const {
    CHECK(actor == ActorName::storage || actor == ActorName::gateway, "the others have none here");
    return actor == ActorName::storage ? picture_of(*storage_, named)
                                       : picture_of(*gateway_, named, bytes_max);
}

std::unique_ptr<Actor> DataRecorder::make_storage(Context& world, Log& log,
                                                  const std::string& repair_advice) {
    return recorded(world, made_with(world, packed(repair_advice)),
                    [&](Context& context) { return new_storage(context, &log, repair_advice); });
}

std::unique_ptr<Actor> DataRecorder::new_storage(Context& context, Log* log,
                                                 const std::string& repair_advice, EntryId last) {
    if (Tape* const to = tape(Part::storage)) {
        log_ = witnessed_log(*to, log, last);
        log = log_.get();
        log->last();  // for describe()
    }
    return std::unique_ptr<Actor>(storage_ = new StorageActor(context, *log, repair_advice));
}

std::unique_ptr<Actor> DataRecorder::make_state_machine(Context& world, KvState& state,
                                                        MachineOptions options, TrailFiles* audit,
                                                        TrailFiles* archive) {
    options.audit = audit ? audit->name() : "";
    options.archive = archive ? archive->name() : "";
    options.machine = options.state.machine ? options.state.machine->name : "";
    return recorded(world, made_with(world, packed(options)), [&](Context& context) {
        if (!opening_.empty()) tape(Part::state_machine)->add(std::exchange(opening_, {}));
        return new_state_machine(context, state, options, audit, archive);
    });
}

std::unique_ptr<Actor> DataRecorder::new_state_machine(Context& context, KvState& state,
                                                       const MachineOptions& options,
                                                       TrailFiles* audit, TrailFiles* archive) {
    const auto trail = [&](TrailFiles* files, const std::string& name) -> TrailFiles& {
        Tape* const to = tape(Part::state_machine);
        return to ? *trails_.emplace_back(witnessed_trail(*to, files, name)) : *files;
    };
    auto made =
        std::make_unique<StateMachine>(context, state, options.log_end, options.past_piece_bytes,
                                       options.work_max, options.answer_bytes_max);
    made->set_repair_advice(options.repair_advice);
    if (!options.audit.empty()) made->keep_audit_in(trail(audit, options.audit));
    if (!options.archive.empty()) made->keep_archive_in(trail(archive, options.archive));
    state_machine_ = made.get();
    return made;
}

std::unique_ptr<Actor> DataRecorder::make_gateway(Context& world, const GatewayOptions& options) {
    return recorded(world, made_with(world, packed(options)),
                    [&](Context& context) { return new_gateway(context, options); });
}

std::unique_ptr<Actor> DataRecorder::new_gateway(Context& context, const GatewayOptions& options) {
    return std::unique_ptr<Actor>(gateway_ = new Gateway(context, options));
}

// ---- in a replay

std::unique_ptr<Actor> DataRecorder::make_again(Context& world, const DataPicture& picture) {
    const Part part = part_of(picture.actor.actor);
    if (part != Part::storage && part != Part::gateway)
        throw wire::Malformed{"a picture of an actor that has none"};
    const SharedBytes options = SharedBytes::copy(picture.options);
    auto outer = std::make_unique<Recorded>(*tape(part), world);
    outer->adopt(part == Part::storage
                     ? new_storage(outer->as_context(), nullptr, /*repair_advice=*/{},
                                   unpacked<EntryId>(options))
                     : new_gateway(outer->as_context(), unpacked<GatewayOptions>(options)));
    replayed_picture_ = SharedBytes::copy(picture.members);
    const Status restored = part == Part::storage ? restore(*storage_, replayed_picture_)
                                                  : restore(*gateway_, replayed_picture_);
    if (!restored) throw wire::Malformed{restored.error().message};
    return outer;
}

std::unique_ptr<Actor> DataRecorder::make_again(Context& world, const Made& made,
                                                const MachineType* machine) {
    const SharedBytes bytes = SharedBytes::copy(made.options);
    const Part part = part_of(world.self().actor);
    if (part == Part::raft) throw wire::Malformed{"election and replicator begin with a picture"};
    return recorded(world, made, [&](Context& context) -> std::unique_ptr<Actor> {
        if (part == Part::storage)
            return new_storage(context, nullptr, unpacked<std::string>(bytes));
        if (part == Part::gateway) return new_gateway(context, unpacked<GatewayOptions>(bytes));
        auto options = unpacked<MachineOptions>(bytes);
        if (!options.machine.empty()) {
            if (!machine || machine->name != options.machine)
                throw wire::Malformed{"only the program of " + machine_text(options.machine) +
                                      " can replay this state machine"};
            options.state.machine = machine;
        }
        Tape& from = *tape(part);
        replayed_state_ = open_state_over(witnessed_base(from, nullptr), options.state,
                                          witnessed_files(from, nullptr));
        return new_state_machine(context, *replayed_state_, options, nullptr, nullptr);
    });
}

}  // namespace raftbus::recording
