// SPDX-License-Identifier: MPL-2.0
// dispatch: finds the handler of a message. Only the source of each actor that contains
// `template class ActorOf<Itself, Inbox>;` includes it, so no other file has to compile it.
//
// Owns: the choice of `on(const Message&, const Envelope&)`. Must not know: any actor.
#pragma once

#include "actors/actor.hpp"

namespace raftbus {
namespace detail {

// Calls the handler for this type of message. Every message of the inbox needs one.
template <class Self, class... M>
bool hand_over(Self& self, const Envelope& envelope, const AnyMessage& message, Messages<M...>) {
    const auto to_handler = [&]<class One>(const One* one) {
        if (!one) return false;
        // Never inlined, so that a debugger can stop in each handler (`raftbus replay --gdb`).
        void (Self::* volatile handler)(const One&, const Envelope&) = &Self::on;
        (self.*handler)(*one, envelope);
        return true;
    };
    return (to_handler(message.get_if<M>()) || ...);
}

}  // namespace detail

template <class Self, class Taken>
bool ActorOf<Self, Taken>::receive(const Envelope& envelope, const AnyMessage& message) {
    return detail::hand_over(static_cast<Self&>(*this), envelope, message, Inbox());
}

}  // namespace raftbus
