// SPDX-License-Identifier: MPL-2.0
#include "base/net/tls_reloader.hpp"

#include <utility>

#include "base/check.hpp"

namespace raftbus::net {

TlsReloader::TlsReloader(std::vector<TlsContext*> contexts, OnEnd on_end)
    : contexts_(std::move(contexts)), on_end_(std::move(on_end)) {
    thread_.start("raftbus-tls");
}

void TlsReloader::begin() {
    CHECK(!running_, "one reload at a time");
    running_ = true;
    thread_.post([this] {
        results_.post([this, reloaded = reload_all()] {
            running_ = false;
            on_end_(reloaded);
        });
    });
}

Result<bool> TlsReloader::reload_all() const {
    Result<bool> reloaded = false;
    for (TlsContext* const context : contexts_)
        if (const Result<bool> one = context->reload(); reloaded && (!one || *one)) reloaded = one;
    return reloaded;
}

}  // namespace raftbus::net
