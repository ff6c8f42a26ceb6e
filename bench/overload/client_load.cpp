// SPDX-License-Identifier: MPL-2.0
// client_load: the load generator of run.py for libraftbus.
#include <raftbus/client.hpp>
#include <string>

#include "bench/overload/open_loop.hpp"

int main(int count, char** words) {
    if (count != 6) {
        std::fputs("usage: client_load OP VALUE RATE CALLS TIMEOUT_MS\n", stderr);
        return 2;
    }
    const std::string op = words[1], value = words[2];
    raftbus::Value::Map request{{"op", op}, {op == "SCAN" ? "prefix" : "value", value}};
    if (op == "SCAN") request.emplace_back("limit", 10'000);
    if (op == "SET") request.emplace_back("key", "load");
    const std::chrono::milliseconds timeout(std::stol(words[5]));
    const auto client = raftbus::Client::open().value();
    client.noop().wait().value();
    offer_calls(std::stod(words[3]), std::stol(words[4]), [&](auto done) {
        client.request(request, {.timeout = timeout}).then([done](const auto& reply) {
            if (reply) return done("ok");
            done(reply.failure().executed == raftbus::Executed::no ? "no" : "unknown");
        });
    });
}
