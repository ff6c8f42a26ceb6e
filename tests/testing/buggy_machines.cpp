// SPDX-License-Identifier: MPL-2.0
// raftbus-test-bugs: machines with the mistakes that users make. MACHINE_BUG names one mistake, and
// the machines are correct without it. The names that begin with "sql" choose the second machine.
#include <sqlite3.h>
#include <unistd.h>

#include <charconv>
#include <cstdlib>
#include <iomanip>
#include <map>
#include <raftbus/machine.hpp>
#include <sstream>
#include <unordered_map>
#include <utility>

namespace {

// NOLINTNEXTLINE(concurrency-mt-unsafe)
const std::string_view kBug = std::getenv("MACHINE_BUG") ? std::getenv("MACHINE_BUG") : "";

std::int64_t seconds_of(std::chrono::system_clock::time_point time) {
    return time.time_since_epoch() / std::chrono::seconds(1);
}

// Returns -1 unless the text is a number below 1,000.
std::int64_t amount_in(const std::string& text) {
    if (kBug == "stoll") return std::stoll(text) % 1'000;
    std::int64_t amount = -1;
    std::from_chars(text.data(), text.data() + text.size(), amount);
    return amount < 1'000 ? amount : -1;
}

// A command is "VERB NAME ARGUMENT". Version 2 adds a fee, and a header to the saved state.
class Club : public raftbus::Machine {
public:
    Reply apply(std::string_view command, const Entry& entry) override {
        if (kBug == "old_branch_throws" && entry.version < 2) throw std::logic_error("old branch");
        upgraded_ = entry.version >= 2 || kBug == "ignores_version";
        expire_leases(seconds_of(entry.time));
        std::istringstream words{std::string(command)};
        std::string verb, name, argument;
        if (!(words >> verb >> name) || name.size() != 2 || name[0] != 'm')
            return reject("no name");
        std::getline(words >> std::ws, argument);
        if (verb == "join") return join(name);
        const auto found = members_.find(name);
        if (found == members_.end()) return reject("no member");
        Member& member = *found->second;
        if (verb == "deposit") return deposit(member, amount_in(argument));
        if (verb == "withdraw") return withdraw(member, amount_in(argument));
        if (verb == "lease") return lease(member, entry);
        if (verb == "ticket") return {std::to_string(ticket(entry))};
        if (verb == "expel") return expel();
        if (verb == "interest") {
            member.interest += static_cast<double>(member.balance) / 7;
            return {"ok"};
        }
        if (verb != "note" || argument.empty()) return reject("no such command");
        member.note = argument;
        member.kept_note = command.substr(command.rfind(argument));
        return {"noted"};
    }

    Reply query(std::string_view name) const override {
        if (name == "total") return {std::to_string(total_)};
        const auto found = members_.find(std::string(name));
        if (found == members_.end()) return reject("no member");
        Member& member = *found->second;
        if (kBug == "query_changes_state") member.tokens = kTokens;
        const bool kept = kBug == "kept_view" && !member.kept_note.empty();
        return {std::to_string(member.balance) + " " + std::to_string(member.interest) + " " +
                std::string(kept ? member.kept_note : member.note)};
    }

    // The members are saved in the order of their hash table, which is no mistake.
    void save(std::ostream& out) const override {
        if (upgraded_) out << "v " << fees_ << ' ';
        out << (kBug == "omitted_field" ? 0 : tickets_) << ' ' << leases_ << '\n';
        out << std::setprecision(kBug == "rounded_double" ? 6 : 17);
        for (const auto& [name, member] : members_) {
            out << std::quoted(name) << ' ' << member->balance << ' ' << member->tokens << ' '
                << member->lease_end << ' ' << member->interest << ' ';
            if (kBug == "unquoted_text")
                out << member->note << '\n';
            else
                out << std::quoted(member->note) << '\n';
        }
    }

    void load(std::istream& in) override {
        upgraded_ = in.peek() == 'v';
        if (kBug == "old_format" && !upgraded_) throw std::runtime_error("no header");
        if (upgraded_) in.ignore() >> fees_;
        in >> tickets_ >> leases_;
        for (std::string name; in >> std::quoted(name);) {
            Member& member = add(name);
            in >> member.balance >> member.tokens >> member.lease_end >> member.interest >>
                std::quoted(member.note);
            if (kBug != "index_not_rebuilt") total_ += member.balance;
        }
    }

    std::string random_command(std::mt19937_64& random) const override {
        const char* const verbs[] = {"join",  "join",   "deposit", "deposit",  "withdraw", "note",
                                     "lease", "ticket", "expel",   "interest", "withdraw"};
        const std::string verb = verbs[random() % std::size(verbs)];
        const std::string name = " m" + std::to_string(random() % 8);
        return verb + name + (verb == "note" ? " back at " : " ") + std::to_string(random() % 100);
    }
    std::string random_query(std::mt19937_64& random) const override {
        return random() % 8 == 0 ? "total" : "m" + std::to_string(random() % 8);
    }
    std::string check() const override {
        std::int64_t total = 0, leases = 0;
        for (const auto& [name, member] : members_) {
            total += member->balance;
            leases += member->lease_end != 0 ? 1 : 0;
        }
        if (leases != leases_) return "the number of leases is wrong";
        return total == total_ ? "" : "the total is wrong";
    }

private:
    static constexpr std::int64_t kTokens = 50;

    struct Member {
        std::int64_t balance = 0, tokens = kTokens, lease_end = 0;
        double interest = 0;
        std::string note = "none";
        std::string_view kept_note;
    };

    Member& add(const std::string& name) {
        std::unique_ptr<Member>& member = members_[name];
        if (!member) member = std::make_unique<Member>();
        names_[member.get()] = name;
        return *member;
    }

    Reply join(const std::string& name) {
        if (members_.contains(name)) return reject("already a member");
        Member& member = add(name);
        const bool has_same_address = std::exchange(expelled_, nullptr) == &member;
        if (kBug == "reused_address" && has_same_address) return {"welcome back"};
        if (kBug != "uninitialized") return {"welcome"};
        struct Bonus {
            std::int64_t reserved[3];
            volatile std::uint8_t amount;
        };
        const std::unique_ptr<Bonus> bonus = std::make_unique_for_overwrite<Bonus>();
        return deposit(member, bonus->amount);  // NOLINT: this is the mistake.
    }

    Reply deposit(Member& member, std::int64_t amount) {
        if (amount < 0) return reject("no amount");
        member.balance += amount;
        total_ += amount;
        return {std::to_string(member.balance)};
    }

    Reply withdraw(Member& member, std::int64_t amount) {
        if (amount < 0 || member.tokens == 0) return reject("no amount, or no token");
        const std::int64_t fee = upgraded_ ? 1 : 0;
        if (amount + fee > member.balance) {
            if (kBug == "count_before_rejection") total_ -= amount;
            if (kBug == "token_before_rejection") --member.tokens;
            return reject("insufficient funds");
        }
        --member.tokens;
        member.balance -= amount + fee;
        total_ -= amount + fee;
        fees_ += fee;
        return {std::to_string(member.balance)};
    }

    Reply lease(Member& member, const Entry& entry) {
        if (member.lease_end != 0) return reject("already leased");
        ++leases_;
        member.lease_end =
            seconds_of(kBug == "wall_clock" ? std::chrono::system_clock::now() : entry.time) +
            3'600;
        return {std::to_string(member.lease_end)};
    }

    void expire_leases(std::int64_t now) {
        for (const auto& [name, member] : members_) {
            if (member->lease_end == 0 || member->lease_end > now) continue;
            member->lease_end = 0;
            if (kBug != "lease_expiry") --leases_;
        }
    }

    std::uint64_t ticket(const Entry& entry) {
        thread_local std::uint64_t of_all_instances = 0;
        if (kBug == "global_counter") return ++of_all_instances;
        if (kBug == "rand") return std::rand() % 2;  // NOLINT: this is the mistake.
        if (kBug == "getpid_seed") return std::minstd_rand(::getpid() + entry.index)();
        return ++tickets_;
    }

    Reply expel() {
        std::string first = members_.begin()->first;
        if (kBug == "pointer_key")
            first = names_.begin()->second;
        else if (kBug != "unordered_map")
            for (const auto& [name, member] : members_) first = std::min(first, name);
        const Member& member = *members_.at(first);
        total_ -= member.balance;
        leases_ -= member.lease_end != 0 ? 1 : 0;
        names_.erase(&member);
        expelled_ = &member;
        members_.erase(first);
        return {first};
    }

    std::unordered_map<std::string, std::unique_ptr<Member>> members_;
    std::map<const Member*, std::string> names_;
    const Member* expelled_ = nullptr;
    std::int64_t total_ = 0, leases_ = 0, fees_ = 0;
    std::uint64_t tickets_ = 0;
    bool upgraded_ = false;
};

// A command is the number of a seat, and books that seat anew.
class SqlSeats : public raftbus::Machine {
public:
    SqlSeats() {
        sqlite3* opened = nullptr;
        sqlite3_open(":memory:", &opened);
        database_.reset(opened);
        execute("CREATE TABLE seats (seat INTEGER PRIMARY KEY, receipt TEXT)");
    }

    Reply apply(std::string_view command, const Entry& entry) override {
        const std::int64_t seat = amount_in(std::string(command));
        execute("BEGIN");
        if (seat < 1) {
            if (kBug != "sql_open_transaction") execute("ROLLBACK");
            return reject("no such seat");
        }
        std::string receipt = std::to_string(entry.index);
        if (kBug == "sql_now") receipt = "datetime('now')";
        if (kBug == "sql_random") receipt = "random()";
        execute("REPLACE INTO seats VALUES (" + std::to_string(seat) + ", " + receipt +
                "); COMMIT");
        return {"booked"};
    }
    Reply query(std::string_view /*question*/) const override {
        return {execute("SELECT receipt FROM seats ORDER BY seat")};
    }
    void save(std::ostream& out) const override {
        out << execute(
            "SELECT printf('INSERT INTO seats VALUES (%d, %Q);', seat, receipt) FROM seats");
    }
    void load(std::istream& in) override {
        for (std::string line; std::getline(in, line);) execute(line);
    }
    std::string random_command(std::mt19937_64& random) const override {
        return std::to_string(random() % 10);
    }
    std::string random_query(std::mt19937_64& /*random*/) const override { return "receipts"; }

private:
    // Returns the first column of each row, one row on each line.
    std::string execute(const std::string& sql) const {
        const auto add_row = [](void* rows, int /*count*/, char** columns, char** /*names*/) {
            static_cast<std::string*>(rows)->append(columns[0]).append("\n");
            return 0;
        };
        std::string rows;
        if (sqlite3_exec(database_.get(), sql.c_str(), add_row, &rows, nullptr) != SQLITE_OK)
            throw std::runtime_error(sqlite3_errmsg(database_.get()));
        return rows;
    }

    std::unique_ptr<sqlite3, int (*)(sqlite3*)> database_{nullptr, sqlite3_close};
};

}  // namespace

int main(int argc, char** argv) {
    if (kBug.starts_with("sql")) return raftbus::run<SqlSeats>(argc, argv, "seats");
    return raftbus::run<Club>(argc, argv, "club", 2);
}
