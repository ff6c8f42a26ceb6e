// SPDX-License-Identifier: MPL-2.0
// view_source: what a frozen view is made of.
#pragma once

#include <memory>

#include "storage/kv/base.hpp"
#include "storage/kv/view/frozen_view.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

struct ViewSource {
    std::shared_ptr<KvBase> checkpoint;
    std::shared_ptr<ValueFiles> files;  // It is null if the state has no large values.
    FilePins pins;                      // They include all files that the checkpoint refers to.
    ViewOptions options;
};

}  // namespace raftbus
