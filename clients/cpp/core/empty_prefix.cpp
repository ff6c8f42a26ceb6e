// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/empty_prefix.hpp"

namespace raftbus {

bool deletes_empty_prefix(const Value::Map& fields) {
    bool deletes = false, has_empty_prefix = false;
    for (const auto& [name, value] : fields) {
        if (name == "op") deletes = value.text() == "DELETE";
        if (name == "prefix") has_empty_prefix = !value.empty() && value.text().empty();
        if (name != "then" && name != "else") continue;
        for (const Value& step : value.list()) {
            const auto* nested = std::get_if<Value::Map>(&step.data);
            if (nested != nullptr && deletes_empty_prefix(*nested)) return true;
        }
    }
    return deletes && has_empty_prefix;
}

}  // namespace raftbus
