// SPDX-License-Identifier: MPL-2.0
#include "recording/steps.hpp"

#include "actors/election/election.hpp"
#include "messages/text.hpp"
#include "recording/forms.hpp"

namespace raftbus::recording {
namespace {

template <class T, class... Among>
constexpr std::size_t place_in(const std::variant<Among...>*) {
    return Messages<Among...>::template place_of<T>();
}
template <class T>
constexpr std::size_t kStepNumber = place_in<T>(static_cast<Step*>(nullptr));

template <class T>
std::string written(const T& object, bool named) {
    std::string bytes;
    Writer(bytes, named ? Form::named : Form::sizes).put(object);
    return bytes;
}

template <class T>
Status read_into(T& object, std::string_view bytes, Replicator* whole = nullptr) {
    const SharedBytes head = SharedBytes::copy(bytes);
    const auto error = wire::unpack(head.view(), head, {},
                                    [&](wire::Unpacker& in) { Reader(in, whole).get(object); });
    if (error) return *error;
    return Done{};
}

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

Form form_for(ActorName actor) {
    return part_of(actor) == Part::raft ? Form::sizes : Form::bodies;
}

template <class T>
void gather_bodies(const T& v, std::vector<SharedBytes>& bodies) {
    const auto gather = [&](const auto&... part) { (gather_bodies(part, bodies), ...); };
    if constexpr (std::same_as<T, SharedBytes>) {
        if (!v.empty()) bodies.push_back(v);
    } else if constexpr (kIsA<T, std::optional>) {
        if (v) gather(*v);
    } else if constexpr (kIsA<T, std::variant>) {
        std::visit(gather, v);
    } else if constexpr (kIsA<T, std::vector>) {
        for (const auto& item : v) gather(item);
    } else if constexpr (wire::Fielded<T>) {
        v.with_fields(gather);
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

// ---- forms

void Writer::open(std::size_t count, std::string_view names) {
    if (!named_ || names.empty()) return array(count);
    packer_.pack_map(static_cast<std::uint32_t>(count));
}

void Writer::name(std::string_view& names) {
    if (names.empty()) return;
    const std::string_view first = names.substr(0, names.find(','));
    names.remove_prefix(std::min(first.size() + 2, names.size()));
    text(first.substr(0, first.size() - (first.ends_with('_') ? 1 : 0)));
}

void Writer::number(std::uint64_t v) {
    packer_.pack_uint64(v);
}

void Writer::signed_number(std::int64_t v) {
    packer_.pack_int64(v);
}

void Writer::text(std::string_view v) {
    const auto size = static_cast<std::uint32_t>(v.size());
    packer_.pack_str(size).pack_str_body(v.data(), size);
}

void Writer::bytes(std::string_view v) {
    const auto size = static_cast<std::uint32_t>(v.size());
    packer_.pack_bin(size).pack_bin_body(v.data(), size);
}

std::size_t Reader::choice(std::size_t among) {
    expect(2);
    const auto index = take<std::size_t>();
    if (index >= among) throw wire::Malformed{"no such kind: " + std::to_string(index)};
    return index;
}

void Reader::expect(std::size_t members) {
    if (in_.array() != members) throw wire::Malformed{"a struct has other members"};
}

void Reader::expect_actor(ActorName actor) {
    if (actor > ActorName::bus) throw wire::Malformed{"no such actor"};
}

SharedBytes Reader::body() {
    static char zeros[BodyReceiver::kBodyBytesMax];  // never written, so they take no memory
    SharedBytes kept;
    if (in_.next_is(MsgpackKind::binary)) return in_.get(kept), kept;
    const auto size = take<std::size_t>();
    if (size > sizeof zeros) throw wire::Malformed{"a body is too long"};
    return {nullptr, {zeros, size}};
}

// ---- steps

void append_step(std::string& to, const Step& step) {
    Writer(to, std::holds_alternative<Asked>(step) ? Form::bodies : Form::sizes).put(step);
}

void append_turn(std::string& to, Moment now, const Envelope& envelope, const AnyMessage& message) {
    Writer out(to, form_for(envelope.to.actor));
    out.array(2), out.put(kStepNumber<Turn>);
    out.array(3), out.put(envelope.to.actor), out.put(now);
    out.array(2), out.put(place_in<Delivery>(static_cast<decltype(Turn::given)*>(nullptr)));
    out.array(2), out.put(envelope), out.put(message);
}

void append_sent(std::string& to, ActorName sender, Address receiver, const Cause& cause,
                 const AnyMessage& message) {
    Writer out(to, form_for(sender));
    out.array(2), out.put(kStepNumber<Sent>);
    out.array(3), out.put(receiver), out.put(cause), out.put(message);
}

std::string_view first_step(std::string_view steps) {
    MsgpackValue value;
    return MsgpackReader(steps).read(value) ? value.raw : std::string_view();
}

bool begins_a_turn(std::string_view step) {
    return step.size() > 1 && (step[1] == kStepNumber<Picture> || step[1] == kStepNumber<Turn>);
}

Result<Step> decode_step(std::string_view step) {
    Step decoded;
    if (const Status read = read_into(decoded, step); !read) return read.error();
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
    const auto gather = [&](const auto& message) { gather_bodies(message, bodies); };
    if (const auto* sent = std::get_if<Sent>(&step)) sent->message.visit(gather);
    if (const auto* turn = std::get_if<Turn>(&step))
        if (const auto* delivery = std::get_if<Delivery>(&turn->given))
            delivery->message.visit(gather);
    return bodies;
}

// ---- pictures

std::string picture_of(const RaftOptions& options, bool named) {
    return written(options, named);
}
std::string picture_of(const Election& election, bool named) {
    return written(election, named);
}
std::string picture_of(const Replicator& replicator, bool named) {
    return written(replicator, named);
}

Status restore(RaftOptions& options, std::string_view picture) {
    return read_into(options, picture);
}
Status restore(Election& election, std::string_view picture) {
    return read_into(election, picture);
}
Status restore(Replicator& replicator, std::string_view picture) {
    return read_into(replicator, picture, &replicator);
}

}  // namespace raftbus::recording
