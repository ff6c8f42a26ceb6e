// SPDX-License-Identifier: MPL-2.0
#include "messages/peers/places.hpp"

#include <algorithm>

namespace raftbus {
namespace {

constexpr std::size_t kPlacesMax = 5;
constexpr Duration kLeftOut = std::chrono::seconds(30);

}  // namespace

PeerPlaces::Place& PeerPlaces::take_in(const Endpoint& endpoint) {
    const auto known = std::ranges::find(places_, endpoint, &Place::endpoint);
    if (known != places_.end()) return *known;
    // Keeps the configuration's, and the newest of the others.
    if (places_.size() == kPlacesMax) places_.erase(places_.begin() + 1);
    Place& place = places_.emplace_back(Place{endpoint, {}});
    if (endpoint.kind != HostKind::name) place.addresses = {endpoint.host};
    return place;
}

void PeerPlaces::configure(const Endpoint& endpoint) {
    const auto at = &take_in(endpoint) - places_.data();
    std::rotate(places_.begin(), places_.begin() + at, places_.begin() + at + 1);
    current_.clear();
}

bool PeerPlaces::has(const Endpoint& endpoint) const {
    return std::ranges::contains(places_, endpoint, &Place::endpoint);
}

bool PeerPlaces::add(const Endpoint& endpoint) {
    if (has(endpoint)) return false;
    take_in(endpoint);
    return true;
}

void PeerPlaces::prefer(const Endpoint& endpoint) {
    const std::vector<std::string> there = targets_of(take_in(endpoint));
    if (!there.empty()) current_ = there.front();
}

std::vector<std::string> PeerPlaces::names() const {
    std::vector<std::string> names;
    for (const Place& place : places_)
        if (place.endpoint.kind == HostKind::name) names.push_back(place.endpoint.host);
    return names;
}

void PeerPlaces::resolved(const std::string& host, const std::vector<std::string>& addresses) {
    for (Place& place : places_)
        if (place.endpoint.host == host) place.addresses = addresses;
}

std::vector<std::string> PeerPlaces::targets_of(const Place& place) {
    std::vector<std::string> targets;
    for (const std::string& address : place.addresses)
        targets.push_back(Endpoint{address, place.endpoint.port}.text());
    return targets;
}

std::vector<std::string> PeerPlaces::targets() const {
    std::vector<std::string> all;
    for (const Place& place : places_)
        for (const std::string& target : targets_of(place))
            if (!std::ranges::contains(all, target)) all.push_back(target);
    return all;
}

std::string PeerPlaces::current() const {
    const std::vector<std::string> all = targets();
    if (all.empty()) return {};
    return std::ranges::contains(all, current_) ? current_ : all.front();
}

std::string PeerPlaces::host_of(std::string_view target) const {
    for (const Place& place : places_)
        if (std::ranges::contains(targets_of(place), target)) return place.endpoint.host;
    return {};
}

bool PeerPlaces::is_configured(std::string_view target) const {
    const std::vector<std::string> there =
        places_.empty() ? std::vector<std::string>() : targets_of(places_.front());
    return std::ranges::contains(there, target);
}

void PeerPlaces::pass_on(Moment now) {
    std::erase_if(mistaken_, [&](const auto& one) { return one.second <= now; });
    const std::vector<std::string> all = targets();
    const auto at = std::ranges::find(all, current()) - all.begin();
    for (std::size_t step = 1; step <= all.size(); ++step) {
        const std::string& next = all[(static_cast<std::size_t>(at) + step) % all.size()];
        if (mistaken_.contains(next)) continue;
        current_ = next;
        return;
    }
}

void PeerPlaces::mistaken(const std::string& target, Moment now) {
    if (several()) mistaken_[target] = now + kLeftOut;
}

}  // namespace raftbus
