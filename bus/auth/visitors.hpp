// SPDX-License-Identifier: MPL-2.0
// visitors: the connections of one port by their remote addresses: limits for each address, why
// handshakes fail, and an end to connections whose keys are not honoured.
//
// Owns: what is done to libzmq's descriptors behind its back, since a ROUTER cannot close a single
// connection. Must not know: what is said on them.
#pragma once

#include <map>

#include "base/token_bucket.hpp"
#include "bus/auth/known_keys.hpp"

namespace raftbus {

class Visitors {
public:
    struct Limits {  // of one address; 0: none
        std::uint64_t connections = 0;
        std::uint64_t handshakes_per_second = 0;
    };
    // `whom`: "client", for the log.
    Visitors(std::string whom, Limits limits, KnownKeys& keys)
        : whom_(std::move(whom)), limits_(limits), keys_(keys) {}

    static constexpr int kEvents = ZMQ_EVENT_LISTENING | ZMQ_EVENT_ACCEPTED |
                                   ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                                   ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL;
    void on_event(int kind, int value, Moment now);
    // Closes a connection that was just accepted, in the place of on_event(). The connection counts
    // against no limit, because clients that retry would otherwise keep the port overrun.
    void reject(int fd);
    // All addresses together have begun too many handshakes.
    bool overrun(Moment now) const { return !handshakes_.left(now, kBurst); }
    std::uint64_t refused() const { return refused_; }  // since the start

    // A key that is not honoured was let in from there; libzmq does not say on which connection.
    void stranger_at(const std::string& address, Moment now);
    void heard(int fd, std::string_view key);
    // Closes the connection, if it is one of this port.
    void disconnect(int fd);
    // To be called regularly.
    void look(Moment now);

private:
    static constexpr Duration kBurst = 2s;

    struct Visitor {
        std::string address;
        std::uint64_t cookie = 0;  // the kernel's name for the socket, never used again
        Moment since;
        std::string key = {};                  // empty: it has not sent anything
        std::optional<Moment> unwelcome = {};  // since then
        std::uint64_t bytes_excused = 0;       // it sent them while it was welcome
    };
    struct Address {
        std::uint64_t connections = 0;
        TokenBucket handshakes;
        std::optional<Moment> stranger;  // when the last one was let in
    };

    void accepted(int fd, Moment now);
    void closed(int fd);
    bool unwelcome(const Visitor& visitor) const;
    void look_at_suspects();
    void refuse(const std::string& address, const std::string& why);

    const std::string whom_;
    const Limits limits_;
    KnownKeys& keys_;
    std::set<std::string> ports_;                   // that are listened on
    std::map<int, Visitor> open_;                   // by descriptor
    std::map<int, std::uint64_t> without_address_;  // the cookies of ipc:// connections
    std::set<int> suspects_;                        // those in their handshakes, and the unwelcome
    std::map<std::string, Address> addresses_;
    TokenBucket handshakes_;
    std::string failure_;  // of a handshake, whose connection is reported as closed next
    Moment next_look_;
    std::uint64_t refused_ = 0;
};

}  // namespace raftbus
