// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/txn.hpp"

#include <algorithm>

namespace raftbus::client {
namespace {

// The field's value in the map that `body` is; `raw` is empty if that is missing or nil.
MsgpackValue find(std::string_view body, std::string_view wanted) {
    MsgpackReader reader(body);
    MsgpackValue map, name, value;
    if (!reader.enter(map) || map.kind != MsgpackKind::map) return {};
    for (std::uint64_t i = 0; i < map.number; ++i) {
        if (!reader.read(name) || !reader.read(value)) return {};
        const bool found = name.kind == MsgpackKind::string && name.bytes == wanted;
        if (found) return value.kind == MsgpackKind::nil ? MsgpackValue() : value;
    }
    return {};
}

bool names_a_key_twice(const std::vector<TxnStep>& earlier, const TxnStep& next) {
    const auto* set = std::get_if<Set>(&next);
    return set && set->sequence && std::ranges::any_of(earlier, [&](const TxnStep& step) {
               const auto* other = std::get_if<Set>(&step);
               return other && other->sequence && other->key == set->key;
           });
}

class TxnDecoder {
public:
    TxnDecoder(std::string_view body, Fields& fields, const Limits& limits,
               const ReadTxnStep& read_step)
        : body_(body), fields_(fields), limits_(limits), read_step_(read_step) {}

    TxnParts decode() {
        TxnParts txn;
        each("if", [&](const MsgpackValue& map) { txn.conditions.push_back(condition(map)); });
        each("then", [&](const MsgpackValue& map) { add_step(txn.then, map); });
        each("else", [&](const MsgpackValue& map) { add_step(txn.otherwise, map); });
        if (count_ > kTxnPartsMax)
            bad("a TXN takes at most " + std::to_string(kTxnPartsMax) +
                " conditions and ops in 'if', 'then' and 'else' together, not " +
                std::to_string(count_));
        if (!given_)
            bad("TXN needs at least one of the fields 'if', 'then' and 'else' (array of maps)");
        return txn;
    }

private:
    // Calls `use` for each map of the list, as long as nothing is wrong and there are not too many.
    template <class Use>
    void each(std::string_view list, Use use) {
        const MsgpackValue found = find(body_, list);
        if (found.raw.empty()) return;
        given_ = true;
        MsgpackReader reader(found.raw);
        MsgpackValue array, map;
        if (!reader.enter(array) || array.kind != MsgpackKind::array)
            return bad("field '" + std::string(list) + "' must be an array of maps, not " +
                       std::string(to_string(found.kind)));
        count_ += array.number;
        for (std::uint64_t i = 0; i < array.number && count_ <= kTxnPartsMax; ++i) {
            place_ = std::string(list) + "[" + std::to_string(i) + "]";
            if (fields_.failure() || !reader.read(map)) return;
            if (map.kind == MsgpackKind::map)
                use(map);
            else
                bad(place_ + " must be a map, not " + std::string(to_string(map.kind)));
        }
    }

    void add_step(std::vector<TxnStep>& steps, const MsgpackValue& map) {
        Fields fields(map.raw);
        std::optional<TxnStep> step;
        if (!fields.failure()) step = read_step_(map.raw, fields);
        if (step && names_a_key_twice(steps, *step))
            fields.fail(ErrorCode::bad_request,
                        "an earlier SET with 'sequence' has the same 'key', and both would get "
                        "this revision: let their keys differ");
        if (!pass_on(fields) && step) steps.push_back(*step);
    }

    TxnCondition condition(const MsgpackValue& map) {
        Fields fields(map.raw);
        const auto test = [&](std::string_view name, MsgpackKind kind) {
            const MsgpackValue found = find(map.raw, name);
            if (found.raw.empty()) return std::optional<std::uint64_t>();
            if (found.kind != kind)
                fields.fail(ErrorCode::bad_request, "field '" + std::string(name) + "' must be " +
                                                        std::string(to_string(kind)) + ", not " +
                                                        std::string(to_string(found.kind)));
            return std::optional(kind == MsgpackKind::boolean ? found.boolean : found.number);
        };
        const auto key = fields.bytes(Field::key, limits_.key_bytes_max);
        const auto prefix = fields.bytes(Field::prefix, limits_.key_bytes_max);
        const auto present = test("present", MsgpackKind::boolean);
        const TxnCondition condition{key.value_or(prefix.value_or("")),
                                     fields.bytes(Field::value, limits_.value_bytes_max),
                                     test("revision", MsgpackKind::unsigned_integer),
                                     present ? std::optional(*present != 0) : std::nullopt,
                                     test("unchanged_since", MsgpackKind::unsigned_integer),
                                     test("count", MsgpackKind::unsigned_integer),
                                     fields.number(Field::lease)};
        if (const char* fault = fault_in(condition, key.has_value(), prefix.has_value()))
            fields.fail(ErrorCode::bad_request, fault);
        pass_on(fields);
        return condition;
    }

    // Null if there is none.
    static const char* fault_in(const TxnCondition& condition, bool key, bool prefix) {
        const int on_key = condition.value.has_value() + condition.revision.has_value() +
                           condition.present.has_value();
        const int on_prefix = condition.unchanged_since.has_value() + condition.count.has_value();
        if (key + prefix + condition.lease.has_value() != 1 || (key && condition.key.empty()))
            return "a condition needs the field 'key' (bin or str), or else 'prefix' or 'lease'";
        if (key && (on_key != 1 || on_prefix))
            return "a condition needs exactly one of the fields 'value', 'revision' and 'present'";
        if (prefix && (on_prefix != 1 || on_key))
            return "a condition on a prefix needs exactly one of the fields 'unchanged_since' and "
                   "'count'";
        if (condition.lease && on_key + on_prefix > 0)
            return "a condition on a lease takes no other field: it holds while the lease lives";
        return nullptr;
    }

    // True if something is wrong with a map of a list.
    bool pass_on(const Fields& inner) {
        if (!inner.failure()) return false;
        fields_.fail(inner.failure()->code, place_ + ": " + inner.failure()->message);
        return true;
    }
    void bad(std::string message) { fields_.fail(ErrorCode::bad_request, std::move(message)); }

    std::string_view body_;
    Fields& fields_;
    const Limits& limits_;
    const ReadTxnStep& read_step_;
    std::string place_;        // of the map that is looked at
    bool given_ = false;       // there is a list at all
    std::uint64_t count_ = 0;  // of maps in all lists so far
};

}  // namespace

TxnParts decode_txn(std::string_view body, Fields& fields, const Limits& limits,
                    const ReadTxnStep& read_step) {
    return TxnDecoder(body, fields, limits, read_step).decode();
}

}  // namespace raftbus::client
