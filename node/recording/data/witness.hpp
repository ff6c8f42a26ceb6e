// SPDX-License-Identifier: MPL-2.0
// witness: notes the calls by which a data actor reaches the disk, or something that other threads
// change. In a replay nothing is behind such a call, and the witness gives the recorded answer.
//
// Owns: that both happen in one place, so that they cannot differ. Must not know: what is asked.
#pragma once

#include "base/crc32c.hpp"
#include "node/recording/data/forms.hpp"
#include "storage/kv/base.hpp"

namespace raftbus::recording {

class Witness {
public:
    explicit Witness(Tape& tape) : tape_(tape) {}
    Tape& tape() const { return tape_; }

    // Returns what `real` returns, or throws what it throws; a replay never calls it. What `real`
    // asks in turn is not noted. Outside of turns and jobs nothing is noted, and a replay returns
    // an empty value. `arguments` are only compared.
    template <Form form = Form::bodies, class Real, class... Arguments>
    auto ask(std::string_view call, Real real, const Arguments&... arguments) const {
        using Answer = decltype(real());
        if (!tape_.listener()) return tape_.replays() ? Answer{} : real();
        Asked asked{.call = std::string(call), .arguments = crc32c(pack<form>(arguments...))};
        if (tape_.replays()) return unpacked<Answer>(recall(std::move(asked)));
        Answer answer{};
        note(std::move(asked), [&] { return pack<form>(answer = real()); });
        return answer;
    }
    // The same for a call without a result.
    template <class Real, class... Arguments>
    void tell(std::string_view call, Real real, const Arguments&... arguments) const {
        ask(call, [&] { return real(), true; }, arguments...);
    }
    // The same for a call that returns a Status.
    template <class Real, class... Arguments>
    Status attempt(std::string_view call, Real real, const Arguments&... arguments) const {
        const auto failure = [&] {
            const Status status = real();
            return status ? std::nullopt : std::optional(status.error().message);
        };
        if (const auto why = ask(call, failure, arguments...)) return Error{*why};
        return Done{};
    }

private:
    // As packed(), but without an allocation: the bytes last until this thread's next call.
    template <Form form, class... T>
    std::string_view pack(const T&... values) const {
        Writer out(tape_.of_thread().values, form);
        (out.put(values), ...);
        return out.written();
    }
    SharedBytes recall(Asked asked) const;
    void note(Asked asked, const std::function<std::string_view()>& real) const;
    void write(Asked asked) const;

    Tape& tape_;
};

// Each of these notes all calls on the tape, and passes them on; in a replay `real` is null. Of the
// log's bodies only the sizes are noted. `last`: the log's end, in a replay that begins later.
std::unique_ptr<Log> witnessed_log(Tape& tape, Log* real, EntryId last = {});
std::shared_ptr<KvBase> witnessed_base(Tape& tape, std::shared_ptr<KvBase> real);
std::shared_ptr<ValueFiles> witnessed_files(Tape& tape, std::shared_ptr<ValueFiles> real);
std::unique_ptr<TrailFiles> witnessed_trail(Tape& tape, TrailFiles* real, std::string name);

}  // namespace raftbus::recording
