// SPDX-License-Identifier: MPL-2.0
// A replicated bank. Commands: "deposit NAME AMOUNT" and "transfer FROM TO AMOUNT". A query is the
// name of an account, and its answer is the balance.
#include <map>
#include <raftbus/machine.hpp>
#include <sstream>

class Bank : public raftbus::Machine {
    std::map<std::string, std::int64_t> balances_;
    std::int64_t deposited_ = 0;

public:
    Reply apply(std::string_view command, const Entry& /*entry*/) override {
        std::istringstream words{std::string(command)};
        std::string verb, from, to, rest;
        std::int64_t amount = 0;
        words >> verb;
        if (verb == "transfer") words >> from;
        if ((verb != "transfer" && verb != "deposit") || !(words >> to >> amount) || words >> rest)
            return reject("use: deposit NAME AMOUNT, or transfer FROM TO AMOUNT");
        if (amount <= 0) return reject("the amount must be positive");
        if (verb == "deposit") {
            if (amount > INT64_MAX - deposited_) return reject("the bank is full");
            deposited_ += amount;
        } else {
            const auto payer = balances_.find(from);
            if (payer == balances_.end() || payer->second < amount)
                return reject("insufficient funds");
            payer->second -= amount;
        }
        balances_[to] += amount;
        return {"ok"};
    }
    Reply query(std::string_view name) const override {
        const auto account = balances_.find(std::string(name));
        if (account == balances_.end()) return reject("no such account");
        return {std::to_string(account->second)};
    }
    void save(std::ostream& out) const override {
        out << deposited_ << '\n';
        for (const auto& [name, balance] : balances_) out << name << ' ' << balance << '\n';
    }
    void load(std::istream& in) override {
        in >> deposited_;
        for (std::string name; in >> name;) in >> balances_[name];
    }

    std::string random_command(std::mt19937_64& random) const override {
        const std::string verb = random() % 4 == 0 ? "deposit" : "transfer " + random_query(random);
        const std::string to = random_query(random);
        return verb + " " + to + " " + std::to_string(random() % 100);
    }
    std::string random_query(std::mt19937_64& random) const override {
        return "account" + std::to_string(random() % 5);
    }
    std::string check() const override {
        std::int64_t total = 0;
        for (const auto& [name, balance] : balances_) total += balance;
        return total == deposited_ ? "" : "the balances do not add up to the deposits";
    }
};

int main(int argc, char** argv) {
    return raftbus::run<Bank>(argc, argv, "bank");
}
