// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/bus_advice.hpp"

#include "messages/peers/member_advice.hpp"

namespace raftbus::etcd::member {

std::string advice_after_refusal(RefusalCause cause) {
    switch (cause) {
        case RefusalCause::wrong_cluster:
            return "use the same --initial-cluster and --initial-cluster-token on all members, and "
                   "check the peer URLs";
        case RefusalCause::wrong_receiver:
            return "compare each member's --listen-peer-urls with etcdctl member list";
        case RefusalCause::unknown_sender:
            return "use the same --initial-cluster on all founding members, and add a new member "
                   "with etcdctl member add";
        case RefusalCause::duplicate_id:
            return "stop the later process; to make it an additional member, " +
                   add_member_advice();
        case RefusalCause::another_formation:
            return split_cluster_advice();
        case RefusalCause::another_disk:
            return "put the original --data-dir back, or " + replace_member_advice();
        case RefusalCause::removed:
            return "to run it again, " + add_member_advice();
        case RefusalCause::wrong_version:
            break;
    }
    return {};
}

}  // namespace raftbus::etcd::member
