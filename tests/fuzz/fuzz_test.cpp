// SPDX-License-Identifier: MPL-2.0
// Runs every fuzz target on valid inputs, and on what a few changes make of them. The same changes
// each time; RAFTBUS_FUZZ_TIMES=100 in the environment tries a hundred times as many.
#include "tests/fuzz/fuzz.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <memory>

#include "base/random.hpp"
#include "tests/fuzz/corpus.hpp"

extern "C" {
int fuzz_batch_body(const std::uint8_t* data, std::size_t size);
int fuzz_client_request(const std::uint8_t* data, std::size_t size);
int fuzz_etcd_call(const std::uint8_t* data, std::size_t size);
int fuzz_etcd_database(const std::uint8_t* data, std::size_t size);
int fuzz_etcd_wal(const std::uint8_t* data, std::size_t size);
int fuzz_log_recovery(const std::uint8_t* data, std::size_t size);
int fuzz_peer_message(const std::uint8_t* data, std::size_t size);
int fuzz_snapshot(const std::uint8_t* data, std::size_t size);
}

namespace raftbus::fuzz {
namespace fuzz_test {

struct Target {
    const char* name;
    int (*run)(const std::uint8_t* data, std::size_t size);
    std::uint64_t inputs;  // a second or two with the sanitizers
    friend void PrintTo(const Target& target, std::ostream* out) { *out << target.name; }
};

// Makes of valid inputs what a failing disk, a faulty peer or an attacker might.
class Mutator {
public:
    Mutator(const std::vector<std::string>& corpus, std::uint64_t seed)
        : corpus_(corpus), random_(seed) {}

    std::string next() {
        constexpr std::uint64_t kChangesMax = 4;
        std::string bytes = any();
        for (std::uint64_t left = 1 + random_.below(kChangesMax); left > 0; --left) change(bytes);
        return bytes;
    }

private:
    const std::string& any() { return corpus_[random_.below(corpus_.size())]; }

    void change(std::string& bytes) {
        constexpr std::size_t kPartMax = 64;
        constexpr std::string_view kExtremes("\x00\x01\x7f\x80\xc0\xff", 6);
        const std::size_t at = random_.below(bytes.size() + 1);
        const std::size_t part = random_.below(std::min(bytes.size() - at, kPartMax) + 1);
        const std::string& other = any();
        switch (random_.below(8)) {
            case 0:
                if (at < bytes.size())
                    bytes[at] = static_cast<char>(bytes[at] ^ (1 << random_.below(8)));
                return;
            case 1:
                if (at < bytes.size()) bytes[at] = kExtremes[random_.below(kExtremes.size())];
                return;
            case 2:
                bytes.erase(at, part);
                return;
            case 3:
                bytes.resize(at);
                return;
            case 4:
                bytes.insert(at, std::string(bytes, at, part));
                return;
            case 5:
                for (std::size_t i = 0; i < part; ++i)
                    bytes.insert(at, 1, static_cast<char>(random_.below(256)));
                return;
            case 6:  // a part of another input in the same place
                if (at + part <= other.size()) bytes.replace(at, part, other, at, part);
                return;
            default:  // the end of another input
                bytes.resize(at);
                bytes.append(other, random_.below(other.size() + 1));
        }
    }

    const std::vector<std::string>& corpus_;
    Random random_;
};

std::string hex(std::string_view bytes) {
    std::string text;
    for (const unsigned char byte : bytes)
        text += {"0123456789abcdef"[byte >> 4], "0123456789abcdef"[byte & 15]};
    return text;
}

class Fuzz : public ::testing::TestWithParam<Target> {
protected:
    const std::vector<std::string> corpus = corpora().at(GetParam().name);

    // Returns whether the input was valid.
    static bool run(const std::string& input) {
        const std::unique_ptr<std::uint8_t[]> exact(new std::uint8_t[input.size()]);
        std::copy(input.begin(), input.end(), exact.get());
        const std::uint64_t before = accepted;
        try {
            GetParam().run(exact.get(), input.size());
        } catch (const std::exception& error) {
            ADD_FAILURE() << error.what() << "\ninput: " << hex(input);
        }
        return accepted > before;
    }
};

INSTANTIATE_TEST_SUITE_P(Targets, Fuzz,
                         ::testing::Values(Target{"batch_body", fuzz_batch_body, 2'000},
                                           Target{"client_request", fuzz_client_request, 60'000},
                                           Target{"etcd_call", fuzz_etcd_call, 6'000},
                                           Target{"etcd_database", fuzz_etcd_database, 4'000},
                                           Target{"etcd_wal", fuzz_etcd_wal, 10'000},
                                           Target{"log_recovery", fuzz_log_recovery, 8'000},
                                           Target{"peer_message", fuzz_peer_message, 30'000},
                                           Target{"snapshot", fuzz_snapshot, 2'000}),
                         [](const auto& info) { return std::string(info.param.name); });

TEST_P(Fuzz, ValidInputsAreAccepted) {
    for (const std::string& input : corpus) EXPECT_TRUE(run(input)) << hex(input);
}

TEST_P(Fuzz, ChangedInputsBreakNoPromise) {
    const char* const times = std::getenv("RAFTBUS_FUZZ_TIMES");
    const std::uint64_t inputs =
        GetParam().inputs * (times ? std::strtoull(times, nullptr, 10) : 1);
    Mutator mutator(corpus, 1);
    std::uint64_t valid = 0;
    for (std::uint64_t i = 0; i < inputs && !HasFailure(); ++i) valid += run(mutator.next());
    RecordProperty("valid", std::to_string(valid));
    if (HasFailure()) return;
    EXPECT_GT(valid, inputs / 100) << "few changes get past the first checks";
    EXPECT_LT(valid, inputs) << "no change is refused";
}

}  // namespace fuzz_test
}  // namespace raftbus::fuzz
