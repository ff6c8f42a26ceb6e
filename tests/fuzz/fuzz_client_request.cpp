// SPDX-License-Identifier: MPL-2.0
// The body of a client's request, and the reply to it, which carries the request's id.
#include <algorithm>
#include <functional>

#include "base/check.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/protocol/codec.hpp"
#include "messages/protocol/parcel.hpp"
#include "messages/protocol/replies.hpp"
#include "tests/fuzz/fuzz.hpp"

namespace raftbus::fuzz {
namespace {

constexpr client::Limits kLimits{.key_bytes_max = 64, .value_bytes_max = 512, .leases = true};
constexpr std::size_t kMessageBytesMax = 1024;

bool is_inside(std::string_view part, std::string_view whole) {
    const std::less_equal<const char*> not_after;
    return part.empty() || (not_after(whole.data(), part.data()) &&
                            not_after(part.data() + part.size(), whole.data() + whole.size()));
}

void check_failure(const client::Failure& failure) {
    CHECK(!failure.message.empty(), "a refusal says why");
    CHECK(failure.message.size() <= kMessageBytesMax, "a refusal costs a bounded amount of memory");
    CHECK(std::ranges::all_of(failure.message, [](char c) { return c >= ' ' && c <= '~'; }),
          "a client's bytes are quoted in printable ASCII");
}

void check_request(const client::Request& request) {
    CHECK(!to_text(request.operation).empty());
    const auto* txn = std::get_if<client::Txn>(&request.operation);
    if (!txn) return;
    const auto& [conditions, then, otherwise, depth] = *txn->parts;
    CHECK(depth <= client::kTxnNestingMax);
    CHECK(conditions.size() + then.size() + otherwise.size() <= kLimits.txn_parts_max);
}

void check_body(std::string_view body) {
    const client::Decoded decoded = decode_request(body, kLimits);
    CHECK(is_inside(decoded.id, body), "the id is a view into the body");
    const client::ReplyHead head{decoded.id, {}};
    std::string reply;
    if (const auto* failure = std::get_if<client::Failure>(&decoded.outcome)) {
        check_failure(*failure);
        append_reply(reply, head, *failure);
    } else {
        ++accepted;
        check_request(std::get<client::Request>(decoded.outcome));
        append_reply(reply, head, client::WriteReply{7, {}});
    }
    MsgpackReader reader(reply);
    MsgpackValue map;
    CHECK(reader.read(map), "no id can break the reply");
    CHECK(map.kind == MsgpackKind::map);
    CHECK(reader.done(), "no id can break the reply");
    CHECK(reply.contains(decoded.id), "the id comes back byte for byte");
}

void check_parcel(std::string_view parcel) {
    std::vector<std::string_view> bodies;
    if (!open_parcel(parcel, bodies)) return;
    Parcel again;
    for (const std::string_view body : bodies) {
        CHECK(!body.empty() && is_inside(body, parcel), "a request is a view into its parcel");
        check_body(body);
        again.add(body);
    }
    std::vector<std::string_view> same;
    CHECK(open_parcel(again.packed(), same) && same == bodies, "a parcel can be packed again");
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(client_request)(const std::uint8_t* data, std::size_t size) {
    raftbus::fuzz::check_body(raftbus::fuzz::view_of(data, size));
    raftbus::fuzz::check_parcel(raftbus::fuzz::view_of(data, size));
    return 0;
}
