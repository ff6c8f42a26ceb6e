// SPDX-License-Identifier: MPL-2.0
// Tests the checker: falsifies a correct history in one place at a time.
package main

import (
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

func swap[T any](place *T, value T) (undo func()) {
	old := *place
	*place = value
	return func() { *place = old }
}

func testChecker(h *History) (missed []string) {
	var watch *Watch
	var at int
	for _, w := range h.watches {
		for i, r := range w.responses {
			if len(w.request.Key) > 1 && i+1 < len(w.responses) && len(r.Events) > 1 && r.Events[0].PrevKv != nil && r.Events[0].Type == mvccpb.PUT {
				watch, at = w, i
			}
		}
	}
	var read, write, late *Call
	for _, call := range h.calls {
		if page := call.first().GetResponseRange(); len(page.GetKvs()) > 0 && call.txn.Success[0].GetRequestRange().GetRevision() > 0 {
			read = call
		} else if call.first().GetResponsePut() != nil && len(call.txn.Compare) == 0 {
			if write, late = call, write; late == nil {
				late = call
			}
		}
	}
	response := watch.responses[at]
	events := response.Events
	early := Response{response.at, &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: events[0].Kv.ModRevision}}}
	var without []*mvccpb.Event
	for _, event := range h.log {
		if event.Kv.ModRevision != late.revision {
			without = append(without, event)
		}
	}
	for _, test := range []struct {
		name, verdict string
		falsify       func() func()
	}{
		{"a lost event", "watch:", func() func() { return swap(&response.Events, events[1:]) }},
		{"a repeated event", "watch:", func() func() { return swap(&response.Events, append(events[:1:1], events...)) }},
		{"a wrong prev_kv", "watch: prev_kv", func() func() { return swap(&events[0].PrevKv, events[0].Kv) }},
		{"early progress", "watch: progress", func() func() {
			return swap(&watch.responses, append(append(watch.responses[:at:at], early), watch.responses[at:]...))
		}},
		{"a wrong old value", "reply:", func() func() { return swap(&read.first().GetResponseRange().Kvs[0].Value, []byte("other")) }},
		{"a wrong count", "reply:", func() func() { return swap(&read.first().GetResponseRange().Count, -1) }},
		{"a lost write", "write:", func() func() { return swap(&h.log, without) }},
		{"a write in the past", "real time:", func() func() { return swap(&late.start, write.end+1) }},
		{"a refused write that ran", "origin:", func() func() { return swap(&late.failure, "etcdserver: no leader") }},
	} {
		undo, found := test.falsify(), false
		for _, line := range check(h).wrong {
			found = found || strings.HasPrefix(line, test.verdict)
		}
		undo()
		fmt.Printf("injected %s: noticed %v\n", test.name, found)
		if !found {
			missed = append(missed, "the checker missed "+test.name)
		}
	}
	return
}
