// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/commands/transaction.hpp"

#include <algorithm>

#include "messages/check.hpp"
#include "messages/msgpack/reader.hpp"
#include "storage/kv/commands/packer.hpp"

namespace raftbus {
namespace {

// ---- bytes: [items_max, bytes_max, [condition, ...], [step, ...], [step, ...]], where a condition
// is [key, value or nil, revision or nil, present or nil], and a step [kind, key, value, ttl_ms,
// end or nil, limit, keys_only]. Only where they are used, there follow: `alone`; unchanged_since,
// count and lease, each or nil; lease, by, previous, sequence and reverse; after those,
// keep_ttl and with_ttl.
constexpr std::uint64_t kTransactionFields = 5, kConditionFields = 4, kStepFields = 7;
constexpr std::uint64_t kLongConditionFields = 7, kLongStepFields = 12, kTtlStepFields = 14;

bool tests_one_thing(const TransactionCondition& c) {
    return c.value.has_value() + c.revision.has_value() + c.present.has_value() +
               c.unchanged_since.has_value() + c.count.has_value() + c.lease.has_value() ==
           1;
}

// True if the step has exactly one of the two fields, and its kind and other fields allow that one.
bool has_valid_ttl_field(const TransactionStep& step) {
    if (step.with_ttl) return step.kind == StepKind::get && !step.keep_ttl;
    return step.keep_ttl && step.kind == StepKind::set && !step.ttl_ms && !step.lease &&
           !step.sequence;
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
        array(condition.on_key() ? kConditionFields : kLongConditionFields);
        put(condition.key);
        put(condition.value);
        put(condition.revision);
        put(condition.present);
        if (condition.on_key()) return;
        put(condition.unchanged_since);
        put(condition.count);
        put(condition.lease);
    }
    void put(const TransactionStep& step) {
        const bool more = step.lease || step.by || step.previous || step.sequence || step.reverse ||
                          step.uses_ttl_field();
        array(step.uses_ttl_field() ? kTtlStepFields : more ? kLongStepFields : kStepFields);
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
        if (!step.uses_ttl_field()) return;
        put(step.keep_ttl);
        put(step.with_ttl);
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
        size = 0;
        if (!in_.enter(value_) || value_.kind != MsgpackKind::array) return false;
        size = value_.number;
        return size <= in_.left();
    }
    bool get(std::uint64_t& number) {
        if (!in_.enter(value_) || value_.kind != MsgpackKind::unsigned_integer) return false;
        number = value_.number;
        return true;
    }
    bool get(bool& truth) {
        if (!in_.enter(value_) || value_.kind != MsgpackKind::boolean) return false;
        truth = value_.boolean;
        return true;
    }
    bool get(std::string_view& bytes) {
        if (!in_.enter(value_) || value_.kind != MsgpackKind::binary) return false;
        bytes = value_.bytes;
        return true;
    }
    template <class T>
    bool get(std::optional<T>& value) {
        MsgpackReader ahead = in_;
        if (!ahead.enter(value_)) return false;
        if (value_.kind != MsgpackKind::nil) return get(value.emplace());
        in_ = ahead;
        return true;
    }
    bool get(TransactionCondition& condition) {
        std::uint64_t size;
        if (!array(size) || !get(condition.key) || !get(condition.value) ||
            !get(condition.revision) || !get(condition.present))
            return false;
        return size == kConditionFields ||
               (size == kLongConditionFields && get(condition.unchanged_since) &&
                get(condition.count) && get(condition.lease) && tests_one_thing(condition));
    }
    bool get(TransactionStep& step) {
        std::uint64_t size, kind, by;
        if (!array(size) || !get(kind)) return false;
        step.kind = static_cast<StepKind>(kind);
        if (kind > UINT8_MAX || info_of(step.kind).name.empty()) return false;
        if (!get(step.key) || !get(step.value) || !get(step.ttl_ms) || step.ttl_ms > kIndexEnd ||
            !get(step.end) || !get(step.limit) || !get(step.keys_only))
            return false;
        if (size == kStepFields) return true;
        if (size != kLongStepFields && size != kTtlStepFields) return false;
        if (!get(step.lease) || !get(by)) return false;
        step.by = static_cast<std::int64_t>(by);
        return get(step.previous) && get(step.sequence) && get(step.reverse) &&
               !(step.lease && step.ttl_ms) &&
               (step.kind == StepKind::set || (!step.lease && !step.sequence)) &&
               (size == kLongStepFields ||
                (get(step.keep_ttl) && get(step.with_ttl) && has_valid_ttl_field(step)));
    }
    template <class T>
    bool get(std::vector<T>& all) {
        std::uint64_t size;
        if (!array(size) || size > client::kTxnPartsMax) return false;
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

std::uint32_t Transaction::min_version() const {
    std::uint32_t version = 0;
    for (const auto* steps : {&then, &otherwise})
        for (const TransactionStep& step : *steps)
            version =
                std::max(version, step.uses_ttl_field() ? kKnowsBounds : info_of(step.kind).since);
    return version;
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
    const auto limited = [](const TransactionStep& step) {
        return step.kind == StepKind::erase_range && step.limit > 0;
    };
    const bool sound = transaction.alone
                           ? transaction.then.size() == 1 && transaction.otherwise.empty()
                           : std::ranges::none_of(transaction.then, limited) &&
                                 std::ranges::none_of(transaction.otherwise, limited);
    if (!whole || !sound) return Error{"malformed transaction"};
    // No gateway allows more, and each node would have to hold it.
    constexpr std::uint64_t kAnswerBytesMax = 16 << 20;
    transaction.bytes_max = std::min(transaction.bytes_max, kAnswerBytesMax);
    return transaction;
}

}  // namespace raftbus
