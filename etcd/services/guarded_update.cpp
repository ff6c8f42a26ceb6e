// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/guarded_update.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/services/selection.hpp"
#include "etcd/services/writes.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

// Returns the revision that the comparison requires of one key, or nullopt if the comparison tests
// something else. Revision 0 means that the key must be absent.
std::optional<std::int64_t> required_revision(const Compare& compare) {
    if (compare.result != CompareResult::equal || !compare.range_end.empty()) return std::nullopt;
    if (compare.target == CompareTarget::mod && compare.mod_revision >= 0)
        return compare.mod_revision;
    const bool requires_absence =
        (compare.target == CompareTarget::create && compare.create_revision == 0) ||
        (compare.target == CompareTarget::version && compare.version == 0);
    return requires_absence ? std::optional<std::int64_t>(0) : std::nullopt;
}

bool reads_present_key(const RequestOp& op, std::string_view key) {
    const RangeRequest* const range = op.request_range.get();
    return range != nullptr && range->key == key && range->range_end.empty() &&
           range->revision <= 0;
}

// The functions that wait for its native replies keep an update alive.
class GuardedUpdate : public std::enable_shared_from_this<GuardedUpdate> {
public:
    GuardedUpdate(Exchange& exchange, TxnRequest txn, OnTxn then, RunTxn otherwise)
        : exchange_(exchange),
          txn_(std::move(txn)),
          revision_(required_revision(txn_.compare.front()).value()),
          then_(std::move(then)),
          otherwise_(otherwise) {}

    void write() {
        client::Set set = request_of(put());
        set.condition.if_revision = native_number(revision_);
        exchange_.try_to(set, std::bind_front(&GuardedUpdate::on_outcome, shared_from_this()));
    }

private:
    const PutRequest& put() const { return *txn_.success.front().request_put; }

    void on_outcome(const ValueView& reply) {
        if (failed_with(reply, ErrorCode::condition_failed)) return read();
        if (!succeeded(reply)) return exchange_.fail(reply);
        TxnResponse response{exchange_.header(revision_in(reply)), true, {}};
        response.responses.emplace_back().response_put = std::make_unique<PutResponse>(
            PutResponse{response.header, previous_in(put().key, reply)});
        then_(response);
    }

    // This node has applied the SET, so its state is newer than the beginning of the call.
    void read() {
        exchange_.ask(
            client::Get{
                .key = put().key, .consistency = client::Consistency::local, .with_version = true},
            std::bind_front(&GuardedUpdate::on_read, shared_from_this()));
    }

    void on_read(const ValueView& key) {
        if (signed_in(key[Field::revision]) == revision_)
            return otherwise_(exchange_, std::move(txn_), then_);
        TxnResponse response{exchange_.header(revision_in(key, Field::at)), false, {}};
        for (const RequestOp& op : txn_.failure) {
            Selection selection(*op.request_range);
            if (key[Field::found].is_true()) selection.add(key_value_of(put().key, key));
            auto range = std::make_unique<RangeResponse>(selection.finish());
            range->header = response.header;
            response.responses.emplace_back().response_range = std::move(range);
        }
        then_(response);
    }

    Exchange& exchange_;
    TxnRequest txn_;
    const std::int64_t revision_;  // The comparison requires this revision.
    const OnTxn then_;
    const RunTxn otherwise_;
};

}  // namespace

bool is_guarded_update(const TxnRequest& txn) {
    if (txn.compare.size() != 1 || txn.success.size() != 1 || txn.failure.size() > 1) return false;
    const Compare& guard = txn.compare.front();
    const PutRequest* const put = txn.success.front().request_put.get();
    return put != nullptr && put->key == guard.key && required_revision(guard) &&
           (txn.failure.empty() || reads_present_key(txn.failure.front(), guard.key));
}

void run_guarded_update(Exchange& exchange, TxnRequest txn, OnTxn then, RunTxn otherwise) {
    std::make_shared<GuardedUpdate>(exchange, std::move(txn), std::move(then), otherwise)->write();
}

}  // namespace raftbus::etcd
