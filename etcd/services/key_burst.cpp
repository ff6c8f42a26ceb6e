// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/key_burst.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

BurstResult result_of(const ValueView& reply, std::int64_t revision, Translator& translator) {
    translator.view().note_revision(revision_in(reply, Field::applied));
    const SharedBytes& bytes = translator.native().current_reply();
    BurstResult result{revision > 0 ? revision : revision_of_read(reply),
                       {},
                       bytes,
                       Charge(translator.budget(), Pool::calls, bytes.size())};
    const std::span<const ValueView> items = reply[Field::items].list();
    result.keys.reserve(items.size());
    for (const ValueView& item : items) result.keys.push_back(key_value_of<std::string_view>(item));
    return result;
}

}  // namespace

void read_burst(Exchange& exchange, std::span<const std::string_view> keys, std::int64_t revision,
                bool serializable, std::function<void(BurstResult)> then) {
    CHECK(!keys.empty() && keys.size() <= kBurstKeysMax);
    const client::Get options{.key = {},
                              .consistency = local_if(serializable || revision > 0),
                              .as_of = native_revision(revision),
                              .with_version = true,
                              .pin = true};
    exchange.try_to(client::GetMany{keys, options},
                    [&exchange, revision, then = std::move(then)](const ValueView& reply) {
                        Translator& translator = exchange.translator();
                        if (succeeded(reply)) return then(result_of(reply, revision, translator));
                        // A key that is too long is an error only if the Txn comes to it.
                        if (revision == 0 && !failed_with(reply, ErrorCode::bad_request))
                            return exchange.finish(status_of(reply));
                        then({revision, {}, {}, Charge(translator.budget())});
                    });
}

}  // namespace raftbus::etcd
