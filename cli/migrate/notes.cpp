// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/notes.hpp"

#include "messages/protocol/field.hpp"
#include "messages/text.hpp"
#include "toolkit/ids.hpp"

namespace raftbus::cli::moving {
namespace {

constexpr std::string_view kOwnerNote = "owner";

}  // namespace

// A list in braces would copy key and value.
Value::Map set_step(std::string key, std::string value, std::uint64_t ttl_ms) {
    Value::Map step;
    step.reserve(4);
    step.emplace_back("op", "SET");
    step.emplace_back("key", Blob{std::move(key)});
    step.emplace_back("value", Blob{std::move(value)});
    if (ttl_ms != 0) step.emplace_back("ttl_ms", ttl_ms);
    return step;
}

Value delete_step(std::string key) {
    return Value::Map{{"op", "DELETE"}, {"key", Blob{std::move(key)}}};
}

Notes::Notes(Client& client, std::string prefix)
    : client_(client), prefix_(std::move(prefix)), owner_(hex(draw_id())) {}

Notes::Found Notes::claim() {
    return claim_if({}).value();
}

std::optional<Notes::Found> Notes::claim_again() {
    return claim_if({Value::Map{{"key", Blob{key(kOwnerNote)}}, {"value", owner_}}});
}

std::optional<Notes::Found> Notes::claim_if(Value::List conditions) {
    const Value::List steps{Value::Map{{"op", "SCAN"}, {"prefix", Blob{prefix_}}},
                            set_step(key(kOwnerNote), owner_)};
    const Value reply = client_.ask({{"op", "TXN"}, {"if", std::move(conditions)}, {"then", steps}},
                                    Effect::writes_once);
    if (!reply[Field::succeeded].is_true()) return std::nullopt;
    revision_ = reply[Field::revision].number();
    Found found;
    for (const Value& item : reply[Field::results][0][Field::items].list())
        found.emplace(item[0].text().substr(prefix_.size()), item[1].text());
    return found;
}

Value::Map Notes::guarded(Value::List steps) const {
    const Value claimed = Value::Map{{"key", Blob{key(kOwnerNote)}}, {"revision", revision_}};
    Value::Map request{{"op", "TXN"}, {"if", Value::List{claimed}}};
    request.emplace_back("then", std::move(steps));
    return request;
}

Value Notes::release() const {
    return delete_step(key(kOwnerNote));
}

}  // namespace raftbus::cli::moving
