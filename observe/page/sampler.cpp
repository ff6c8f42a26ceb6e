// SPDX-License-Identifier: MPL-2.0
#include "observe/page/sampler.hpp"

#include <condition_variable>

#include "base/os/clock.hpp"
#include "base/os/thread.hpp"

namespace raftbus::observe::page {

Sampler::Sampler(std::function<NodeLook()> measure)
    : thread_([this, measure = std::move(measure)](const std::stop_token& stop) {
          enter_thread("raftbus-page");
          std::mutex mutex;
          std::unique_lock lock(mutex);
          std::condition_variable_any stopped;
          while (
              !stopped.wait_for(lock, stop, kSampleEvery, [&] { return stop.stop_requested(); })) {
              try {
                  trends_.add(wall_now(),
                              {.at = steady_now().time_since_epoch(), .nodes = {measure()}});
              } catch (const std::exception&) {
                  // Ignored: the charts get a gap, for example if no file can be opened.
              }
          }
      }) {}

}  // namespace raftbus::observe::page
