// SPDX-License-Identifier: MPL-2.0
#include "base/net/revocation_list.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>

#include <memory>
#include <vector>

#include "base/net/pem_file.hpp"

namespace raftbus::net {
namespace {

using OwnedList = std::unique_ptr<X509_CRL, decltype(&X509_CRL_free)>;

std::string bytes_of_serial(const ASN1_INTEGER* serial) {
    return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(serial)),
            static_cast<std::size_t>(ASN1_STRING_length(serial))};
}

// Returns no list at all if one of them is damaged.
std::vector<OwnedList> lists_in(BIO* text, BIO* file) {
    std::vector<OwnedList> lists;
    while (X509_CRL* const list = PEM_read_bio_X509_CRL(text, nullptr, withhold_password, nullptr))
        lists.emplace_back(list, X509_CRL_free);
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) return {};
    if (!lists.empty()) return lists;
    if (X509_CRL* const list = d2i_X509_CRL_bio(file, nullptr))
        lists.emplace_back(list, X509_CRL_free);
    return lists;
}

std::shared_ptr<const RevokedSerials> serials_in(BIO* text, BIO* file) {
    const std::vector<OwnedList> lists = lists_in(text, file);
    if (lists.empty()) return nullptr;
    const auto serials = std::make_shared<RevokedSerials>();
    for (const OwnedList& list : lists) {
        const STACK_OF(X509_REVOKED)* entries = X509_CRL_get_REVOKED(list.get());
        for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i)
            serials->all.insert(
                bytes_of_serial(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i))));
    }
    return serials;
}

}  // namespace

Status RevocationList::refresh() {
    struct stat about{};
    const bool exists = ::stat(path_.c_str(), &about) == 0 && S_ISREG(about.st_mode);
    const Stamp stamp{static_cast<std::int64_t>(about.st_ino), about.st_size, about.st_ctim.tv_sec,
                      about.st_ctim.tv_nsec};
    if (stamp_ != stamp) {
        ERR_set_mark();  // The errors of parsing must not reach the next load.
        const PemText text = read_pem_text(path_);
        const bool readable = BIO_ctrl_pending(text.get()) > 0;
        const std::unique_ptr<BIO, decltype(&BIO_free)> file(
            exists && readable ? BIO_new_file(path_.c_str(), "rb") : nullptr, BIO_free);
        serials_ = file ? serials_in(text.get(), file.get()) : nullptr;
        stamp_ = file ? std::optional(stamp) : std::nullopt;
        ERR_pop_to_mark();
    }
    if (serials()) return Done{};
    return Error{path_ +
                 " is missing, unreadable or damaged: it must hold a certificate revocation list "
                 "in PEM or DER format"};
}

bool RevokedSerials::revokes(const X509* certificate) const {
    return all.contains(bytes_of_serial(X509_get0_serialNumber(certificate)));
}

}  // namespace raftbus::net
