// SPDX-License-Identifier: MPL-2.0
// The head frame of a message from a peer, which may refer to two more frames.
#include "base/check.hpp"
#include "messages/codec.hpp"
#include "messages/text.hpp"
#include "tests/fuzz/fuzz.hpp"

namespace raftbus::fuzz {
namespace {

// Their contents make no difference to the codec.
const std::vector<SharedBytes>& body_frames() {
    static const std::vector<SharedBytes> frames{
        SharedBytes::own(std::string(kInlineBytesMax, 'a')), SharedBytes::own("short")};
    return frames;
}

void check_batch(const Batch& batch) {
    if (!intact(batch)) return;
    CHECK(batch.header.last() >= batch.header.first, "an intact batch holds an entry");
    CHECK(batch.header.end().value <= kIndexEnd, "indexes stay below 2^53");
}

void check_message(std::string_view head) {
    const auto decoded = decode(SharedBytes(nullptr, head), body_frames());
    if (!decoded) {
        CHECK(!decoded.error().message.empty(), "a refusal says why");
        return;
    }
    ++accepted;
    const auto& [envelope, message] = *decoded;
    for (const Address& address : {envelope.from, envelope.to, envelope.cause.sender})
        CHECK(address.actor <= ActorName::bus, "actors that do not exist are refused");
    CHECK(to_text(message).starts_with(name_of(message.type())));
    if (const auto* append = message.get_if<AppendEntries>())
        for (const Batch& batch : append->batches) check_batch(batch);

    const EncodedMessage encoded = encode(envelope, message);
    const auto again = decode(SharedBytes::own(encoded.head), encoded.bodies);
    CHECK(again.ok(), "what was decoded can be encoded");
    CHECK(again->envelope == envelope, "the envelope comes back");
    CHECK(again->message == message, "the message comes back");
    CHECK(encode(again->envelope, again->message).head == encoded.head, "there is one encoding");
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(peer_message)(const std::uint8_t* data, std::size_t size) {
    raftbus::fuzz::check_message(raftbus::fuzz::view_of(data, size));
    return 0;
}
