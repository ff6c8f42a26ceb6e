// SPDX-License-Identifier: MPL-2.0
// sha256: the hash at the end of a snapshot, computed by OpenSSL.
#pragma once

#include <memory>
#include <string>
#include <string_view>

struct evp_md_ctx_st;

namespace raftbus::etcd::database {

class Sha256 {
public:
    static constexpr std::size_t kBytes = 32;

    Sha256();
    void add(std::string_view bytes);
    // Returns the hash. Nothing may be added afterwards.
    std::string finish();

private:
    std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

}  // namespace raftbus::etcd::database
