// SPDX-License-Identifier: MPL-2.0
// A replicated job queue. Commands:
//   add PAYLOAD     Adds a job and replies with its ID.
//   claim SECONDS   Claims the oldest ready job for 1 to 86400 seconds and replies "ID PAYLOAD".
//   finish ID       Removes a claimed job. If the claim expires first, the job is ready again.
// The query "counts" reports the jobs. Workers do not poll: they watch the key machine/ready, which
// receives the ID of each job that becomes ready, and then claim jobs until none is ready.
//
// Version 1 had neither the timer nor the event, and saved the time of its last command instead.
#include <algorithm>
#include <charconv>
#include <chrono>
#include <iomanip>
#include <map>
#include <raftbus/machine.hpp>
#include <vector>

class Jobs : public raftbus::Machine {
    using Time = std::chrono::system_clock::time_point;
    struct Job {
        std::string payload;
        int64_t deadline = 0;  // The end of its claim in milliseconds, or 0 if the job is ready.
    };
    std::map<int64_t, Job> jobs_;
    int64_t added_ = 0, finished_ = 0;
    // In version 1, this is the time of the last accepted command. It is unset from version 2 on.
    std::optional<int64_t> old_clock_ = 0;

    // Returns 0 unless the whole text is a positive number.
    static int64_t number(std::string_view text) {
        int64_t value = 0;
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
        return error == std::errc() && end == text.data() + text.size() && value > 0 ? value : 0;
    }
    static int64_t now(const Entry& entry) {
        return entry.time.time_since_epoch() / std::chrono::milliseconds(1);
    }

    Reply execute(std::string_view command, const Entry& entry) {
        if (command.starts_with("add ") && command.size() > 4) {
            jobs_[++added_].payload = command.substr(4);
            if (!old_clock_) entry.publish("ready", std::to_string(added_));
            return {std::to_string(added_)};
        }
        if (command.starts_with("claim ")) {
            const int64_t seconds = number(command.substr(6));
            if (seconds == 0 || seconds > 86400) return reject("SECONDS must be 1 to 86400");
            const int64_t expired = old_clock_ ? now(entry) : 0;
            const auto job = std::ranges::find_if(
                jobs_, [&](const auto& item) { return item.second.deadline <= expired; });
            if (job == jobs_.end()) return reject("no job is ready");
            job->second.deadline = now(entry) + seconds * 1000;
            return {std::to_string(job->first) + " " + job->second.payload};
        }
        if (!command.starts_with("finish "))
            return reject("expected add PAYLOAD, claim SECONDS or finish ID");
        const auto job = jobs_.find(number(command.substr(7)));
        if (job == jobs_.end()) return reject("no such job");
        if (job->second.deadline <= now(entry)) return reject("the job is not claimed");
        jobs_.erase(job);
        ++finished_;
        return {"finished"};
    }

public:
    Reply apply(std::string_view command, const Entry& entry) override {
        if (entry.version >= 2) old_clock_.reset();
        Reply reply = execute(command, entry);
        if (old_clock_ && !reply.rejected) old_clock_ = now(entry);
        return reply;
    }
    // A large queue would keep its deadlines in a std::set, instead of searching all jobs.
    std::optional<Time> wake_time() const override {
        int64_t first = INT64_MAX;
        for (const auto& [id, job] : jobs_)
            if (job.deadline != 0) first = std::min(first, job.deadline);
        if (first == INT64_MAX) return std::nullopt;
        return Time(std::chrono::milliseconds(first));
    }
    void wake(const Entry& entry) override {
        if (entry.version >= 2) old_clock_.reset();
        if (old_clock_) return;  // Some nodes may still run a program without the timer.
        for (auto& [id, job] : jobs_) {
            if (job.deadline == 0 || job.deadline > now(entry)) continue;
            job.deadline = 0;
            entry.publish("ready", std::to_string(id));
        }
    }
    Reply query(std::string_view question) const override {
        if (question != "counts") return reject("expected counts");
        size_t claimed = 0;
        for (const auto& [id, job] : jobs_) claimed += job.deadline > old_clock_.value_or(0);
        return {std::to_string(jobs_.size() - claimed) + " ready, " + std::to_string(claimed) +
                " claimed, " + std::to_string(finished_) + " finished"};
    }
    void save(std::ostream& out) const override {
        out << added_ << ' ' << finished_;
        if (old_clock_) out << ' ' << *old_clock_;
        for (const auto& [id, job] : jobs_)
            out << ' ' << id << ' ' << job.deadline << ' ' << std::quoted(job.payload);
    }
    void load(std::istream& in) override {
        in >> added_ >> finished_;
        // The clock of version 1 makes the count of numbers before the first payload odd.
        std::vector<int64_t> numbers;
        for (int64_t value; in >> value;) numbers.push_back(value);
        in.clear();
        old_clock_ = numbers.size() % 2 == 1 ? std::optional(numbers.front()) : std::nullopt;
        if (numbers.size() < 2) return;
        Job& first = jobs_[numbers[numbers.size() - 2]];
        first.deadline = numbers.back();
        in >> std::quoted(first.payload);
        for (int64_t id; in >> id;) in >> jobs_[id].deadline >> std::quoted(jobs_[id].payload);
    }

    // Only the simulator calls these methods.
    std::string random_command(std::mt19937_64& random) const override {
        const std::string bytes{static_cast<char>(random()), static_cast<char>(random())};
        const auto kind = random() % 7;
        if (kind < 2) return "add " + bytes;
        if (kind < 4) return "claim " + std::to_string(random() % 4);
        if (kind < 6) return "finish " + std::to_string(finished_ + random() % 8);
        return bytes;
    }
    std::string random_query(std::mt19937_64&) const override { return "counts"; }
    std::string check() const override {
        return std::ssize(jobs_) + finished_ == added_ ? "" : "a job was lost or duplicated";
    }
};

int main(int argc, char** argv) {
    return raftbus::run<Jobs>(argc, argv, "jobs", 2);
}
