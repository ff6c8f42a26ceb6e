// SPDX-License-Identifier: MPL-2.0
// embedded_load: the load generator of run.py that embeds the only node of its cluster.
#include <raftbus/node.hpp>
#include <string>

#include "bench/overload/open_loop.hpp"

namespace {

// Its only command and its only query are "sleep MS".
class Sleeper : public raftbus::Machine {
public:
    Reply apply(std::string_view command, const Entry&) override { return query(command); }
    Reply query(std::string_view question) const override {
        const std::string time(question.substr(question.find(' ')));
        std::this_thread::sleep_for(std::chrono::milliseconds(std::stol(time)));
        return {};
    }
    void save(std::ostream&) const override {}
    void load(std::istream&) override {}
};

}  // namespace

int main(int count, char** words) {
    using raftbus::Node;
    if (count != 9) {
        std::fputs("usage: embedded_load DATA PEERS CLIENT OP VALUE RATE CALLS TIMEOUT_MS\n",
                   stderr);
        return 2;
    }
    Node::Options options;
    options.settings = {{"id", "1"}, {"data", words[1]}, {"peers", words[2]}, {"client", words[3]}};
    options.allow_unbounded_client_port = true;  // The probes of run.py use that port.
    options.on_log = [](Node::LogLevel, std::string_view) {};
    Node node = Node::start<Sleeper>("sleeper", 1, options);
    if (!node.apply("sleep 0", std::chrono::seconds(30))) return 1;
    const std::chrono::milliseconds timeout(std::stol(words[8]));
    offer_calls(std::stod(words[6]), std::stol(words[7]), [&](auto done) {
        const auto report = [done](const Node::Result& result) {
            if (result) return done("ok");
            done(result.status == Node::Status::not_executed ? "no" : "unknown");
        };
        if (std::string_view(words[4]) == "QUERY")
            node.query(words[5], report, Node::Consistency::linearizable, timeout);
        else
            node.apply(words[5], report, timeout);
    });
    // The node stays until run.py has measured its recovery, and ends the process.
    std::fflush(stdout);
    std::getchar();
}
