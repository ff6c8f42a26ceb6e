// SPDX-License-Identifier: MPL-2.0
// member_advice: the steps with which a member of `raftbus etcd` gives up its data.
//
// An empty member whose --initial-cluster lists only itself founds a second cluster, and kubeadm
// gives its first member such flags. A supervisor may restart a member at any moment. Every message
// therefore uses these steps, which change the flags before they touch a directory.
#pragma once

#include <string>

namespace raftbus {

// Returns the steps for a member that the cluster does not list.
inline std::string add_member_advice() {
    return "run etcdctl member add, give the member the --initial-cluster that this command prints "
           "and --initial-cluster-state existing, and only then move its --data-dir and any "
           "--wal-dir away and start it";
}

inline std::string replace_member_advice() {
    return "replace the member: stop it, run etcdctl member remove, " + add_member_advice();
}

// Returns the sentence that follows the advice to run `raftbus repair`, in code that does not know
// which command has started the node.
inline std::string etcd_member_advice() {
    return "With raftbus etcd, replace the member instead (docs/etcd/members.md)";
}

// Returns the steps for a member whose files of etcd cannot take part in the switch.
inline std::string unusable_member_advice() {
    return "if the other members do not serve, start them again: with raftbus etcd if one of them "
           "has member/snap/db.before-raftbus, and otherwise with etcd. Keep the faulty one "
           "stopped, because etcd could copy its data to them. Then " +
           replace_member_advice() +
           ". Without a quorum of intact members, restore a file from etcdctl snapshot save on all "
           "members, which loses all later writes (docs/etcd/switch.md)";
}

// The side with a quorum may consist of members that were emptied.
inline std::string split_cluster_advice() {
    return "stop the clients, because both sides may accept writes, and check which side has your "
           "keys with etcdctl get --consistency s. For each member whose data you do not need, " +
           replace_member_advice() +
           ". If the side with your keys has no quorum, stop all members, and start an intact "
           "member with --force-new-cluster, which loses the writes that it lacks "
           "(docs/etcd/members.md)";
}

inline std::string restore_cluster_advice() {
    return "to restore the cluster, which loses all later writes, stop all members and restore the "
           "same snapshot on each, with the same bump and list of members (docs/etcd/backups.md)";
}

// Returns the steps for a member whose restored or older data differs from that of the others.
inline std::string restored_member_advice() {
    return restore_cluster_advice() + "; to keep the data of members that serve, " +
           replace_member_advice();
}

}  // namespace raftbus
