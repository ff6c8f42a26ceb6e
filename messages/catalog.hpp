// SPDX-License-Identifier: MPL-2.0
// catalog: the closed list of all messages. A message's number on the wire is its place here:
// append at the end of its list, and raise kWireVersion when that is not possible.
#pragma once

#include <algorithm>
#include <cstddef>
#include <new>
#include <type_traits>
#include <utility>

#include "base/check.hpp"
#include "messages/auth/messages.hpp"
#include "messages/envelope.hpp"
#include "messages/local/backups.hpp"
#include "messages/local/local.hpp"
#include "messages/local/views.hpp"
#include "messages/local/watches.hpp"
#include "messages/raft/raft.hpp"
#include "messages/settings.hpp"

namespace raftbus {

inline constexpr std::uint32_t kWireVersion = 1;

struct TypeTable;

// A message's number: its place in AllMessages.
using MessageType = std::size_t;

// A list of message types.
template <class... M>
struct Messages {
    static constexpr std::size_t kCount = sizeof...(M);
    static constexpr std::size_t kBytesMax = std::max({sizeof(M)...});

    // kCount if it is not in the list.
    template <class One>
    static consteval std::size_t place_of() {
        constexpr bool same[] = {__is_same(One, M)...};
        std::size_t place = 0;
        while (place < kCount && !same[place]) ++place;
        return place;
    }
    template <class... More>
    Messages<M..., More...> operator+(Messages<More...>) const;
};

// Accepted from peers, and from actors of this node.
using PeerMessages =
    Messages<PreVote, PreVoteReply, RequestVote, RequestVoteReply, TimeoutNow, Campaign,
             CampaignReply, AppendEntries, AppendEntriesReply, Heartbeat, HeartbeatReply, NewerTerm,
             TransferLeadership, Introduction, Propose, ProposeRefused, ReadIndex, ReadIndexReply,
             ReadRefused, InstallSnapshot, InstallSnapshotReply, ChangeMembers, MembersChanged,
             ChangeRefused, CompareDigest, CompareDigestReply, DigestVerdict, BodyPiece,
             BodyPieceReply, NodeKeys, FindDivergence, DivergenceFound, AskToSave, AskToSaveReply>;

// Accepted only from actors of this node.
using LocalMessages =
    Messages<Fence, Fenced, TermSaved, Lead, TermSeen, LeaderHeard, QuorumLost, SaveHardState,
             HardStateSaved, Append, Appended, AppendRefused, ReadLog, LogRead, Apply, Applied,
             OutcomesReady, ReadState, StateRead, LeaderChanged, AskReport, ElectionReport,
             ReplicatorReport, StateReport, PeerUp, PeerLost, Stop, Stopped, ClientRequests,
             ClientReplies, FlushState, Flushed, Compact, Compacted, StateFlushed, ReadSnapshot,
             SnapshotRead, WriteSnapshot, SnapshotWritten, InstallState, StateInstalled, RestartLog,
             Reconfigured, RemovalTold, Resign, Watch, Unwatch, WatchCredit, Watching, WatchEvents,
             WatchEnded, LogCompacted, StreamReplies, StreamsTaken, ReadBackup, BackupRead,
             StateJudged, RepliesTaken, ClientsConnected, PeerSpeaks, LongestTurn, PeersUnreachable,
             KeptOut, ClusterChanged, Sideload, Sideloaded, KeyringChanged, KeysInForce, ReadAudit,
             AuditRead, GatewayReport, SettingsChanged, LogRoom, DropRead, SavePromise,
             PromiseSaved, MachineHashed, SaveDivergence, DivergenceLoaded, FoundersAwaited,
             PeerBusy, ReadView, CloseView, ViewRead>;

using AllMessages = decltype(PeerMessages() + LocalMessages());
inline constexpr MessageType kPeerMessageCount = PeerMessages::kCount;
inline constexpr MessageType kMessageCount = AllMessages::kCount;
template <class M>
inline constexpr MessageType kTypeOf = AllMessages::place_of<M>();
template <class M>
concept IsMessage = (kTypeOf<M> < kMessageCount);

// Any one message, by value. A std::variant of this many alternatives would do the same, but takes
// seconds to compile wherever it is used.
class AnyMessage {
public:
    template <IsMessage M>
    AnyMessage(M message) : type_(kTypeOf<M>) {
        new (bytes_) M(std::move(message));
    }
    // A message of that type, whose fields have their defaults. CHECKs that there is such a type.
    explicit AnyMessage(MessageType type);
    AnyMessage() : AnyMessage(MessageType{0}) {}
    AnyMessage(const AnyMessage&);
    AnyMessage(AnyMessage&&) noexcept;
    AnyMessage& operator=(const AnyMessage&);
    AnyMessage& operator=(AnyMessage&&) noexcept;
    ~AnyMessage();
    bool operator==(const AnyMessage&) const;

    MessageType type() const { return type_; }
    template <IsMessage M>
    bool is() const {
        return type_ == kTypeOf<M>;
    }
    // Null if it is another message.
    template <IsMessage M>
    M* get_if() {
        return is<M>() ? std::launder(reinterpret_cast<M*>(bytes_)) : nullptr;
    }
    template <IsMessage M>
    const M* get_if() const {
        return is<M>() ? std::launder(reinterpret_cast<const M*>(bytes_)) : nullptr;
    }
    // CHECKs that it is this message.
    template <IsMessage M>
    const M& get() const {
        CHECK(is<M>());
        return *get_if<M>();
    }
    // Returns the message's own address, for a walk over table_of(type()).
    void* object() { return bytes_; }
    const void* object() const { return bytes_; }
    // Calls `use` with the message as its own type.
    template <class Use>
    void visit(Use use) {
        visit(bytes_, use, AllMessages());
    }
    template <class Use>
    void visit(Use use) const {
        visit(bytes_, use, AllMessages());
    }

private:
    template <class M, class Byte, class Use>
    static void call(Byte* bytes, Use& use) {
        using Held = std::conditional_t<std::is_const_v<Byte>, const M, M>;
        use(*std::launder(reinterpret_cast<Held*>(bytes)));
    }
    template <class Byte, class Use, class... M>
    void visit(Byte* bytes, Use& use, Messages<M...>) const {
        static constexpr void (*kCalls[])(Byte*, Use&) = {call<M, Byte, Use>...};
        kCalls[type_](bytes, use);
    }

    alignas(std::uint64_t) std::byte bytes_[AllMessages::kBytesMax];
    MessageType type_;
};

constexpr bool from_peers_too(MessageType type) {
    return type < kPeerMessageCount;
}

// The message's name as in its struct, "RequestVote". `type` must be below kMessageCount.
std::string_view name_of(MessageType type);
const TypeTable& table_of(MessageType type);

// A message with its envelope.
struct Delivery {
    Envelope envelope;
    AnyMessage message;
};

}  // namespace raftbus
