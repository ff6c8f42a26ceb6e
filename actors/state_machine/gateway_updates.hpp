// SPDX-License-Identifier: MPL-2.0
// gateway_updates: keeps the gateway's copies of the keyring and of the cluster's settings current.
//
// Owns: what the gateway was last sent. Sends: KeyringChanged, SettingsChanged (gateway).
#pragma once

#include <vector>

#include "actors/context.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class GatewayUpdates {
public:
    // The context and the state must outlive this object.
    GatewayUpdates(Context& context, const KvView& state) : context_(context), state_(state) {}

    void send_changes();
    void send_keyring_if_changed();

private:
    Context& context_;
    const KvView& state_;
    LogIndex keyring_sent_;  // The keyring's last change that the gateway knows.
    std::vector<SettingValue> settings_sent_;
};

}  // namespace raftbus
