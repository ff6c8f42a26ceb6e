// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/txn.hpp"

#include <algorithm>
#include <set>

#include "messages/protocol/operation_fields.hpp"

namespace raftbus::client {
namespace {

class TxnDecoder {
public:
    TxnDecoder(Fields& fields, const Limits& limits, const ReadTxnStep& read_step)
        : fields_(fields), limits_(limits), read_step_(read_step) {}

    TxnParts decode() {
        const Level top{fields_};
        add_conditions(top);
        add_steps(top, Field::then, txn_.then);
        sequence_keys_.clear();
        add_steps(top, Field::else_, txn_.otherwise);
        if (count_ > limits_.txn_parts_max)
            bad("a TXN takes at most " + std::to_string(limits_.txn_parts_max) +
                " conditions and ops in 'if', 'then' and 'else' together, not " +
                std::to_string(count_));
        if (!given_)
            bad("TXN needs at least one of the fields 'if', 'then' and 'else' (array of maps)");
        return std::move(txn_);
    }

private:
    // The outermost transaction, or a nested one.
    struct Level {
        const Fields& lists;
        std::string place = {};  // This prefix locates the level's lists in error messages.
        std::uint32_t group = 0;
        std::size_t depth = 0;
    };

    void add_conditions(const Level& level) {
        each(level, Field::if_, [&](const MsgpackValue& map) {
            txn_.conditions.push_back(condition(map));
            txn_.conditions.back().group = level.group;
        });
    }
    // Returns the number of steps that were added.
    std::uint32_t add_steps(const Level& level, RequestField list, std::vector<TxnStep>& steps) {
        const std::size_t before = steps.size();
        each(level, list, [&](const MsgpackValue& map) {
            Fields fields(map.raw);
            if (add_step(steps, map.raw, fields) && std::holds_alternative<Nested>(steps.back()))
                add_nested({fields, place_ + ".", ++groups_, level.depth + 1}, steps);
        });
        return static_cast<std::uint32_t>(steps.size() - before);
    }
    void add_nested(const Level& level, std::vector<TxnStep>& steps) {
        if (level.depth > kTxnNestingMax)
            return bad(place_ + ": transactions may be nested at most " +
                       std::to_string(kTxnNestingMax) + " levels deep");
        txn_.depth = std::max(txn_.depth, level.depth);
        const std::size_t position = steps.size() - 1;
        add_conditions(level);
        const Nested nested{level.group, add_steps(level, Field::then, steps),
                            add_steps(level, Field::else_, steps)};
        steps[position] = nested;
    }

    // Calls `use` for each map of the list, as long as nothing is wrong and there are not too many.
    template <class Use>
    void each(const Level& level, RequestField list, Use use) {
        const MsgpackValue* const found = level.lists.find(list);
        if (found == nullptr) return;
        const std::string name(to_string(list));
        given_ = true;
        MsgpackReader reader(found->raw);
        MsgpackValue array, map;
        if (!reader.enter(array) || array.kind != MsgpackKind::array)
            return bad("field '" + name + "' must be an array of maps, not " +
                       std::string(to_string(found->kind)));
        count_ += array.number;
        for (std::uint64_t i = 0; i < array.number && count_ <= limits_.txn_parts_max; ++i) {
            place_ = level.place + name + "[" + std::to_string(i) + "]";
            if (fields_.failure() || !reader.read(map)) return;
            if (map.kind == MsgpackKind::map)
                use(map);
            else
                bad(place_ + " must be a map, not " + std::string(to_string(map.kind)));
        }
    }

    // Returns false if the step is not valid.
    bool add_step(std::vector<TxnStep>& steps, std::string_view map, Fields& fields) {
        std::optional<TxnStep> step;
        if (!fields.failure()) step = read_step_(map, fields);
        const Set* const set = step ? std::get_if<Set>(&*step) : nullptr;
        if (set != nullptr && set->sequence && !sequence_keys_.insert(set->key).second)
            fields.fail(ErrorCode::bad_request,
                        "an earlier SET with 'sequence' has the same 'key', and both would get "
                        "this revision: let their keys differ");
        if (pass_on(fields) || !step) return false;
        steps.push_back(*step);
        return true;
    }

    TxnCondition comparison(Fields& fields) {
        using Target = Comparison::Target;
        const auto fail = [&](const char* why) { fields.fail(ErrorCode::bad_request, why); };
        const auto target = choice_named<Target>(fields.text(Field::compare).value_or(""),
                                                 Comparison::kTargetNames);
        const auto relation = choice_named<Comparison::Relation>(
            fields.text(Field::is).value_or("="), Comparison::kRelationNames);
        if (!target)
            fail("field 'compare' must be 'version', 'created', 'revision', 'value' or 'lease'");
        if (!relation) fail("field 'is' must be '=', '!=', '<' or '>'");
        if (!fields.has(Field::to)) fail("a condition with 'compare' needs the field 'to'");
        Comparison test{target.value_or(Target::revision),
                        relation.value_or(Comparison::Relation::equal)};
        if (test.target == Target::value)
            test.bytes = fields.bytes(Field::to, limits_.value_bytes_max).value_or("");
        else if (test.target == Target::lease)
            test.number = static_cast<std::int64_t>(fields.number(Field::to).value_or(0));
        else
            test.number = fields.integer(Field::to).value_or(0);
        if (test.target == Target::version || test.target == Target::created)
            require_key_versions(fields, limits_);
        const auto key = fields.bytes(Field::key, limits_.key_bytes_max);
        const auto start = fields.bytes(Field::start, kBoundBytesMax);
        test.end = fields.bytes(Field::end, kBoundBytesMax);
        test.range = start.has_value();
        const int ends = test.end.has_value() + fields.boolean(Field::no_end).value_or(false);
        if (key ? key->empty() || start || ends > 0 : !start || ends != 1)
            fail("a condition with 'compare' needs either 'key', or 'start' and 'end' or 'no_end'");
        fields.allow_only(kComparisonFields, "a condition with 'compare'");
        pass_on(fields);
        return {.key = key.value_or(start.value_or("")), .comparison = test};
    }

    TxnCondition condition(const MsgpackValue& map) {
        Fields fields(map.raw);
        return fields.has(Field::compare) ? comparison(fields) : plain_condition(fields);
    }

    TxnCondition plain_condition(Fields& fields) {
        const auto key = fields.bytes(Field::key, limits_.key_bytes_max);
        const auto prefix = fields.bytes(Field::prefix, limits_.key_bytes_max);
        const TxnCondition condition{.key = key.value_or(prefix.value_or("")),
                                     .value = fields.bytes(Field::value, limits_.value_bytes_max),
                                     .revision = fields.number(Field::revision),
                                     .present = fields.boolean(Field::present),
                                     .unchanged_since = fields.number(Field::unchanged_since),
                                     .count = fields.number(Field::count),
                                     .lease = fields.number(Field::lease)};
        fields.allow_only(kConditionFields, "a condition");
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

    Fields& fields_;
    const Limits& limits_;
    const ReadTxnStep& read_step_;
    TxnParts txn_;
    std::uint32_t groups_ = 0;  // The number of nested transactions so far.
    std::string place_;         // of the map that is looked at
    bool given_ = false;        // there is a list at all
    std::uint64_t count_ = 0;   // of maps in all lists so far
    // The keys of the SETs with `sequence` in the current branch of the outermost transaction.
    std::set<std::string_view> sequence_keys_;
};

}  // namespace

TxnParts decode_txn(Fields& fields, const Limits& limits, const ReadTxnStep& read_step) {
    return TxnDecoder(fields, limits, read_step).decode();
}

void require_key_versions(Fields& fields, const Limits& limits) {
    if (!limits.key_versions)
        fields.fail(ErrorCode::unsupported,
                    "this cluster does not count the create revisions and versions of keys: run "
                    "raftbus config set key-versions on");
}

}  // namespace raftbus::client
