// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/meters.hpp"

#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {
namespace {

Meters::Calls labels_of(const Method& method) {
    // These names are in the order of Shape.
    constexpr std::string_view kTypes[] = {"unary", "server_stream", "bidi_stream"};
    const std::string_view name = method.grpc_name.substr(1);
    const std::size_t slash = name.find('/');
    return {kTypes[static_cast<std::size_t>(method.shape)],
            name.substr(0, slash),
            name.substr(slash + 1),
            {}};
}

}  // namespace

void Meters::count_call(const Method* method, Code code) {
    if (method != nullptr && method->is_page()) return;
    const std::size_t row =
        method != nullptr ? static_cast<std::size_t>(method - all_methods().data()) : kMethodsMax;
    calls_[row][static_cast<std::size_t>(code)].fetch_add(1, std::memory_order_relaxed);
}

std::vector<Meters::Calls> Meters::calls() const {
    std::vector<Calls> all;
    for (std::size_t row = 0; row < calls_.size(); ++row) {
        for (std::size_t code = 0; code < kCodes; ++code) {
            const std::uint64_t count = calls_[row][code].load(std::memory_order_relaxed);
            if (count == 0) continue;
            Calls& calls =
                all.emplace_back(row < kMethodsMax ? labels_of(all_methods()[row])
                                                   : Calls{"unary", "other", "other", {}});
            calls.code = name_of(static_cast<Code>(code));
            calls.count = count;
        }
    }
    return all;
}

}  // namespace raftbus::etcd
