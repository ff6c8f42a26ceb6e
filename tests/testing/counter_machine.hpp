// SPDX-License-Identifier: MPL-2.0
// counter_machine: a user's machine for tests, which can be slow, large, or wrong on purpose.
#pragma once

#include <charconv>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "storage/machine/machine.hpp"

namespace raftbus::testing {

enum class Flaw {
    none,
    throws,           // The command "boom" throws, instead of being rejected.
    replies_time,     // A reply depends on the system clock.
    stores_time,      // Only the saved state depends on the system clock.
    shares_variable,  // All instances count their commands in one variable.
    omits_field,      // save() omits the number of additions.
    breaks_invariant,
    fails_to_save,
    fails_to_load,
    crashes,  // The command "boom" aborts.
    hangs,    // The command "boom" never returns.
};

// Commands: "add N", "grow BYTES", "sleep MS", "reply BYTES", "version", "time" and "boom".
// Queries: "total", "additions", "ballast", "reply BYTES" and "throw".
class CounterMachine : public Machine {
public:
    explicit CounterMachine(Flaw flaw = Flaw::none, std::chrono::milliseconds save_delay = {})
        : flaw_(flaw), save_delay_(save_delay) {}

    Reply apply(std::string_view command, const Entry& entry) override {
        const std::uint64_t number = number_in(command);
        if (command.starts_with("add ")) return add(number);
        if (command.starts_with("grow ")) return grow(number);
        if (command.starts_with("reply ")) return {std::string(number, 'r')};
        if (command == "version") return {std::to_string(entry.version)};
        if (command == "time")
            return {std::to_string(entry.time.time_since_epoch() / kMillisecond)};
        if (command == "boom" && flaw_ == Flaw::throws) throw std::runtime_error("it went boom");
        if (command == "boom" && flaw_ == Flaw::crashes) std::abort();
        // The loop must not yield, because the simulator recognizes a hang by its CPU time.
        const volatile bool hangs = command == "boom" && flaw_ == Flaw::hangs;
        while (hangs) continue;
        if (!command.starts_with("sleep ")) return reject("unknown command");
        std::this_thread::sleep_for(std::chrono::milliseconds(number));
        return {"slept"};
    }

    Reply query(std::string_view question) const override {
        if (question == "total") return {std::to_string(total_)};
        if (question == "additions") return {std::to_string(additions_)};
        if (question.starts_with("reply ")) return {std::string(number_in(question), 'r')};
        if (question == "throw") throw std::invalid_argument("a bad question");
        if (question != "ballast") return reject("unknown question");
        std::uint64_t bytes = 0, sum = 0;
        for (const std::string& block : ballast_) {
            bytes += block.size();
            sum ^= std::hash<std::string>()(block);
        }
        return {std::to_string(bytes) + " " + std::to_string(sum)};
    }

    void save(std::ostream& out) const override {
        if (flaw_ == Flaw::fails_to_save) throw std::runtime_error("it cannot save");
        std::this_thread::sleep_for(save_delay_);
        out << total_ << ' ' << (flaw_ == Flaw::omits_field ? 0 : additions_) << ' ' << changed_at_;
        for (const std::string& block : ballast_) out << ' ' << block.size() << ' ' << block;
    }

    void load(std::istream& in) override {
        if (flaw_ == Flaw::fails_to_load || !(in >> total_ >> additions_ >> changed_at_))
            throw std::runtime_error("it cannot load");
        std::this_thread::sleep_for(save_delay_);
        for (std::streamsize size = 0; in >> size;)
            in.ignore().read(ballast_.emplace_back(size, '\0').data(), size);
    }

    std::string random_command(std::mt19937_64& random) const override {
        const std::uint64_t drawn = random() % 32;
        if (drawn == 0) return "boom";
        return (drawn < 3 ? "grow " : "add ") + std::to_string(1 + random() % 60);
    }
    std::string random_query(std::mt19937_64& random) const override {
        const char* const questions[] = {"total", "additions", "ballast", "nothing"};
        return questions[random() % std::size(questions)];
    }
    std::string check() const override {
        return flaw_ == Flaw::breaks_invariant && total_ > 200 ? "the total exceeds 200" : "";
    }

private:
    static constexpr std::chrono::milliseconds kMillisecond{1};

    static std::uint64_t number_in(std::string_view text) {
        std::uint64_t number = 0;
        text.remove_prefix(std::min(text.find(' ') + 1, text.size()));
        std::from_chars(text.data(), text.data() + text.size(), number);
        return number;
    }

    Reply add(std::uint64_t number) {
        static std::uint64_t shared = 0;
        total_ += flaw_ == Flaw::shares_variable ? ++shared : number;
        ++additions_;
        if (flaw_ == Flaw::stores_time) changed_at_ = std::time(nullptr);
        if (flaw_ == Flaw::replies_time)
            return {std::to_string(std::chrono::system_clock::now().time_since_epoch().count())};
        return {std::to_string(total_)};
    }

    // The bytes do not compress.
    Reply grow(std::uint64_t bytes) {
        std::uint64_t word = ballast_.size();
        for (char& byte : ballast_.emplace_back(bytes, '\0')) {
            word = word * 6364136223846793005U + 1442695040888963407U;
            byte = static_cast<char>(word >> 56);
        }
        return {"grown"};
    }

    Flaw flaw_;
    std::chrono::milliseconds save_delay_;
    std::uint64_t total_ = 0, additions_ = 0;
    std::int64_t changed_at_ = 0;
    std::vector<std::string> ballast_;
};

}  // namespace raftbus::testing
