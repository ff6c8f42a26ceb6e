// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/transaction.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "messages/msgpack/reader.hpp"
#include "storage/commands/packer.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kStoredPartsMax = find_tunable("txn-parts-max")->most;

// The lengths of the arrays. The grammar is at the top of command.hpp.
constexpr std::uint64_t kTransactionFields = 5, kConditionFields = 4, kStepFields = 7;
constexpr std::uint64_t kLongConditionFields = 7, kLongStepFields = 12, kTtlStepFields = 14;
constexpr std::uint64_t kExtendedConditionFields = 9, kComparisonFields = 6,
                        kExtendedStepFields = 20, kPageStepFields = 21;

bool tests_one_thing(const TransactionCondition& c) {
    return c.value.has_value() + c.revision.has_value() + c.present.has_value() +
               c.unchanged_since.has_value() + c.count.has_value() + c.lease.has_value() +
               c.comparison.has_value() ==
           1;
}

// True if the step has exactly one of the two fields, and its kind and other fields allow that one.
bool has_valid_ttl_field(const TransactionStep& step) {
    if (step.with_ttl) return step.kind == StepKind::get && !step.keep_ttl;
    return step.keep_ttl && (step.kind == StepKind::set || step.kind == StepKind::touch) &&
           !step.ttl_ms && !step.lease && !step.sequence;
}

bool has_valid_fields(const TransactionStep& step) {
    if (step.ttl_ms > kIndexEnd || (step.lease && step.ttl_ms)) return false;
    if (step.lease && step.kind != StepKind::set && step.kind != StepKind::touch) return false;
    if (step.sequence && step.kind != StepKind::set) return false;
    if (step.uses_ttl_field() && !has_valid_ttl_field(step)) return false;
    if (step.whole && step.kind != StepKind::scan) return false;
    if (step.up_to_limit && (!step.whole || step.limit == 0)) return false;
    return step.existing ? step.on_key() : step.kind != StepKind::touch;
}

// True if each nested transaction lies within the branch around it, and they are numbered in order
// after `groups`, which is updated, and have at most `levels` levels.
bool nests_properly(std::span<const TransactionStep> steps, std::uint32_t& groups,
                    std::size_t levels) {
    for (std::size_t i = 0; i < steps.size();) {
        if (steps[i++].kind != StepKind::nested) continue;
        const client::Nested& nested = steps[i - 1].nested;
        if (levels == 0 || nested.group != ++groups) return false;
        for (const std::size_t size : {nested.then, nested.otherwise}) {
            if (size > steps.size() - i ||
                !nests_properly(steps.subspan(i, size), groups, levels - 1))
                return false;
            i += size;
        }
    }
    return true;
}

bool nests_properly(const Transaction& transaction) {
    std::uint32_t groups = 0;
    return nests_properly(transaction.then, groups, client::kTxnNestingMax) &&
           nests_properly(transaction.otherwise, groups, client::kTxnNestingMax) &&
           (groups == 0 || !transaction.alone) &&
           std::ranges::all_of(transaction.conditions, [&](const TransactionCondition& one) {
               return one.group <= groups;
           });
}

// Returns the number of results that the steps have at their own level.
std::uint32_t append_path(std::span<const TransactionStep> steps, std::string_view verdicts,
                          std::vector<TransactionStep>& path) {
    std::uint32_t results = 0;
    for (; !steps.empty(); ++results) {
        const TransactionStep& step = steps.front();
        steps = steps.subspan(1);
        path.push_back(step);
        if (step.kind != StepKind::nested) continue;
        const auto [group, then, otherwise] = step.nested;
        const std::size_t position = path.size() - 1;
        const auto taken =
            verdicts.at(group) == '1' ? steps.first(then) : steps.subspan(then, otherwise);
        const std::uint32_t inner = append_path(taken, verdicts, path);
        path[position].nested = {group, inner, 0};
        steps = steps.subspan(then + otherwise);
    }
    return results;
}

class Writer {
public:
    explicit Writer(std::string& out) : sink_{out}, packer_(sink_) {}

    void array(std::size_t size) {
        CHECK(size <= UINT32_MAX, "msgpack's arrays end at 2^32 elements");
        packer_.pack_array(static_cast<std::uint32_t>(size));
    }
    void put(std::uint64_t number) { packer_.pack_uint64(number); }
    void put(bool truth) { pack_bool(packer_, truth); }
    void put(std::string_view bytes) { pack_bytes(packer_, bytes); }
    template <class T>
    void put(const std::optional<T>& value) {
        if (value)
            put(*value);
        else
            packer_.pack_nil();
    }
    void put(const TransactionCondition& condition) {
        CHECK(tests_one_thing(condition), "a condition tests one thing");
        const bool is_short = condition.on_key() && !condition.extended();
        array(condition.extended() ? kExtendedConditionFields
              : is_short           ? kConditionFields
                                   : kLongConditionFields);
        put(condition.key);
        put(condition.value);
        put(condition.revision);
        put(condition.present);
        if (is_short) return;
        put(condition.unchanged_since);
        put(condition.count);
        put(condition.lease);
        if (!condition.extended()) return;
        put(std::uint64_t{condition.group});
        put(condition.comparison);
    }
    void put(const client::Comparison& comparison) {
        array(kComparisonFields);
        put(static_cast<std::uint64_t>(comparison.target));
        put(static_cast<std::uint64_t>(comparison.relation));
        put(static_cast<std::uint64_t>(comparison.number));
        put(comparison.bytes);
        put(comparison.range);
        put(comparison.end);
    }
    void put(const TransactionStep& step) {
        const bool more = step.lease || step.by || step.previous || step.sequence || step.reverse ||
                          step.uses_ttl_field() || step.extended();
        array(step.up_to_limit        ? kPageStepFields
              : step.extended()       ? kExtendedStepFields
              : step.uses_ttl_field() ? kTtlStepFields
              : more                  ? kLongStepFields
                                      : kStepFields);
        put(static_cast<std::uint64_t>(step.kind));
        put(step.key);
        put(step.value);
        put(step.ttl_ms);
        put(step.end);
        put(step.limit);
        put(step.keys_only);
        if (!more) return;
        put(step.lease);
        put(static_cast<std::uint64_t>(step.by));
        put(step.previous);
        put(step.sequence);
        put(step.reverse);
        if (!step.uses_ttl_field() && !step.extended()) return;
        put(step.keep_ttl);
        put(step.with_ttl);
        if (!step.extended()) return;
        for (const bool flag : {step.with_version, step.existing, step.whole}) put(flag);
        for (const std::uint64_t number :
             {step.nested.group, step.nested.then, step.nested.otherwise})
            put(number);
        if (step.up_to_limit) put(step.up_to_limit);
    }
    template <class T>
    void put(const std::vector<T>& all) {
        array(all.size());
        for (const T& one : all) put(one);
    }

private:
    Sink sink_;
    Packer packer_;
};

// Every member returns false if the next value is not of that type.
class Reader {
public:
    explicit Reader(std::string_view bytes) : in_(bytes) {}

    bool array(std::uint64_t& size) {
        std::uint8_t few = 0;
        const bool is_short = in_.take_fixarray(few);
        size = few;
        if (!is_short) {
            if (!in_.enter(value_) || value_.kind != MsgpackKind::array) return false;
            size = value_.number;
        }
        return size <= in_.left();
    }
    bool get(std::uint64_t& number) {
        if (std::uint8_t small = 0; in_.take_fixint(small)) {
            number = small;
            return true;
        }
        if (!in_.enter(value_) || value_.kind != MsgpackKind::unsigned_integer) return false;
        number = value_.number;
        return true;
    }
    // Reads a number of a transaction's parts.
    bool get(std::uint32_t& count) {
        std::uint64_t number = 0;
        if (!get(number) || number > kStoredPartsMax) return false;
        count = static_cast<std::uint32_t>(number);
        return true;
    }
    bool get(bool& truth) { return in_.take_bool(truth); }
    bool get(std::string_view& bytes) {
        if (in_.take_short_bin(bytes)) return true;
        if (!in_.enter(value_) || value_.kind != MsgpackKind::binary) return false;
        bytes = value_.bytes;
        return true;
    }
    template <class T>
    bool get(std::optional<T>& value) {
        return in_.take_nil() || get(value.emplace());
    }
    bool get(TransactionCondition& condition) {
        std::uint64_t size;
        if (!array(size) || !get(condition.key) || !get(condition.value) ||
            !get(condition.revision) || !get(condition.present))
            return false;
        if (size == kConditionFields) return true;
        return get(condition.unchanged_since) && get(condition.count) && get(condition.lease) &&
               (size == kLongConditionFields ||
                (size == kExtendedConditionFields && get(condition.group) &&
                 get(condition.comparison) && condition.extended())) &&
               tests_one_thing(condition);
    }
    bool get(client::Comparison& comparison) {
        using Target = client::Comparison::Target;
        using Relation = client::Comparison::Relation;
        std::uint64_t size, target, relation, number;
        if (!array(size) || size != kComparisonFields || !get(target) || !get(relation) ||
            !get(number) || target > static_cast<std::uint64_t>(Target::lease) ||
            relation > static_cast<std::uint64_t>(Relation::not_equal))
            return false;
        comparison = {static_cast<Target>(target), static_cast<Relation>(relation),
                      static_cast<std::int64_t>(number)};
        return get(comparison.bytes) && get(comparison.range) && get(comparison.end);
    }
    // A step has one of the last three forms only if it uses a field of that form.
    bool get(TransactionStep& step) {
        std::uint64_t size = 0, kind = 0, by = 0;
        if (!array(size) || !get(kind)) return false;
        step.kind = static_cast<StepKind>(kind);
        if (kind > UINT8_MAX || info_of(step.kind).name.empty()) return false;
        if (info_of(step.kind).has(StepInfo::kExtended) && size < kExtendedStepFields) return false;
        if (!get(step.key) || !get(step.value) || !get(step.ttl_ms) || !get(step.end) ||
            !get(step.limit) || !get(step.keys_only))
            return false;
        if (size == kStepFields) return true;
        if (!get(step.lease) || !get(by) || !get(step.previous) || !get(step.sequence) ||
            !get(step.reverse))
            return false;
        step.by = static_cast<std::int64_t>(by);
        if (size == kLongStepFields) return true;
        if (!get(step.keep_ttl) || !get(step.with_ttl)) return false;
        if (size == kTtlStepFields) return step.uses_ttl_field();
        if (!get(step.with_version) || !get(step.existing) || !get(step.whole) ||
            !get(step.nested.group) || !get(step.nested.then) || !get(step.nested.otherwise))
            return false;
        if (size == kExtendedStepFields) return step.extended();
        return size == kPageStepFields && get(step.up_to_limit) && step.up_to_limit;
    }
    template <class T>
    bool get(std::vector<T>& all) {
        std::uint64_t size;
        if (!array(size) || size > kStoredPartsMax) return false;
        constexpr std::uint64_t kReservedMax = 128;  // The size is not verified yet.
        all.reserve(std::min<std::uint64_t>(size, kReservedMax));
        for (; size > 0; --size)
            if (!get(all.emplace_back())) return false;
        return true;
    }
    bool done() const { return in_.done(); }

private:
    MsgpackReader in_;
    MsgpackValue value_;
};

}  // namespace

std::string sequence_key(std::string_view key, std::uint64_t revision) {
    static_assert(kIndexEnd <= 10'000'000'000'000'000, "every revision fits into the digits");
    const std::string digits = std::to_string(revision);
    return std::string(key).append(client::kSequenceDigits - digits.size(), '0') + digits;
}

std::uint32_t Transaction::groups() const {
    return static_cast<std::uint32_t>(
        std::ranges::count(then, StepKind::nested, &TransactionStep::kind) +
        std::ranges::count(otherwise, StepKind::nested, &TransactionStep::kind));
}

bool Transaction::valid() const {
    if (alone && (then.size() != 1 || !otherwise.empty())) return false;
    const auto valid_step = [this](const TransactionStep& step) {
        const bool limited = step.kind == StepKind::erase_range && step.limit > 0;
        return has_valid_fields(step) && (alone || !limited);
    };
    return std::ranges::all_of(then, valid_step) && std::ranges::all_of(otherwise, valid_step) &&
           nests_properly(*this);
}

std::vector<TransactionStep> path_through(std::span<const TransactionStep> branch,
                                          std::string_view verdicts) {
    std::vector<TransactionStep> path;
    append_path(branch, verdicts, path);
    return path;
}

void append_transaction(std::string& out, const Transaction& transaction) {
    Writer writer(out);
    writer.array(kTransactionFields + transaction.alone);
    writer.put(transaction.items_max);
    writer.put(transaction.bytes_max);
    writer.put(transaction.conditions);
    writer.put(transaction.then);
    writer.put(transaction.otherwise);
    if (transaction.alone) writer.put(true);
}

Result<Transaction> read_transaction(std::string_view bytes) {
    Reader reader(bytes);
    Transaction transaction;
    std::uint64_t size;
    const bool whole = reader.array(size) && reader.get(transaction.items_max) &&
                       reader.get(transaction.bytes_max) && reader.get(transaction.conditions) &&
                       reader.get(transaction.then) && reader.get(transaction.otherwise) &&
                       (size == kTransactionFields ||
                        (size == kTransactionFields + 1 && reader.get(transaction.alone))) &&
                       reader.done();
    if (!whole || !transaction.valid()) return Error{"malformed transaction"};
    // No gateway allows more, and each node would have to hold it.
    constexpr std::uint64_t kAnswerBytesMax = 16 << 20;
    transaction.bytes_max = std::min(transaction.bytes_max, kAnswerBytesMax);
    return transaction;
}

}  // namespace raftbus
