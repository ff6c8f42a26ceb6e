// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/startup.hpp"

#include "base/check.hpp"

namespace raftbus::etcd {

Startup::Startup(Translator& translator) : translator_(translator), begun_(translator.now()) {
    translator_.enter(Translator::Phase::starting);
    poll({});
}

void Startup::poll(Duration delay) {
    translator_.run_at(translator_.now() + delay, [this] {
        translator_.view().with_status(std::bind_front(&Startup::on_status, this));
    });
}

void Startup::on_status(const ValueView& status) {
    if (translator_.phase() == Translator::Phase::stopping) return;
    const Verdict verdict = examine(status);
    CHECK(verdict.poll_after || !verdict.holds_calls, "only a later poll can release the calls");
    if (!verdict.holds_calls) translator_.enter(Translator::Phase::running);
    if (verdict.poll_after) poll(*verdict.poll_after);
}

bool Startup::has_applied(const ValueView& status, std::uint64_t log_end) {
    log_end_ = std::min(log_end_, log_end);
    return status[Field::applied].number() >= log_end_;
}

void Startup::change(NativeRequest request, OnReply then) {
    begin_change();
    translator_.native().send({}, std::move(request),
                              [this, then = std::move(then)](const ValueView& reply) {
                                  if (end_change()) then(reply);
                              });
}

bool Startup::end_change() {
    CHECK(changing_ > 0, "a change ends once");
    --changing_;
    return translator_.phase() != Translator::Phase::stopping;
}

}  // namespace raftbus::etcd
