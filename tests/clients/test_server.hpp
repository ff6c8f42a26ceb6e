// SPDX-License-Identifier: MPL-2.0
// test_server: speaks the client protocol, and answers as a test wants.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <vector>
#include <zmq.hpp>

#include "base/value.hpp"

namespace raftbus::blocking {

// What the server does with a request.
struct Reaction {
    std::vector<Value::Map> replies;  // each with the request's id, unless it already has one
    bool hang_up = false;             // then close the socket, for good
};
Reaction reply(Value::Map fields);
Reaction refuse_with(const std::string& code, const std::string& executed = "no");
Reaction silence();
Reaction hang_up();

class TestServer {
public:
    using Handler = std::function<Reaction(const Value& request)>;

    // Listens on a loopback port that the system chooses. Calls `handler` in the server's thread.
    explicit TestServer(Handler handler);
    // Completes no handshake until `first` has received a request. A client that knows both servers
    // therefore asks `first` before this one, however slowly it connects.
    TestServer(Handler handler, const TestServer& first);
    ~TestServer();

    const std::string& endpoint() const { return endpoint_; }
    // The `op`s of all requests so far.
    std::vector<std::string> ops() const;

private:
    void serve_after(const TestServer& first, int listener);
    void serve();
    bool answer();

    zmq::context_t context_;
    zmq::socket_t router_;
    std::string endpoint_;
    Handler handler_;
    mutable std::mutex mutex_;
    std::vector<std::string> ops_;
    std::atomic<bool> ends_{false};
    std::thread thread_;
};

// An endpoint where connections are refused for as long as this lives.
class DeadEndpoint {
public:
    DeadEndpoint();
    ~DeadEndpoint();
    DeadEndpoint(const DeadEndpoint&) = delete;
    DeadEndpoint& operator=(const DeadEndpoint&) = delete;
    const std::string& endpoint() const { return endpoint_; }

private:
    int socket_;
    std::string endpoint_;
};

}  // namespace raftbus::blocking
