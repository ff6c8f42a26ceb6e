// SPDX-License-Identifier: MPL-2.0
// transaction: several keys tested and changed as one command. If all conditions hold, the steps of
// one branch are carried out, otherwise those of the other. Each step sees what earlier ones did.
//
// Owns: its bytes inside a command, and the order of its execution. Must not know: where keys are
// stored, who sends it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "messages/client/replies.hpp"
#include "messages/local/local.hpp"
#include "messages/result.hpp"
#include "storage/kv/work.hpp"

namespace raftbus {

// A condition on a key. Exactly one of the three is given.
struct TransactionCondition {
    std::string_view key;
    std::optional<std::string_view> value;
    std::optional<std::uint64_t> revision;  // of the key's last write; 0: it is absent
    std::optional<bool> present;
    bool operator==(const TransactionCondition&) const = default;
};

enum class StepKind : std::uint8_t { set = 1, erase = 2, get = 3, scan = 4 };

struct TransactionStep {
    StepKind kind = StepKind::get;
    std::string_view key;                 // of a scan: where it starts
    std::string_view value;               // set
    std::uint64_t ttl_ms = 0;             // set; 0: none
    std::optional<std::string_view> end;  // scan: exclusive; nullopt: to the last key
    std::uint64_t limit = 0;              // scan
    bool keys_only = false;               // scan
    bool operator==(const TransactionStep&) const = default;
};

// Views into a command's value, or into memory that the caller keeps alive.
struct Transaction {
    // Limits on what all steps together return: items of scans, and bytes of values and of scanned
    // keys. They are in the log, so that all nodes have the same.
    std::uint64_t items_max = 0;
    std::uint64_t bytes_max = 0;
    std::vector<TransactionCondition> conditions;
    std::vector<TransactionStep> then;
    std::vector<TransactionStep> otherwise;
    bool operator==(const Transaction&) const = default;
};

void append_transaction(std::string& out, const Transaction& transaction);
Result<Transaction> read_transaction(std::string_view bytes);

// What is stored under a key.
struct KvFound;

// What a transaction works on.
class TransactionTarget {
public:
    // Nullopt if the key is not there. Valid until the next call of any member.
    virtual std::optional<KvFound> look(std::string_view key) = 0;
    // True: the next look() at the key has its value. False: not yet; ask again in a later turn.
    virtual bool fetch(std::string_view key) = 0;
    // This value will be needed soon. It may come along with one that fetch() has to wait for.
    virtual void fetch_along(std::string_view key) = 0;
    virtual void put(std::string_view key, std::string_view value, std::uint64_t revision,
                     std::uint64_t ttl_ms) = 0;
    // Returns whether the key was there.
    virtual bool remove(std::string_view key, std::uint64_t revision) = 0;
    // Whether the conditions hold, and so which branch is carried out. Comes before the steps.
    virtual void choose(bool holds) = 0;
    // May end where the work does, and say `more`. Nullopt: not done yet; ask again in a later
    // turn.
    virtual std::optional<ScanAnswer> read(const ScanQuery& query, Work& work) = 0;

protected:
    ~TransactionTarget() = default;
};

struct TransactionRules {
    // Everything that scans read counts against bytes_max, even values that they do not return. And
    // the bytes that GETs would return are added up only until they are too many.
    bool count_what_is_read = false;
};

// Carries it out at `revision`, in as many turns as the work takes. How much its GETs will return
// is known beforehand: if it is more than bytes_max nothing is done, and the outcome is
// AnswerTooLarge. The scans share the rest of bytes_max, one after the other. When it is used up
// they end early and say `more`; the scan that uses it up may exceed it by one item.
class TransactionExecution {
public:
    // All of them must outlive it.
    TransactionExecution(const Transaction& transaction, std::uint64_t revision,
                         TransactionTarget& target, const TransactionRules& rules);

    // Nullopt: not done yet. Until it is, nobody else may change what it works on.
    std::optional<CommandOutcome> go_on(Work& work);

private:
    enum class Stage : std::uint8_t { conditions, sizes, steps };

    bool test_conditions(Work& work);
    bool add_sizes(Work& work);
    bool carry_out(const TransactionStep& step, Work& work);
    bool fetch_for(const TransactionStep& get);
    bool scan(const TransactionStep& step, Work& work);
    ScanQuery rest_of(const TransactionStep& step) const;
    bool add_part(ScanAnswer part, const ScanQuery& query);
    std::uint64_t bytes_found(std::size_t get, Work& work);

    const Transaction& transaction_;
    const std::uint64_t revision_;
    TransactionTarget& target_;
    const TransactionRules rules_;
    Stage stage_ = Stage::conditions;
    std::size_t at_ = 0;  // in this stage
    bool succeeded_ = true;
    const std::vector<TransactionStep>* steps_ = nullptr;
    std::uint64_t bytes_ = 0;  // that GETs return
    std::uint64_t bytes_left_ = 0;
    std::uint64_t items_left_ = 0;
    std::optional<ScanAnswer> scanned_;  // by the current step, so far
    std::optional<client::TxnReplyWriter> reply_;
};

}  // namespace raftbus
