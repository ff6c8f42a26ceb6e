// SPDX-License-Identifier: MPL-2.0
// watch: a watch that continues from node to node, without a gap or a repeat.
//
// Owns: how far it has come. Must not know: sockets, sessions, who reads the changes.
#pragma once

#include "clients/cpp/core/nodes.hpp"

namespace raftbus::v1::detail {

// Where a watch begins or continues.
struct WatchPlace {
    std::optional<std::uint64_t> from;  // a revision; nullopt: from now on
    std::uint64_t from_part = 0;        // changes of that revision that are known already
    std::uint64_t incarnation = 0;      // of that revision; 0: unknown
};

// Returns how long a watch that has begun waits for an operator to end a refusal with this reason.
Duration patience_with(std::string_view reason);

class Watch {
public:
    class Listener {
    public:
        // The first node has begun.
        virtual void on_begun() {}
        // The watch's place is after this change already.
        virtual void on_change(const Reply& reply) = 0;
        // The watch goes on at another node. `was_watching`: this one had begun it.
        virtual void on_left(Link& /*link*/, const Failure& /*why*/, bool /*was_watching*/) {}
        // Nothing follows. Only this one may destroy the watch.
        virtual void on_end(const Failure& failure) = 0;

    protected:
        ~Listener() = default;
    };

    // `request` is a WATCH without its place. The watch ends if no node begins it within `timeout`;
    // afterwards it waits without a limit. It leaves a node that says nothing for `silence`.
    Watch(Loop& loop, Nodes& nodes, Listener& listener, Body request, WatchPlace place,
          Duration timeout, Duration silence = kSilence);

    // Begins, or continues after pause(). Does nothing while the watch runs.
    void resume();
    void pause();
    // The watch may need history to move, so it stays on a node that is cut off, which may return.
    void set_needs_history() { needs_history_ = true; }
    const WatchPlace& place() const { return place_; }

private:
    void search_after(Duration delay);
    void search();
    void ask(Link& link);
    void on_reply(const Outcome<Reply>& reply);
    void on_watching(const Reply& reply);
    void on_change(const Reply& reply);
    void on_failure(const Failure& failure);
    bool outlasts(const Failure& failure);
    void passed(std::uint64_t revision);

    Nodes& nodes_;
    Listener& listener_;
    const Body request_;
    const Moment deadline_;  // for the beginning
    const Duration silence_;
    WatchPlace place_;
    bool needs_history_ = false;
    bool begun_ = false;               // by some node
    bool watching_ = false;            // by the node that was asked last
    Moment search_;                    // when it began to look for that node
    std::uint64_t seq_ = 0;            // that the next reply must have
    std::set<std::string> compacted_;  // these nodes lack the changes; others may have longer logs
    Duration pause_;                   // before the next request after a failure
    std::optional<Moment> refused_since_;
    Exchange exchange_;
    Timer resume_;
};

}  // namespace raftbus::v1::detail
