// SPDX-License-Identifier: MPL-2.0
// client: sends requests to a cluster, through whichever node answers.
//
// Owns: what a call's failure means to a user: its words, and its exit code. Connections, the
// session and retries are the core's (clients/cpp/core). Reads, and requests that a node did not
// execute, are repeated until the timeout; a write whose outcome is unknown is repeated only in a
// session, under its number. Must not know: Raft, output, verbs.
//
// Not for use from several threads at once.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>
#include <zmq.hpp>

#include "base/program/failure.hpp"
#include "base/value.hpp"
#include "messages/auth/key_files.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/request_encoding.hpp"

namespace raftbus::blocking {

using client::ErrorCode;
using program::Failure;  // The client library has another type of this name.

// The cluster has refused a request.
class Refused : public Failure {
public:
    Refused(Failure failure, std::optional<ErrorCode> error, bool curable = false)
        : Failure(std::move(failure)), error(error), curable(curable) {}

    std::optional<ErrorCode> error;
    bool curable;  // The credential is suspended, expired or rotated, which an operator can end.
};

struct Core;

using SharedContext = std::shared_ptr<zmq::context_t>;
// With its threads running. libzmq ends the process if it lacks files for those, so a node does
// this only at its start.
SharedContext started_context();

enum class Effect {  // may it be asked twice?
    reads,           // yes
    writes,          // not if it may have happened
    writes_once,     // yes: in a session it happens once
};

struct Reply {
    Value body;
    std::string endpoint;            // of the node that replied
    std::chrono::microseconds took;  // from sending to receiving
    Effect effect = Effect::writes;  // of the request

    bool ok() const { return body[Field::ok].is_true(); }
    std::optional<ErrorCode> error() const { return client::error_in(body); }
    // This name is for messages. It may belong to an error that only a newer release knows.
    std::string_view error_name() const { return body[Field::error].text(); }
};

// The reply of one of several nodes.
struct Answer {
    std::string endpoint;
    std::optional<Reply> reply;
    std::string reason;         // why there is no reply
    bool unauthorized = false;  // the reason is about keys
    bool refused = false;       // the reason is a refused connection
};

// Sees each request of Client::call() before it is sent, and then its reply, if one arrives.
class CallObserver {
public:
    virtual ~CallObserver() = default;
    virtual void prepare(NativeRequest& request) = 0;
    virtual void replied(const Reply& reply) = 0;
};

class Client {
public:
    // `endpoints` as tcp://host:port, at least one.
    Client(std::vector<std::string> endpoints, std::chrono::microseconds timeout,
           auth::ClientKey key = {}, SharedContext context = std::make_shared<zmq::context_t>());
    // Connects anew to the cluster that `like` follows. Both clients must stay in one thread.
    Client(const Client& like, std::chrono::microseconds timeout);
    ~Client();

    // Prepares a client that lives long, before its first call. It then stays with its cluster or
    // moves to a successor, and reads its key file again, as the libraries do. `key_path` is empty
    // without a key.
    void follow_cluster(const std::string& key_path);
    // Waits briefly for the trial of a replaced key file. An idle client does not look at the file.
    void await_new_key();

    // Sends a request, to which it adds the id, timeout and session. Returns the reply, which
    // may be a refusal. Throws Failure: unreachable, unknown (no reply in time, or the connection
    // broke during a write), interrupted. The first call with `writes_once` opens a session for all
    // later ones.
    Reply call(NativeRequest request, Effect effect);
    // Like call(), but returns the body of a successful reply, and throws Failure for a refusal.
    Value ask(NativeRequest request, Effect effect = Effect::reads);

    // Asks all endpoints once, at the same time. Does not throw if some do not answer.
    std::vector<Answer> ask_each(const std::vector<std::string>& endpoints, NativeRequest request,
                                 std::chrono::microseconds timeout);

    // Asks the preferred endpoint, and then all endpoints. Returns the body of the first successful
    // reply, or an empty value.
    Value ask_any(const NativeRequest& request, std::chrono::microseconds timeout);

    // The observer must outlive its use. Null removes it.
    void set_observer(CallObserver* observer) { observer_ = observer; }
    // call() runs `notify` whenever the cluster has acknowledged a write.
    void on_write(std::function<void()> notify) { on_write_ = std::move(notify); }

    // Lets call() wait longer than timeout() if the nodes report that a failover takes longer.
    void set_outlasts_failover(bool outlasts) { outlasts_failover_ = outlasts; }
    bool outlasts_failover() const { return outlasts_failover_; }

    const std::vector<std::string>& endpoints() const { return endpoints_; }
    // The endpoint that is asked first: the last that answered.
    const std::string& preferred() const;
    std::chrono::microseconds timeout() const { return timeout_; }
    const auth::ClientKey& key() const;
    // Returns the path that follow_cluster() has got.
    const std::string& key_path() const { return key_path_; }
    const SharedContext& context() const { return context_; }

private:
    friend struct Core;
    friend class HeldLock;  // It sends its requests through this client's core.
    struct Fate;
    Reply reply_from(Fate fate, Effect effect) const;
    Fate fate_of(NativeRequest request, Effect effect);
    [[noreturn]] void throw_unanswered(const Fate& fate, Effect effect) const;

    std::vector<std::string> endpoints_;
    std::chrono::microseconds timeout_;
    SharedContext context_;
    std::string key_path_;
    std::unique_ptr<Core> core_;
    CallObserver* observer_ = nullptr;
    std::function<void()> on_write_;
    bool outlasts_failover_ = false;
};

// A node closes the connection on a longer message (docs/reference/protocol.md, Limits).
inline constexpr std::size_t kMessageBytesMax = 16 << 20;

// `tried` names each endpoint, and why it is of no use.
[[noreturn]] void throw_no_node(const std::string& tried, bool about_keys);

// Whether a command that runs in the background should report this failure and try again.
bool is_temporary(const Failure& failure);
// The exit code for a refusal.
Exit exit_of(const Value& reply);
// Returns the reply if it is a success, and throws the Failure for a refusal.
const Reply& succeeded(const Reply& reply);

}  // namespace raftbus::blocking
