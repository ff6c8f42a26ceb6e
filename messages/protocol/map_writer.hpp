// SPDX-License-Identifier: MPL-2.0
// map_writer: writes the msgpack maps that replies are made of. For the sources of replies.hpp.
#pragma once

#include <msgpack/pack.hpp>

#include "messages/msgpack/sink.hpp"
#include "messages/protocol/native_request.hpp"
#include "messages/protocol/replies.hpp"
#include "messages/text.hpp"

namespace raftbus::client::maps {

using raftbus::Binary;
struct Nil {};
struct Milliseconds {  // since 1970
    WallTime of;
};
struct Prefixes {
    const std::vector<std::string>& all;
};
struct Items {
    const ScanAnswer& of;
};
struct Versions {  // [oldest, newest]; an empty array if they are not known
    std::uint64_t oldest, newest;
};

// Selects a writer of pairs without a map's head, which MapWriter::pairs() adds to a map later.
struct PairsOnly {};

// Appends one map to a string, and counts its fields. The map is complete once the writer is
// destroyed.
class MapWriter {
public:
    explicit MapWriter(std::string& out) : sink_(out), packer_(sink_), head_(out.size()) {
        packer_.pack_map(0);  // the destructor fills in the size
    }
    MapWriter(std::string& out, PairsOnly) : sink_(out), packer_(sink_), head_(kNoHead) {}
    // Begins a reply with the fields that every reply has.
    MapWriter(std::string& out, const ReplyHead& head, bool ok = true) : MapWriter(out) {
        field("ok", ok);
        if (!head.id.empty()) raw("id", head.id);
        if (!head.request.empty()) field("request", head.request);
        if (head.last_change) field("last_change", head.last_change.value);
    }
    MapWriter(const MapWriter&) = delete;
    MapWriter& operator=(const MapWriter&) = delete;
    ~MapWriter() {
        constexpr std::uint32_t kFixMap = 0x80, kFixMapMax = 15;
        std::string& out = sink_.flushed();
        if (head_ == kNoHead) return;
        if (size_ <= kFixMapMax)
            out[head_] = static_cast<char>(kFixMap | size_);
        else
            widen_head(out);
    }

    template <class Value>
    [[gnu::always_inline]] MapWriter& field(std::string_view name, const Value& value) {
        write_name(name);
        write(value);
        return *this;
    }
    MapWriter& raw(std::string_view name, std::string_view msgpack) {
        write_name(name);
        sink_.write(msgpack.data(), msgpack.size());
        return *this;
    }

    // The caller appends its `size` elements to `out` next.
    void array(std::string_view name, std::size_t size) {
        write_name(name);
        packer_.pack_array(static_cast<std::uint32_t>(size));
        sink_.flushed();
    }
    // Returns the offset in the string at which the next field will begin.
    std::size_t end() { return sink_.flushed().size(); }
    // Adds `count` pairs that are encoded already.
    void pairs(std::string_view msgpack, std::uint32_t count) {
        size_ += count;
        sink_.write(msgpack.data(), msgpack.size());
    }

    void write(bool value) { value ? packer_.pack_true() : packer_.pack_false(); }
    void write(std::uint64_t value) { packer_.pack_uint64(value); }
    template <class Tag, class Rep>
    void write(Strong<Tag, Rep> value) {
        packer_.pack_uint64(value.value);
    }
    void write(const Versions& versions) {
        packer_.pack_array(versions.newest ? 2 : 0);
        if (!versions.newest) return;
        write(versions.oldest);
        write(versions.newest);
    }
    void write(const Divergence& diverged) {
        MapWriter map(sink_.flushed());
        map.field("index", diverged.index)
            .field("digest", std::string_view(hex(diverged.digest)))
            .field("expected", std::string_view(hex(diverged.expected)))
            .field("by_majority", diverged.by_majority);
        if (diverged.to) map.field("first_from", diverged.from).field("first_to", diverged.to);
        if (diverged.of_machine || diverged.in_reply)
            map.field("cause", std::string_view(diverged.of_machine ? "hash" : "reply"));
    }
    void write(const CommonOption& option) {
        MapWriter(sink_.flushed())
            .field("name", std::string_view(option.name))
            .field("value", std::string_view(option.value));
    }
    void write(const PreviousUse& use) {
        MapWriter(sink_.flushed()).field("name", use.name).field("idle_ms", use.idle_ms);
    }
    void write(const UnreachablePeer& peer) {
        MapWriter(sink_.flushed())
            .field("node", peer.peer)
            .field("reason", std::string_view(peer.why));
    }
    void write(Nil) { packer_.pack_nil(); }
    void write(std::string_view value) {
        const auto size = static_cast<std::uint32_t>(value.size());
        packer_.pack_str(size).pack_str_body(value.data(), size);
    }
    void write(Binary value) {
        const auto size = static_cast<std::uint32_t>(value.bytes.size());
        packer_.pack_bin(size).pack_bin_body(value.bytes.data(), size);
    }
    void write(const std::optional<std::string_view>& bytes) {
        bytes ? write(Binary{*bytes}) : write(Nil{});
    }
    void write(const SharedBytes& bytes) { write(Binary{bytes.view()}); }
    void write(Items items) {
        packer_.pack_array(static_cast<std::uint32_t>(items.of.items.size()));
        for (const Item& item : items.of.items) {
            packer_.pack_array(
                3 + (items.of.with_version ? VersionFields::kCount + (item.value_bytes > 0) : 0));
            write(item.key);
            write(item.value);
            write(item.revision);
            if (!items.of.with_version) continue;
            // A GET of several keys has an item for an absent key too.
            const KeyOrigin origin =
                item.revision == 0 ? KeyOrigin() : item.origin.resolved(item.revision);
            for (const std::uint64_t number : {origin.created, origin.version, item.lease})
                write(number);
            if (item.value_bytes > 0) write(item.value_bytes);
        }
    }
    MapWriter& fields_of(const std::optional<VersionFields>& key) {
        if (!key) return *this;
        return field("created", key->origin.created)
            .field("version", key->origin.version)
            .field("lease", key->lease);
    }
    void write(const MemberInfo& info) {
        MapWriter map(sink_.flushed());
        map.field("node", info.member.node)
            .field("kind", std::string_view(info.member.voter ? "voter" : "learner"))
            .field("peer", std::string_view(info.member.peer))
            .field("client", std::string_view(info.member.client))
            .field("trace", std::string_view(info.trace))
            .field("promote", info.member.promote)
            .field("speaks", Versions{info.oldest, info.newest})
            .field("bound", info.member.disk != 0);
        if (!info.etcd.empty()) map.field("etcd", std::string_view(info.etcd));
        const auto& [name, peer_urls, client_urls] = info.member.labels;
        if (!name.empty()) map.field("name", std::string_view(name));
        if (!peer_urls.empty()) map.field("peer_urls", std::string_view(peer_urls));
        if (!client_urls.empty()) map.field("client_urls", std::string_view(client_urls));
    }
    void write(const LogEntry& entry) {
        MapWriter map(sink_.flushed());
        map.field("index", entry.index)
            .field("term", entry.term)
            .field("leader", entry.leader)
            .field("kind", entry.kind)
            .field("key", entry.key)
            .field("value", entry.value);
        if (!entry.steps.empty()) map.field("steps", entry.steps);
    }
    void write(const LogStep& step) {
        MapWriter map(sink_.flushed());
        map.field("branch", step.branch);
        if (!step.kind.empty()) map.field("kind", step.kind);
        constexpr std::string_view kNames[] = {"key", "prefix", "start"};
        map.field(kNames[static_cast<std::size_t>(step.keys.extent)], Binary{step.keys.key});
        if (step.keys.end) map.field("end", step.keys.end);
    }
    void write(const NodeAlarm& alarm) {
        MapWriter(sink_.flushed())
            .field("node", alarm.node)
            .field("cause", name_of_cause(alarm.cause));
    }
    void write(const Quota& quota) {
        MapWriter map(sink_.flushed());
        map.field("prefix", Binary{quota.prefix.view()})
            .field("keys_max", quota.keys_max)
            .field("bytes_max", quota.bytes_max)
            .field("keys", quota.keys)
            .field("bytes", quota.bytes);
        if (quota.backend) map.field("backend", true);
    }
    void write(const SettingValue& setting) {
        MapWriter(sink_.flushed())
            .field("name", std::string_view(setting.name))
            .field("value", setting.value)
            .field("source", std::string_view(setting.revision ? "cluster" : "node"))
            .field("revision", setting.revision);
    }
    // Nothing, unless it was asked for.
    MapWriter& field(const Previous& previous) {
        if (!previous.asked) return *this;
        if (!previous.revision) return field("previous", Nil{});
        write_name("previous");
        MapWriter map(sink_.flushed());
        map.field("value", Binary{previous.value}).field("revision", previous.revision);
        map.fields_of(previous.version);
        if (previous.expiring) map.field("expiring", true);
        return *this;
    }
    void write(Milliseconds time) { packer_.pack_int64(time.of.value / 1000); }
    void write(Prefixes prefixes) {
        packer_.pack_array(static_cast<std::uint32_t>(prefixes.all.size()));
        for (const std::string& prefix : prefixes.all) write(Binary{prefix});
    }
    MapWriter& fields_of(const PublicKeys& keys) {
        return field("public_key", std::string_view(keys.current))
            .field("previous", std::string_view(keys.previous))
            .field("previous_until_ms", Milliseconds{keys.previous_until});
    }
    void write(const NodeKey& node) {
        MapWriter(sink_.flushed()).field("node", node.node).fields_of(node.keys);
    }
    void write(const auth::Holder& holder) {
        MapWriter map(sink_.flushed());
        if (holder.account) map.field("account", true);
        if (holder.replaces) map.field("replaces", holder.replaces);
        map.field("name", std::string_view(holder.name))
            .field("standing", to_string(holder.standing))
            .field("role", to_string(holder.grant.role))
            .field("read", Prefixes{holder.grant.read})
            .field("write", Prefixes{holder.grant.write})
            .field("rate", holder.grant.rate)
            .field("bytes_per_second", holder.grant.bytes_per_second)
            .field("expires_at_ms", Milliseconds{holder.expires})
            .field("revision", holder.changed)
            .fields_of(holder.keys);
    }
    void write(const auth::Account& user) {
        MapWriter(sink_.flushed())
            .field("name", std::string_view(user.name))
            .field("password_hash", std::string_view(user.password_hash))
            .field("roles", Prefixes{user.roles})
            .field("generation", std::uint64_t{user.generation});
    }
    void write(const auth::NamedRole& role) {
        MapWriter(sink_.flushed())
            .field("name", std::string_view(role.name))
            .field("permissions", role.permissions);
    }
    void write(const auth::Permission& permission) {
        MapWriter(sink_.flushed())
            .field("key", Binary{permission.key})
            .field("end", Binary{permission.range_end})
            .field("access", to_string(permission.access));
    }
    void write(const auth::Signer& signer) {
        MapWriter(sink_.flushed())
            .field("node", signer.node)
            .field("public_key", std::string_view(signer.key));
    }
    void write(const AuditRecord& record) {
        MapWriter(sink_.flushed())
            .field("revision", record.revision)
            .field("time_ms", Milliseconds{record.time})
            .field("by", std::string_view(record.by))
            .field("what", std::string_view(record.what))
            .field("subject", Binary{record.subject.view()});
    }
    template <class Element>
    void write(const std::vector<Element>& elements) {
        packer_.pack_array(static_cast<std::uint32_t>(elements.size()));
        for (const Element& element : elements) write(element);
    }

private:
    static constexpr std::size_t kNoHead = std::string::npos;

    // Replaces the head of one byte by that of a map16.
    [[gnu::noinline]] void widen_head(std::string& out) const {
        out.replace(head_, 1, {'\xde', static_cast<char>(size_ >> 8), static_cast<char>(size_)});
    }
    // A literal: once this is inlined, its bytes are copied without a call.
    [[gnu::always_inline]] void write_name(std::string_view name) {
        constexpr std::size_t kFixStrMax = 31;
        ++size_;
        if (name.size() > kFixStrMax) return write(name);
        const auto head = static_cast<char>(0xa0 | name.size());
        sink_.write(&head, 1);
        sink_.write(name.data(), name.size());
    }

    MsgpackSink sink_;
    msgpack::packer<MsgpackSink> packer_;
    const std::size_t head_;  // the offset of the map in the string
    std::uint32_t size_ = 0;  // the number of fields so far
};

}  // namespace raftbus::client::maps
