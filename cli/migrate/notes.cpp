// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/notes.hpp"

#include <fmt/format.h>
#include <fnmatch.h>

#include "base/program/ids.hpp"
#include "messages/protocol/field.hpp"
#include "messages/text.hpp"

namespace raftbus::cli::moving {
namespace {

constexpr std::string_view kOwnerNote = "owner";

}  // namespace

// The names are mirror/LENGTH-CHECKSUM/NOTE and import/KEYS-BYTES-CHECKSUM-LANES/NOTE.
bool is_progress_record(std::string_view key) {
    if (!key.contains("mirror/") && !key.contains("import/")) return false;
    static const std::string pattern = [] {
        std::string checksum;
        for (int digit = 0; digit < 8; ++digit) checksum += "[0-9a-f]";
        return fmt::format("*@(mirror/{0}-{1}/@(owner|place)|import/{0}-{0}-{1}-{0}/@(owner|{0}))",
                           "+([0-9])", checksum);
    }();
    constexpr std::size_t kNameBytesMax = 80;  // Anything before those is the prefix.
    const std::string name(key.substr(key.size() - std::min(key.size(), kNameBytesMax)));
    return ::fnmatch(pattern.c_str(), name.c_str(), FNM_EXTMATCH) == 0;
}

Notes::Notes(blocking::Client& client, std::string prefix)
    : client_(client), prefix_(std::move(prefix)), owner_(hex(draw_id())) {}

Notes::Found Notes::read() const {
    return notes_in(
        client_.call(client::Scan{.keys = client::Prefix{prefix_}}, blocking::Effect::reads).body);
}

Notes::Found Notes::claim() {
    return claim_if({}).value();
}

std::optional<Notes::Found> Notes::claim_again() {
    return claim_if(client::TxnCondition{.key = key(kOwnerNote), .value = owner_});
}

std::optional<Notes::Found> Notes::claim_if(const std::optional<client::TxnCondition>& condition) {
    NativeRequest request;
    client::TxnWriter txn(request.fields());
    if (condition) txn.conditions().add(*condition);
    ListWriter steps = txn.then();
    steps.add(client::Scan{.keys = client::Prefix{prefix_}});
    steps.add(client::Set{.key = key(kOwnerNote), .value = owner_});
    const Value reply = client_.ask(std::move(request), blocking::Effect::writes_once);
    if (!reply[Field::succeeded].is_true()) return std::nullopt;
    revision_ = reply[Field::revision].number();
    return notes_in(reply[Field::results][0]);
}

Notes::Found Notes::notes_in(const Value& scan) const {
    Found found;
    for (const Value& item : scan[Field::items].list())
        found.emplace(item[0].text().substr(prefix_.size()), item[1].text());
    return found;
}

NativeRequest Notes::guarded(const KeyWrites& steps) const {
    return txn_of(steps, client::TxnCondition{.key = key(kOwnerNote), .revision = revision_});
}

KeyWrite Notes::release() const {
    return {.key = key(kOwnerNote), .value = std::nullopt};
}

}  // namespace raftbus::cli::moving
