// SPDX-License-Identifier: MPL-2.0
// A node runs without its products: this program links nothing of etcd/ or observe/.
#include <gmock/gmock.h>
#include <unistd.h>

#include <filesystem>

#include "clients/cpp/blocking/client.hpp"
#include "node/http/paths.hpp"
#include "node/instance.hpp"

namespace raftbus::node::bare_node_test {

// A port that records what the node asks of it, and lets its clients leave at once.
class RecordingPort final : public Port {
public:
    explicit RecordingPort(std::vector<std::string>& calls) : calls_(calls) {}

    std::string_view name() const override { return "test"; }
    std::vector<ListenAddress> addresses() const override { return {}; }
    std::uint64_t files_max(std::size_t /*members*/) const override { return 0; }
    void advertise(GatewayOptions& gateway, const std::string& /*peer*/) const override {
        gateway.page = "http://port.test/";
    }
    void open(bool new_node, spdlog::logger& /*log*/) override {
        calls_.emplace_back(new_node ? "open new" : "open");
    }
    void start(const Observed& node, std::function<void()> on_drained) override {
        calls_.emplace_back("start");
        client_endpoint = node.node.client_endpoint();
        on_drained_ = std::move(on_drained);
    }
    bool drain() noexcept override {
        calls_.emplace_back("drain");
        on_drained_();
        return true;
    }
    void stop() override { calls_.emplace_back("stop"); }
    const net::TlsContext* tls() const override { return nullptr; }

    std::string client_endpoint;

private:
    std::vector<std::string>& calls_;
    std::function<void()> on_drained_;
};

TEST(BareNode, ServesAWriteAndDrivesItsPort) {
    const std::string data = ::testing::TempDir() + "bare-node-" + std::to_string(::getpid());
    const Options options = parse_arguments(
        node_option_specs(), {"--id=1", "--data=" + data, "--peers=1=tcp://127.0.0.1:1"});
    NodeSettings settings = node_settings(options);
    settings.peer_bind = settings.client_bind = "tcp://127.0.0.1:*";
    settings.threads.scheduling = Scheduling::normal;
    NodeLogger logger("error", "text");
    std::vector<std::string> calls;
    Ports ports;
    ports.push_back(std::make_unique<RecordingPort>(calls));
    const auto& port = static_cast<const RecordingPort&>(*ports.front());
    const auto on_failure = [](const std::string& message, bool) { ADD_FAILURE() << message; };
    NodeInstance node(options, settings, [&options] { return Options(options); }, logger,
                      std::move(ports), {.on_failure = on_failure});

    node.start();
    {
        blocking::Client client({port.client_endpoint}, std::chrono::minutes(2));
        client.ask(client::Set{.key = "k", .value = "v"}, blocking::Effect::writes_once);
        EXPECT_EQ(client.ask(client::Get{.key = "k"})[Field::value].text(), "v");
        EXPECT_EQ(client.ask(client::Status{})[Field::page].text(), "http://port.test/");
    }
    node.stop();
    EXPECT_TRUE(node.wait());
    node.close();

    EXPECT_THAT(calls, ::testing::ElementsAre("open new", "start", "drain", "stop"));
    std::filesystem::remove_all(data);
}

}  // namespace raftbus::node::bare_node_test
