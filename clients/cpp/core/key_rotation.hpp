// SPDX-License-Identifier: MPL-2.0
// key_rotation: tries the key of a replaced key file, while the client keeps its working key.
//
// Owns: the links for that trial. Must not know: the links that carry requests.
#pragma once

#include <list>
#include <set>

#include "clients/cpp/core/key_file.hpp"
#include "clients/cpp/core/link.hpp"

namespace raftbus::v1::detail {

// Invariant: it has links only while the file has a candidate, and they use that key.
class KeyRotation {
public:
    class Owner {
    public:
        virtual std::set<std::string> endpoints() const = 0;
        // Whether the node with this status may vouch for a new key.
        virtual bool is_trusted(const Value& status) const = 0;
        // It is called in every check, so the key is usually the same as before.
        virtual void use_key(const auth::ClientKey& key) = 0;

    protected:
        ~Owner() = default;
    };

    // `file` and `owner` must outlive it. Several rotations of one thread may share the file.
    KeyRotation(Loop& loop, ClientKeyFile& file, LinkRules rules, Owner& owner);

    // Looks at the file now, and returns whether it has a key that the owner does not use yet.
    bool has_new_key();

private:
    void check_after(Duration delay);
    void check();
    void judge_probes();
    void restart_probes_if_outdated();

    Loop& loop_;
    ClientKeyFile& file_;
    Owner& owner_;
    auth::ClientKey used_;  // by the owner
    LinkRules rules_;       // of the probes
    std::list<Link> probes_;
    Timer next_check_;
};

}  // namespace raftbus::v1::detail
