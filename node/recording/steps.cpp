// SPDX-License-Identifier: MPL-2.0
#include "node/recording/steps.hpp"

#include "actors/election/election.hpp"
#include "messages/text.hpp"
#include "node/recording/forms.hpp"

namespace raftbus::recording {
namespace {

template <class T, class... Among>
constexpr std::size_t place_in(const std::variant<Among...>*) {
    return Messages<Among...>::template place_of<T>();
}
template <class T>
constexpr std::size_t kStepNumber = place_in<T>(static_cast<Step*>(nullptr));

std::string text_of(const Turn& turn) {
    if (const auto* delivery = std::get_if<Delivery>(&turn.given))
        return "<- " + raftbus::to_text(delivery->envelope.from) + " " +
               raftbus::to_text(delivery->message);
    if (const auto* fired = std::get_if<TimerFired>(&turn.given))
        return "timer " + std::to_string(fired->timer) + " fires";
    if (const auto* done = std::get_if<JobDone>(&turn.given))
        return "job " + std::to_string(done->job) + " is done";
    if (std::holds_alternative<Made>(turn.given)) return "is made";
    return std::holds_alternative<Started>(turn.given) ? "starts" : "is drained";
}
std::string text_of(const Sent& sent) {
    return "-> " + raftbus::to_text(sent.to) + " " + raftbus::to_text(sent.message);
}
std::string text_of(const TimerSet& set) {
    const std::string timer = "timer " + std::to_string(set.timer);
    return set.after ? "sets " + timer + " to " + std::to_string(set.after->count()) + "us"
                     : "cancels " + timer;
}
std::string text_of(const Drawn& drawn) {
    return "draws " + std::to_string(drawn.number);
}
std::string text_of(const Logged& logged) {
    return "logs: " + logged.text;
}
std::string text_of(const Asked& asked) {
    const std::string call = "asks " + asked.call + " #" + std::to_string(asked.arguments);
    return asked.ending == Asked::returned
               ? call + ": " + std::to_string(asked.answer.size()) + "B"
               : call + ", which fails: " + std::string(asked.answer.view());
}
std::string text_of(const Picture&) {
    return "a picture";
}
std::string text_of(const DataPicture&) {
    return "a picture";
}
std::string text_of(const Hashed& sent) {
    return "-> " + raftbus::to_text(sent.to) + " " + std::string(name_of(sent.type)) + ", " +
           std::to_string(sent.bytes) + "B with the checksum " + std::to_string(sent.crc);
}

Form form_for(ActorName actor) {
    return holds_values(part_of(actor)) ? Form::bodies : Form::sizes;
}

// Writes a Turn up to what it was given.
template <class Given>
void open_turn(Writer& out, ActorName actor, Moment now) {
    constexpr std::size_t kGiven = place_in<Given>(static_cast<decltype(Turn::given)*>(nullptr));
    out.flats(Writer::Array<2>(), kStepNumber<Turn>, Writer::Array<3>(), actor, now,
              Writer::Array<2>(), kGiven);
}

void gather_bodies(const TypeTable& type, const void* object, std::vector<SharedBytes>& bodies) {
    if (type.kind == TypeKind::bytes) {
        const auto& body = *static_cast<const SharedBytes*>(object);
        if (!body.empty() && !Reader::is_made_up(body)) bodies.push_back(body);
    } else if (type.kind == TypeKind::optional || type.kind == TypeKind::list) {
        const TypeTable::Content items = type.content_of(object);
        for (std::size_t i = 0; i < items.count; ++i)
            gather_bodies(*type.parts[0], type.item_of(items, i), bodies);
    } else if (type.kind == TypeKind::choice) {
        const auto [held, index] = type.content_of(object);
        gather_bodies(*type.parts[index], held, bodies);
    } else if (type.kind == TypeKind::record) {
        const TypeTable::Fields fields = type.fields_of(object);
        for (std::size_t i = 0; i < type.parts.size(); ++i)
            gather_bodies(*type.parts[i], fields[i], bodies);
    }
}

}  // namespace

Part part_of(ActorName actor) {
    return actor == ActorName::storage         ? Part::storage
           : actor == ActorName::state_machine ? Part::state_machine
           : actor == ActorName::gateway       ? Part::gateway
                                               : Part::raft;
}

std::string_view name_of_part(Part part) {
    constexpr std::string_view kNames[] = {"raft", "storage", "state_machine", "gateway"};
    return kNames[static_cast<std::size_t>(part)];
}

// ---- steps

StepBytes write_step(std::string& memory, const Step& step) {
    Writer out(memory, std::holds_alternative<Asked>(step) ? Form::bodies : Form::sizes);
    out.put(step);
    return {out.written(), out.long_bytes()};
}

std::string bytes_of(const Step& step) {
    std::string bytes;
    bytes.resize(write_step(bytes, step).bytes.size());
    return bytes;
}

StepBytes write_turn(std::string& memory, Moment now, const Envelope& envelope,
                     const AnyMessage& message, Splices* splices) {
    Writer out(memory, form_for(envelope.to.actor));
    out.splice_into(splices);
    open_turn<Delivery>(out, envelope.to.actor, now);
    out.flats(Writer::Array<2>(), envelope);
    out.put(message);
    return {out.written(), out.long_bytes()};
}

StepBytes write_drained(std::string& memory, ActorName actor, Moment now, const Cause& cause) {
    Writer out(memory, Form::sizes);
    open_turn<Drained>(out, actor, now);
    out.flats(Writer::Array<1>(), cause);
    return {out.written()};
}

StepBytes write_sent(std::string& memory, ActorName sender, Address receiver, const Cause& cause,
                     const AnyMessage& message, Splices* splices) {
    // A proposal names the checksum of its body.
    Writer out(memory, message.get_if<Propose>() ? Form::sizes : form_for(sender));
    out.splice_into(splices);
    out.flats(Writer::Array<2>(), kStepNumber<Sent>, Writer::Array<3>(), receiver, cause);
    out.put(message);
    return {out.written(), out.long_bytes()};
}

std::string_view first_step(std::string_view steps) {
    MsgpackValue value;
    return MsgpackReader(steps).read(value) ? value.raw : std::string_view();
}

bool begins_a_turn(std::string_view step) {
    return step.size() > 1 && (step[1] == kStepNumber<Picture> || step[1] == kStepNumber<Turn> ||
                               step[1] == kStepNumber<DataPicture>);
}

bool is_hashed(std::string_view step) {
    return step.size() > 1 && step[1] == kStepNumber<Hashed>;
}

Result<Step> decode_step(std::string_view step) {
    Step decoded;
    if (const Status read = read_into(decoded, SharedBytes::copy(step)); !read) return read.error();
    const auto* turn = std::get_if<Turn>(&decoded);
    if (turn && turn->actor >= ActorName::bus)
        return Error{"a turn of an actor that is not recorded"};
    return decoded;
}

std::string to_text(const Step& step) {
    return std::visit([](const auto& one) { return text_of(one); }, step);
}

std::vector<SharedBytes> bodies_in(const Step& step) {
    if (const auto* asked = std::get_if<Asked>(&step)) return {asked->answer};
    std::vector<SharedBytes> bodies;
    const auto gather = [&](const AnyMessage& message) {
        gather_bodies(table_of(message.type()), message.object(), bodies);
    };
    if (const auto* sent = std::get_if<Sent>(&step)) gather(sent->message);
    if (const auto* turn = std::get_if<Turn>(&step))
        if (const auto* delivery = std::get_if<Delivery>(&turn->given)) gather(delivery->message);
    return bodies;
}

// ---- pictures

std::string picture_of(const RaftOptions& options) {
    return written(options, Form::sizes);
}
std::string picture_of(const Election& election, bool named) {
    return written(election, named ? Form::named : Form::sizes);
}
std::string picture_of(const Replicator& replicator, bool named) {
    return written(replicator, named ? Form::named : Form::sizes);
}

Status restore(RaftOptions& options, std::string_view picture) {
    return read_into(options, SharedBytes::copy(picture));
}
Status restore(Election& election, std::string_view picture) {
    return read_into(election, SharedBytes::copy(picture));
}
Status restore(Replicator& replicator, std::string_view picture) {
    return read_into(replicator, SharedBytes::copy(picture), &replicator);
}

}  // namespace raftbus::recording
