// SPDX-License-Identifier: MPL-2.0
// automatic_certificate: the self-signed certificates of --auto-tls and --peer-auto-tls.
#pragma once

#include <spdlog/logger.h>

#include "etcd/member/member_settings.hpp"

namespace raftbus::etcd::member {

// Creates the files, unless both exist and the certificate has not expired. Throws Failure.
void provide_certificate(const AutomaticCertificate& wanted, spdlog::logger& log);

}  // namespace raftbus::etcd::member
