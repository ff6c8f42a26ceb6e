// SPDX-License-Identifier: MPL-2.0
// fields: how structs with RAFTBUS_FIELDS become msgpack and come back. Only sources that
// encode such structs include it.
//
// Forms: a struct is an array of its fields; a strong number, an enum and a duration are integers;
// an optional is nil or the value; a variant is [index, value]; SharedBytes are bin, or the number
// of the frame that carries them.
//
// The methods that take a TypeTable serve any type. The templates give the same bytes faster, but
// are compiled for each type, so they are only for what every request passes through.
#pragma once

#include <concepts>
#include <msgpack/pack.hpp>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "messages/codec.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/msgpack/sink.hpp"
#include "messages/type_table.hpp"

namespace raftbus::wire {

template <class T>
concept Fielded = requires { T::kFieldNames; };
template <class T>
concept StrongNumber = requires(T& t) {
    typename T::rep;
    { t.value } -> std::convertible_to<typename T::rep>;
};
template <class T>
concept Number = std::is_integral_v<T>;
template <class T>
concept Enumerator = std::is_enum_v<T>;

// Plain pairs of the vocabulary, which have no with_fields() because they are literal types.
template <class T, class M>
concept Is = std::same_as<std::remove_const_t<T>, M>;
template <class T>
concept Composite = Fielded<T> || Is<T, EntryId> || Is<T, Address> || Is<T, RequestId>;

// Calls use(part, part, …).
template <Composite T, class Use>
auto with_parts(T& v, Use use) {
    if constexpr (Is<T, EntryId>)
        return use(v.index, v.term);
    else if constexpr (Is<T, Address>)
        return use(v.node, v.actor);
    else if constexpr (Is<T, RequestId>)
        return use(v.node, v.number);
    else
        return v.with_fields(use);
}

// Packs values into `head`; long SharedBytes go to `bodies`.
class Packer {
public:
    explicit Packer(EncodedMessage& out) : out_(out), sink_(out.head), packer_(sink_) {}

    // The head of an array, whose `size` values are put next.
    void array(std::size_t size) {
        pack_array(size);
        sink_.flushed();
    }
    template <class... T>
    void put(const T&... values) {
        (pack(values), ...);
        sink_.flushed();
    }
    void put_described(const TypeTable& type, const void* object) {
        pack_described(type, object);
        sink_.flushed();
    }

private:
    void pack_described(const TypeTable& type, const void* object);
    void pack_list(const TypeTable& type, const void* object);
    void pack_array(std::size_t size) { packer_.pack_array(static_cast<std::uint32_t>(size)); }
    template <Number T>
    void pack(T v) {
        if constexpr (std::is_same_v<T, bool>)
            v ? packer_.pack_true() : packer_.pack_false();
        else if constexpr (std::is_signed_v<T>)
            packer_.pack_int64(v);
        else
            packer_.pack_uint64(v);
    }
    template <Enumerator T>
    void pack(T v) {
        pack(static_cast<std::underlying_type_t<T>>(v));
    }
    template <StrongNumber T>
    void pack(const T& v) {
        pack(v.value);
    }
    void pack(Duration v) { pack(v.count()); }
    void pack(const std::string& v) {
        packer_.pack_str(static_cast<std::uint32_t>(v.size()));
        packer_.pack_str_body(v.data(), static_cast<std::uint32_t>(v.size()));
    }
    void pack(const SharedBytes& v) {
        if (v.size() >= kInlineBytesMax) {
            pack(out_.bodies.size());
            out_.bodies.push_back(v);
        } else {
            packer_.pack_bin(static_cast<std::uint32_t>(v.size()));
            packer_.pack_bin_body(v.data(), static_cast<std::uint32_t>(v.size()));
        }
    }
    template <class T>
    void pack(const std::optional<T>& v) {
        if (v)
            pack(*v);
        else
            packer_.pack_nil();
    }
    template <class T>
    void pack(const std::vector<T>& v) {
        pack_array(v.size());
        for (const T& item : v) pack(item);
    }
    template <class... T>
    void pack(const std::variant<T...>& v) {
        pack_array(2);
        pack(v.index());
        std::visit([&](const auto& alternative) { pack(alternative); }, v);
    }
    template <Composite T>
    void pack(const T& v) {
        with_parts(v, [&](const auto&... field) {
            if constexpr (requires { v.fields_in_use(); }) {
                const std::size_t count = v.fields_in_use();
                std::size_t index = 0;
                pack_array(count);
                ((index++ < count ? pack(field) : void()), ...);
            } else {
                pack_array(sizeof...(field));
                (pack(field), ...);
            }
        });
    }

    EncodedMessage& out_;
    MsgpackSink sink_;
    msgpack::packer<MsgpackSink> packer_;
};

// Thrown inside this header's users only; decode turns it into an Error.
struct Malformed {
    std::string what;
};

// Reads values from msgpack bytes, one after the other, without building a tree. Throws Malformed.
// What it returns shares the memory of `head`.
//
// Sizes are bounded by the number of bytes there are, so that a few bytes cannot ask for much
// memory, and nesting by the types.
class Unpacker {
public:
    // `bytes` is part of `head`; or `head` is empty, and the value holds no SharedBytes.
    Unpacker(std::string_view bytes, const SharedBytes& head,
             const std::vector<SharedBytes>& bodies)
        : reader_(bytes), head_(head), bodies_(bodies) {}

    void get_described(const TypeTable& type, void* object);
    // Reads the fields of a record, of whose array `count` values are left. Returns the number of
    // values that are left then.
    std::uint64_t get_fields(const TypeTable& type, void* object, std::uint64_t count);

    template <Number T>
    void get(T& v) {
        if constexpr (!std::is_same_v<T, bool>)
            if (std::uint8_t small = 0; reader_.take_fixint(small)) {
                v = static_cast<T>(small);
                return;
            }
        get_wide(v);
    }
    template <Enumerator T>
    void get(T& v) {
        std::underlying_type_t<T> raw;
        get(raw);
        v = static_cast<T>(raw);
    }
    template <StrongNumber T>
    void get(T& v) {
        get(v.value);
    }
    void get(Duration& v) {
        Duration::rep raw;
        get(raw);
        v = Duration(raw);
    }
    void get(std::string& v) {
        const MsgpackValue value = next("a string");
        if (value.kind != MsgpackKind::string) throw Malformed{"a string was expected"};
        v.assign(value.bytes);
    }
    void get(SharedBytes& v) {
        if (std::string_view bytes; reader_.take_short_bin(bytes)) {
            v = head_.part(bytes);
            return;
        }
        const MsgpackValue value = next("bytes");
        if (value.kind == MsgpackKind::binary)
            v = head_.part(value.bytes);
        else if (value.kind == MsgpackKind::unsigned_integer && value.number < bodies_.size())
            v = bodies_[value.number];
        else
            throw Malformed{"bytes or the number of a frame were expected"};
    }
    template <class T>
    void get(std::optional<T>& v) {
        if (reader_.take_nil())
            v.reset();
        else
            get(v.emplace());
    }
    template <class T>
    void get(std::vector<T>& v) {
        const std::uint64_t count = list();
        v.clear();
        v.reserve(std::min(count, kReservedMax));
        for (std::uint64_t i = 0; i < count; ++i) get(v.emplace_back());
    }
    template <class... T>
    void get(std::variant<T...>& v) {
        const std::uint64_t count = array();
        std::size_t index;
        if (count < 2) throw Malformed{"a choice of two fields was expected"};
        get(index);
        get_alternative(index, v);
        skip(count - 2);
    }
    // Fields that are missing at the end stay as they are; surplus ones are skipped.
    template <Composite T>
    void get(T& v) {
        std::uint64_t count = array();
        with_parts(v, [&](auto&... field) { (get_field(field, count), ...); });
        skip(count);
    }
    // Makes the index-th alternative of `v` and fills it.
    template <class... T>
    void get_alternative(std::size_t index, std::variant<T...>& v) {
        using Fill = void (*)(Unpacker&, std::variant<T...>&);
        static constexpr Fill fills[] = {
            [](Unpacker& u, std::variant<T...>& to) { u.get(to.template emplace<T>()); }...};
        if (index >= sizeof...(T)) throw Malformed{"no such kind: " + std::to_string(index)};
        fills[index](*this, v);
    }

    // Enters an array and returns how many values follow.
    std::uint64_t array() {
        std::uint8_t few = 0;
        return reader_.take_fixarray(few) ? few : wide_array();
    }
    void skip(std::uint64_t values) {
        MsgpackValue value;
        for (; values > 0; --values)
            if (!reader_.read(value)) throw Malformed{"not msgpack: it breaks off"};
    }
    bool next_is(MsgpackKind kind) const {
        MsgpackValue value;
        return MsgpackReader(reader_).enter(value) && value.kind == kind;
    }
    bool done() const { return reader_.done(); }

private:
    // The claimed count may be false, so no more is reserved than a burst of requests needs.
    static constexpr std::uint64_t kReservedMax = 512;

    std::uint64_t list() {
        const std::uint64_t count = array();
        if (count > reader_.left()) throw Malformed{"an array is longer than the message"};
        return count;
    }
    void get_list(const TypeTable& type, void* object);
    template <Number Signed>
    void get_number(bool is_signed, void* object);
    template <Number T>
    [[gnu::noinline]] void get_wide(T& v) {
        const MsgpackValue value = next("a number");
        if constexpr (std::is_same_v<T, bool>) {
            if (value.kind != MsgpackKind::boolean) throw Malformed{"a boolean was expected"};
            v = value.boolean;
        } else {
            const bool negative = value.kind == MsgpackKind::negative_integer;
            if (!negative && value.kind != MsgpackKind::unsigned_integer)
                throw Malformed{"a number was expected"};
            const bool fits = negative ? std::in_range<T>(static_cast<std::int64_t>(value.number))
                                       : std::in_range<T>(value.number);
            if (!fits) throw Malformed{"a smaller number was expected"};
            v = static_cast<T>(value.number);
        }
    }
    [[gnu::noinline]] std::uint64_t wide_array() {
        const MsgpackValue value = next("an array");
        if (value.kind != MsgpackKind::array) throw Malformed{"an array was expected"};
        return value.number;
    }
    template <class T>
    void get_field(T& field, std::uint64_t& left) {
        if (left == 0) return;
        get(field);
        --left;
    }
    // One value; of an array or map only its head.
    MsgpackValue next(const char* expected) {
        MsgpackValue value;
        if (!reader_.enter(value))
            throw Malformed{std::string("not msgpack, or it breaks off: ") + expected +
                            " was expected"};
        return value;
    }

    MsgpackReader reader_;
    const SharedBytes& head_;
    const std::vector<SharedBytes>& bodies_;
};

// Runs `use` on an Unpacker of the one msgpack value in `bytes`. Returns what is wrong, if
// anything.
template <class Use>
std::optional<Error> unpack(std::string_view bytes, const SharedBytes& head,
                            const std::vector<SharedBytes>& bodies, Use use) {
    try {
        Unpacker unpacker(bytes, head, bodies);
        use(unpacker);
        if (!unpacker.done()) return Error{"surplus bytes after the msgpack value"};
        return std::nullopt;
    } catch (const Malformed& malformed) {
        return Error{malformed.what};
    }
}

}  // namespace raftbus::wire
