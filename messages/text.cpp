// SPDX-License-Identifier: MPL-2.0
#include "messages/text.hpp"

#include <algorithm>
#include <charconv>

#include "messages/type_tables.hpp"

namespace raftbus {
namespace {

// Appends values to one line, in the form "term=7 last=1040/7".
class Line {
public:
    std::string text;

    // Appends "name=value name=value", in the order of a record's fields.
    void fields(const TypeTable& type, const void* object) {
        const TypeTable::Fields fields = type.fields_of(object);
        std::string_view names = type.field_names;
        const std::size_t begin = text.size();
        for (std::size_t i = 0; i < type.parts.size(); ++i) {
            const std::string_view name = take_name(names);
            if (is_left_out(name, *type.parts[i], fields[i])) continue;
            if (text.size() > begin) text += ' ';
            text.append(name) += '=';
            any_value(*type.parts[i], fields[i]);
        }
    }

private:
    void any_value(const TypeTable& type, const void* object) {
        if (own_form<NodeId, Duration, EntryId, Address, RequestId, RoleName, Refusal, ReadMode,
                     SaveStage, BatchKind, ChangeKind, WatchEnd, WatchOnly, KeyEvent, HistoryCut,
                     LeaseForm, SortBy, Obstacle, Incarnation::Cause, Incident::Reason, BackupFault,
                     ViewFault, AlarmCause, VoteRefusal, Configuration, Batch>(type, object))
            return;
        switch (type.kind) {
            case TypeKind::boolean:
                text += *static_cast<const bool*>(object) ? "yes" : "no";
                return;
            case TypeKind::unsigned_number:
                text += std::to_string(type.number_of(object));
                return;
            case TypeKind::signed_number:
                text += std::to_string(static_cast<std::int64_t>(type.number_of(object)));
                return;
            case TypeKind::text:
                return value(*static_cast<const std::string*>(object));
            case TypeKind::bytes:
                return value(*static_cast<const SharedBytes*>(object));
            case TypeKind::optional:
                if (const auto [held, count] = type.content_of(object); count > 0)
                    return any_value(*type.parts[0], held);
                text += "none";
                return;
            case TypeKind::list:
                return list(type, type.content_of(object));
            case TypeKind::choice: {
                const auto [held, index] = type.content_of(object);
                text.append(type.parts[index]->name) += '(';
                fields(*type.parts[index], held);
                text += ')';
                return;
            }
            case TypeKind::record:
                text += '{';
                fields(type, object);
                text += '}';
        }
    }
    // Appends the object and returns true if it has one of these types.
    template <class... T>
    bool own_form(const TypeTable& type, const void* object) {
        return (own_form_of<T>(type, object) || ...);
    }
    template <class T>
    bool own_form_of(const TypeTable& type, const void* object) {
        if (&type == &kTableOf<T>) value(*static_cast<const T*>(object));
        return &type == &kTableOf<T>;
    }

    void value(NodeId v) { text += v ? "n" + std::to_string(v.value) : "none"; }
    void value(Duration v) { text += std::to_string(v.count()) + "us"; }
    void value(const EntryId& v) { text += to_text(v); }
    void value(const Address& v) { text += to_text(v); }
    void value(const RequestId& v) { text += to_text(v); }
    void value(AlarmCause v) { text += name_of_cause(v); }
    void value(RoleName v) { text += to_string(v); }
    void value(Refusal v) { text += to_string(v); }
    void value(VoteRefusal v) { text += to_string(v); }
    void value(ReadMode v) { text += v == ReadMode::lease ? "lease" : "confirm"; }
    void value(SaveStage v) { one_of(v, {"waiting", "saving", "done"}); }
    void value(BatchKind v) { text += to_string(v); }
    void value(ChangeKind v) {
        one_of(v, {"add", "remove", "promote", "demote", "incarnate", "update", "moved", "skip"});
    }
    void value(WatchEnd v) { one_of(v, {"compacted", "ahead", "other", "forgotten"}); }
    void value(WatchOnly v) { one_of(v, {"all", "sets", "deletes"}); }
    void value(KeyEvent v) { one_of(v, {"set", "delete", "expire"}); }
    void value(HistoryCut v) {
        one_of(v, {"none", "bytes", "disk", "segments", "only_limit", "damage"});
    }
    void value(LeaseForm v) { one_of(v, {"list", "renewed_one", "renewed_many"}); }
    void value(SortBy v) { one_of(v, {"revision", "created", "version"}); }
    void value(Obstacle v) { one_of(v, {"lease_expired", "quota", "not_a_number", "too_large"}); }
    void value(Incarnation::Cause v) { one_of(v, {"formed", "restored", "recovered"}); }
    void value(Incident::Reason v) { text += v == Incident::Reason::none ? "none" : to_string(v); }
    void value(BackupFault v) {
        one_of(v, {"busy", "gone", "no_room", "damaged", "history_damaged"});
    }
    void value(ViewFault v) {
        one_of(v, {"busy", "gone", "misplaced", "no_room", "disk_failed", "damaged"});
    }
    void value(const Configuration& v) { text += to_text(v); }
    void value(const std::string& v) { text += v.empty() ? "none" : v; }
    void value(const SharedBytes& v) { text += std::to_string(v.size()) + "B"; }
    void value(const Batch& v) {
        const BatchHeader& h = v.header;
        text += std::to_string(h.first.value);
        if (h.count > 1) text += ".." + std::to_string(h.last().value);
        text += "/" + std::to_string(h.term.value) + " ";
        if (h.kind != BatchKind::commands)
            value(h.kind);
        else
            value(v.body);
    }
    void list(const TypeTable& type, const TypeTable::Content& items) {
        constexpr std::size_t kShown = 4;
        text += '[';
        for (std::size_t i = 0; i < items.count && i < kShown; ++i) {
            if (i > 0) text += ", ";
            any_value(*type.parts[0], type.item_of(items, i));
        }
        if (items.count > kShown) text += ", and " + std::to_string(items.count - kShown) + " more";
        text += ']';
    }
    template <class Enum>
    void one_of(Enum v, std::initializer_list<std::string_view> names) {
        text += names.begin()[std::min(static_cast<std::size_t>(v), names.size() - 1)];
    }
    // Removes the first name from "a, b, c".
    static std::string_view take_name(std::string_view& names) {
        constexpr std::string_view kBetween = ", ";
        const std::string_view name = names.substr(0, names.find(','));
        names.remove_prefix(std::min(name.size() + kBetween.size(), names.size()));
        return name;
    }
    // Some fields that are rarely set are left out where they have their default.
    static bool is_left_out(std::string_view name, const TypeTable& type, const void* object) {
        const auto named = [name](std::initializer_list<std::string_view> names) {
            return std::ranges::contains(names, name);
        };
        return (named({"disk"}) && is_default<std::uint64_t>(type, object)) ||
               (named({"state_wanted", "as_of"}) && is_default<LogIndex>(type, object)) ||
               (&type == &kTableOf<MemberLabels> &&
                static_cast<const MemberLabels*>(object)->empty()) ||
               (named({"highest_removed", "recipient"}) && is_default<NodeId>(type, object)) ||
               (named({"asker_term"}) && is_default<Term>(type, object)) ||
               (named({"promised"}) && is_default<Duration>(type, object)) ||
               (named({"overloaded", "nearly_full", "reverse", "previous", "room_wanted",
                       "declined", "handover", "new_term"}) &&
                is_default<bool>(type, object)) ||
               (named({"room", "drift"}) &&
                is_default<std::optional<std::uint64_t>>(type, object)) ||
               (named({"repeated_in"}) && is_default<std::optional<Term>>(type, object)) ||
               (named({"by", "public_key"}) &&
                (is_default<std::string>(type, object) || is_default<SharedBytes>(type, object))) ||
               is_default<VoteRefusal>(type, object) ||
               is_default<std::vector<NodeAlarm>>(type, object) ||
               is_default<SharedFields>(type, object);
    }
    template <class T>
    static bool is_default(const TypeTable& type, const void* object) {
        return &type == &kTableOf<T> && *static_cast<const T*>(object) == T();
    }
};

}  // namespace

std::string to_text(const AnyMessage& message) {
    Line line;
    line.text = name_of(message.type());
    line.text += ' ';
    line.fields(table_of(message.type()), message.object());
    if (line.text.size() == name_of(message.type()).size() + 1) line.text.pop_back();
    return std::move(line.text);
}

std::string to_text(NodeId node) {
    return "n" + std::to_string(node.value);
}

std::string to_text(const Address& address) {
    return to_text(address.node) + "." + std::string(to_string(address.actor));
}

std::string to_text(const EntryId& entry) {
    return std::to_string(entry.index.value) + "/" + std::to_string(entry.term.value);
}

std::string to_text(const Configuration& configuration) {
    std::string text;
    const auto list = [&](const std::vector<Member>& members, bool voters) {
        std::string names;
        for (const Member& member : members)
            if (member.voter == voters)
                names += (names.empty() ? "" : ", ") + to_text(member.node) +
                         (member.promote ? "^" : "");
        return "[" + names + "]";
    };
    if (configuration.joint()) text += list(configuration.before, true) + ">";
    text += list(configuration.members, true);
    const std::string learners = list(configuration.members, false);
    return learners == "[]" ? text : text + " learners=" + learners;
}

std::string to_text(const RequestId& request) {
    if (!request) return "none";
    constexpr int kLifeShift = 32;
    char life[17];
    const auto end = std::to_chars(life, life + sizeof life, request.number >> kLifeShift, 16);
    return "n" + std::to_string(request.node.value) + "-" + std::string(life, end.ptr) + "-" +
           std::to_string(request.number & 0xffffffffU);
}

std::optional<RequestId> request_from_text(std::string_view text) {
    const char* const end = text.data() + text.size();
    const auto number = [end](const char*& at, char before, int base, auto& value) {
        if (at == end || *at != before) return false;
        const auto [next, error] = std::from_chars(at + 1, end, value, base);
        at = next;
        return error == std::errc();
    };
    const char* at = text.data();
    RequestId request;
    std::uint32_t life = 0;
    std::uint32_t count = 0;
    if (!number(at, 'n', 10, request.node.value) || !number(at, '-', 16, life) ||
        !number(at, '-', 10, count) || at != end)
        return std::nullopt;
    request.number = (std::uint64_t(life) << 32) | count;
    return request;
}

std::string_view to_string(RoleName role) {
    switch (role) {
        case RoleName::follower:
            return "follower";
        case RoleName::pre_candidate:
            return "pre-candidate";
        case RoleName::candidate:
            return "candidate";
        case RoleName::leader:
            return "leader";
    }
    return "unknown";
}

std::string_view to_string(BatchKind kind) {
    switch (kind) {
        case BatchKind::commands:
            return "commands";
        case BatchKind::no_op:
            return "no-op";
        case BatchKind::config:
            return "config";
        case BatchKind::tick:
            return "tick";
    }
    return "unknown";
}

std::string_view to_string(Refusal refusal) {
    switch (refusal) {
        case Refusal::not_leader:
            return "not-leader";
        case Refusal::transferring:
            return "transferring";
        case Refusal::busy:
            return "busy";
        case Refusal::no_space:
            return "no-space";
        case Refusal::unsupported:
            return "unsupported";
        case Refusal::invalid:
            return "invalid";
        case Refusal::body_missing:
            return "body-missing";
    }
    return "unknown";
}

std::string_view to_string(VoteRefusal refusal) {
    switch (refusal) {
        case VoteRefusal::none:
            return "none";
        case VoteRefusal::stale_term:
            return "stale-term";
        case VoteRefusal::has_leader:
            return "has-leader";
        case VoteRefusal::already_voted:
            return "already-voted";
        case VoteRefusal::stale_log:
            return "stale-log";
        case VoteRefusal::leader_lease:
            return "leader-lease";
        case VoteRefusal::rebuilding:
            return "rebuilding";
    }
    return "unknown";
}

std::string founding_text(const std::vector<NodeId>& awaited) {
    std::string names;
    for (const NodeId node : awaited) names += (names.empty() ? "" : ", ") + to_text(node);
    return "this node's data directory is empty, and it founds no cluster until " + names +
           (awaited.size() == 1 ? " answers" : " answer") +
           ". Start all nodes of --peers; if no node has ever held data, you can instead "
           "restart the running ones with --found-with-quorum";
}

std::string hex(std::uint64_t number) {
    constexpr std::size_t kDigits = 16;
    std::string text(kDigits, '0');
    for (std::size_t i = kDigits; i-- > 0; number >>= 4) text[i] = "0123456789abcdef"[number & 0xf];
    return text;
}

}  // namespace raftbus
