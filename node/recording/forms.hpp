// SPDX-License-Identifier: MPL-2.0
// forms: how messages and the states of actors become msgpack, and come back. Only sources of
// this floor include it.
//
// The forms are those of messages/msgpack/fields.hpp. Besides: a container is an array, a moment a
// number, a message [type, fields], and a body its bytes or only its size (Form).
#pragma once

#include <endian.h>

#include <bit>
#include <cstring>
#include <span>
#include <unordered_map>

#include "actors/replicator/replicator.hpp"
#include "messages/msgpack/fields.hpp"
#include "node/recording/splices.hpp"

namespace raftbus {

// The friend of all classes with RAFTBUS_STATE.
struct StateOf {
    template <class T, class Use>
    static void visit(T& object, Use use) {
        object.with_state(use);
    }
    static void lead(Replicator& r) {
        r.role_.emplace<Leader>(r.context_, r.options_, r.policy_, r.log_, r.fence_, r.speaks_,
                                r.proposals_);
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
using Seconds = std::chrono::duration<double>;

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

template <class T>
concept Scalar = wire::Number<T> || wire::Enumerator<T> || wire::StrongNumber<T> ||
                 std::same_as<T, Duration> || std::same_as<T, Moment>;
// Frequent structs that have only scalars, and structs of them.
template <class T>
concept Flat = std::same_as<T, Envelope> || std::same_as<T, Cause> || std::same_as<T, Address> ||
               std::same_as<T, BatchHeader>;

// Each request passes through here, so it writes msgpack itself.
class Writer {
public:
    struct TooLong {};  // is thrown soon after it has written more than `bytes_max`
    // Writes over `memory` from its beginning, and makes it longer if it has to.
    Writer(std::string& memory, Form form, std::size_t bytes_max = SIZE_MAX)
        : memory_(memory),
          bytes_max_(bytes_max),
          named_(form == Form::named),
          keeps_all_(form == Form::bodies) {}
    Writer(Writer&&) = delete;

    // Long bodies are listed there instead of being written, unless it is null.
    void splice_into(Splices* splices) { splices_ = splices; }
    std::string_view written() const { return {memory_.data(), next_}; }
    // Of the bodies of kInlineBytesMax and more that were written.
    std::size_t long_bytes() const { return long_bytes_; }
    void array(std::size_t size) {
        size <= kFixArrayMax ? byte(kFixArray | size) : head(kArray32, std::uint32_t(size));
    }
    template <std::size_t>
    struct Array {};  // the head of one with that many items
    // Writes scalars, flat structs without their names, and heads of arrays.
    template <class... T>
    [[gnu::flatten]] void flats(const T&... v) {
        char* at = room(((Scalar<T> ? kNumberBytesMax : kNumberBytesMax * sizeof v) + ...));
        ((at = flat(at, v)), ...);
        next_ = at;
    }
    template <class T>
    void put(const T& v) {
        if constexpr (Scalar<T>) {
            flats(v);
        } else if constexpr (Flat<T>) {
            named_ ? members(v) : flats(v);
        } else if constexpr (std::same_as<T, Seconds>) {
            number(std::bit_cast<std::uint64_t>(v.count()));
        } else if constexpr (std::same_as<T, std::string>) {
            text(v);
        } else if constexpr (std::same_as<T, std::string_view>) {
            bytes(v);
        } else if constexpr (std::same_as<T, SharedBytes>) {
            keeps_bodies_ || keeps_all_ ? bytes(v.view()) : number(v.size());
        } else if constexpr (std::same_as<T, BodyMemory>) {
            byte(kNil);
        } else if constexpr (kIsA<T, std::optional>) {
            v ? put(*v) : byte(kNil);
        } else if constexpr (kIsA<T, std::variant>) {
            array(2), number(v.index());
            std::visit([&](const auto& one) { put(one); }, v);
        } else if constexpr (std::same_as<T, AnyMessage>) {
            array(2), number(v.type());
            put_described(table_of(v.type()), v.object());
        } else if constexpr (std::same_as<T, std::vector<ClientFrame>>) {
            frames(v);
        } else if constexpr (std::same_as<T, std::vector<CommandOutcome>> ||
                             std::same_as<T, std::vector<Query>> ||
                             std::same_as<T, std::vector<Answer>>) {
            mostly_first(v);
        } else if constexpr (kIsA<T, std::unordered_map>) {  // equal ones give equal bytes
            std::vector<const typename T::value_type*> sorted;
            for (const auto& item : v) sorted.push_back(&item);
            std::ranges::sort(sorted, [](auto* a, auto* b) { return a->first < b->first; });
            array(v.size());
            for (const auto* item : sorted) put(*item);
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
            named_ ? open(sizeof...(member), names) : array(sizeof...(member));
            ((named_ ? name(names) : void(), put(member)), ...);
        });
        if constexpr (std::same_as<T, Batch> || std::same_as<T, StateInstalled>)
            keeps_bodies_ = false;
    }
    // These methods give the same bytes as put().
    void put_described(const TypeTable& type, const void* object);
    void put_list(const TypeTable& type, const void* object);
    void put_record(const TypeTable& type, const void* object);
    // These have an item for each request, so they have shorter ways.
    void frames(std::span<const ClientFrame> all);
    std::size_t run_of_frames(std::span<const ClientFrame> all);
    void bodies_of(std::span<const ClientFrame> run);
    template <class Variant>
    void mostly_first(const std::vector<Variant>& all);
    void open(std::size_t count, std::string_view names);
    // Writes the first of "a_, b_" and removes it; nothing if there is no name.
    void name(std::string_view& names);
    void number(std::uint64_t v) { put(v); }
    void bytes(std::string_view v) {
        if (v.size() > UINT8_MAX) return long_bytes(v);
        next_ = with_short(with_byte(room(2 + v.size()), kBin8), v);
    }
    void text(std::string_view v);
    void long_bytes(std::string_view v);
    void content(std::string_view v) { next_ = with(room(v.size()), v); }
    void head(std::uint8_t type, std::uint32_t v) {
        next_ = typed(room(kNumberBytesMax), type, htobe32(v));
    }
    void byte(std::uint64_t v) { next_ = with_byte(room(1), v); }
    // Where the next `size` bytes go.
    char* room(std::size_t size) {
        if (size > static_cast<std::size_t>(end_ - next_)) [[unlikely]]
            make_room(size);
        return next_;
    }
    void make_room(std::size_t size);

    // These write at a place that has room, and return the place behind. It stays in a register,
    // which next_ cannot: any byte that is written might change a member.
    template <std::size_t size>
    static char* flat(char* at, Array<size>) {
        static_assert(size <= kFixArrayMax);
        return with_byte(at, kFixArray | size);
    }
    template <class T>
    static char* flat(char* at, const T& v) {
        if constexpr (std::same_as<T, bool>) {
            return with_byte(at, kFalse + v);
        } else if constexpr (wire::StrongNumber<T>) {
            return flat(at, v.value);
        } else if constexpr (std::same_as<T, Duration>) {
            return flat(at, v.count());
        } else if constexpr (std::same_as<T, Moment>) {
            return flat(at, v.time_since_epoch());
        } else if constexpr (Scalar<T>) {
            const auto n = static_cast<std::uint64_t>(v);
            const bool negative = std::is_signed_v<T> && n > INT64_MAX;
            return n <= kFixIntMax   ? with_byte(at, n)
                   : n <= UINT32_MAX ? typed(at, kUint32, htobe32(std::uint32_t(n)))
                                     : typed(at, negative ? kInt64 : kUint64, htobe64(n));
        } else {
            with_members(const_cast<T&>(v), [&](std::string_view, const auto&... member) {
                at = flat(at, Array<sizeof...(member)>());
                ((at = flat(at, member)), ...);
            });
            return at;
        }
    }
    static char* quickly(char* at, const Written& written);
    static char* quickly(char* at, const GetQuery& query);
    static char* quickly(char* at, const GetAnswer& answer);
    static char* typed(char* at, std::uint8_t type, auto big_endian) {
        std::memcpy(with_byte(at, type), &big_endian, sizeof big_endian);
        return at + 1 + sizeof big_endian;
    }
    static char* with_byte(char* at, std::uint64_t v) { return *at = static_cast<char>(v), at + 1; }
    static char* with(char* at, std::string_view v) { return at + v.copy(at, v.size()); }
    static char* with_short(char* at, std::string_view v) {
        return with(with_byte(at, v.size()), v);
    }

    static constexpr std::size_t kNumberBytesMax = 9;
    static constexpr std::uint8_t kFixIntMax = 0x7f, kFixArray = 0x90, kFixArrayMax = 15,
                                  kFixStr = 0xa0, kFixStrMax = 31, kNil = 0xc0, kFalse = 0xc2,
                                  kBin8 = 0xc4, kBin32 = 0xc6, kUint32 = 0xce, kUint64 = 0xcf,
                                  kInt64 = 0xd3, kStr32 = 0xdb, kArray32 = 0xdd, kMap32 = 0xdf;

    std::string& memory_;
    const std::size_t bytes_max_;
    const bool named_, keeps_all_;
    bool keeps_bodies_ = false;
    std::size_t long_bytes_ = 0;
    Splices* splices_ = nullptr;
    char* next_ = memory_.data();
    char* end_ = next_ + memory_.size();
};

// Throws wire::Malformed.
class Reader {
public:
    // `whole`: the replicator that is being filled, if one is.
    explicit Reader(wire::Unpacker& in, Replicator* whole = nullptr) : in_(in), whole_(whole) {}
    // True for the zeros that stand for a body of which only the size was kept.
    static bool is_made_up(const SharedBytes& body);

    // Only replays read, so this function is compiled for a short build rather than for speed.
    template <class T>
    [[gnu::noinline, gnu::cold]] void get(T& v) {
        if constexpr (Plain<T>) {
            in_.get(v);
        } else if constexpr (std::same_as<T, Moment>) {
            v = Moment(take<Duration>());
        } else if constexpr (std::same_as<T, Seconds>) {
            v = Seconds(std::bit_cast<double>(take<std::uint64_t>()));
        } else if constexpr (std::same_as<T, std::string_view>) {
            v = view();
        } else if constexpr (std::same_as<T, SharedBytes>) {
            v = body();
        } else if constexpr (std::same_as<T, BodyMemory>) {
            in_.skip(1);
            v = std::make_shared_for_overwrite<char[]>(BodyReceiver::kBodyBytesMax);
        } else if constexpr (kIsA<T, std::optional>) {
            in_.next_is(MsgpackKind::nil) ? (in_.skip(1), absent(v)) : get(present(v));
        } else if constexpr (kIsA<T, std::variant>) {
            choose(v, choice(std::variant_size_v<T>));
            std::visit([&](auto& one) { get(one); }, v);
        } else if constexpr (std::same_as<T, AnyMessage>) {
            v = AnyMessage(choice(kMessageCount));
            get_described(table_of(v.type()), v.object());
        } else if constexpr (std::same_as<T, std::vector<ClientFrame>>) {
            v = frames();
        } else if constexpr (std::ranges::range<T> && !requires { v.clear(); }) {
            expect(v.size());
            for (auto& item : v) get(item);
        } else if constexpr (std::ranges::range<T>) {
            v.clear();
            for (std::uint64_t left = in_.array(); left > 0; --left) {
                auto item = blank(v);
                get(item);
                if constexpr (requires { v.push_back(std::move(item)); })
                    v.push_back(std::move(item));
                else
                    v.insert(v.end(), std::move(item));
            }
        } else {
            with_members(v, [&](std::string_view, auto&... member) {
                expect(sizeof...(member));
                (get(member), ...);
            });
            if constexpr (std::same_as<T, Address>) expect_actor(v.actor);
            if constexpr (requires { v.link_again(); }) v.link_again();
        }
    }

private:
    void get_described(const TypeTable& type, void* object);
    template <class T>
    static auto blank(const T&) {
        if constexpr (requires { typename T::mapped_type; })
            return std::pair(typename T::key_type{}, typename T::mapped_type{});
        else
            return typename T::value_type{};
    }
    // An optional part that takes references is made by its owner's constructor, or never.
    template <class T>
    static T& present(std::optional<T>& v) {
        if constexpr (requires { T{}; }) v.emplace(T{});
        if (!v) throw wire::Malformed{"a part is there that the options leave out"};
        return *v;
    }
    template <class T>
    static void absent(std::optional<T>& v) {
        if constexpr (requires { T{}; }) v.reset();
        if (v) throw wire::Malformed{"a part is missing that the options ask for"};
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
    std::vector<ClientFrame> frames();
    std::string_view view();  // into the bytes that are read

    wire::Unpacker& in_;
    Replicator* const whole_;
};

// Throws Writer::TooLong.
template <class T>
std::string written(const T& object, Form form, std::size_t bytes_max = SIZE_MAX) {
    std::string bytes;
    Writer out(bytes, form, bytes_max);
    out.put(object);
    bytes.resize(out.written().size());
    return bytes;
}

template <class T>
Status read_into(T& object, const SharedBytes& bytes, Replicator* whole = nullptr) {
    const auto error = wire::unpack(bytes.view(), bytes, {},
                                    [&](wire::Unpacker& in) { Reader(in, whole).get(object); });
    if (error) return *error;
    return Done{};
}

}  // namespace raftbus::recording
