// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_clients.hpp"

#include "messages/protocol/field.hpp"
#include "messages/protocol/value_codec.hpp"
#include "sim/clients/client_frames.hpp"
#include "sim/draws.hpp"

namespace raftbus::sim {
namespace {

constexpr std::uint64_t kMachineTimeoutMs = 700;
constexpr Duration kMachinePatience = std::chrono::milliseconds(kMachineTimeoutMs + 50);
constexpr Duration kMachineThinkMax = std::chrono::milliseconds(300);

}  // namespace

MachineClients::MachineClients(Cluster& cluster, std::size_t count, std::uint64_t seed,
                               std::uint32_t lost)
    : cluster_(cluster),
      random_(seed),
      lost_(lost),
      clients_(count),
      reference_(cluster.options().node.state, seed,
                 std::bind_front(&MachineClients::on_executed, this)) {
    cluster_.on_commit = [this](const Batch& batch) { reference_.apply(batch); };
}

MachineClients::~MachineClients() {
    cluster_.on_commit = nullptr;
}

void MachineClients::start() {
    for (std::size_t number = 0; number < clients_.size(); ++number)
        after(number, up_to(random_, kMachineThinkMax), &MachineClients::begin);
}

void MachineClients::on_executed(std::uint64_t index) {
    for (Client& client : clients_)
        if (!client.answers.empty())
            client.answers[index] = reference_.machine().query(client.request);
}

// The step is dropped if the client makes another attempt first.
void MachineClients::after(std::size_t number, Duration wait,
                           void (MachineClients::*step)(std::size_t)) {
    cluster_.after(wait, [=, this, attempt = ++clients_[number].attempt] {
        if (!stopped_ && clients_[number].attempt == attempt) (this->*step)(number);
    });
}

void MachineClients::begin(std::size_t number) {
    Client& client = clients_[number];
    client.begun_at = reference_.applied();
    if (client.session == 0) {
        client.op = Op::session;
        return send(number);
    }
    MachineCheck& machine = reference_.machine();
    client.op = random_.below(3) == 0 ? Op::query : Op::apply;
    client.request = client.op == Op::query ? machine.draw_query() : machine.draw_command();
    if (client.request.empty())
        return after(number, up_to(random_, kMachineThinkMax), &MachineClients::begin);
    if (client.op == Op::query)
        client.answers[client.begun_at.value] = machine.query(client.request);
    else
        ++client.seq;
    send(number);
}

void MachineClients::send(std::size_t number) {
    const Client& client = clients_[number];
    const char* const names[] = {"SESSION", "APPLY", "QUERY"};
    Value::Map request{{"op", names[static_cast<std::size_t>(client.op)]},
                       {"timeout_ms", kMachineTimeoutMs}};
    if (client.op != Op::session) request.emplace_back("value", Blob{client.request});
    if (client.op == Op::apply)
        request.insert(request.end(), {{"session", client.session}, {"seq", client.seq}});
    after(number, kMachinePatience, &MachineClients::send);
    cluster_.request(cluster_.some_node(random_), {attempt_route("machine", number, client.attempt),
                                                   SharedBytes::own(pack(request))});
}

void MachineClients::on_reply(const ClientFrame& frame) {
    const auto [number, attempt] = client_and_attempt(frame.route);
    Client& client = clients_.at(number);
    if (client.attempt != attempt || chance(random_, lost_)) return;
    const Value reply = unpack_reply(frame.body->view());
    const Duration pause = up_to(random_, kMachineThinkMax);
    if (client::error_in(reply) == ErrorCode::timeout || is_transient(reply))
        return after(number, pause, &MachineClients::send);
    // Under small limits, a session may end or forget an outcome.
    if (client::error_in(reply) == ErrorCode::session_expired ||
        reply[Field::executed].text() == "unknown")
        client.session = 0;
    else if (!reply[Field::ok].is_true())
        throw RuleBroken("a request to the machine is refused: " + refusal_text(reply));
    else if (client.op == Op::session)
        client.session = reply[Field::session].number();
    else
        check(client, reply);
    client.answers.clear();
    after(number, pause, &MachineClients::begin);
}

void MachineClients::check(const Client& client, const Value& reply) const {
    const bool queries = client.op == Op::query;
    const std::uint64_t index = reply[queries ? "at" : "revision"].number();
    const std::string what = std::string(queries ? "the query \"" : "the command \"") +
                             client::printable(client.request) + "\" at entry " +
                             std::to_string(index);
    if (index < client.begun_at.value)
        throw RuleBroken(what + " precedes entry " + std::to_string(client.begun_at.value) +
                         ", which was committed before the request began");
    const MachineReference::Executed* executed = reference_.executed_at(index);
    if (!queries &&
        (!executed || executed->session != client.session || executed->seq != client.seq))
        throw RuleBroken(what + " is acknowledged, but was not executed there");
    const MachineReply& expected =
        queries ? std::prev(client.answers.upper_bound(index))->second : executed->reply;
    const MachineReply told{std::string(reply[Field::value].text()),
                            reply[Field::rejected].is_true()};
    if (told.value != expected.value || told.rejected != expected.rejected)
        throw RuleBroken("a node answers " + what + " with \"" + client::printable(told.value) +
                         "\", but the reference machine with \"" +
                         client::printable(expected.value) + "\"");
}

}  // namespace raftbus::sim
