// SPDX-License-Identifier: MPL-2.0
// The checker. It replays the log of events into a model, and compares everything else with that.
package main

import (
	"bytes"
	"fmt"
	"os"
	"sort"
	"strings"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

type KV = mvccpb.KeyValue

type Checker struct {
	*History
	keys      []string
	versions  map[string][]*mvccpb.Event
	events    map[int64][]*mvccpb.Event
	explained map[int64]bool
	seen      []Sighting // Sorted by time; each has the highest revision that was seen until then.
	compacts  []*Call
	wrong     []string
	tally     Tally
}

type Sighting struct {
	at       time.Duration
	revision int64
}

func (c *Checker) fail(format string, values ...any) {
	c.wrong = append(c.wrong, fmt.Sprintf(format, values...))
}

func (call *Call) String() string {
	return fmt.Sprintf("a call to member %d from %.3f to %.3f s with revision %d (%.250v)", call.member, call.start.Seconds(), call.end.Seconds(), call.revision, fmt.Sprint(call.txn))
}

func same(a, b *KV) bool {
	if a == nil || b == nil {
		return a == b
	}
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && a.ModRevision == b.ModRevision &&
		a.CreateRevision == b.CreateRevision && a.Version == b.Version && a.Lease == b.Lease
}

func difference(got, want []*KV) string {
	for i := 0; i < len(got) && i < len(want); i++ {
		if !same(got[i], want[i]) {
			return fmt.Sprintf("key %d is {%v} instead of {%v}", i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Sprintf("%d keys instead of %d", len(got), len(want))
	}
	return ""
}

func contains(key, end, candidate []byte) bool {
	if len(end) == 0 {
		return bytes.Equal(key, candidate)
	}
	return bytes.Compare(key, candidate) <= 0 && (string(end) == "\x00" || bytes.Compare(candidate, end) < 0)
}

func check(history *History) *Checker {
	c := &Checker{History: history, versions: map[string][]*mvccpb.Event{}, events: map[int64][]*mvccpb.Event{}, explained: map[int64]bool{}}
	c.replay()
	c.collectSightings()
	for _, call := range c.calls {
		c.checkHeader(call)
		if call.failure != "" {
			c.checkFailure(call)
		} else if call.txn != nil {
			c.checkReply(call)
		}
	}
	c.explainOtherRevisions()
	for _, watch := range c.watches {
		c.checkWatch(watch)
	}
	return c
}

// ---- the model

func (c *Checker) at(key string, revision int64) *KV {
	all := c.versions[key]
	i := sort.Search(len(all), func(i int) bool { return all[i].Kv.ModRevision > revision })
	if i == 0 || all[i-1].Type == mvccpb.DELETE {
		return nil
	}
	return all[i-1].Kv
}

func (c *Checker) replay() {
	var last int64
	for _, event := range c.log {
		kv, key := event.Kv, string(event.Kv.Key)
		before := c.at(key, kv.ModRevision)
		if kv.ModRevision < last {
			c.fail("order: revision %d follows %d", kv.ModRevision, last)
		}
		last = kv.ModRevision
		switch {
		case event.Type == mvccpb.DELETE && before == nil:
			c.fail("model: revision %d deletes the absent key %s", last, key)
		case event.Type == mvccpb.PUT && before == nil && (kv.Version != 1 || kv.CreateRevision != last),
			event.Type == mvccpb.PUT && before != nil && (kv.Version != before.Version+1 || kv.CreateRevision != before.CreateRevision):
			c.fail("model: {%v} cannot follow {%v}", kv, before)
		}
		if c.versions[key] == nil {
			c.keys = append(c.keys, key)
		}
		c.versions[key] = append(c.versions[key], event)
		c.events[last] = append(c.events[last], event)
	}
	sort.Strings(c.keys)
	c.tally.add("changes", len(c.log))
}

// Run executes one transaction on the model as of `base`.
type Run struct {
	*Checker
	base    int64
	changed map[string]*KV
	events  []*mvccpb.Event
	fault   string
}

func (c *Checker) run(txn *pb.TxnRequest, reply *pb.TxnResponse, base int64) *Run {
	r := &Run{Checker: c, base: base, changed: map[string]*KV{}}
	r.execute(txn, reply)
	return r
}

func (r *Run) differs(what string) {
	if r.fault == "" {
		r.fault = what
	}
}

func (r *Run) span(key, end []byte, revision int64, changed map[string]*KV) (found []*KV) {
	for i := sort.SearchStrings(r.keys, string(key)); i < len(r.keys) && contains(key, end, []byte(r.keys[i])); i++ {
		kv, own := changed[r.keys[i]]
		if !own {
			kv = r.at(r.keys[i], revision)
		}
		if kv != nil {
			found = append(found, kv)
		}
	}
	return
}

// Nested comparisons, too, see the state before the transaction.
func (r *Run) holds(compare *pb.Compare) bool {
	kvs := r.span(compare.Key, compare.RangeEnd, r.base, nil)
	if len(kvs) == 0 {
		kvs = []*KV{{}}
	}
	for _, kv := range kvs {
		order := map[pb.Compare_CompareTarget]int64{pb.Compare_VERSION: kv.Version - compare.GetVersion(),
			pb.Compare_CREATE: kv.CreateRevision - compare.GetCreateRevision(), pb.Compare_MOD: kv.ModRevision - compare.GetModRevision()}[compare.Target]
		if !([]bool{order == 0, order > 0, order < 0, order != 0})[compare.Result] {
			return false
		}
	}
	return true
}

// Without a reply, only the events are computed.
func (r *Run) execute(txn *pb.TxnRequest, reply *pb.TxnResponse) {
	branch, succeeded := txn.Success, true
	for _, compare := range txn.Compare {
		if !r.holds(compare) {
			branch, succeeded = txn.Failure, false
		}
	}
	if reply != nil && (reply.Succeeded != succeeded || len(reply.Responses) != len(branch)) {
		r.differs("it took the other branch")
		return
	}
	for i, op := range branch {
		var result *pb.ResponseOp
		if reply != nil {
			result = reply.Responses[i]
		}
		if put := op.GetRequestPut(); put != nil {
			r.put(put, result.GetResponsePut())
		} else if erase := op.GetRequestDeleteRange(); erase != nil {
			r.erase(erase, result.GetResponseDeleteRange())
		} else if nested := op.GetRequestTxn(); nested != nil {
			r.execute(nested, result.GetResponseTxn())
		} else if result != nil {
			r.read(op.GetRequestRange(), result.GetResponseRange())
		}
	}
}

func (r *Run) put(put *pb.PutRequest, reply *pb.PutResponse) {
	kv := &KV{Key: put.Key, Value: put.Value, Lease: put.Lease, ModRevision: r.base + 1, CreateRevision: r.base + 1, Version: 1}
	var before *KV
	for _, before = range r.span(put.Key, nil, r.base, r.changed) {
		kv.CreateRevision, kv.Version = before.CreateRevision, before.Version+1
		if put.IgnoreValue {
			kv.Value = before.Value
		}
		if put.IgnoreLease {
			kv.Lease = before.Lease
		}
	}
	if reply != nil && put.PrevKv && !same(reply.PrevKv, before) {
		r.differs(fmt.Sprintf("prev_kv is {%v} instead of {%v}", reply.PrevKv, before))
	}
	r.changed[string(put.Key)] = kv
	r.events = append(r.events, &mvccpb.Event{Kv: kv})
}

func (r *Run) erase(erase *pb.DeleteRangeRequest, reply *pb.DeleteRangeResponse) {
	gone := r.span(erase.Key, erase.RangeEnd, r.base, r.changed)
	if reply != nil && reply.Deleted != int64(len(gone)) {
		r.differs(fmt.Sprintf("it deleted %d keys instead of %d", reply.Deleted, len(gone)))
	} else if reply != nil && erase.PrevKv {
		r.differs(difference(reply.PrevKvs, gone))
	}
	for _, kv := range gone {
		r.changed[string(kv.Key)] = nil
		r.events = append(r.events, &mvccpb.Event{Type: mvccpb.DELETE, Kv: &KV{Key: kv.Key, ModRevision: r.base + 1}})
	}
}

func (r *Run) read(request *pb.RangeRequest, reply *pb.RangeResponse) {
	all := r.span(request.Key, request.RangeEnd, r.base, r.changed)
	if request.Revision > 0 {
		all = r.span(request.Key, request.RangeEnd, request.Revision, nil)
		r.tally.add("old reads", 1)
	}
	var want []*KV
	for i, kv := range all {
		if request.SortOrder == pb.RangeRequest_DESCEND {
			kv = all[len(all)-1-i]
		}
		if copied := *kv; kv.ModRevision >= request.MinModRevision && !request.CountOnly {
			if request.KeysOnly {
				copied.Value = nil
			}
			want = append(want, &copied)
		}
	}
	more := request.Limit > 0 && int64(len(want)) > request.Limit
	if more {
		want = want[:request.Limit]
	}
	if reply.Count != int64(len(all)) || reply.More != more {
		r.differs(fmt.Sprintf("count %d and more %v instead of %d and %v", reply.Count, reply.More, len(all), more))
	}
	r.differs(difference(reply.Kvs, want))
}

func sameEvents(a, b []*mvccpb.Event) bool {
	for i := range a {
		if len(a) != len(b) || a[i].Type != b[i].Type || !same(a[i].Kv, b[i].Kv) {
			return false
		}
	}
	return len(a) == len(b)
}

// ---- real time

func (c *Checker) collectSightings() {
	for _, call := range c.calls {
		c.seen = append(c.seen, Sighting{call.end, call.revision})
		if call.compact > 0 {
			c.compacts = append(c.compacts, call)
		}
	}
	for _, watch := range c.watches {
		for _, response := range watch.responses {
			if n := len(response.Events); n > 0 {
				c.seen = append(c.seen, Sighting{response.at, response.Events[n-1].Kv.ModRevision})
			}
		}
	}
	sort.Slice(c.seen, func(i, j int) bool { return c.seen[i].at < c.seen[j].at })
	for i := 1; i < len(c.seen); i++ {
		raise(&c.seen[i].revision, c.seen[i-1].revision)
	}
}

func (c *Checker) seenBefore(moment time.Duration) int64 {
	if i := sort.Search(len(c.seen), func(i int) bool { return c.seen[i].at >= moment }); i > 0 {
		return c.seen[i-1].revision
	}
	return 0
}

func (c *Checker) firstSeen(revision int64) time.Duration {
	if i := sort.Search(len(c.seen), func(i int) bool { return c.seen[i].revision >= revision }); i < len(c.seen) {
		return c.seen[i].at
	}
	return now()
}

// Returns the highest revision whose compaction was certainly, and possibly, done at that moment.
func (c *Checker) compactedAt(moment time.Duration) (certainly, possibly int64) {
	for _, call := range c.compacts {
		if call.start <= moment {
			raise(&possibly, call.compact)
		}
		if call.end <= moment && call.failure == "" {
			raise(&certainly, call.compact)
		}
	}
	return
}

// ---- calls

func wrote(reply *pb.TxnResponse) bool {
	for _, op := range reply.GetResponses() {
		if op.GetResponsePut() != nil || op.GetResponseDeleteRange().GetDeleted() > 0 || wrote(op.GetResponseTxn()) {
			return true
		}
	}
	return false
}

// The revision in a header is that of a change. Members of earlier releases report any log index.
func (c *Checker) checkHeader(call *Call) {
	if os.Getenv("OLD") != "" || len(c.log) == 0 {
		return
	}
	recorded := c.log[0].Kv.ModRevision <= call.revision && call.revision <= c.log[len(c.log)-1].Kv.ModRevision
	if recorded && len(c.events[call.revision]) == 0 {
		c.fail("header: no key changed at the revision of %v", call)
	}
}

func (c *Checker) checkReply(call *Call) {
	base, kind := call.revision, "reads"
	if wrote(call.reply) {
		base, kind = call.revision-1, "writes"
	}
	c.tally.add(kind, 1)
	run := c.run(call.txn, call.reply, base)
	if run.fault != "" && c.countsEarlier(call) {
		if os.Getenv("OLD") == "" { // Members of earlier releases have this fault.
			c.fail("count: it belongs to an earlier revision than the header's: %s, in %v", run.fault, call)
		}
	} else if run.fault != "" {
		c.fail("reply: %s, in %v", run.fault, call)
	} else if kind == "writes" && (!sameEvents(run.events, c.events[call.revision]) || c.explained[call.revision]) {
		c.fail("write: the log has %d other events at the revision of %v", len(c.events[call.revision]), call)
	}
	c.explained[call.revision] = c.explained[call.revision] || kind == "writes"
	if seen := c.seenBefore(call.start); base < seen && !call.stale {
		c.fail("real time: revision %d was seen before %v", seen, call)
	}
	if floor, _ := c.compactedAt(call.start); !call.stale {
		if old := call.txn.Success[0].GetRequestRange().GetRevision(); old > 0 && old < floor {
			c.fail("compaction: %d was compacted before %v", floor, call)
		}
	}
}

// Tells a count with a late header from other wrong replies.
func (c *Checker) countsEarlier(call *Call) bool {
	if request := call.txn.Success[0].GetRequestRange(); request.GetCountOnly() && request.Revision == 0 {
		for base := call.revision - 1; base > call.revision-300; base-- {
			if c.run(call.txn, call.reply, base).fault == "" {
				return true
			}
		}
	}
	return false
}

func (c *Checker) checkFailure(call *Call) {
	asked := call.compact
	if call.txn != nil {
		asked = call.txn.Success[0].GetRequestRange().GetRevision()
	}
	if _, floor := c.compactedAt(call.end); strings.Contains(call.failure, "been compacted") && asked >= floor && call.compact == 0 {
		c.fail("compaction: only %d was compacted, but %v failed: %s", floor, call, call.failure)
	}
	if strings.Contains(call.failure, "future revision") && !call.stale && asked <= c.seenBefore(call.start) {
		c.fail("real time: revision %d was seen, but %v failed: %s", asked, call, call.failure)
	}
}

// These errors promise that nothing was written.
func refused(call *Call) bool {
	for _, text := range []string{"not found", "duplicate key", "too many requests", "no leader", "raftbus:", "space exceeded"} {
		if strings.Contains(call.failure, text) {
			return true
		}
	}
	return false
}

// A revision without a reply comes from a call that failed, each at most once, or from the end of a lease.
func (c *Checker) explainOtherRevisions() {
	var unknown []*Call
	for _, call := range c.calls {
		if call.txn != nil && call.failure != "" && !refused(call) {
			unknown = append(unknown, call)
		}
	}
	for _, event := range c.log {
		revision := event.Kv.ModRevision
		if c.explained[revision] {
			continue
		}
		c.explained[revision] = true
		found, seen := -1, c.firstSeen(revision)
		for i := len(unknown) - 1; i >= 0 && found < 0; i-- {
			if call := unknown[i]; call.start < seen && c.seenBefore(call.start) < revision &&
				mayWrite(call.txn, event) && sameEvents(c.run(call.txn, nil, revision-1).events, c.events[revision]) {
				found = i
			}
		}
		if found >= 0 {
			unknown = append(unknown[:found], unknown[found+1:]...)
			c.tally.add("writes without a reply", 1)
		} else if !c.endsLeases(revision) {
			c.fail("origin: no call explains revision %d, which begins with %v", revision, event)
		}
	}
}

func mayWrite(txn *pb.TxnRequest, event *mvccpb.Event) bool {
	for _, branch := range [][]*pb.RequestOp{txn.GetSuccess(), txn.GetFailure()} {
		for _, op := range branch {
			if erase := op.GetRequestDeleteRange(); bytes.Equal(op.GetRequestPut().GetKey(), event.Kv.Key) ||
				(erase != nil && contains(erase.Key, erase.RangeEnd, event.Kv.Key)) || (op.GetRequestTxn() != nil && mayWrite(op.GetRequestTxn(), event)) {
				return true
			}
		}
	}
	return false
}

func (c *Checker) endsLeases(revision int64) bool {
	leases := map[int64]bool{}
	for _, event := range c.events[revision] {
		before := c.at(string(event.Kv.Key), revision-1)
		if event.Type != mvccpb.DELETE || before == nil || before.Lease == 0 {
			return false
		}
		leases[before.Lease] = true
	}
	for _, key := range c.keys {
		if kv := c.at(key, revision); kv != nil && leases[kv.Lease] {
			c.fail("lease: {%v} outlives the end of its lease at revision %d", kv, revision)
			break
		}
	}
	seen := c.firstSeen(revision)
	for _, call := range c.calls {
		if leases[call.revoke] && call.start < seen {
			delete(leases, call.revoke)
		}
	}
	for _, call := range c.calls {
		if leases[call.renew] && call.failure == "" && call.ttl > 0 && seen < call.start+time.Duration(call.ttl)*time.Second {
			c.fail("lease: %d had ended at %.3f s, although it got %d s at %.3f s", call.renew, seen.Seconds(), call.ttl, call.start.Seconds())
		}
	}
	c.tally.add("ends of leases", 1)
	return true
}

// ---- watches

func (c *Checker) checkWatch(watch *Watch) {
	request, next, progress := watch.request, -1, int64(0)
	fail := func(response Response, format string, values ...any) {
		c.fail("watch: %s, at %.3f s on member %d {%v}", fmt.Sprintf(format, values...), response.at.Seconds(), watch.member, request)
	}
	wanted := func(event *mvccpb.Event) bool {
		return contains(request.Key, request.RangeEnd, event.Kv.Key) && (len(request.Filters) == 0 || int(request.Filters[0]) != int(event.Type))
	}
	expected := func() *mvccpb.Event {
		for ; next < len(c.log); next++ {
			if wanted(c.log[next]) {
				return c.log[next]
			}
		}
		return &mvccpb.Event{Kv: &KV{ModRevision: 1 << 62}}
	}
	for _, response := range watch.responses {
		if next < 0 {
			from := request.StartRevision
			if from == 0 {
				from = response.Header.Revision + 1
			}
			next, progress = sort.Search(len(c.log), func(i int) bool { return c.log[i].Kv.ModRevision >= from }), from-1
			c.tally.add("watches", 1)
		}
		_, floor := c.compactedAt(response.at)
		for _, event := range response.Events {
			want := expected()
			if event.Type != want.Type || !same(event.Kv, want.Kv) {
				fail(response, "the event {%v} comes instead of {%v}", event, want)
				return
			}
			// At the compacted revision, etcd has lost the previous value.
			before := c.at(string(event.Kv.Key), event.Kv.ModRevision-1)
			if request.PrevKv && !same(event.PrevKv, before) && (event.PrevKv != nil || event.Kv.ModRevision > floor) {
				fail(response, "prev_kv of {%v} should be {%v}", event, before)
				return
			}
			next, progress = next+1, event.Kv.ModRevision
		}
		c.tally.add("events", len(response.Events))
		switch revision := response.Header.Revision; {
		case len(response.Events) > 0:
			if !response.Fragment && expected().Kv.ModRevision == progress {
				fail(response, "revision %d is split over responses", progress)
			}
		case response.CompactRevision > 0:
			c.tally.add("compacted watches", 1)
			if progress+1 >= floor {
				fail(response, "it ends as compacted at %d after revision %d, but only %d was compacted", response.CompactRevision, progress, floor)
			} else if response.CompactRevision > floor {
				fail(response, "it reports a compaction at %d, but only %d was compacted", response.CompactRevision, floor)
			}
		case response.Canceled:
			fail(response, "it was cancelled: %s", response.CancelReason)
		case !response.Created:
			c.tally.add("progress notifications", 1)
			if revision >= expected().Kv.ModRevision || revision < progress {
				fail(response, "progress %d follows revision %d and precedes the event {%v}", revision, progress, expected())
				return
			}
			progress = revision
		}
	}
}
