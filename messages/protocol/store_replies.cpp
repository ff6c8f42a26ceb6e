// SPDX-License-Identifier: MPL-2.0
// store_replies: the replies that tell of keys, their changes, leases and quotas.
#include "messages/protocol/map_writer.hpp"

namespace raftbus::client {

using maps::Binary, maps::Items, maps::MapWriter, maps::Nil, maps::PairsOnly;

namespace {

void add_ttl(MapWriter& map, const KeyTtl& ttl) {
    ttl.ttl_ms ? map.field("ttl_ms", ttl.ttl_ms) : map.field("ttl_ms", Nil{});
    ttl.lease ? map.field("lease", ttl.lease) : map.field("lease", Nil{});
}

void add_item(MapWriter& map, const GetReply& reply) {
    const std::optional<Item>& item = reply.answer.item;
    map.field("found", item.has_value());
    if (item)
        map.field("value", Binary{item->value.view()}).field("revision", item->revision);
    else
        map.field("value", Nil{}).field("revision", std::uint64_t{0});
    if (reply.answer.with_version && item)
        map.fields_of(version_fields(item->origin, item->revision, item->lease));
    map.field("at", reply.at);
    if (reply.applied) map.field("applied", *reply.applied);
}

void add_event(MapWriter& map, KeyEvent event, std::string_view key, std::string_view value,
               std::uint64_t revision) {
    constexpr std::string_view names[] = {"set", "delete", "expire"};
    map.field("event", names[static_cast<std::size_t>(event)]).field("key", Binary{key});
    map.field("value", event == KeyEvent::set ? std::optional(value) : std::nullopt);
    map.field("revision", revision);
}

std::uint32_t count_pairs(const WatchEvent& event) {
    constexpr std::uint32_t kEventFields = 4;  // event, key, value, revision
    const bool traced = event.pairs.view().starts_with("\xabtraceparent");
    return kEventFields + traced + event.previous +
           (event.with_version ? VersionFields::kCount : 0);
}

void add_place(MapWriter& map, const WatchEventReply& reply) {
    map.field("part", reply.part).field("seq", reply.seq);
    if (reply.more) map.field("more", true);
}

}  // namespace

// ---- writes

void append_reply(std::string& out, const ReplyHead& head, const TxnReply& reply) {
    constexpr std::uint32_t kTxnFields = 3;  // succeeded, revision, results
    constexpr std::uint8_t kFixMap = 0x80, kSizeBits = 0x0f;
    const std::string_view bytes = reply.answer.reply.view();
    const auto first = static_cast<std::uint8_t>(bytes.at(0));
    if ((first & ~kSizeBits) == kFixMap)
        MapWriter(out, head).pairs(bytes.substr(1), first & kSizeBits);
    else
        MapWriter(out, head).pairs(bytes, kTxnFields);
}

TxnReplyWriter::TxnReplyWriter(bool succeeded, std::uint64_t revision, std::size_t steps) {
    MapWriter map(bytes_, PairsOnly());
    map.field("succeeded", succeeded).field("revision", revision);
    map.array("results", steps);
}

void TxnReplyWriter::set(std::uint64_t revision, const Previous& previous, std::string_view named) {
    MapWriter map(bytes_);
    map.field("revision", revision).field(previous);
    if (!named.empty()) map.field("key", Binary{named});
}

void TxnReplyWriter::erased(std::uint64_t revision, bool found, const Previous& previous) {
    MapWriter(bytes_).field("revision", revision).field("found", found).field(previous);
}

void TxnReplyWriter::erased_many(std::uint64_t revision, std::uint64_t keys,
                                 std::optional<bool> more) {
    MapWriter map(bytes_);
    map.field("revision", revision).field("deleted", keys);
    if (more) map.field("more", *more);
}

// msgpack allows the widest form of an integer for any value.
std::size_t TxnReplyWriter::erased_all(std::uint64_t revision, std::uint64_t keys) {
    erased_many(revision, UINT64_MAX);
    for (std::size_t byte = 0; byte < sizeof keys; ++byte)
        bytes_[bytes_.size() - 1 - byte] = static_cast<char>(keys >> (8 * byte));
    return bytes_.size();
}

void TxnReplyWriter::got(std::optional<std::string_view> value, std::uint64_t revision,
                         const std::optional<KeyTtl>& ttl,
                         const std::optional<VersionFields>& version) {
    MapWriter map(bytes_);
    map.field("found", value.has_value()).field("value", value).field("revision", revision);
    if (ttl) add_ttl(map, *ttl);
    map.fields_of(version);
}

void TxnReplyWriter::nested(bool succeeded, std::uint64_t revision, std::size_t steps) {
    MapWriter map(bytes_);
    map.field("succeeded", succeeded).field("revision", revision).array("results", steps);
}

void TxnReplyWriter::scanned(const ScanAnswer& answer) {
    MapWriter(bytes_).field("items", Items{answer}).field("more", answer.more);
}

void TxnReplyWriter::counted(std::uint64_t keys) {
    MapWriter(bytes_).field("count", keys);
}

void TxnReplyWriter::updated(std::uint64_t revision, std::string_view value) {
    MapWriter(bytes_).field("revision", revision).field("value", Binary{value});
}

void TxnReplyWriter::resized(std::uint64_t revision, std::uint64_t size) {
    MapWriter(bytes_).field("revision", revision).field("size", size);
}

void TxnReplyWriter::granted(std::uint64_t lease, std::uint64_t ttl_ms, bool with_session) {
    MapWriter map(bytes_);
    if (with_session) map.field("session", lease);
    map.field("lease", lease).field("ttl_ms", ttl_ms);
}

void TxnReplyWriter::limited(std::uint64_t revision, const Quota& quota) {
    MapWriter(bytes_)
        .field("revision", revision)
        .field("keys", quota.keys)
        .field("bytes", quota.bytes);
}

void TxnReplyWriter::machine_replied(std::uint64_t revision, std::string_view value,
                                     bool rejected) {
    MapWriter map(bytes_);
    map.field("revision", revision).field("value", Binary{value}).field("rejected", rejected);
}

// ---- reads

// The most frequent reply. Inlined, its short fields are copied without calls.
[[gnu::flatten]] void append_reply(std::string& out, const ReplyHead& head, const GetReply& reply) {
    MapWriter map(out, head);
    add_item(map, reply);
}

void append_reply(std::string& out, const ReplyHead& head, const TtlReply& reply) {
    MapWriter map(out, head);
    add_item(map, reply.get);
    add_ttl(map, reply.ttl);
}

void append_reply(std::string& out, const ReplyHead& head, const ScanReply& reply) {
    MapWriter map(out, head);
    map.field("items", Items{reply.answer}).field("more", reply.answer.more).field("at", reply.at);
    if (reply.applied) map.field("applied", *reply.applied);
}

PackedScan pack_scan(const ScanAnswer& answer) {
    constexpr std::size_t kItemHeadsBytes = 48;  // The most that msgpack adds to a key and a value.
    std::size_t bytes = kItemHeadsBytes;
    for (const Item& item : answer.items)
        bytes += item.key.size() + item.value.size() + kItemHeadsBytes;
    std::string items;
    items.reserve(bytes);
    MapWriter(items, PairsOnly()).write(Items{answer});
    return {SharedBytes::own(std::move(items)), answer.more, answer.as_of, answer.with_version};
}

void append_reply(std::string& out, const ReplyHead& head, const PackedScanReply& reply) {
    MapWriter map(out, head);
    map.raw("items", reply.answer.items.view()).field("more", reply.answer.more);
    map.field("at", reply.at);
    if (reply.applied) map.field("applied", *reply.applied);
}

void append_reply(std::string& out, const ReplyHead& head, const CountReply& reply) {
    MapWriter map(out, head);
    map.field("count", reply.answer.count).field("at", reply.answer.as_of);
    if (reply.applied) map.field("applied", *reply.applied);
}

void append_reply(std::string& out, const ReplyHead& head, const LeasesReply& reply) {
    const LeaseAnswer& answer = reply.answer;
    const bool listed = answer.form == LeaseForm::list;
    MapWriter map(out, head);
    if (answer.form == LeaseForm::renewed_one) {
        map.field("ttl_ms", answer.leases.at(0).ttl_ms);
        return;
    }
    map.array("leases", answer.leases.size());
    for (const LeaseInfo& lease : answer.leases) {
        MapWriter one(out);
        one.field("lease", lease.lease).field("ttl_ms", lease.ttl_ms);
        if (listed) one.field("left_ms", lease.left_ms).field("keys", lease.keys);
        if (listed && !lease.owner.empty()) one.field("owner", std::string_view(lease.owner));
    }
    if (answer.keys) map.field("keys", *answer.keys);
    if (listed) map.field("more", answer.more);
    if (answer.with_version) map.field("applied", reply.applied);
}

void append_reply(std::string& out, const ReplyHead& head, const QuotasReply& reply) {
    MapWriter(out, head).field("quotas", reply.answer.quotas);
}

void append_reply(std::string& out, const ReplyHead& head, const QueryReply& reply) {
    MapWriter map(out, head);
    map.field("value", Binary{reply.answer.value.view()}).field("rejected", reply.answer.rejected);
    map.field("at", reply.at);
    if (reply.applied) map.field("applied", *reply.applied);
}

// ---- changes

void append_event(std::string& out, KeyEvent event, std::string_view key, std::string_view value,
                  std::uint64_t revision, std::string_view traceparent, const Previous& previous,
                  const std::optional<VersionFields>& version) {
    // The sink gathers a short event by itself. Growing for a second long value would copy the
    // first.
    constexpr std::size_t kLongBytes = 256, kFieldsBytes = 192;
    if (const std::size_t bytes = key.size() + value.size() + previous.value.size();
        bytes > kLongBytes)
        out.reserve(out.size() + bytes + traceparent.size() + kFieldsBytes);
    MapWriter map(out, PairsOnly());
    if (!traceparent.empty()) map.field("traceparent", traceparent);  // first: see below
    add_event(map, event, key, value, revision);
    map.field(previous).fields_of(version);
}

void append_reply(std::string& out, const ReplyHead& head, const HistoryReply& reply) {
    const HistoryAnswer& answer = reply.answer;
    MapWriter map(out, head);
    map.array("events", answer.versions.size());
    for (const KeyVersion& version : answer.versions) {
        MapWriter event(out);
        if (version.prev_ttl_ms) event.field("prev_ttl_ms", version.prev_ttl_ms);
        if (version.prev_lease) event.field("prev_lease", version.prev_lease);
        add_event(event, version.event, answer.key.view(), version.value.view(), version.revision);
    }
    map.field("first", answer.first).field("more", answer.more);
}

void append_reply(std::string& out, const ReplyHead& head, const WatchingReply& reply) {
    MapWriter(out, head)
        .field("watching", true)
        .field("revision", reply.revision)
        .field("incarnation", reply.incarnation);
}

void append_reply(std::string& out, const ReplyHead& head, const WatchEventReply& reply) {
    MapWriter map(out, head);
    map.pairs(reply.event.pairs.view(), count_pairs(reply.event));
    add_place(map, reply);
}

SharedFields write_sharing_reply(std::string& out, const ReplyHead& head,
                                 const WatchEventReply& reply) {
    out.clear();
    MapWriter map(out, head);
    const auto offset = static_cast<std::uint32_t>(map.end());
    add_place(map, reply);
    return {reply.event.pairs, count_pairs(reply.event), offset};
}

void append_reply(std::string& out, const ReplyHead& head, const ProgressReply& reply) {
    MapWriter map(out, head);
    map.field("progress", true).field("revision", reply.revision).field("seq", reply.seq);
    if (reply.leader_age_ms) map.field("leader_age_ms", *reply.leader_age_ms);
}

}  // namespace raftbus::client
