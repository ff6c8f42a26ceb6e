// SPDX-License-Identifier: MPL-2.0
#include "base/net/source_check.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <sstream>

#include "base/net/certificate_names.hpp"
#include "base/result.hpp"

namespace raftbus::net {
namespace {

// Unlike getnameinfo(), this call also returns the aliases in the hosts file.
std::vector<std::string> names_of_address(const std::string& address) {
    const int family = address.contains(':') ? AF_INET6 : AF_INET;
    in6_addr binary{};
    if (::inet_pton(family, address.c_str(), &binary) != 1) return {};
    std::array<char, 8192> buffer;
    hostent entry{};
    hostent* found = nullptr;
    int error = 0;
    ::gethostbyaddr_r(&binary, family == AF_INET ? sizeof(in_addr) : sizeof binary, family, &entry,
                      buffer.data(), buffer.size(), &found, &error);
    if (found == nullptr) return {};
    std::vector<std::string> names{canonical_domain(found->h_name)};
    for (char** alias = found->h_aliases; *alias != nullptr; ++alias)
        names.push_back(canonical_domain(*alias));
    return names;
}

bool has_one_of_names(const std::string& address, const std::vector<std::string>& names) {
    for (const std::string& name : names) {
        if (name.starts_with("*.")) continue;
        const Resolved resolved = resolve_host(name);
        if (std::ranges::contains(resolved.addresses, address, numeric_address_of)) return true;
    }
    for (const std::string& own : names_of_address(address))
        for (const std::string& name : names)
            if (name.starts_with("*.") ? own.ends_with(name.substr(1)) : own == name) return true;
    return false;
}

// The answer has the question's address if one of the question's names belongs to it.
Resolved answer_source_question(const std::string& question) {
    std::istringstream words(question);
    std::string address;
    words >> address;
    const std::vector<std::string> names(std::istream_iterator<std::string>(words), {});
    if (has_one_of_names(address, names)) return {{address}, {}};
    return {{}, "no name belongs to the address"};
}

}  // namespace

SourceCheck::SourceCheck() : resolver_([] {}, answer_source_question) {}

SourceCheck::Verdict SourceCheck::judge(const Stream& stream, Moment now,
                                        const std::set<std::string>& known_hosts) {
    X509* const certificate = stream.tls() ? SSL_get0_peer_certificate(stream.tls()) : nullptr;
    if (certificate == nullptr || stream.is_unix()) return Verdict::passed;
    std::string question = numeric_address_of(stream.address());
    if (question.empty()) return Verdict::failed;
    if (is_valid_for(certificate, question)) return Verdict::passed;
    const AlternativeNames names = alternative_names_in(certificate);
    if (names.domains.empty()) return names.has_addresses ? Verdict::failed : Verdict::passed;
    for (const std::string& host : known_hosts)
        if (is_valid_for(certificate, host)) question += " " + host;
    for (const std::string& domain : names.domains)
        if (std::ranges::all_of(domain, [](char c) { return c > ' '; })) question += " " + domain;
    return look_up(question, now);
}

// A verdict also serves the client's next attempts, because a name server may need more time than
// a client waits. A failure therefore counts until a further look-up has corrected it.
SourceCheck::Verdict SourceCheck::look_up(const std::string& question, Moment now) {
    constexpr Duration kPassLasts = std::chrono::seconds(30), kRetryAfter = std::chrono::seconds(1);
    if (lookups_.size() == kLookupsMax && !lookups_.contains(question) &&
        std::erase_if(lookups_, [](const auto& one) { return !one.second.under_way; }) == 0)
        return Verdict::failed;
    Lookup& lookup = lookups_[question];
    CHECK(lookups_.size() <= kLookupsMax);
    const Duration age = now - lookup.answered_at;
    if (lookup.verdict == Verdict::passed && age >= kPassLasts) lookup.verdict = Verdict::pending;
    const bool needs_answer = lookup.verdict == Verdict::pending ||
                              (lookup.verdict == Verdict::failed && age >= kRetryAfter);
    if (needs_answer && !lookup.under_way) {
        lookup.under_way = true;
        resolver_.ask(question);
    }
    return lookup.verdict;
}

void SourceCheck::take_answers(Moment now) {
    resolver_.source().take(1);
    for (const auto& [question, answer] : resolver_.take())
        lookups_.at(question) = {answer.addresses.empty() ? Verdict::failed : Verdict::passed, now};
}

}  // namespace raftbus::net
