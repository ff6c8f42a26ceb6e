// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/key_burst.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

// The functions that wait for its native replies keep a burst alive.
class KeyBurst : public std::enable_shared_from_this<KeyBurst> {
public:
    KeyBurst(Exchange& exchange, std::shared_ptr<const void> ticket, std::int64_t revision,
             std::function<void(BurstResult)> then)
        : exchange_(exchange),
          ticket_(std::move(ticket)),
          chooses_revision_(revision == 0),
          then_(std::move(then)),
          result_{revision, {}, Charge(exchange.translator().budget())} {}

    void ask(std::span<const std::string_view> keys, bool serializable) {
        awaited_ = keys.size();
        result_.reads.reserve(keys.size());
        for (const std::string_view& key : keys) {
            NativeRequest request{{"op", "GET"}, {"key", Binary{key}}, {"with_version", true}};
            if (!chooses_revision_) request.add("at", native_number(result_.revision));
            if (serializable || !chooses_revision_) request.add("consistency", "local");
            auto on_reply = std::bind_front(&KeyBurst::on_reply, shared_from_this(), key,
                                            /*first=*/&key == keys.data());
            exchange_.try_once(std::move(request), std::move(on_reply));
        }
    }

private:
    void on_reply(std::string_view key, bool first, const ValueView& reply) {
        if (succeeded(reply))
            take(key, reply);
        else if (first && chooses_revision_)
            return exchange_.finish(status_of(reply));
        if (--awaited_ == 0) finish();
    }

    // Each reply's revision is a valid one for the call. All later ones can go back to the least.
    void take(std::string_view key, const ValueView& reply) {
        Translator& translator = exchange_.translator();
        const std::int64_t at = signed_in(reply["at"]);
        translator.view().note_applied(reply["applied"].number());
        result_.revision = result_.revision == 0 ? at : std::min(result_.revision, at);

        const SharedBytes& bytes = translator.native().current_reply();
        const std::uint64_t memory = result_.memory.bytes() + bytes.size();
        if (memory > Budget::kSmallBytes &&
            (memory > translator.budget().share() / 4 || translator.budget().full(Pool::calls)))
            return;
        result_.memory.set(memory);
        BurstResult::Read read{std::nullopt, at, bytes};
        if (reply["found"].is_true()) read.key = key_value_of<std::string_view>(key, reply);
        result_.reads.try_emplace(key, std::move(read));
    }

    // A later read also holds for the burst's revision if its key was written no later than that.
    void finish() {
        absl::erase_if(result_.reads, [revision = result_.revision](const auto& entry) {
            const BurstResult::Read& read = entry.second;
            return read.at != revision && (!read.key || read.key->mod_revision > revision);
        });
        ticket_.reset();
        then_(std::move(result_));
    }

    Exchange& exchange_;
    std::shared_ptr<const void> ticket_;
    const bool chooses_revision_;
    const std::function<void(BurstResult)> then_;
    BurstResult result_;
    std::size_t awaited_ = 0;  // The number of replies that have not arrived.
};

}  // namespace

bool read_burst(Exchange& exchange, std::span<const std::string_view> keys, std::int64_t revision,
                bool serializable, std::function<void(BurstResult)> then) {
    CHECK(!keys.empty() && keys.size() <= kBurstKeysMax);
    std::shared_ptr<const void> ticket = exchange.translator().try_burst();
    if (!ticket) return false;
    std::make_shared<KeyBurst>(exchange, std::move(ticket), revision, std::move(then))
        ->ask(keys, serializable);
    return true;
}

}  // namespace raftbus::etcd
