// SPDX-License-Identifier: MPL-2.0
#include "observe/page/client_page.hpp"

namespace raftbus::observe::page {

ClientPage::ClientPage(blocking::Client& like, const Endpoint& at, bool writes, Faults* faults)
    : calls_(like, writes, faults),
      gatherer_(feed_, Gatherer::Keys::shown, like.endpoints(), like.key(),
                blocking::started_context(), like.key_path()),
      site_(feed_, {"client", writes, faults != nullptr, std::bind_front(&Calls::call, &calls_)}),
      server_(at, std::bind_front(&Site::answer, &site_)) {
    feed_.after({});  // the first tab also sees what happened before it opened
}

}  // namespace raftbus::observe::page
