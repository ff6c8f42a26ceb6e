// SPDX-License-Identifier: MPL-2.0
// auth_messages: the requests and responses of etcd's Auth service, in the form of messages.hpp.
#pragma once

#include "etcd/api/messages.hpp"

namespace raftbus::etcd {

enum class PermissionType : std::int32_t { read, write, readwrite };
constexpr auto names_of(PermissionType) {
    return std::to_array<std::string_view>({"READ", "WRITE", "READWRITE"});
}
struct Permission {
    PermissionType type = {};
    Bytes key = {};
    Bytes range_end = {};
    static void fields(auto& self, auto&& use) {
        use(1, "permType", self.type);
        use(2, "key", self.key);
        use(3, "range_end", self.range_end);
    }
};

// ---- logging in

struct AuthenticateRequest {
    Text name = {};
    Text password = {};
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "password", self.password);
    }
};
struct AuthenticateResponse {
    ResponseHeader header = {};
    Text token = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "token", self.token);
    }
};
struct AuthStatusResponse {
    ResponseHeader header = {};
    bool enabled = false;
    std::uint64_t auth_revision = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "enabled", self.enabled);
        use(3, "authRevision", self.auth_revision);
    }
};

// ---- users

struct UserAddOptions {
    bool no_password = false;
    static void fields(auto& self, auto&& use) { use(1, "no_password", self.no_password); }
};
struct UserAddRequest {
    Text name = {};
    Text password = {};
    UserAddOptions options = {};
    Text hashed_password = {};  // It is refused unless `password` or `options` overrides it.
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "password", self.password);
        use(3, "options", self.options);
        use(4, "hashedPassword", self.hashed_password);
    }
};
// The request of UserGet, UserDelete and RoleAdd.
struct NameRequest {
    Text name = {};
    static void fields(auto& self, auto&& use) { use(1, "name", self.name); }
};
struct UserChangePasswordRequest {
    Text name = {};
    Text password = {};
    Text hashed_password = {};
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "password", self.password);
        use(3, "hashedPassword", self.hashed_password);
    }
};
struct UserGrantRoleRequest {
    Text user = {};
    Text role = {};
    static void fields(auto& self, auto&& use) {
        use(1, "user", self.user);
        use(2, "role", self.role);
    }
};
struct UserRevokeRoleRequest {
    Text name = {};
    Text role = {};
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "role", self.role);
    }
};
struct UserListResponse {
    ResponseHeader header = {};
    std::vector<Text> users = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "users", self.users);
    }
};

// ---- roles

// The response of UserGet and RoleList.
struct RolesResponse {
    ResponseHeader header = {};
    std::vector<Text> roles = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "roles", self.roles);
    }
};
// The request of RoleGet and RoleDelete.
struct RoleRequest {
    Text role = {};
    static void fields(auto& self, auto&& use) { use(1, "role", self.role); }
};
struct RoleGetResponse {
    ResponseHeader header = {};
    std::vector<Permission> permissions = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "perm", self.permissions);
    }
};
struct RoleGrantPermissionRequest {
    Text name = {};
    std::optional<Permission> permission = {};
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "perm", self.permission);
    }
};
struct RoleRevokePermissionRequest {
    Text role = {};
    Bytes key = {};
    Bytes range_end = {};
    static void fields(auto& self, auto&& use) {
        use(1, "role", self.role);
        use(2, "key", self.key);
        use(3, "range_end", self.range_end);
    }
};

}  // namespace raftbus::etcd
