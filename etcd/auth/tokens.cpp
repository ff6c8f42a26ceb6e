// SPDX-License-Identifier: MPL-2.0
#include "etcd/auth/tokens.hpp"

#include <absl/strings/escaping.h>
#include <openssl/evp.h>

#include <array>
#include <charconv>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "base/check.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::size_t kPublicKeyBytes = 32, kSignatureBytes = 64;

using Digest = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

const unsigned char* octets_of(std::string_view bytes) {
    return reinterpret_cast<const unsigned char*>(bytes.data());
}

std::string signature_of(EVP_PKEY* key, std::string_view message) {
    const Digest digest(EVP_MD_CTX_new(), EVP_MD_CTX_free);
    std::array<unsigned char, kSignatureBytes> signature{};
    std::size_t size = signature.size();
    const bool done = EVP_DigestSignInit(digest.get(), nullptr, nullptr, nullptr, key) == 1 &&
                      EVP_DigestSign(digest.get(), signature.data(), &size, octets_of(message),
                                     message.size()) == 1;
    CHECK(done, "OpenSSL signs with a key that it has made");
    return {signature.begin(), signature.end()};
}

bool has_signed(std::string_view signer, std::string_view message, std::string_view signature) {
    std::string raw;
    if (!absl::WebSafeBase64Unescape({signer.data(), signer.size()}, &raw)) return false;
    const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
        EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, octets_of(raw), raw.size()),
        EVP_PKEY_free);
    const Digest digest(EVP_MD_CTX_new(), EVP_MD_CTX_free);
    return key && EVP_DigestVerifyInit(digest.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
           EVP_DigestVerify(digest.get(), octets_of(signature), signature.size(),
                            octets_of(message), message.size()) == 1;
}

template <class Number>
Number take_decimal(std::string_view& frames) {
    const std::string_view digits = take_frame(frames).value_or("");
    Number number = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    return number;
}

}  // namespace

Tokens::Tokens(Duration ttl, Expiry expiry, OnTooOld on_too_old)
    : ttl_(ttl),
      expiry_(expiry),
      on_too_old_(std::move(on_too_old)),
      key_(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), EVP_PKEY_free) {
    std::array<unsigned char, kPublicKeyBytes> raw{};
    std::size_t size = raw.size();
    const bool made = key_ && EVP_PKEY_get_raw_public_key(key_.get(), raw.data(), &size) == 1;
    CHECK(made, "OpenSSL 3 has Ed25519");
    signer_ = absl::WebSafeBase64Escape(std::string(raw.begin(), raw.end()));
}

std::string Tokens::issue(std::string_view user, std::uint32_t generation, WallTime time) const {
    std::string content;
    append_frame(content, user);
    append_frame(content, signer_);
    append_frame(content, std::to_string(generation));
    append_frame(content, std::to_string(time.value));
    return absl::WebSafeBase64Escape(signature_of(key_.get(), content) + content);
}

auth::Login Tokens::check(const std::string& token, Moment now, WallTime time) {
    const Content* content = nullptr;
    if (const auto known = remembered_.find(token);
        known != remembered_.end() && now - known->second.valid_from < ttl_) {
        if (expiry_ == Expiry::after_last_use) known->second.valid_from = now;
        content = &known->second;
    } else if (std::optional<Content> fresh = verified(token, now, time)) {
        content = &remember(token, *std::move(fresh), now);
    }
    if (content == nullptr) return {};
    return {content->user, content->signer, content->generation};
}

std::optional<Tokens::Content> Tokens::verified(std::string_view token, Moment now,
                                                WallTime time) const {
    std::string bytes;
    if (!absl::WebSafeBase64Unescape({token.data(), token.size()}, &bytes) ||
        bytes.size() < kSignatureBytes)
        return std::nullopt;
    const std::string_view signature = std::string_view(bytes).substr(0, kSignatureBytes);
    const std::string_view message = std::string_view(bytes).substr(kSignatureBytes);
    std::string_view frames = message;
    Content content;
    content.user = take_frame(frames).value_or("");
    content.signer = take_frame(frames).value_or("");
    content.generation = take_decimal<std::uint32_t>(frames);
    const auto issued = take_decimal<std::int64_t>(frames);
    if (issued < 0 || !has_signed(content.signer, message, signature)) return std::nullopt;
    const Duration age(time.value - std::min(issued, time.value));
    if (age >= ttl_) {
        if (on_too_old_ && content.signer != signer_) on_too_old_(content.user, age);
        return std::nullopt;
    }
    content.valid_from = expiry_ == Expiry::after_issue ? now - age : now;
    return content;
}

const Tokens::Content& Tokens::remember(const std::string& token, Content content, Moment now) {
    if (now >= purge_at_) {
        std::erase_if(remembered_,
                      [&](const auto& entry) { return now - entry.second.valid_from >= ttl_; });
        purge_at_ = now + std::chrono::seconds(10);
    }
    if (remembered_.size() >= kRememberedMax) return unremembered_ = std::move(content);
    return remembered_[token] = std::move(content);
}

}  // namespace raftbus::etcd
