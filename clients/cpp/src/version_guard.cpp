// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/version_guard.hpp"

#include <algorithm>

#include "messages/raft/versions.hpp"

namespace raftbus::v1::detail {
namespace {

// The table omits the fields whose requests an older node rejects, such as `no_end` and `compare`.
constexpr std::pair<std::string_view, std::uint64_t> kGuardedFields[] = {
    {"keep_ttl", kKnowsBounds},
    {"with_ttl", kKnowsBounds},
    {"left_ms", kKnowsBounds},
    {"skip_only", kKnowsBounds},
    {"with_version", kKnowsKeyVersions},
    {"existing", kKnowsKeyVersions},
    {"keep_value", kKnowsKeyVersions},
    {"whole", kKnowsKeyVersions},
    {"lease_id", kKnowsKeyVersions},
    {"sort", kKnowsKeyVersions},
    {"epoch", kKnowsEpochs}};

std::uint64_t version_needed_by(const Value::Map& fields) {
    std::uint64_t needed = 0;
    for (const auto& [name, value] : fields) {
        if (value.empty() || value == Value(false)) continue;
        for (const auto& [guarded, version] : kGuardedFields)
            if (name == guarded) needed = std::max(needed, version);
        if (name != "then" && name != "else") continue;
        for (const Value& step : value.list())
            if (const auto* inner = std::get_if<Value::Map>(&step.data))
                needed = std::max(needed, version_needed_by(*inner));
    }
    return needed;
}

}  // namespace

void guard_version(Value::Map& request) {
    const std::uint64_t needed = version_needed_by(request);
    if (needed == 0) return;
    const auto given = std::ranges::find(request, "needs_version", &Value::Map::value_type::first);
    if (given == request.end())
        request.emplace_back("needs_version", needed);
    else
        given->second = std::max(given->second.number(), needed);
}

}  // namespace raftbus::v1::detail
