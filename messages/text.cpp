// SPDX-License-Identifier: MPL-2.0
#include "messages/text.hpp"

#include <algorithm>
#include <charconv>

namespace raftbus {
namespace {

// Appends values to one line, in the form "term=7 last=1040/7".
class Line {
public:
    std::string text;

    void value(bool v) { text += v ? "yes" : "no"; }
    template <class T>
    requires std::is_arithmetic_v<T>
    void value(T v) { text += std::to_string(v); }
    template <class T>
    requires requires(const T& t) {
        typename T::rep;
        t.value;
    }
    void value(const T& v) { text += std::to_string(v.value); }
    void value(NodeId v) { text += v ? "n" + std::to_string(v.value) : "none"; }
    void value(Duration v) { text += std::to_string(v.count()) + "us"; }
    void value(const EntryId& v) { text += to_text(v); }
    void value(const Address& v) { text += to_text(v); }
    void value(const RequestId& v) { text += to_text(v); }
    void value(RoleName v) { text += to_string(v); }
    void value(Refusal v) { text += to_string(v); }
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
    void value(ClientFault v) { text += std::to_string(static_cast<int>(v)); }
    void value(Incident::Reason v) { text += v == Incident::Reason::none ? "none" : to_string(v); }
    void value(BackupFault v) {
        one_of(v, {"busy", "gone", "no_room", "damaged", "history_damaged"});
    }
    void value(const Configuration& v) { text += to_text(v); }
    void value(const std::string& v) { text += v.empty() ? "none" : v; }
    void value(const SharedBytes& v) { text += std::to_string(v.size()) + "B"; }
    void value(const Batch& v) {
        const BatchHeader& h = v.header;
        value(h.first);
        if (h.count > 1) text += "..", value(h.last());
        text += "/", value(h.term);
        text += " ";
        if (h.kind != BatchKind::commands)
            value(h.kind);
        else
            value(v.body);
    }
    template <class T>
    void value(const std::optional<T>& v) {
        if (v)
            value(*v);
        else
            text += "none";
    }
    template <class T>
    void value(const std::vector<T>& v) {
        constexpr std::size_t kShown = 4;
        text += '[';
        for (std::size_t i = 0; i < v.size() && i < kShown; ++i) {
            if (i > 0) text += ", ";
            value(v[i]);
        }
        if (v.size() > kShown) text += ", and " + std::to_string(v.size() - kShown) + " more";
        text += ']';
    }
    template <class... T>
    void value(const std::variant<T...>& v) {
        std::visit(
            [&]<class M>(const M& m) {
                text += M::kName;
                text += '(', fields(m), text += ')';
            },
            v);
    }
    template <class T>
    requires requires { T::kFieldNames; }
    void value(const T& v) { text += '{', fields(v), text += '}'; }

    // "name=value name=value", in the order of the fields. Some that are rarely set are left out
    // where they are 0.
    template <class T>
    void fields(const T& v) {
        std::string_view names = T::kFieldNames;
        const std::size_t begin = text.size();
        v.with_fields([&](const auto&... f) { (field(names, f, begin), ...); });
    }

private:
    template <class Enum>
    void one_of(Enum v, std::initializer_list<std::string_view> names) {
        text += names.begin()[std::min(static_cast<std::size_t>(v), names.size() - 1)];
    }
    // Removes the first name from "a, b, c".
    [[gnu::noinline]] static std::string_view take_name(std::string_view& names) {
        constexpr std::string_view kBetween = ", ";
        const std::string_view name = names.substr(0, names.find(','));
        names.remove_prefix(std::min(name.size() + kBetween.size(), names.size()));
        return name;
    }
    // Appends the field that has the first of `names`, and removes that name. `begin` is where the
    // fields of its struct begin in the text. All structs share one copy for each type of field.
    template <class F>
    [[gnu::noinline, gnu::cold]] void field(std::string_view& names, const F& f,
                                            std::size_t begin) {
        const std::string_view name = take_name(names);
        if constexpr (std::is_same_v<F, std::uint64_t>)
            if (name == "disk" && f == 0) return;
        if constexpr (std::is_same_v<F, LogIndex>)
            if ((name == "state_wanted" || name == "as_of") && !f) return;
        if constexpr (std::is_same_v<F, MemberLabels>)
            if (f.empty()) return;
        if constexpr (std::is_same_v<F, NodeId>)
            if (name == "highest_removed" && !f) return;
        if constexpr (std::is_same_v<F, Duration>)
            if (name == "promised" && f == Duration()) return;
        if constexpr (std::is_same_v<F, bool>)
            if (!f && (name == "overloaded" || name == "nearly_full" || name == "reverse" ||
                       name == "previous" || name == "room_wanted" || name == "declined" ||
                       name == "handover" || name == "new_term"))
                return;
        if constexpr (std::is_same_v<F, std::optional<std::uint64_t>>)
            if ((name == "room" || name == "drift") && !f) return;
        if constexpr (std::is_same_v<F, std::optional<Term>>)
            if (name == "repeated_in" && !f) return;
        if constexpr (std::is_same_v<F, std::string> || std::is_same_v<F, SharedBytes>)
            if ((name == "by" || name == "public_key") && f.empty()) return;
        if (text.size() > begin) text += ' ';
        text += name;
        text += '=';
        value(f);
    }
};

}  // namespace

std::string to_text(const AnyMessage& message) {
    Line line;
    line.text = name_of(message.type());
    line.text += ' ';
    message.visit([&](const auto& m) { line.fields(m); });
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

std::string hex(std::uint64_t number) {
    constexpr std::size_t kDigits = 16;
    std::string text(kDigits, '0');
    for (std::size_t i = kDigits; i-- > 0; number >>= 4) text[i] = "0123456789abcdef"[number & 0xf];
    return text;
}

}  // namespace raftbus
