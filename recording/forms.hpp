// SPDX-License-Identifier: MPL-2.0
// forms: how messages and the states of actors become msgpack, and come back. Only sources of
// this floor include it.
//
// The forms are those of messages/msgpack/fields.hpp. Besides: a container is an array, a moment a
// number, a message [type, fields], and a body its bytes or only its size (Form).
#pragma once

#include "actors/replicator/replicator.hpp"
#include "messages/msgpack/fields.hpp"

namespace raftbus {

// The friend of all classes with RAFTBUS_STATE.
struct StateOf {
    template <class T, class Use>
    static void visit(T& object, Use use) {
        object.with_state(use);
    }
    static void lead(Replicator& r) {
        r.role_.emplace<Leader>(r.context_, r.options_, r.log_, r.fence_, r.speaks_, r.proposals_);
    }
};

}  // namespace raftbus

namespace raftbus::recording {

template <class T, template <class...> class Template>
inline constexpr bool kIsA = false;
template <template <class...> class Template, class... Parts>
inline constexpr bool kIsA<Template<Parts...>, Template> = true;

template <class T>
concept Plain = wire::Number<T> || wire::Enumerator<T> || wire::StrongNumber<T> ||
    std::same_as<T, Duration> || std::same_as<T, std::string>;
using BodyMemory = std::shared_ptr<char[]>;

// For plain structs of lower floors, which know nothing of recordings: see data/forms.hpp.
template <class T>
struct PartsOf {};

// Calls use(names, member, member, …).
template <class T, class Use>
void with_members(T& v, Use use) {
    if constexpr (std::is_empty_v<T>)
        use("");
    else if constexpr (wire::Fielded<T>)
        v.with_fields([&](auto&... field) { use(T::kFieldNames, field...); });
    else if constexpr (std::same_as<T, EntryId>)
        use("index, term", v.index, v.term);
    else if constexpr (wire::Composite<T>)
        wire::with_parts(v, [&](auto&... part) { use("", part...); });
    else if constexpr (kIsA<T, std::pair>)
        use("", v.first, v.second);
    else if constexpr (std::same_as<T, Cause>)
        use("message, request", v.message, v.request);
    else if constexpr (std::same_as<T, Delivery>)
        use("envelope, message", v.envelope, v.message);
    else if constexpr (requires { PartsOf<T>::kKnown; })
        PartsOf<T>::visit(v, use);
    else
        StateOf::visit(v, use);
}

enum class Form : std::uint8_t {
    sizes,   // of bodies; only a configuration is kept
    named,   // the same, and structs become maps
    bodies,  // are kept
};

class Writer {
public:
    Writer(std::string& to, Form form)
        : sink_{to}, named_(form == Form::named), keeps_all_(form == Form::bodies) {}

    void array(std::size_t size) { packer_.pack_array(static_cast<std::uint32_t>(size)); }
    template <class T>
    void put(const T& v) {
        if constexpr (std::same_as<T, bool>) {
            v ? packer_.pack_true() : packer_.pack_false();
        } else if constexpr (wire::Number<T>) {
            std::is_signed_v<T> ? signed_number(std::int64_t(v)) : number(std::uint64_t(v));
        } else if constexpr (wire::Enumerator<T>) {
            number(static_cast<std::uint64_t>(v));
        } else if constexpr (wire::StrongNumber<T>) {
            put(v.value);
        } else if constexpr (std::same_as<T, Duration>) {
            put(v.count());
        } else if constexpr (std::same_as<T, Moment>) {
            put(v.time_since_epoch());
        } else if constexpr (std::same_as<T, std::string> || std::same_as<T, std::string_view>) {
            text(v);
        } else if constexpr (std::same_as<T, SharedBytes>) {
            keeps_bodies_ || keeps_all_ ? bytes(v.view()) : number(v.size());
        } else if constexpr (std::same_as<T, BodyMemory>) {
            packer_.pack_nil();
        } else if constexpr (kIsA<T, std::optional>) {
            v ? put(*v) : void(packer_.pack_nil());
        } else if constexpr (kIsA<T, std::variant>) {
            array(2), number(v.index());
            std::visit([&](const auto& one) { put(one); }, v);
        } else if constexpr (std::same_as<T, AnyMessage>) {
            array(2), number(v.type());
            v.visit([&](const auto& one) { put(one); });
        } else if constexpr (std::ranges::range<T>) {
            array(v.size());
            for (const auto& item : v) put(item);
        } else {
            members(v);
        }
    }

private:
    template <class T>
    void members(const T& v) {
        if constexpr (std::same_as<T, Batch>) keeps_bodies_ = v.header.kind == BatchKind::config;
        if constexpr (std::same_as<T, StateInstalled>) keeps_bodies_ = true;
        // One function serves for reading and writing; here it changes nothing.
        with_members(const_cast<T&>(v), [&](std::string_view names, const auto&... member) {
            open(sizeof...(member), names);
            ((named_ ? name(names) : void(), put(member)), ...);
        });
        if constexpr (std::same_as<T, Batch> || std::same_as<T, StateInstalled>)
            keeps_bodies_ = false;
    }
    void open(std::size_t count, std::string_view names);
    // Writes the first of "a_, b_" and removes it; nothing if there is no name.
    void name(std::string_view& names);
    void number(std::uint64_t v);
    void signed_number(std::int64_t v);
    void text(std::string_view v);
    void bytes(std::string_view v);

    struct Sink {
        std::string& bytes;
        void write(const char* data, std::size_t size) {
            size == 1 ? bytes.push_back(*data) : void(bytes.append(data, size));
        }
    };
    Sink sink_;
    msgpack::packer<Sink> packer_{sink_};
    const bool named_, keeps_all_;
    bool keeps_bodies_ = false;
};

// Throws wire::Malformed.
class Reader {
public:
    // `whole`: the replicator that is being filled, if one is.
    explicit Reader(wire::Unpacker& in, Replicator* whole = nullptr) : in_(in), whole_(whole) {}

    template <class T>
    void get(T& v) {
        if constexpr (Plain<T>) {
            in_.get(v);
        } else if constexpr (std::same_as<T, Moment>) {
            v = Moment(take<Duration>());
        } else if constexpr (std::same_as<T, SharedBytes>) {
            v = body();
        } else if constexpr (std::same_as<T, BodyMemory>) {
            in_.skip(1);
            v = std::make_shared_for_overwrite<char[]>(BodyReceiver::kBodyBytesMax);
        } else if constexpr (kIsA<T, std::optional>) {
            in_.next_is(MsgpackKind::nil) ? (in_.skip(1), v.reset()) : get(v.emplace(blank(v)));
        } else if constexpr (kIsA<T, std::variant>) {
            choose(v, choice(std::variant_size_v<T>));
            std::visit([&](auto& one) { get(one); }, v);
        } else if constexpr (std::same_as<T, AnyMessage>) {
            v = AnyMessage(choice(kMessageCount));
            v.visit([&](auto& one) { get(one); });
        } else if constexpr (std::ranges::range<T>) {
            v.clear();
            for (std::uint64_t left = in_.array(); left > 0; --left)
                v.insert(v.end(), take<decltype(blank(v))>());
        } else {
            with_members(v, [&](std::string_view, auto&... member) {
                expect(sizeof...(member));
                (get(member), ...);
            });
            if constexpr (std::same_as<T, Address>) expect_actor(v.actor);
        }
    }

private:
    template <class T>
    static auto blank(const T&) {
        if constexpr (kIsA<T, std::map>)
            return std::pair<typename T::key_type, typename T::mapped_type>();
        else
            return typename T::value_type{};
    }
    template <class T>
    T take() {
        T v{};
        get(v);
        return v;
    }
    template <class... T>
    static void choose(std::variant<T...>& v, std::size_t index) {
        std::size_t place = 0;
        ((place++ == index ? void(v = T{}) : void()), ...);
    }
    void choose(std::variant<Follower, Leader>&, std::size_t index) {
        if (index == 1) StateOf::lead(*whole_);
    }
    std::size_t choice(std::size_t among);
    void expect(std::size_t members);
    static void expect_actor(ActorName actor);
    SharedBytes body();

    wire::Unpacker& in_;
    Replicator* const whole_;
};

}  // namespace raftbus::recording
