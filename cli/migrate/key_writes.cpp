// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/key_writes.hpp"

#include <utility>

#include "base/check.hpp"

namespace raftbus::cli::moving {

client::Set KeyWrite::as_set() const {
    return {.key = key,
            .value = value.value(),
            .ttl_ms = ttl_ms != 0 ? std::optional(ttl_ms) : std::nullopt,
            .lease = lease};
}

NativeRequest txn_of(const KeyWrites& steps, const std::optional<client::TxnCondition>& condition) {
    constexpr std::size_t kStepFieldsBytes = 64;
    std::size_t bytes = 0;
    for (const KeyWrite& step : steps) bytes += kStepFieldsBytes + step.bytes();
    NativeRequest request(bytes);
    client::TxnWriter txn(request.fields());
    if (condition) txn.conditions().add(*condition);
    ListWriter then = txn.then();
    for (const KeyWrite& step : steps) {
        if (step.value)
            then.add(step.as_set());
        else
            then.add(client::Delete{step.key});
    }
    return request;
}

void KeyBatch::add(KeyWrite step) {
    CHECK(!full(), "a full batch is sent first");
    if (steps_.empty()) steps_.reserve(kStepsMax + 1);  // An import adds its note.
    bytes_ += step.bytes();
    steps_.push_back(std::move(step));
}

KeyWrites KeyBatch::take() {
    bytes_ = 0;
    return std::exchange(steps_, {});
}

}  // namespace raftbus::cli::moving
