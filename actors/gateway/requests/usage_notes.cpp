// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/usage_notes.hpp"

#include "base/reminder.hpp"

namespace raftbus {

void UsageNotes::add_failed_condition(const InFlightRequest& request, const KeySummary& keys) {
    const std::string_view key = keys.first().value_or(std::string_view());
    if (key.empty()) return;
    if (context_.now() >= key_.until) key_ = {std::string(key), context_.now() + kWindow};
    if (key != key_.name) return;
    ++key_.failed;
    // Two clients that take turns fail half of their writes, so a hot key needs more than 60 %.
    if (key_.failed != kHotKeyFailures || 2 * key_.failed <= 3 * key_.succeeded) return;
    Incident incident = marks_.incident_of(Incident::hot_key, request, keys);
    incident.keys = client::to_text(keys.uses().front());
    context_.note(incident, std::to_string(key_.failed) + " of " +
                                std::to_string(key_.failed + key_.succeeded) +
                                " writes failed their condition");
}

void UsageNotes::count_success(const KeySummary& keys) {
    if (context_.now() >= key_.until)
        key_.name.clear();
    else if (keys.first() == key_.name)
        ++key_.succeeded;
}

void UsageNotes::add_scan(const InFlightRequest& request, const KeySummary& keys,
                          std::size_t reply_bytes) {
    constexpr std::size_t kLargeReplyBytes = 16 << 10;
    if (reply_bytes < kLargeReplyBytes) return;
    if (context_.now() >= scanner_.until)
        scanner_ = {std::string(request.route.view()), context_.now() + kWindow};
    if (request.route.view() != scanner_.route || scanner_.bytes >= kLargeScansBytes) return;
    scanner_.bytes += reply_bytes;
    if (scanner_.bytes < kLargeScansBytes) return;
    const Duration elapsed = context_.now() - (scanner_.until - kWindow);
    context_.note(marks_.incident_of(Incident::large_scans, request, keys),
                  std::to_string(scanner_.bytes >> 20) + " MiB in " + lasting_text(elapsed));
}

}  // namespace raftbus
