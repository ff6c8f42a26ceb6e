// SPDX-License-Identifier: MPL-2.0
#include "node/recording/data/witness.hpp"

#include "storage/kv/history/history_damage.hpp"

namespace raftbus::recording {

// The tape compares the step, so another call or other arguments end the replay.
SharedBytes Witness::recall(Asked asked) const {
    if (const auto recorded = tape_.next_asked()) {
        asked.ending = recorded->ending;
        asked.answer = recorded->answer;
    }
    write(asked);
    if (asked.ending == Asked::state_damaged) throw StateDamaged(std::string(asked.answer.view()));
    if (asked.ending == Asked::history_damaged) {
        const std::string text(asked.answer.view());
        throw HistoryDamaged(std::strtoull(text.c_str(), nullptr, 10),
                             text.substr(text.find(' ') + 1));
    }
    if (asked.ending == Asked::disk_failed) throw DiskFailed(std::string(asked.answer.view()));
    return asked.answer;
}

void Witness::note(Asked asked, const std::function<std::string_view()>& real) const {
    try {
        const Listening unheard(tape_, nullptr);
        asked.answer = SharedBytes(nullptr, real());
    } catch (const HistoryDamaged& damaged) {
        asked.ending = Asked::history_damaged;
        asked.answer = SharedBytes::own(std::to_string(damaged.segment()) + " " + damaged.what());
        write(asked);
        throw;
    } catch (const DiskFailed& failed) {
        const bool damaged = dynamic_cast<const StateDamaged*>(&failed) != nullptr;
        asked.ending = damaged ? Asked::state_damaged : Asked::disk_failed;
        asked.answer = SharedBytes::copy(failed.what());
        write(asked);
        throw;
    }
    write(std::move(asked));
}

void Witness::write(Asked asked) const {
    Tape::OfThread& kept = tape_.of_thread();
    (*kept.listener)(write_step(kept.step, std::move(asked)).bytes);
    if (kept.step.size() + kept.values.size() > kStepMemoryMax) {
        std::string().swap(kept.step);
        std::string().swap(kept.values);
    }
}

}  // namespace raftbus::recording
