// SPDX-License-Identifier: MPL-2.0
#include "node/recording/data/pictures.hpp"

#include "actors/gateway/gateway.hpp"
#include "actors/storage/storage_actor.hpp"
#include "node/recording/data/forms.hpp"

namespace raftbus::recording {

std::string picture_of(const StorageActor& storage, bool named) {
    return written(storage, named ? Form::named : Form::sizes);
}

std::string picture_of(const Gateway& gateway, bool named, std::size_t bytes_max) try {
    return written(gateway, named ? Form::named : Form::bodies, bytes_max);
} catch (const Writer::TooLong&) {
    return {};
}

Status restore(StorageActor& storage, const SharedBytes& picture) {
    return read_into(storage, picture);
}

Status restore(Gateway& gateway, const SharedBytes& picture) {
    return read_into(gateway, picture);
}

// A job is a closure, which no picture can hold. So the next one waits until it is done.
void Photographer::before_turn(Recorded& recorded) {
    constexpr Duration kBurst = 250ms;
    const Moment now = world_.now();
    const Tape::Thrift thrift = tape_.thrift();
    if (!recorded.rests()) {
        long_bodies_.spend(recorded.take_long_bytes(), thrift.long_bytes_per_second, now);
        if (!long_bodies_.left(now, kBurst)) return rest(recorded);
        if (!tape_.wants_picture() || recorded.has_jobs()) return;
    } else if (now < rests_until_) {
        return;
    }
    // Until it is drained, the gateway holds its replies, which may have megabytes.
    if (thrift.hashes && recorded.drains()) return;
    std::string members = members_(thrift.picture_bytes_max);
    if (members.empty()) return rest(recorded);
    tape_.add_picture(bytes_of(DataPicture{world_.self(), recorded.rests(), now, world_.wall_time(),
                                           options_(), std::move(members)}));
    recorded.rest(false);
}

void Photographer::rest(Recorded& recorded) {
    constexpr Duration kRest = 1s;
    recorded.rest(true);
    rests_until_ = world_.now() + kRest;
}

}  // namespace raftbus::recording
