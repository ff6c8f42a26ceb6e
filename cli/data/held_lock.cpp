// SPDX-License-Identifier: MPL-2.0
#include "cli/data/held_lock.hpp"

#include "messages/text.hpp"
#include "os/this_process.hpp"
#include "toolkit/ids.hpp"

namespace raftbus::cli {

HeldLock::HeldLock(const std::string& name, std::chrono::microseconds ttl)
    : key_("lock/" + name), ttl_(ttl), holder_(describe_holder(hex(draw_id()))) {}

std::optional<std::uint64_t> HeldLock::acquire(Client& client) {
    const auto sent = Clock::now();
    const Reply reply = client.call({{"op", "SET"},
                                     {"key", Blob{key_}},
                                     {"value", Blob{holder_}},
                                     {"if_revision", std::uint64_t{0}},
                                     {"ttl_ms", ttl_ / std::chrono::milliseconds(1)}},
                                    Effect::writes_once);
    if (reply.error() == "CONDITION_FAILED") return reply.body["revision"].number();
    succeeded(reply);
    token_ = reply.body["revision"].number();
    certain_until_ = sent + ttl_;
    return std::nullopt;
}

// The value stays the same, so a renewal may be repeated whatever its outcome was.
HeldLock::Renewal HeldLock::renew(Client& client) {
    const auto sent = Clock::now();
    try {
        const Reply reply = client.call({{"op", "SET"},
                                         {"key", Blob{key_}},
                                         {"value", Blob{holder_}},
                                         {"if_value", Blob{holder_}},
                                         {"ttl_ms", ttl_ / std::chrono::milliseconds(1)}},
                                        Effect::reads);
        if (reply.error() == "CONDITION_FAILED") return Renewal::lost;
        if (!reply.ok()) return Renewal::not_answered;
    } catch (const Failure&) {
        return Renewal::not_answered;
    }
    certain_until_ = sent + ttl_;
    return Renewal::done;
}

bool HeldLock::release(Client& client) {
    try {
        const Reply reply = client.call(
            {{"op", "DELETE"}, {"key", Blob{key_}}, {"if_value", Blob{holder_}}}, Effect::reads);
        return reply.ok() || reply.error() == "CONDITION_FAILED";
    } catch (const Failure&) {
        return false;
    }
}

}  // namespace raftbus::cli
