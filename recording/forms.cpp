// SPDX-License-Identifier: MPL-2.0
#include "recording/forms.hpp"

namespace raftbus::recording {
namespace {

char zeros[BodyReceiver::kBodyBytesMax];  // never written, so they take no memory

// The first frames, as far as they are short bodies of one client; and the bytes of those bodies.
std::pair<std::span<const ClientFrame>, std::size_t> first_run(std::span<const ClientFrame> all) {
    const std::string_view route = all[0].route.view(), key = all[0].public_key.view();
    const auto same = [](const SharedBytes& a, std::string_view b) {
        return a.size() == b.size() && (a.data() == b.data() || a.view() == b);
    };
    std::size_t bytes = 0;
    const auto end = std::ranges::find_if_not(all, [&](const ClientFrame& frame) {
        if (!frame.body || frame.body->size() >= kInlineBytesMax) return false;  // no body: a fault
        if (!same(frame.route, route) || !same(frame.public_key, key)) return false;
        bytes += frame.body->size();
        return true;
    });
    return {{all.begin(), end}, bytes};
}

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

void Writer::flush() {
    to_.append(buffer_, static_cast<std::size_t>(next_ - buffer_));
    next_ = buffer_;
}

void Writer::make_room(std::size_t more) {
    flush();
    if (to_.size() + more > bytes_max_) throw TooLong{};
}

void Writer::text(std::string_view v) {
    v.size() <= kFixStrMax ? byte(kFixStr | v.size()) : head(kStr32, std::uint32_t(v.size()));
    content(v);
}

void Writer::long_bytes(std::string_view v) {
    head(kBin32, static_cast<std::uint32_t>(v.size()));
    if (v.size() >= kInlineBytesMax) long_bytes_ += v.size();
    content(v);
}

void Writer::content(std::string_view v) {
    if (v.size() <= UINT8_MAX) return void(v.copy(take(v.size()), v.size()));
    make_room(v.size());
    to_ += v;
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

// ---- clients' frames
//
// They are an array of runs. A run has short bodies of one client: [route, key, their sizes as two
// bytes each, the bodies in one piece]. Any other frame is written as [frame].

void Writer::frames(std::span<const ClientFrame> all) {
    std::vector<std::pair<std::span<const ClientFrame>, std::size_t>> runs;
    for (; !all.empty(); all = all.subspan(runs.back().first.size())) {
        runs.push_back(first_run(keeps_all_ ? all : all.first(1)));
        if (runs.back().first.empty()) runs.back().first = all.first(1);
    }
    array(runs.size());
    for (const auto& [run, bytes] : runs)
        run.size() == 1 ? (array(1), put(run[0])) : run_of_frames(run, bytes);
}

// Bodies that lie side by side, as most do, are copied at once.
void Writer::run_of_frames(std::span<const ClientFrame> run, std::size_t bytes) {
    array(4), put(run[0].route), put(run[0].public_key);
    head(kBin32, static_cast<std::uint32_t>(2 * run.size()));
    make_room(2 * run.size() + bytes);
    to_.reserve(to_.size() + 2 * run.size() + bytes + 1 +
                sizeof(std::uint32_t));  // `size` stays valid
    to_.append(2 * run.size(), '\0');
    char* size = to_.data() + to_.size() - 2 * run.size();
    head(kBin32, static_cast<std::uint32_t>(bytes));
    const char *begin = nullptr, *end = nullptr;
    for (const ClientFrame& frame : run) {
        const std::string_view body = frame.body->view();
        const std::uint16_t packed = htobe16(static_cast<std::uint16_t>(body.size()));
        std::memcpy(std::exchange(size, size + 2), &packed, 2);
        if (body.data() != end) [[unlikely]] {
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

// ---- outcomes

// A Written gets the bytes that put() would give it, but for the width of its revision.
void Writer::outcomes(std::span<const CommandOutcome> all) {
    static_assert(Written::kFieldNames == "revision, found");
    array(all.size());
    for (const CommandOutcome& outcome : all) {
        const Written* const written = std::get_if<0>(&outcome);
        if (!written || named_) {
            put(outcome);
            continue;
        }
        constexpr std::uint8_t kHead[] = {kFixArray | 2, 0, kFixArray | 2, kUint64};
        const std::uint64_t revision = htobe64(written->revision);
        const bool found = written->found;
        char* const place = take(sizeof kHead + sizeof revision + 1);
        std::memcpy(place, kHead, sizeof kHead);
        std::memcpy(place + sizeof kHead, &revision, sizeof revision);
        place[sizeof kHead + sizeof revision] = static_cast<char>(found ? kTrue : kFalse);
    }
}

}  // namespace raftbus::recording
