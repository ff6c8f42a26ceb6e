// SPDX-License-Identifier: MPL-2.0
// native_load: the loads of `compare.sh --large` that `raftbus bench` does not offer.
//
//   native_load txn|watch ENDPOINT KEYS VALUE_BYTES SECONDS WARM_UP
//
// `txn` keeps 256 transactions in flight. Each tests one random key and writes that key and another
// one. `watch` keeps 16 writes in flight, and a write ends when all 100 watches have its event.
// etcd_load.go sends the same loads to etcd. The output has the form of `raftbus bench -o json`.
//
// Owns: the connections. Must not know: who started the nodes.

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <msgpack.hpp>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>
#include <zmq.hpp>

#include "cli/bench/load/histogram.hpp"

namespace {

using Clock = std::chrono::steady_clock;
using Packer = msgpack::packer<msgpack::sbuffer>;

constexpr std::size_t kTransactions = 256, kWrites = 16, kWatches = 100, kConnections = 4;
constexpr std::chrono::seconds kReplyTimeout(60);
constexpr std::string_view kWatchedPrefix = "watched";

struct Plan {
    std::string endpoint;
    std::uint64_t keys = 0;
    std::size_t value_bytes = 0;
    std::chrono::duration<double> time, warm_up;
};

// Returns a nil object if the reply lacks the field.
msgpack::object field(const msgpack::object& reply, std::string_view name) {
    for (const msgpack::object_kv& pair : reply.via.map)
        if (pair.key.as<std::string_view>() == name) return pair.val;
    return {};
}

class Connections {
public:
    explicit Connections(const std::string& endpoint) {
        for (std::size_t i = 0; i < kConnections; ++i) {
            zmq::socket_t& socket = sockets_.emplace_back(context_, zmq::socket_type::dealer);
            socket.set(zmq::sockopt::linger, 0);
            socket.connect(endpoint);
            items_.push_back({socket.handle(), 0, ZMQ_POLLIN, 0});
        }
    }

    // Sends a request. `pack_fields` adds `fields` fields to its `op` and `id`.
    void send(std::string_view op, std::size_t id, std::uint32_t fields, const auto& pack_fields) {
        buffer_.clear();
        Packer packer(buffer_);
        packer.pack_map(fields + 2).pack("op").pack(op).pack("id").pack(id);
        pack_fields(packer);
        zmq::socket_t& socket = sockets_[id % kConnections];
        socket.send(zmq::message_t(), zmq::send_flags::sndmore);
        socket.send(zmq::buffer(buffer_.data(), buffer_.size()));
    }

    // Waits for a reply, and passes all replies that have arrived to `handle`. Throws for an error.
    void receive(const auto& handle) {
        if (zmq::poll(items_, kReplyTimeout) == 0) throw std::runtime_error("no node replies");
        zmq::message_t frame;
        for (zmq::socket_t& socket : sockets_) {
            while (socket.recv(frame, zmq::recv_flags::dontwait)) {
                if (frame.empty()) continue;
                zone_.clear();
                const msgpack::object reply =
                    msgpack::unpack(zone_, frame.data<char>(), frame.size());
                if (!field(reply, "error").is_nil())
                    throw std::runtime_error(field(reply, "message").as<std::string>());
                handle(reply);
            }
        }
    }

private:
    zmq::context_t context_;
    std::vector<zmq::socket_t> sockets_;
    std::vector<zmq::pollitem_t> items_;
    msgpack::sbuffer buffer_;
    msgpack::zone zone_;
};

// Measures the operations that end after the warm-up. Each operation in flight has a slot.
class Measurement {
public:
    Measurement(const Plan& plan, std::size_t slots) : plan_(plan), began_(slots) {}

    bool running() const { return Clock::now() - start_ < plan_.warm_up + plan_.time; }
    void begin(std::size_t slot) { began_.at(slot) = Clock::now(); }
    void end(std::size_t slot) {
        const Clock::time_point now = Clock::now();
        if (now - start_ >= plan_.warm_up) latencies_.add(now - began_.at(slot));
    }
    void print() const {
        const auto us = [&](double part) {
            return std::chrono::duration<double, std::micro>(latencies_.percentile(part)).count();
        };
        fmt::print(R"({{"per_second":{:.1f},"latency_us":{{"p50":{:.1f},"p90":{:.1f},)"
                   R"("p99":{:.1f},"max":{:.1f}}},"errors":{{}}}})"
                   "\n",
                   static_cast<double>(latencies_.count()) / plan_.time.count(), us(0.5), us(0.9),
                   us(0.99), us(1));
    }

private:
    const Plan& plan_;
    const Clock::time_point start_ = Clock::now();
    std::vector<Clock::time_point> began_;
    raftbus::bench::Histogram latencies_;
};

// Returns a value that does not compress.
std::vector<char> random_value(std::size_t size, std::mt19937_64& random) {
    std::vector<char> value(size);
    for (char& byte : value) byte = static_cast<char>(random());
    return value;
}

void run_transactions(const Plan& plan) {
    Connections connections(plan.endpoint);
    Measurement measurement(plan, kTransactions);
    std::mt19937_64 random(std::random_device{}());
    const auto random_key = [&] { return fmt::format("key{:013}", random() % plan.keys); };
    const auto begin = [&](std::size_t slot) {
        measurement.begin(slot);
        connections.send("TXN", slot, 2, [&](Packer& packer) {
            const std::array keys{random_key(), random_key()};
            packer.pack("if").pack_array(1).pack_map(2).pack("key").pack(keys[0]);
            packer.pack("present").pack(true).pack("then").pack_array(2);
            for (const std::string& key : keys) {
                packer.pack_map(3).pack("op").pack("SET").pack("key").pack(key);
                packer.pack("value").pack(random_value(plan.value_bytes, random));
            }
        });
    };
    for (std::size_t slot = 0; slot < kTransactions; ++slot) begin(slot);
    while (measurement.running()) {
        connections.receive([&](const msgpack::object& reply) {
            const auto slot = field(reply, "id").as<std::size_t>();
            measurement.end(slot);
            begin(slot);
        });
    }
    measurement.print();
}

void run_watches(const Plan& plan) {
    Connections connections(plan.endpoint);
    for (std::size_t watch = 0; watch < kWatches; ++watch) {
        connections.send("WATCH", kWrites + watch, 1,
                         [](Packer& packer) { packer.pack("prefix").pack(kWatchedPrefix); });
    }
    for (std::size_t started = 0; started < kWatches;)
        connections.receive([&](const msgpack::object&) { ++started; });

    Measurement measurement(plan, kWrites);
    std::mt19937_64 random(std::random_device{}());
    const auto begin = [&](std::size_t slot) {
        measurement.begin(slot);
        connections.send("SET", slot, 2, [&](Packer& packer) {
            packer.pack("key").pack(fmt::format("{}{}", kWatchedPrefix, slot));
            packer.pack("value").pack(random_value(plan.value_bytes, random));
        });
    };
    for (std::size_t slot = 0; slot < kWrites; ++slot) begin(slot);
    std::array<std::size_t, kWrites> events{};
    while (measurement.running()) {
        connections.receive([&](const msgpack::object& reply) {
            if (field(reply, "event").is_nil()) return;
            const auto key = field(reply, "key").as<std::string>();
            const std::size_t slot = std::stoul(key.substr(kWatchedPrefix.size()));
            if (++events.at(slot) % kWatches != 0) return;
            measurement.end(slot);
            begin(slot);
        });
    }
    measurement.print();
}

}  // namespace

int main(int count, char** arguments) try {
    const std::string_view load = count == 7 ? arguments[1] : "";
    if (load != "txn" && load != "watch") {
        std::fputs("usage: native_load txn|watch ENDPOINT KEYS VALUE_BYTES SECONDS WARM_UP\n",
                   stderr);
        return 2;
    }
    const Plan plan{.endpoint = arguments[2],
                    .keys = std::max(std::stoull(arguments[3]), 1ULL),
                    .value_bytes = std::stoul(arguments[4]),
                    .time = std::chrono::duration<double>(std::stod(arguments[5])),
                    .warm_up = std::chrono::duration<double>(std::stod(arguments[6]))};
    load == "txn" ? run_transactions(plan) : run_watches(plan);
    return 0;
} catch (const std::exception& error) {
    std::fprintf(stderr, "native_load: %s\n", error.what());
    return 1;
}
