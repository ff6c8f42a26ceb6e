// SPDX-License-Identifier: MPL-2.0
// request_tally: how many requests were answered how, and how fast. Must not know: who asked, or
// for which key.
#pragma once

#include <array>
#include <functional>
#include <optional>

#include "actors/gateway/requests/request_keys.hpp"
#include "messages/local/reports.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus {

// A request that has just been answered.
struct SlowRequest {
    static constexpr Duration kLeast = std::chrono::milliseconds(1);
    using Listener = std::function<void(const SlowRequest&, const KeySummary&)>;

    RequestId request;
    client::Op op{};
    Moment taken;
    Duration took{};
};

class RequestTally {
public:
    // `op`: nullopt if the request was refused on arrival. `error`: nullopt if it succeeded.
    void add(std::optional<client::Op> op, std::optional<client::ErrorCode> error, Duration took) {
        std::vector<TimeBuckets>& of_op = times_[place_of(op)];
        if (place_of(error) >= of_op.size()) of_op.resize(place_of(error) + 1);
        of_op[place_of(error)].add(took);
    }

    std::vector<RequestTimes> all() const {
        std::vector<RequestTimes> all;
        for (std::size_t op = 0; op < times_.size(); ++op)
            for (std::size_t error = 0; error < times_[op].size(); ++error)
                if (!times_[op][error].counts.empty())
                    all.push_back(
                        {std::string(op ? client::kOperations.rows[op - 1].name : "none"),
                         std::string(error ? to_string(client::ErrorCode(error - 1)) : "OK"),
                         times_[op][error]});
        return all;
    }

private:
    template <class Enum>
    static std::size_t place_of(std::optional<Enum> value) {
        return value ? 1 + static_cast<std::size_t>(*value) : 0;
    }

    std::array<std::vector<TimeBuckets>, 1 + std::size(client::kOperations.rows)> times_;
    RAFTBUS_STATE(times_);
};

}  // namespace raftbus
