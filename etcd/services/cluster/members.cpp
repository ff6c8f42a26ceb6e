// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/cluster/members.hpp"

#include <absl/strings/str_split.h>

#include <algorithm>

#include "etcd/api/url.hpp"
#include "etcd/services/cluster/guarded_status.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

// A linearizable list waits for a commit in this many steps of this length at most.
constexpr int kCommitPollsMax = 500;
constexpr Duration kCommitPoll = std::chrono::milliseconds(10);
// A promotion waits for a started learner in this many steps of this length at most.
constexpr int kLearnerPollsMax = 40;
constexpr Duration kLearnerPoll = std::chrono::milliseconds(50);

struct MemberAddResponse {
    ResponseHeader header = {};
    Member member = {};
    std::vector<Member> members = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "member", self.member);
        use(3, "members", self.members);
    }
};

RpcStatus learner_not_ready() {
    return etcd_error(Code::failed_precondition,
                      "can only promote a learner member which is in sync with leader");
}

std::vector<Text> texts_of(std::string_view list) {
    std::vector<Text> texts;
    for (const absl::string_view text :
         absl::StrSplit(absl::string_view(list.data(), list.size()), ',', absl::SkipEmpty()))
        texts.push_back({std::string(text)});
    return texts;
}

// A new voter is a learner until it has caught up, but etcd's clients must not promote it.
bool stays_learner(const ValueView& member) {
    return member[Field::kind].text() == "learner" && !member[Field::promote].is_true();
}

// etcd's clients do not connect to a member without a name.
Member member_of(Exchange& exchange, const ValueView& native) {
    Member member{.id = native[Field::node].number(), .is_learner = stays_learner(native)};
    if (const std::optional<PeerSchemes>& schemes = exchange.translator().options().peer_schemes) {
        member.name = {std::string(native[Field::name].text())};
        member.peer_urls = texts_of(list_of(peer_urls_of(native, *schemes)));
        member.client_urls = texts_of(native[Field::client_urls].text());
        return member;
    }
    member.is_learner = native[Field::kind].text() == "learner";
    member.peer_urls = texts_of(native[Field::peer].text());
    member.client_urls = texts_of(native[Field::etcd].text());
    if (!member.client_urls.empty()) member.name = {"n" + std::to_string(member.id)};
    return member;
}

MemberListResponse list_in(Exchange& exchange, const ValueView& reply) {
    MemberListResponse response{exchange.header()};
    for (const ValueView& member : reply[Field::members].list())
        response.members.push_back(member_of(exchange, member));
    return response;
}

// Calls `then` with a status that has every change which completed before this call.
void with_current_members(Exchange& exchange, OnReply then) {
    exchange.ask_as_node(read_barrier(),
                         [&exchange, then = std::move(then)](const ValueView& reply) {
                             if (!succeeded(reply)) return exchange.finish(status_of(reply));
                             with_guarded_status(exchange, Audience::users, then);
                         });
}

// The members that a status has shown, and the end of the node's log at that time.
struct SeenMembers {
    std::string encoded;
    std::uint64_t log_end = 0;
};

// A node uses a configuration as soon as its log has the entry, which another leader may still
// discard. The list is therefore sent only once the log in which it was first seen is committed.
void list_committed_members(Exchange& exchange, const std::optional<SeenMembers>& earlier,
                            int polls) {
    with_current_members(exchange, [&exchange, earlier, polls](const ValueView& status) {
        const MemberListResponse list = list_in(exchange, status);
        SeenMembers seen{protobuf::encode(MemberListResponse{{}, list.members}),
                         status[Field::last].number()};
        if (earlier && earlier->encoded == seen.encoded)
            seen.log_end = std::min(seen.log_end, earlier->log_end);
        if (status[Field::commit].number() >= seen.log_end) return exchange.reply(list);
        if (polls == kCommitPollsMax)
            return exchange.finish(etcd_error(Code::unavailable, "request timed out"));
        exchange.run_after(kCommitPoll, [&exchange, seen, polls] {
            list_committed_members(exchange, seen, polls + 1);
        });
    });
}

void before_change(Exchange& exchange, OnReply then) {
    if (!exchange.translator().options().peer_schemes)
        return exchange.finish(unimplemented(exchange.call().method->grpc_name));
    with_current_members(exchange, std::move(then));
}

// Calls `then` with the status if the member exists.
void before_change_of(Exchange& exchange, std::uint64_t id, OnReply then) {
    before_change(exchange, [&exchange, id, then = std::move(then)](const ValueView& status) {
        if (member_in(status, id).empty())
            return exchange.finish(etcd_error(Code::not_found, "member not found"));
        then(status);
    });
}

struct PeerAddress {
    std::string endpoint, urls;
};

// Returns the address that these URLs give to the member, or ends the call.
std::optional<PeerAddress> peer_address_for(Exchange& exchange, const ValueView& status,
                                            std::uint64_t id, const std::vector<Text>& given) {
    const auto refuse = [&](const RpcStatus& reason) {
        exchange.finish(reason);
        return std::nullopt;
    };
    std::string list;
    for (const Text& url : given) list += (list.empty() ? "" : ",") + url.value;
    constexpr std::size_t kListBytesMax = 1'024;
    const auto urls = parse_urls(list.size() > kListBytesMax ? "" : list, UrlUse::connect);
    if (!urls) return refuse(etcd_error(Code::invalid_argument, "given member URLs are invalid"));
    const PeerSchemes& schemes = *exchange.translator().options().peer_schemes;
    if (!schemes.has_certificate && std::ranges::any_of(*urls, &Url::tls))
        return refuse(own_error(Code::invalid_argument,
                                "this member cannot reach a peer URL with TLS; first restart each "
                                "member with --peer-cert-file or --peer-auto-tls"));
    for (const ValueView& member : status[Field::members].list())
        for (const Url& used : peer_urls_of(member, schemes))
            if (member[Field::node].number() != id &&
                std::ranges::contains(*urls, used.address, &Url::address))
                return refuse(etcd_error(Code::failed_precondition, "Peer URLs already exists"));
    return PeerAddress{urls->front().peer_endpoint(), list_of(*urls)};
}

std::uint64_t unused_id(const ValueView& status) {
    std::uint64_t highest = status[Field::highest_removed].number();
    for (const ValueView& member : status[Field::members].list())
        highest = std::max(highest, member[Field::node].number());
    return highest + 1;
}

// The leader answers UNSUPPORTED if the new voters would have no quorum.
void reply_with_members(Exchange& exchange, const ValueView& reply) {
    if (failed_with(reply, ErrorCode::unsupported))
        return exchange.finish(etcd_error(Code::unavailable, "unhealthy cluster"));
    if (!succeeded(reply)) return exchange.finish(status_of(reply));
    exchange.reply(list_in(exchange, reply));
}

bool is_last_voter(const ValueView& status, std::uint64_t id) {
    return std::ranges::all_of(status[Field::members].list(), [&](const ValueView& member) {
        return (member[Field::kind].text() == "voter") == (member[Field::node].number() == id);
    });
}

bool is_unreachable(const ValueView& status, std::uint64_t id) {
    return std::ranges::any_of(status[Field::unreachable].list(), [&](const ValueView& peer) {
        return peer[Field::node].number() == id;
    });
}

// A member announces its name once it has caught up, and then reports that it is ready. The other
// members may learn a moment later that they can reach it, so a script that promotes it at once
// must not be refused.
void promote_learner(Exchange& exchange, std::uint64_t id, int polls) {
    const auto try_again = [&exchange, id, polls] {
        if (polls == kLearnerPollsMax) return exchange.finish(learner_not_ready());
        exchange.run_after(kLearnerPoll,
                           [&exchange, id, polls] { promote_learner(exchange, id, polls + 1); });
    };
    before_change_of(exchange, id, [&exchange, id, try_again](const ValueView& status) {
        const ValueView& member = member_in(status, id);
        if (!stays_learner(member))
            return exchange.finish(
                etcd_error(Code::failed_precondition, "can only promote a learner member"));
        if (member[Field::name].empty()) return exchange.finish(learner_not_ready());
        if (is_unreachable(status, id)) return try_again();
        exchange.try_to(client::Promote{NodeId(id)},
                        [&exchange, try_again](const ValueView& reply) {
                            if (is_throttled(reply)) return try_again();
                            reply_with_members(exchange, reply);
                        });
    });
}

}  // namespace

const ValueView& member_in(const ValueView& reply, std::uint64_t id) {
    for (const ValueView& member : reply[Field::members].list())
        if (member[Field::node].number() == id) return member;
    return ValueView::none();
}

std::vector<Url> peer_urls_of(const ValueView& member, const PeerSchemes& schemes) {
    const std::string_view peer = member[Field::peer].text();
    const auto stored = parse_urls(member[Field::peer_urls].text(), UrlUse::advertise);
    if (stored && std::ranges::contains(*stored, peer, &Url::peer_endpoint)) return *stored;
    const Result<Endpoint> endpoint = parse_endpoint(peer);
    if (!endpoint) return {};
    return {schemes.url_at(*endpoint)};
}

void serve_member_list(Exchange& exchange, const MemberListRequest& request) {
    if (request.linearizable) return list_committed_members(exchange, std::nullopt, 0);
    with_guarded_status(exchange, Audience::users, [&exchange](const ValueView& status) {
        exchange.reply(list_in(exchange, status));
    });
}

void serve_member_add(Exchange& exchange, const MemberAddRequest& request) {
    before_change(exchange, [&exchange, request](const ValueView& status) {
        const std::uint64_t id = unused_id(status);
        const auto peer = peer_address_for(exchange, status, id, request.peer_urls);
        if (!peer) return;
        const auto learners = std::ranges::count_if(status[Field::members].list(), stays_learner);
        if (request.is_learner &&
            std::cmp_greater_equal(learners, exchange.translator().options().learners_max))
            return exchange.finish(
                etcd_error(Code::failed_precondition, "too many learner members in cluster"));
        const client::Add add{.node = NodeId(id),
                              .peer = peer->endpoint,
                              .learner = request.is_learner,
                              .peer_urls = peer->urls};
        exchange.ask(add, [&exchange, id](const ValueView& reply) {
            exchange.reply(MemberAddResponse{exchange.header(),
                                             member_of(exchange, member_in(reply, id)),
                                             list_in(exchange, reply).members});
        });
    });
}

void serve_member_remove(Exchange& exchange, const MemberRequest& request) {
    before_change_of(exchange, request.id, [&exchange, id = request.id](const ValueView& status) {
        if (is_last_voter(status, id))
            return exchange.finish(
                etcd_error(Code::failed_precondition,
                           "re-configuration failed due to not enough started members"));
        exchange.try_to(client::Remove{NodeId(id)},
                        std::bind_front(reply_with_members, std::ref(exchange)));
    });
}

void serve_member_update(Exchange& exchange, const MemberRequest& request) {
    before_change_of(exchange, request.id, [&exchange, request](const ValueView& status) {
        const auto peer = peer_address_for(exchange, status, request.id, request.peer_urls);
        if (!peer) return;
        const client::Update update{
            .node = NodeId(request.id), .peer = peer->endpoint, .peer_urls = peer->urls};
        exchange.try_to(update, std::bind_front(reply_with_members, std::ref(exchange)));
    });
}

void serve_member_promote(Exchange& exchange, const MemberRequest& request) {
    promote_learner(exchange, request.id, 0);
}

}  // namespace raftbus::etcd
