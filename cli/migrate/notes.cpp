// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/notes.hpp"

#include "base/program/ids.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"

namespace raftbus::cli::moving {
namespace {

constexpr std::string_view kOwnerNote = "owner";

}  // namespace

NativeRequest txn_of(const KeyWrites& steps, const std::optional<client::TxnCondition>& condition) {
    NativeRequest request;
    client::TxnWriter txn(request.fields());
    if (condition) txn.conditions().add(*condition);
    ListWriter then = txn.then();
    for (const KeyWrite& step : steps) {
        const auto ttl_ms = step.ttl_ms != 0 ? std::optional(step.ttl_ms) : std::nullopt;
        if (step.value)
            then.add(client::Set{.key = step.key, .value = *step.value, .ttl_ms = ttl_ms});
        else
            then.add(client::Delete{step.key});
    }
    return request;
}

Notes::Notes(blocking::Client& client, std::string prefix)
    : client_(client), prefix_(std::move(prefix)), owner_(hex(draw_id())) {}

Notes::Found Notes::claim() {
    return claim_if({}).value();
}

std::optional<Notes::Found> Notes::claim_again() {
    return claim_if(client::TxnCondition{.key = key(kOwnerNote), .value = owner_});
}

std::optional<Notes::Found> Notes::claim_if(const std::optional<client::TxnCondition>& condition) {
    NativeRequest request;
    client::TxnWriter txn(request.fields());
    if (condition) txn.conditions().add(*condition);
    ListWriter steps = txn.then();
    steps.add(client::Scan{.keys = client::Prefix{prefix_}});
    steps.add(client::Set{.key = key(kOwnerNote), .value = owner_});
    const Value reply = client_.ask(std::move(request), blocking::Effect::writes_once);
    if (!reply[Field::succeeded].is_true()) return std::nullopt;
    revision_ = reply[Field::revision].number();
    Found found;
    for (const Value& item : reply[Field::results][0][Field::items].list())
        found.emplace(item[0].text().substr(prefix_.size()), item[1].text());
    return found;
}

NativeRequest Notes::guarded(const KeyWrites& steps) const {
    return txn_of(steps, client::TxnCondition{.key = key(kOwnerNote), .revision = revision_});
}

KeyWrite Notes::release() const {
    return {.key = key(kOwnerNote), .value = std::nullopt};
}

}  // namespace raftbus::cli::moving
