// SPDX-License-Identifier: MPL-2.0
// outcome: what a call returns: a value, or a failure that says whether it may have been executed.
//
// Owns: these types. Must not know: how a reply arrives.
#pragma once

#include <stdexcept>
#include <string>
#include <utility>
#include <variant>

#include "raftbus/value.hpp"

#define RAFTBUS_EXPORT __attribute__((visibility("default")))

namespace raftbus {
inline namespace v1 {

// The numbers are those of raftbus.h, and never change.
enum class Code {
    // From a node: docs/reference/protocol.md, "Failures".
    other = 1,  // a code that this release does not know; Failure::reply has its name
    bad_request,
    too_large,
    condition_failed,
    no_leader,
    busy,
    no_space,
    damaged,
    timeout,
    compacted,
    bad_revision,
    unsupported,
    unauthorized,
    session_expired,
    // From the library.
    unreachable,   // no connection at the deadline; the message says why for each node
    closed,        // the client was closed
    lock_held,     // another holder kept the lock for the whole wait
    lock_lost,     // the lock may be another's
    bad_call,      // wrong settings or arguments, or a blocking call on a client's thread
    no_resources,  // the system gives no memory, thread or file descriptor
    // From a node.
    lease_expired,
    quota_exceeded
};

enum class Executed {
    no,      // the call has changed nothing, and never will
    unknown  // it may have happened, or may still happen: read before you write again
};

struct Failure {
    Code code = Code::other;
    std::string message;  // for people: the cause and, where there is one, the next step
    Executed executed = Executed::no;
    Value reply = {};  // all fields that the node has sent, such as "revision"; may be empty

    // "TIMEOUT: no answer from tcp://10.0.0.1:7238 (executed: unknown)"
    RAFTBUS_EXPORT std::string text() const;
};

// Thrown by Outcome::value(), for programs that prefer exceptions.
class Failed : public std::runtime_error {
public:
    explicit Failed(Failure why) : std::runtime_error(why.text()), failure(std::move(why)) {}
    Failure failure;
};

// The value of a call that has nothing else to say.
struct Nothing {};

template <class T>
class [[nodiscard]] Outcome {
public:
    Outcome(T value) : state_(std::in_place_index<0>, std::move(value)) {}
    Outcome(Failure failure) : state_(std::in_place_index<1>, std::move(failure)) {}

    bool ok() const { return state_.index() == 0; }
    explicit operator bool() const { return ok(); }

    // The value. Throws Failed unless ok().
    T& value() & { return *operator->(); }
    const T& value() const& { return *operator->(); }
    T value() && { return std::move(*operator->()); }
    T* operator->() { return const_cast<T*>(std::as_const(*this).operator->()); }
    const T* operator->() const {
        if (!ok()) throw Failed(failure());
        return std::get_if<0>(&state_);
    }

    // The failure. Throws std::bad_variant_access if ok().
    const Failure& failure() const { return std::get<1>(state_); }

private:
    std::variant<T, Failure> state_;
};

}  // namespace v1
}  // namespace raftbus
