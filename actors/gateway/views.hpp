// SPDX-License-Identifier: MPL-2.0
// views: BACKUP with `prefix` or `view`: sends clients the records of a frozen view.
//
// Owns: which request waits for which piece. Invariant: at most kAskedMax pieces are outstanding.
// Takes ViewRead; sends ReadView and CloseView. Must not know: how a view is made.
#pragma once

#include <map>

#include "actors/context.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "base/check.hpp"
#include "messages/local/views.hpp"

namespace raftbus {

class GatewayViews {
public:
    GatewayViews(Context& context, Replies& replies) : context_(context), replies_(replies) {}

    // Takes a request that is in flight.
    void add(RequestKey key, const client::Backup& request) {
        if (request.close) {
            context_.tell(ActorName::state_machine, CloseView{request.view});
            return replies_.give(key, client::ViewClosedReply{});
        }
        if (asked_.size() >= kAskedMax) return replies_.give(key, failure({ViewFault::busy}));
        asked_[++last_ask_] = key;
        context_.tell(ActorName::state_machine,
                      ReadView{.ask = last_ask_,
                               .view = request.view,
                               .selection = {SharedBytes::copy(request.view_prefix.value_or("")),
                                             request.by_revision, request.with_ttl},
                               .offset = request.offset,
                               .bytes_max = kPieceBytes,
                               .keys_only = request.keys_only,
                               .local = request.local});
    }

    void on_read(const ViewRead& read) {
        CHECK(read.ask <= last_ask_, "only what was asked is answered");
        const auto asked = asked_.extract(read.ask);
        if (!asked) return;
        if (const auto* piece = std::get_if<ViewPiece>(&read.outcome))
            replies_.give(asked.mapped(), client::ViewReply{*piece});
        else
            replies_.give(asked.mapped(), failure(std::get<NoView>(read.outcome)));
    }

private:
    static constexpr std::uint64_t kPieceBytes = 1 << 20;
    // This number includes the pieces whose clients were answered at their deadlines.
    static constexpr std::size_t kAskedMax = 1'000;

    static client::Failure failure(const NoView& none) {
        using enum client::ErrorCode;
        switch (none.why) {
            case ViewFault::busy:
                return {busy,
                        "too many snapshots and exports are being read from this node: ask another "
                        "node, or try later"};
            case ViewFault::gone:
                return {bad_request,
                        "field 'view': this node no longer has that view: begin another one"};
            case ViewFault::misplaced:
                return {bad_request,
                        "field 'offset' must be 0, or the last reply's 'next', or the offset of "
                        "the last request"};
            case ViewFault::no_room:
                return {no_space, "this node's disk is full: ask another node, or free some space"};
            case ViewFault::disk_failed:
                return {no_space, none.cause +
                                      ". Free some disk space, or use `raftbus backup`, which "
                                      "needs no temporary file on this node"};
            case ViewFault::damaged:
                break;
        }
        return state_damaged();
    }

    Context& context_;
    Replies& replies_;
    std::map<std::uint64_t, RequestKey> asked_;
    std::uint64_t last_ask_ = 0;
    RAFTBUS_STATE(asked_, last_ask_);
};

}  // namespace raftbus
