// SPDX-License-Identifier: MPL-2.0
// pictures: the members of storage and gateway as bytes, so that their recordings can begin
// anywhere.
//
// Owns: when they are taken, and when a recording rests because it would cost too much. Must not
// know: where the steps are kept.
#pragma once

#include "base/token_bucket.hpp"
#include "node/recording/recorded.hpp"

namespace raftbus {
class Gateway;
class StorageActor;
}  // namespace raftbus

namespace raftbus::recording {

// As those of steps.hpp. A gateway's holds its requests, with their keys and values. It is
// empty if it would have more than about `bytes_max`.
std::string picture_of(const StorageActor& storage, bool named = false);
std::string picture_of(const Gateway& gateway, bool named = false,
                       std::size_t bytes_max = SIZE_MAX);
Status restore(StorageActor& storage, const SharedBytes& picture);
// `picture` must outlive the gateway.
Status restore(Gateway& gateway, const SharedBytes& picture);

// Takes the pictures of one data actor, between its turns.
class Photographer {
public:
    // Returns the actor's picture; empty: it would have more than that many bytes.
    using Members = std::function<std::string(std::size_t bytes_max)>;
    // Tape and world outlive it. `options`: as in Made.
    Photographer(Tape& tape, Context& world, std::function<std::string()> options, Members members)
        : tape_(tape), world_(world), options_(std::move(options)), members_(std::move(members)) {}

    void before_turn(Recorded& recorded);

private:
    void rest(Recorded& recorded);

    Tape& tape_;
    Context& world_;
    const std::function<std::string()> options_;
    const Members members_;
    TokenBucket long_bodies_;
    Moment rests_until_;
};

}  // namespace raftbus::recording
