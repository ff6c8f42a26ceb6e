// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/marker_renewal.hpp"

#include "clients/cpp/core/renewal.hpp"

namespace raftbus::v1::detail {

void MarkerRenewal::renew(Calls::Finish finish) {
    send(key_renewal(terms_.key, marker_.text(), marker_.ttl_ms),
         [this, finish = std::move(finish)](Outcome<Reply>&& reply) {
             if (reply || reply.failure().code != Code::condition_failed)
                 return finish(std::move(reply));
             next_.start({}, [this, finish] { read_marker(finish); });
         });
}

void MarkerRenewal::read_marker(Calls::Finish finish) {
    send(client::Get{.key = terms_.key},
         [this, finish = std::move(finish)](Outcome<Reply>&& reply) {
             if (!reply) return finish(std::move(reply));
             const auto marker = LockMarker::parse(reply.value()[Field::value].text());
             if (!marker) return finish(Failure{Code::condition_failed, "the marker is gone"});
             marker_ = *marker;
             next_.start({}, [this, finish] { renew(finish); });
         });
}

void MarkerRenewal::send(Body body, Calls::Finish finish) {
    Request request(Request::Kind::renewal, std::move(body), terms_.timeout);
    request.patience = terms_.patience;
    calls_.start(std::move(request), while_alive(alive_, std::move(finish)));
}

}  // namespace raftbus::v1::detail
