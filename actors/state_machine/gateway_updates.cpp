// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/gateway_updates.hpp"

#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

void GatewayUpdates::send_changes() {
    send_keyring_if_changed();
    if (state_.parts().settings == settings_sent_) return;
    settings_sent_ = state_.parts().settings;
    context_.tell(ActorName::gateway, SettingsChanged{settings_sent_});
}

void GatewayUpdates::send_keyring_if_changed() {
    const auth::Keyring& keyring = state_.keyring();
    if (keyring.changed() <= keyring_sent_) return;
    keyring_sent_ = keyring.changed();
    context_.tell(ActorName::gateway,
                  KeyringChanged{state_.applied().index, SharedBytes::own(keyring.encode())});
}

}  // namespace raftbus
