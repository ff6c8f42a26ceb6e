// SPDX-License-Identifier: MPL-2.0
// counter_machine: a user's machine for tests, which can be slow, large, or wrong on purpose.
#pragma once

#include <unistd.h>

#include <charconv>
#include <chrono>
#include <cstdio>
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
    doubles,  // "add" adds twice its number, as a changed program would.
};

// Commands: "add N", "grow BYTES", "sleep MS", "reply BYTES", "version", "time", "wall",
// "publish COUNT", "alarm MS", "pid" and "boom". The last "alarm" adds 100 and publishes "rang".
// Queries: "total", "additions", "ballast", "reply BYTES", "sleep MS", "crash" and "throw".
class CounterMachine : public Machine {
public:
    explicit CounterMachine(Flaw flaw = Flaw::none, std::chrono::milliseconds save_delay = {})
        : flaw_(flaw), save_delay_(save_delay) {}

    Reply apply(std::string_view command, const Entry& entry) override {
        const std::uint64_t number = number_in(command);
        if (number >> 40U != 0) return reject("the number is too large");
        if (command.starts_with("add ")) return add(number);
        if (command.starts_with("grow ")) return grow(number);
        if (command.starts_with("reply ")) return {std::string(number, 'r')};
        if (command == "version") return {std::to_string(entry.version)};
        if (command == "time")
            return {std::to_string(entry.time.time_since_epoch() / kMillisecond)};
        if (command == "wall")
            return {std::to_string(entry.wall_time.time_since_epoch() / kMillisecond)};
        if (command == "pid") return {std::to_string(::getpid())};
        if (command.starts_with("publish ")) return publish(number, entry);
        if (command.starts_with("alarm ")) {
            alarm_ms_ =
                entry.time.time_since_epoch() / kMillisecond + static_cast<std::int64_t>(number);
            return {std::to_string(alarm_ms_)};
        }
        if (command == "boom" && flaw_ == Flaw::throws) throw std::runtime_error("it went boom");
        if (command == "boom" && flaw_ == Flaw::crashes) std::abort();
        // The loop must not yield, because the simulator recognizes a hang by its CPU time.
        const volatile bool hangs = command == "boom" && flaw_ == Flaw::hangs;
        while (hangs) continue;
        if (!command.starts_with("sleep ")) return reject("unknown command");
        std::this_thread::sleep_for(std::chrono::milliseconds(number));
        return {"slept"};
    }

    std::optional<std::chrono::system_clock::time_point> wake_time() const override {
        if (alarm_ms_ == 0) return std::nullopt;
        return std::chrono::system_clock::time_point(alarm_ms_ * kMillisecond);
    }
    void wake(const Entry& entry) override {
        alarm_ms_ = 0;
        total_ += 100;
        entry.publish("rang", std::to_string(entry.time.time_since_epoch() / kMillisecond));
    }
    std::uint64_t hash() const override { return 1 + total_ + (additions_ << 32U); }

    Reply query(std::string_view question) const override {
        if (question == "total") return {std::to_string(total_)};
        if (question == "additions") return {std::to_string(additions_)};
        if (question.starts_with("reply ")) return {std::string(number_in(question), 'r')};
        if (question == "throw") throw std::invalid_argument("a bad question");
        if (question == "crash") std::abort();
        if (question.starts_with("sleep ")) {
            std::ignore = std::fputs("a slow query begins\n", stderr);
            std::this_thread::sleep_for(std::chrono::milliseconds(number_in(question)));
            return {"slept"};
        }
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
        if (alarm_ms_ != 0) out << '@' << alarm_ms_;
        for (const std::string& block : ballast_) out << ' ' << block.size() << ' ' << block;
    }

    void load(std::istream& in) override {
        if (flaw_ == Flaw::fails_to_load || !(in >> total_ >> additions_ >> changed_at_))
            throw std::runtime_error("it cannot load");
        if (in.peek() == '@') in.ignore() >> alarm_ms_;
        std::this_thread::sleep_for(save_delay_);
        for (std::streamsize size = 0; in >> size;)
            in.ignore().read(ballast_.emplace_back(size, '\0').data(), size);
    }

    std::string random_command(std::mt19937_64& random) const override {
        const std::uint64_t drawn = random() % 32;
        if (drawn == 0) return "boom";
        if (drawn == 3) return "alarm " + std::to_string(random() % 300);
        if (drawn == 4) return "publish " + std::to_string(random() % 4);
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
        if (flaw_ == Flaw::doubles) total_ += number;
        ++additions_;
        if (flaw_ == Flaw::stores_time) changed_at_ = std::time(nullptr);
        if (flaw_ == Flaw::replies_time)
            return {std::to_string(std::chrono::system_clock::now().time_since_epoch().count())};
        return {std::to_string(total_)};
    }

    // Replies with the number of events that were accepted.
    static Reply publish(std::uint64_t count, const Entry& entry) {
        std::uint64_t done = 0;
        while (done < count &&
               entry.publish("news/" + std::to_string(done % 3), std::to_string(done)))
            ++done;
        return {std::to_string(done)};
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
    std::int64_t changed_at_ = 0, alarm_ms_ = 0;
    std::vector<std::string> ballast_;
};

}  // namespace raftbus::testing
