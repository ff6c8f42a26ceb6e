// SPDX-License-Identifier: MPL-2.0
// An HTTP server with replicated counters: POST /NAME adds one, and GET /NAME reads the counter.
#include <netinet/in.h>
#include <unistd.h>

#include <csignal>
#include <iostream>
#include <raftbus/node.hpp>
#include <sstream>
#include <thread>

using raftbus::Node;

class Hits : public raftbus::Machine {
    std::map<std::string, long, std::less<>> hits_;

public:
    Reply apply(std::string_view path, const Entry& /*entry*/) override {
        if (path.empty() || path.find('\n') != std::string_view::npos) return reject("bad path");
        return {std::to_string(++hits_[std::string(path)])};
    }
    Reply query(std::string_view path) const override {
        const auto found = hits_.find(path);
        return {std::to_string(found == hits_.end() ? 0 : found->second)};
    }
    void save(std::ostream& out) const override {
        for (const auto& [path, count] : hits_) out << count << ' ' << path << '\n';
    }
    void load(std::istream& in) override {
        std::string path;
        for (long count = 0; in >> count && std::getline(in.ignore(), path);) hits_[path] = count;
    }
};

void answer(Node& node, int connection) {
    const timeval patience{5, 0};
    setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    std::string request, method, path;
    for (char bytes[512]; request.find("\r\n\r\n") == std::string::npos;) {
        const ssize_t size = recv(connection, bytes, sizeof bytes, 0);
        if (size <= 0 || request.size() > 8192) return;
        request.append(bytes, size);
    }
    std::istringstream(request) >> method >> path;
    const Node::Result result = method == "POST" ? node.apply(path) : node.query(path);
    // A client may repeat a request after 503. After 504, the hit may have been counted.
    const char* const codes[] = {"200 OK", "400 Bad Request", "503 Unavailable", "504 Timeout"};
    const std::string response = std::string("HTTP/1.0 ") + codes[static_cast<int>(result.status)] +
                                 "\r\n\r\n" + result.value + "\n";
    send(connection, response.data(), response.size(), MSG_NOSIGNAL);
}

int main(int argc, char** argv) try {
    const std::map<int, std::string> names{{'i', "id"}, {'d', "data"}, {'p', "peers"}};
    Node::Options options;
    sockaddr_in address{AF_INET, htons(8080), {htonl(INADDR_LOOPBACK)}, {}};
    for (int flag = 0; (flag = getopt(argc, argv, "i:d:p:l:")) != -1;) {
        if (flag == '?') throw std::runtime_error("use: -i ID -d DIRECTORY -p PEERS -l HTTP_PORT");
        if (flag == 'l') address.sin_port = htons(std::stoi(optarg));
        if (flag != 'l') options.settings[names.at(flag)] = optarg;
    }
    options.on_log = [](Node::LogLevel level, std::string_view line) {
        if (level >= Node::LogLevel::warning) std::cerr << line << '\n';
    };
    options.on_leadership = [](const Node::Leadership& now) {
        std::cout << (now.is_leader ? "leading" : "not leading") << std::endl;
    };
    options.on_failure = [](const Node::Failure& /*failure*/) { kill(getpid(), SIGTERM); };
    sigset_t signals;
    sigemptyset(&signals);
    for (const int signal : {SIGINT, SIGTERM}) sigaddset(&signals, signal);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);

    const int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0)
        throw std::system_error(errno, std::generic_category(), "cannot bind the HTTP port");
    Node node = Node::start<Hits>("hits", 1, options);
    listen(listener, SOMAXCONN);
    std::thread threads[8];
    for (std::thread& thread : threads)
        thread = std::thread([&] {
            for (int peer = 0; (peer = accept(listener, nullptr, nullptr)) >= 0; close(peer))
                answer(node, peer);
        });

    int signal = 0;
    sigwait(&signals, &signal);
    shutdown(listener, SHUT_RDWR);
    for (std::thread& thread : threads) thread.join();
    node.stop();
} catch (const std::exception& error) {
    std::cerr << "hits: " << error.what() << '\n';
    return 2;
}
