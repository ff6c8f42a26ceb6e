// SPDX-License-Identifier: MPL-2.0
#include "node/recording/forms.hpp"

namespace raftbus::recording {
namespace {

char zeros[BodyReceiver::kBodyBytesMax];  // never written, so they take no memory

bool same(const SharedBytes& a, std::string_view b) {
    if (a.data() == b.data()) [[likely]]
        return a.size() == b.size();
    return a.view() == b;
}

template <auto... kByte>
constexpr char kBytes[] = {static_cast<char>(kByte)...};
template <auto... kByte>
constexpr std::string_view kHead{kBytes<kByte...>, sizeof...(kByte)};

}  // namespace

void Writer::open(std::size_t count, std::string_view names) {
    if (!named_ || names.empty()) return array(count);
    head(kMap32, static_cast<std::uint32_t>(count));
}

void Writer::name(std::string_view& names) {
    if (names.empty()) return;
    const std::string_view first = names.substr(0, names.find(','));
    names.remove_prefix(std::min(first.size() + 2, names.size()));
    text(first.substr(0, first.size() - (first.ends_with('_') ? 1 : 0)));
}

void Writer::make_room(std::size_t size) {
    constexpr std::size_t kAheadMax = 4096;
    const std::size_t used = written().size();
    if (used + size > bytes_max_) throw TooLong{};
    memory_.resize(used + size + std::min(used, kAheadMax));
    next_ = memory_.data() + used;
    end_ = memory_.data() + memory_.size();
}

void Writer::text(std::string_view v) {
    v.size() <= kFixStrMax ? byte(kFixStr | v.size()) : head(kStr32, std::uint32_t(v.size()));
    content(v);
}

void Writer::long_bytes(std::string_view v) {
    head(kBin32, static_cast<std::uint32_t>(v.size()));
    const bool is_long = v.size() >= kInlineBytesMax;
    if (is_long) long_bytes_ += v.size();
    if (is_long && splices_ != nullptr)
        splices_->add(written().size(), v);
    else
        content(v);
}

std::string_view Reader::view() {
    SharedBytes part;
    in_.get(part);
    return part.view();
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
    SharedBytes kept;
    if (in_.next_is(MsgpackKind::binary)) return in_.get(kept), kept;
    const auto size = take<std::size_t>();
    if (size > sizeof zeros) throw wire::Malformed{"a body is too long"};
    return {nullptr, {zeros, size}};
}

bool Reader::is_made_up(const SharedBytes& body) {
    return body.data() == zeros;
}

// ---- messages, by their tables

void Writer::put_described(const TypeTable& type, const void* object) {
    switch (type.kind) {
        case TypeKind::boolean:
            return put(*static_cast<const bool*>(object));
        case TypeKind::unsigned_number:
            return put(type.number_of(object));
        case TypeKind::signed_number:
            return put(static_cast<std::int64_t>(type.number_of(object)));
        case TypeKind::text:
            return put(*static_cast<const std::string*>(object));
        case TypeKind::bytes:
            return put(*static_cast<const SharedBytes*>(object));
        case TypeKind::optional: {
            const auto [held, count] = type.content_of(object);
            return count > 0 ? put_described(*type.parts[0], held) : byte(kNil);
        }
        case TypeKind::list:
            return put_list(type, object);
        case TypeKind::choice: {
            const auto [held, index] = type.content_of(object);
            array(2);
            number(index);
            return put_described(*type.parts[index], held);
        }
        case TypeKind::record:
            return put_record(type, object);
    }
}

void Writer::put_list(const TypeTable& type, const void* object) {
    if (type.tag == TypeTag::client_frames)
        return put(*static_cast<const std::vector<ClientFrame>*>(object));
    if (type.tag == TypeTag::outcomes)
        return put(*static_cast<const std::vector<CommandOutcome>*>(object));
    if (type.tag == TypeTag::queries) return put(*static_cast<const std::vector<Query>*>(object));
    if (type.tag == TypeTag::answers) return put(*static_cast<const std::vector<Answer>*>(object));
    const TypeTable::Content items = type.content_of(object);
    array(items.count);
    for (std::size_t i = 0; i < items.count; ++i)
        put_described(*type.parts[0], type.item_of(items, i));
}

// A configuration is kept even where other bodies are not.
void Writer::put_record(const TypeTable& type, const void* object) {
    const bool has_configuration =
        type.tag == TypeTag::state_installed ||
        (type.tag == TypeTag::batch &&
         static_cast<const Batch*>(object)->header.kind == BatchKind::config);
    if (has_configuration) keeps_bodies_ = true;
    const TypeTable::Fields fields = type.fields_of(object);
    std::string_view names = type.field_names;
    named_ ? open(type.parts.size(), names) : array(type.parts.size());
    for (std::size_t i = 0; i < type.parts.size(); ++i) {
        if (named_) name(names);
        put_described(*type.parts[i], fields[i]);
    }
    if (has_configuration) keeps_bodies_ = false;
}

void Reader::get_described(const TypeTable& type, void* object) {
    switch (type.kind) {
        case TypeKind::boolean:
        case TypeKind::unsigned_number:
        case TypeKind::signed_number:
        case TypeKind::text:
            return in_.get_described(type, object);
        case TypeKind::bytes:
            return get(*static_cast<SharedBytes*>(object));
        case TypeKind::optional:
            if (in_.next_is(MsgpackKind::nil)) return in_.get_described(type, object);
            return get_described(*type.parts[0], type.add(object, 0));
        case TypeKind::list:
            if (type.tag == TypeTag::client_frames)
                return get(*static_cast<std::vector<ClientFrame>*>(object));
            type.clear(object, 0);
            for (std::uint64_t left = in_.array(); left > 0; --left)
                get_described(*type.parts[0], type.add(object, 0));
            return;
        case TypeKind::choice: {
            const std::size_t index = choice(type.parts.size());
            return get_described(*type.parts[index], type.add(object, index));
        }
        case TypeKind::record: {
            expect(type.parts.size());
            const TypeTable::Fields fields = type.fields_of(object);
            for (std::size_t i = 0; i < type.parts.size(); ++i)
                get_described(*type.parts[i], fields[i]);
            if (type.tag == TypeTag::address) expect_actor(static_cast<Address*>(object)->actor);
        }
    }
}

// ---- clients' frames
//
// They are an array of runs. A run has short bodies of one client: [route, key, their sizes as two
// bytes each, the bodies in one piece]. Any other frame is written as [frame].

void Writer::frames(std::span<const ClientFrame> all) {
    head(kArray32, 0);
    const std::size_t place_of_count = written().size() - sizeof(std::uint32_t);
    std::uint32_t runs = 0;
    for (; !all.empty(); ++runs) {
        const std::size_t taken = keeps_all_ ? run_of_frames(all) : 0;
        if (taken == 0) array(1), put(all[0]);
        all = all.subspan(std::max<std::size_t>(taken, 1));
    }
    runs = htobe32(runs);
    std::memcpy(memory_.data() + place_of_count, &runs, sizeof runs);
}

// Writes the first frames and returns their count, or 0 if they make no run.
std::size_t Writer::run_of_frames(std::span<const ClientFrame> all) {
    const std::string_view route = all[0].route.view(), key = all[0].public_key.view();
    std::array<std::uint16_t, 512> sizes;
    const char *begin = nullptr, *next = nullptr;  // of the last bodies that lie side by side
    std::size_t count = 0, apart = 0;              // bytes before those; mostly none
    for (const ClientFrame& frame : all.first(std::min(all.size(), sizes.size()))) {
        if (!frame.body || frame.body->size() >= kInlineBytesMax) break;  // no body: a fault
        if (frame.fault != ClientFault::none) break;
        if (!same(frame.route, route) || !same(frame.public_key, key)) break;
        const std::string_view body = frame.body->view();
        if (body.data() != next) [[unlikely]]
            apart += static_cast<std::size_t>(next - std::exchange(begin, body.data()));
        next = body.data() + body.size();
        sizes[count++] = htobe16(static_cast<std::uint16_t>(body.size()));
    }
    const std::size_t bytes = apart + static_cast<std::size_t>(next - begin);
    if (count < 2) return 0;
    array(4), put(all[0].route), put(all[0].public_key);
    head(kBin32, static_cast<std::uint32_t>(2 * count));
    content({reinterpret_cast<const char*>(sizes.data()), 2 * count});
    head(kBin32, static_cast<std::uint32_t>(bytes));
    apart == 0 ? content({begin, next}) : bodies_of(all.first(count));
    return count;
}

void Writer::bodies_of(std::span<const ClientFrame> run) {
    const char *begin = nullptr, *end = nullptr;
    for (const ClientFrame& frame : run) {
        const std::string_view body = frame.body->view();
        if (body.data() != end) {
            content({begin, end});
            begin = body.data();
        }
        end = body.data() + body.size();
    }
    content({begin, end});
}

std::vector<ClientFrame> Reader::frames() {
    std::vector<ClientFrame> all;
    for (std::uint64_t runs = in_.array(); runs > 0; --runs) {
        const std::uint64_t members = in_.array();
        if (members == 1) {
            all.push_back(take<ClientFrame>());
            continue;
        }
        if (members != 4) throw wire::Malformed{"a run of frames has other members"};
        const SharedBytes route = body(), key = body(), sizes = body(), bodies = body();
        std::string_view rest = bodies.view();
        for (std::size_t at = 0; at + 2 <= sizes.size(); at += 2) {
            std::uint16_t size = 0;
            std::memcpy(&size, sizes.data() + at, sizeof size);
            size = be16toh(size);
            if (size > rest.size()) throw wire::Malformed{"a run of frames breaks off"};
            all.push_back({route, bodies.part(rest.substr(0, size)), ClientFault::none, key});
            rest.remove_prefix(size);
        }
    }
    return all;
}

// ---- outcomes, queries and answers
//
// Most are of their variant's first kind. quickly() gives such an item the bytes that put() would,
// but for the width of its revision; or it returns null, and leaves the item to put().

template <class Variant>
void Writer::mostly_first(const std::vector<Variant>& all) {
    constexpr std::size_t kItemBytesMax = UINT8_MAX + 64;
    const bool quick = keeps_all_;
    array(all.size());
    for (auto item = all.begin(), end = all.end(); item != end;) {
        char* at = room(kItemBytesMax);
        const char* const last = end_ - kItemBytesMax;
        for (; quick && item != end && at <= last && item->index() == 0; ++item) {
            char* const behind = quickly(at, *std::get_if<0>(&*item));
            if (!behind) break;
            at = behind;
        }
        next_ = at;
        if (item != end && at <= last) put(*item++);
    }
}

template void Writer::mostly_first(const std::vector<CommandOutcome>&);
template void Writer::mostly_first(const std::vector<Query>&);
template void Writer::mostly_first(const std::vector<Answer>&);

inline char* Writer::quickly(char* at, const Written& written) {
    const auto [revision, found] = written;
    at = typed(with(at, kHead<kFixArray | 2, 0, kFixArray | 2>), kUint64, htobe64(revision));
    return flat(at, found);
}

inline char* Writer::quickly(char* at, const GetQuery& query) {
    const auto& [key, as_of, with_version, pin] = query;
    if (key.size() > UINT8_MAX) return nullptr;
    at = with(at, kHead<kFixArray | 2, 0, kFixArray | 4, kBin8>);
    return flat(flat(flat(with_short(at, key.view()), as_of), with_version), pin);
}

inline char* Writer::quickly(char* at, const GetAnswer& answer) {
    const auto& [item, as_of, with_version] = answer;
    if (!item) return nullptr;
    const auto& [key, value, revision, origin, lease, value_bytes] = *item;
    if (!key.empty() || value.size() > UINT8_MAX || value_bytes > 0) return nullptr;
    at = with(at, kHead<kFixArray | 2, 0, kFixArray | 3, kFixArray | 6, kBin8, 0, kBin8>);
    at = typed(with_short(at, value.view()), kUint64, htobe64(revision));
    at = flat(flat(flat(at, origin), lease), value_bytes);
    return flat(flat(at, as_of), with_version);
}

}  // namespace raftbus::recording
