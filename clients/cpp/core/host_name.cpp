// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/host_name.hpp"

#include <utility>

#include "base/check.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kLookupPatience = 250ms;  // A survey of the nodes may have only twice as long.

}  // namespace

Resolved KnownNames::look_up(const std::string& host) {
    Resolved resolved = resolve_host(host);
    const std::lock_guard lock(mutex_);
    if (!resolved.addresses.empty()) addresses_[host] = resolved.addresses;
    return resolved;
}

std::vector<std::string> KnownNames::addresses_of(const std::string& host) const {
    const std::lock_guard lock(mutex_);
    const auto found = addresses_.find(host);
    return found != addresses_.end() ? found->second : std::vector<std::string>();
}

HostName::HostName(Loop& loop, std::shared_ptr<KnownNames> known, std::string host)
    : loop_(loop),
      known_(std::move(known)),
      host_(std::move(host)),
      resolver_(
          [this] {
              if (!resolver_.take().empty() && ready_) use_known_addresses();
          },
          [known = known_](const std::string& name) { return known->look_up(name); }),
      patience_(loop) {
    loop_.add_reader(resolver_.source().fd(), [this] { resolver_.source().take(1); });
}

HostName::~HostName() {
    loop_.remove_reader(resolver_.source().fd());
}

void HostName::begin_round(Action ready) {
    ready_ = std::move(ready);
    resolver_.ask(host_);
    patience_.start(kLookupPatience, [this] {
        if (!known_->addresses_of(host_).empty()) use_known_addresses();
    });
}

void HostName::end_round() {
    untried_.clear();
    ready_ = {};
    patience_.stop();
}

std::string HostName::take_next() {
    CHECK(has_next());
    std::string address = std::move(untried_.front());
    untried_.erase(untried_.begin());
    return address;
}

void HostName::use_known_addresses() {
    patience_.stop();
    untried_ = known_->addresses_of(host_);
    std::exchange(ready_, {})();
}

}  // namespace raftbus::v1::detail
