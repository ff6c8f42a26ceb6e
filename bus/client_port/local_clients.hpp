// SPDX-License-Identifier: MPL-2.0
// local_clients: the queues between the bus and a translator that runs beside it in the
// same process. They carry the native protocol, as the client port does.
//
// Owns: the queues, and the routes that mark their messages. Must not know: what the messages say.
#pragma once

#include <deque>
#include <functional>
#include <mutex>
#include <unordered_map>

#include "base/os/strand.hpp"
#include "base/os/wakeup.hpp"
#include "bus/client_port/local_route.hpp"
#include "messages/local/connections.hpp"
#include "messages/local/watches.hpp"

namespace raftbus {

class LocalClients final : public LocalSender, public EventSource {
public:
    // Statistics list the routes that have a socket under `protocol`, which must be a literal.
    explicit LocalClients(std::string_view protocol = {});
    std::string_view protocol() const { return protocol_; }

    // ---- for the translator's thread

    // Requests reach the bus with the next flush().
    void send(const LocalRoute& route, std::string request) override;
    void trace(const LocalRoute& route, const client::AnsweredCall& call) override;
    void flush() override;
    void set_flow(std::uint64_t route, LocalFlow flow) override;
    // Replies then signal this strand, instead of making the descriptor readable.
    void set_receiver(std::shared_ptr<Strand> receiver);
    // The descriptor becomes readable when there are replies, and after wake_receiver().
    int reply_descriptor() const { return replies_ready_.fd(); }
    void wake_receiver() { replies_ready_.wake(); }
    // Returns the replies and events in the order in which the gateway sent them.
    struct Reply {
        SharedBytes body;
        SharedFields shared;  // Only an event may have such fields, which `body` then lacks.
    };
    std::vector<Reply> take_replies();

    // ---- for the bus's thread

    struct Handlers {
        std::function<void(ClientRequests)> on_requests;
        std::function<void(const RepliesTaken&)> on_taken;
        std::function<void(std::string_view packed, const LocalRoute& route)> on_route;
    };
    // `bus` calls take().
    void attach(std::shared_ptr<Strand> bus, Handlers handlers);
    // These two methods keep the messages of local routes, and return the others. The second one
    // adds the local streams that it has cut short to `stopped`.
    ClientReplies divert(const ClientReplies& replies);
    StreamReplies divert(const StreamReplies& replies, std::vector<StreamStop>& stopped);

    bool take(std::size_t bound) override;

private:
    struct Request {
        LocalRoute route;
        std::string body;
        ClientFault fault = ClientFault::none;
    };

    SharedBytes packed(std::uint64_t route) const;
    std::optional<std::uint64_t> number_of(const SharedBytes& route) const;
    void signal_bus();
    void enqueue(Reply reply);

    const std::string_view protocol_;
    // Every local route begins with these random bytes, so no remote client can choose one.
    const std::string mark_;
    Wakeup replies_ready_{[] {}};
    std::vector<Request> unflushed_;  // Only the translator's thread uses these requests.
    Handlers handlers_;

    std::mutex mutex_;                        // It guards the remaining members.
    std::shared_ptr<Strand> bus_, receiver_;  // Either may be null.
    std::deque<Request> requests_;
    std::vector<Reply> replies_;
    std::uint64_t reply_bytes_ = 0;
    RepliesTaken queued_, taken_;  // The long replies in replies_, and those that have left it.
    std::unordered_map<std::uint64_t, bool>
        paused_;  // Every route that is not closed has an entry.
};

}  // namespace raftbus
