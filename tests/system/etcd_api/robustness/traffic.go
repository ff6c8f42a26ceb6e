// SPDX-License-Identifier: MPL-2.0
// The clients. They record every request, reply and watch response, with digests in place of values.
package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
)

// Call is one request. Puts, ranges and deletions are recorded as transactions of one step.
type Call struct {
	member     int
	start, end time.Duration
	txn        *pb.TxnRequest
	reply      *pb.TxnResponse
	compact    int64
	revoke     int64
	renew, ttl int64 // A grant or a renewal of this lease.
	revision   int64 // The revision in the reply's header.
	stale      bool  // The read is serializable.
	failure    string
}

type Response struct {
	at time.Duration
	*pb.WatchResponse
}

// Watch is one watch on one stream.
type Watch struct {
	member    int
	request   *pb.WatchCreateRequest
	responses []Response
	until     int64 // The watch must have reached this revision.
}

type History struct {
	sync.Mutex
	calls   []*Call
	watches []*Watch
	log     []*mvccpb.Event // What one resuming watch on all keys received.
}

type Traffic struct {
	cluster                                  *Cluster
	history                                  *History
	errors                                   Tally
	writing, watching                        context.Context
	stopWriting, stopWatching                context.CancelFunc
	writers, watchers                        sync.WaitGroup
	values, logged, newest, compacted, final int64
	leases                                   [8]int64
	noise                                    []byte
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

const idBytes = 10

func digest(value []byte) []byte {
	if len(value) <= idBytes {
		return append([]byte(nil), value...)
	}
	return []byte(fmt.Sprintf("%s/%d/%08x", value[:idBytes], len(value), crc32.Checksum(value, castagnoli)))
}

func shrink(kvs ...*mvccpb.KeyValue) {
	for _, kv := range kvs {
		if kv != nil {
			kv.Value = digest(kv.Value)
		}
	}
}

func shrinkRequest(txn *pb.TxnRequest) {
	for _, op := range append(append([]*pb.RequestOp{}, txn.Success...), txn.Failure...) {
		if put := op.GetRequestPut(); put != nil {
			put.Value = digest(put.Value)
		} else if nested := op.GetRequestTxn(); nested != nil {
			shrinkRequest(nested)
		}
	}
}

func shrinkReply(reply *pb.TxnResponse) {
	for _, op := range reply.GetResponses() {
		shrink(op.GetResponsePut().GetPrevKv())
		shrink(op.GetResponseRange().GetKvs()...)
		shrink(op.GetResponseDeleteRange().GetPrevKvs()...)
		shrinkReply(op.GetResponseTxn())
	}
}

func raise(number *int64, to int64) {
	for old := atomic.LoadInt64(number); old < to && !atomic.CompareAndSwapInt64(number, old, to); {
		old = atomic.LoadInt64(number)
	}
}

func newTraffic(cluster *Cluster) *Traffic {
	t := &Traffic{cluster: cluster, history: &History{}, noise: make([]byte, 2<<20)}
	rand.New(rand.NewSource(*seed)).Read(t.noise)
	t.writing, t.stopWriting = context.WithCancel(context.Background())
	t.watching, t.stopWatching = context.WithCancel(context.Background())
	return t
}

// Client has its own connections and its own random numbers.
type Client struct {
	*Traffic
	random *rand.Rand
	conns  [3]*grpc.ClientConn
	member int
}

var clients int64

func (t *Traffic) spawn(group *sync.WaitGroup, work func(*Client)) {
	clients++
	c := &Client{Traffic: t, random: rand.New(rand.NewSource(*seed*1000 + clients)), member: int(clients % 3)}
	for i := range c.conns {
		c.conns[i] = t.cluster.dial(i)
	}
	group.Add(1)
	go func() { defer group.Done(); work(c) }()
}

func (t *Traffic) repeat(pause time.Duration, step func(*Client)) {
	t.spawn(&t.writers, func(c *Client) {
		for t.writing.Err() == nil {
			if c.chance(5) {
				c.member = c.random.Intn(3)
			}
			step(c)
			c.sleep(t.writing, pause)
		}
	})
}

func (c *Client) chance(percent int) bool { return c.random.Intn(100) < percent }

func (c *Client) sleep(ctx context.Context, mean time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Duration(c.random.Int63n(int64(2 * mean)))):
	}
}

func (t *Traffic) start() {
	var first int64
	t.spawn(&t.writers, func(c *Client) {
		for first == 0 {
			first = c.send(get(&pb.RangeRequest{Key: []byte("/none")})).revision
		}
	})
	t.writers.Wait()
	t.logged, t.compacted = first, first
	t.spawn(&t.writers, func(c *Client) {
		t.cluster.outrun = func(slot int) {
			for i := 0; i < 6; i++ {
				c.member = slot
				c.send(put(&pb.PutRequest{Key: []byte(fmt.Sprint("/pad/", i%3)), Value: c.valueOf(200_000)}))
				time.Sleep(150 * time.Millisecond)
			}
		}
	})
	t.writers.Wait()
	t.spawn(&t.watchers, (*Client).keepLog)
	for i := 0; i < 3; i++ {
		t.spawn(&t.watchers, (*Client).watchInTurns)
	}
	t.spawn(&t.watchers, (*Client).watchWithLibrary)
	pause := 12 * time.Second / time.Duration(*rate)
	for i := 0; i < 4; i++ {
		t.repeat(pause, (*Client).update)
		t.repeat(pause, (*Client).mixed)
	}
	for i := 0; i < 2; i++ {
		t.repeat(2*pause, (*Client).read)
	}
	t.repeat(10*pause, (*Client).list)
	t.repeat(200*time.Millisecond, (*Client).lease)
	t.repeat(2*time.Second, (*Client).bulk)
	t.repeat(pick(t.cluster.random, time.Second, 3*time.Second, 10*time.Second), (*Client).compact)
}

// Lets the leases expire, reads everything from each member, and waits for the watches.
func (t *Traffic) finish() {
	t.stopWriting()
	t.writers.Wait()
	t.spawn(&t.writers, func(c *Client) {
		for end := now() + 30*time.Second; ; time.Sleep(time.Second) {
			call, leased := c.send(get(&pb.RangeRequest{Key: []byte("/"), RangeEnd: []byte("0"), KeysOnly: true})), 0
			for _, kv := range call.first().GetResponseRange().GetKvs() {
				leased += map[bool]int{true: 1}[kv.Lease != 0]
			}
			if call.failure == "" && leased == 0 {
				break
			} else if now() > end {
				t.cluster.problem("%d keys outlive their leases by 25 s (%s)", leased, call.failure)
				break
			}
		}
		for try := 0; try < 20 && t.final == 0; try++ {
			atomic.StoreInt64(&t.final, c.send(put(&pb.PutRequest{Key: []byte("/r/pods/end"), Value: c.value()})).revision)
		}
		for c.member = 0; c.member < 3; c.member++ {
			for _, revision := range []int64{0, t.compacted, (t.compacted + t.final) / 2} {
				member := c.member
				for try := 0; try < 5; try++ {
					c.member = member
					if c.send(get(&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: revision})).failure == "" {
						break
					}
				}
				c.member = member
			}
		}
	})
	t.writers.Wait()
	timer := time.AfterFunc(90*time.Second, t.stopWatching)
	t.watchers.Wait()
	if !timer.Stop() {
		t.cluster.problem("a watch had not reached the last revision %d after 90 s; the log is at %d", t.final, t.logged)
	}
}

// ---- requests

func get(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}
func put(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}
func erase(r *pb.DeleteRangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}}
}
func steps(ops ...*pb.RequestOp) []*pb.RequestOp { return ops }

func (call *Call) first() *pb.ResponseOp {
	if len(call.reply.GetResponses()) == 0 {
		return nil
	}
	return call.reply.Responses[0]
}

func (c *Client) record(call *Call, do func(context.Context, *grpc.ClientConn) (*pb.ResponseHeader, error)) *Call {
	ctx, cancel := context.WithTimeout(context.Background(), pick(c.random, time.Second, 3*time.Second, 8*time.Second))
	defer cancel()
	call.member, call.start = c.member, now()
	header, err := do(ctx, c.conns[c.member])
	call.end = now()
	if err == nil {
		call.revision = header.GetRevision()
		raise(&c.newest, call.revision)
	} else {
		call.failure, call.reply = status.Convert(err).Message(), nil
		if text := call.failure; strings.HasPrefix(text, "etcdserver") || strings.HasPrefix(text, "raftbus") {
			c.errors.add(fmt.Sprintf("%.60s", strings.TrimPrefix(text, "etcdserver: ")), 1)
		} else {
			c.errors.add(status.Code(err).String(), 1)
			c.member = c.random.Intn(3)
			time.Sleep(10 * time.Millisecond)
		}
	}
	if call.txn != nil {
		shrinkRequest(call.txn)
		shrinkReply(call.reply)
	}
	c.history.Lock()
	defer c.history.Unlock()
	c.history.calls = append(c.history.calls, call)
	return call
}

func (c *Client) transact(txn *pb.TxnRequest) *Call {
	call := &Call{txn: txn}
	return c.record(call, func(ctx context.Context, conn *grpc.ClientConn) (_ *pb.ResponseHeader, err error) {
		call.reply, err = pb.NewKVClient(conn).Txn(ctx, txn)
		return call.reply.GetHeader(), err
	})
}

func (c *Client) send(op *pb.RequestOp) *Call {
	result := &pb.ResponseOp{}
	call := &Call{txn: &pb.TxnRequest{Success: steps(op)}, stale: op.GetRequestRange().GetSerializable(),
		reply: &pb.TxnResponse{Succeeded: true, Responses: []*pb.ResponseOp{result}}}
	return c.record(call, func(ctx context.Context, conn *grpc.ClientConn) (*pb.ResponseHeader, error) {
		if request := op.GetRequestPut(); request != nil {
			reply, err := pb.NewKVClient(conn).Put(ctx, request)
			result.Response = &pb.ResponseOp_ResponsePut{ResponsePut: reply}
			return reply.GetHeader(), err
		}
		if request := op.GetRequestRange(); request != nil {
			reply, err := pb.NewKVClient(conn).Range(ctx, request)
			result.Response = &pb.ResponseOp_ResponseRange{ResponseRange: reply}
			return reply.GetHeader(), err
		}
		reply, err := pb.NewKVClient(conn).DeleteRange(ctx, op.GetRequestDeleteRange())
		result.Response = &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: reply}
		return reply.GetHeader(), err
	})
}

func (c *Client) valueOf(size int) []byte {
	at := c.random.Intn(len(c.noise) - size)
	return append([]byte(fmt.Sprintf("%010d", atomic.AddInt64(&c.values, 1))), c.noise[at:at+size]...)
}

func (c *Client) value() []byte {
	if c.random.Intn(600) == 0 {
		return c.valueOf(100_000 + c.random.Intn(300_000))
	}
	return c.valueOf(pick(c.random, 0, 40, 40, 240, 500, 1012, 1013, 1014, 2000, 6000, 6000, 17000) + c.random.Intn(3))
}

const objects, bulkKeys = 120, 12000

func (c *Client) keyIn(area string) []byte {
	if area == "/bulk/" {
		return []byte(fmt.Sprintf("/bulk/%05d", c.random.Intn(bulkKeys/100)*100))
	}
	return []byte(fmt.Sprintf("%s%03d", area, c.random.Intn(1+c.random.Intn(objects))))
}
func (c *Client) area() string {
	return pick(c.random, "/r/pods/", "/r/pods/", "/r/nodes/", "/x/", "/x/", "/bulk/")
}
func (c *Client) key() []byte { return c.keyIn(c.area()) }

func endOf(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	end[len(end)-1]++
	return end
}

// Returns a few keys, or a whole area.
func (c *Client) span(wholePercent int) (key, end []byte) {
	if key = c.key(); c.chance(wholePercent) {
		key = []byte(c.area())
	} else {
		key = key[:len(key)-1]
	}
	return key, endOf(key)
}

// Returns a revision near the compaction, near the present, or between them.
func (c *Client) revision() int64 {
	low, high := atomic.LoadInt64(&c.compacted), atomic.LoadInt64(&c.newest)
	raise(&high, low)
	revision := pick(c.random, low-1+c.random.Int63n(3), high-c.random.Int63n(20), high+1, low+c.random.Int63n(high-low+1), low+c.random.Int63n(high-low+1))
	if revision < low-1 || revision < 3 {
		return low
	}
	return revision
}

// Creates, updates or deletes an object as Kubernetes does.
func (c *Client) update() {
	key, seen := c.keyIn(pick(c.random, "/r/pods/", "/r/nodes/")), int64(0)
	for try := 0; try < 3; try++ {
		change := put(&pb.PutRequest{Key: key, Value: c.value()})
		if seen > 0 && c.chance(15) {
			change = erase(&pb.DeleteRangeRequest{Key: key})
		}
		call := c.transact(&pb.TxnRequest{Success: steps(change), Failure: steps(get(&pb.RangeRequest{Key: key})),
			Compare: []*pb.Compare{{Key: key, Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: seen}}}})
		if call.reply == nil || call.reply.Succeeded {
			return
		}
		seen = 0
		for _, kv := range call.first().GetResponseRange().GetKvs() {
			seen = kv.ModRevision
		}
	}
}

func (c *Client) somePut() *pb.RequestOp {
	request := &pb.PutRequest{Key: c.key(), Value: c.value(), PrevKv: c.chance(40)}
	if c.chance(15) {
		request.Lease = atomic.LoadInt64(&c.leases[c.random.Intn(len(c.leases))])
	} else if c.chance(4) {
		request.IgnoreLease = true
	}
	if c.chance(4) {
		request.Value, request.IgnoreValue = nil, true
	}
	return put(request)
}

func (c *Client) someDeletion() *pb.RequestOp {
	request := &pb.DeleteRangeRequest{Key: c.key(), PrevKv: c.chance(40)}
	if c.chance(20) {
		request.Key, request.RangeEnd = c.span(2)
	}
	return erase(request)
}

func (c *Client) someRange(wholePercent int) *pb.RangeRequest {
	request := &pb.RangeRequest{Key: c.key()}
	if c.chance(50) {
		request.Key, request.RangeEnd = c.span(wholePercent)
		request.Limit = pick[int64](c.random, 0, 1, 3, 20)
		request.KeysOnly, request.CountOnly = c.chance(25), c.chance(10)
		if c.chance(20) {
			request.SortOrder = pb.RangeRequest_DESCEND
		}
		if c.chance(10) {
			request.MinModRevision = c.revision()
		}
	}
	return request
}

func (c *Client) someTxn(depth int, writes bool) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for i := c.random.Intn(3); i > 0; i-- {
		compare := &pb.Compare{Key: c.key(), Result: pick(c.random, pb.Compare_GREATER, pb.Compare_LESS, pb.Compare_NOT_EQUAL)}
		switch c.random.Intn(3) {
		case 0:
			compare.Target, compare.TargetUnion = pb.Compare_VERSION, &pb.Compare_Version{Version: c.random.Int63n(4)}
		case 1:
			compare.Target, compare.TargetUnion = pb.Compare_CREATE, &pb.Compare_CreateRevision{CreateRevision: c.revision()}
		default:
			compare.Target, compare.TargetUnion = pb.Compare_MOD, &pb.Compare_ModRevision{ModRevision: c.revision()}
		}
		if c.chance(20) {
			compare.Key, compare.RangeEnd = c.span(10)
		}
		txn.Compare = append(txn.Compare, compare)
	}
	for _, branch := range []*[]*pb.RequestOp{&txn.Success, &txn.Failure} {
		for i := 1 + c.random.Intn(4); i > 0; i-- {
			op := get(c.someRange(3))
			if n := c.random.Intn(20); n == 0 && depth == 0 {
				op = &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: c.someTxn(1, writes)}}
			} else if n < 10 && writes {
				op = c.somePut()
			} else if n < 13 && writes {
				op = c.someDeletion()
			}
			*branch = append(*branch, op)
		}
	}
	return txn
}

func (c *Client) mixed() {
	switch n := c.random.Intn(10); {
	case n < 5:
		c.send(c.somePut())
	case n < 6:
		c.send(c.someDeletion())
	default:
		c.transact(c.someTxn(0, n < 9))
	}
}

func (c *Client) read() {
	request := c.someRange(20)
	if request.Serializable = c.chance(25); c.chance(50) {
		request.Revision = c.revision()
	}
	c.send(get(request))
}

// Reads an area in pages, each from any member.
func (c *Client) list() {
	key, revision := []byte(c.area()), pick(c.random, 0, c.revision())
	end, limit := endOf(key), pick[int64](c.random, 7, 40)
	if key[1] == 'b' {
		limit = pick[int64](c.random, 500, 5000)
	}
	for c.writing.Err() == nil {
		call := c.send(get(&pb.RangeRequest{Key: key, RangeEnd: end, Limit: limit, Revision: revision}))
		page := call.first().GetResponseRange()
		if !page.GetMore() || len(page.Kvs) == 0 {
			return
		}
		if revision == 0 {
			revision = call.revision
		}
		key, c.member = append(append([]byte(nil), page.Kvs[len(page.Kvs)-1].Key...), 0), c.random.Intn(3)
	}
}

// Writes thousands of keys, and deletes them with one request.
func (c *Client) bulk() {
	count, lease := pick(c.random, 500, 500, 3000, 3000, bulkKeys), int64(0)
	if count == 500 {
		lease = atomic.LoadInt64(&c.leases[0])
	}
	for at := 0; at < count && c.writing.Err() == nil; at += 125 {
		txn := &pb.TxnRequest{}
		for i := at; i < at+125; i++ {
			size := map[bool]int{true: 1500}[i%100 == 0]
			txn.Success = append(txn.Success, put(&pb.PutRequest{Key: []byte(fmt.Sprintf("/bulk/%05d", i)), Value: c.valueOf(size), Lease: lease}))
		}
		c.transact(txn)
	}
	c.sleep(c.writing, 500*time.Millisecond)
	deletion := erase(&pb.DeleteRangeRequest{Key: []byte("/bulk/"), RangeEnd: []byte("/bulk0")})
	if c.chance(70) {
		c.send(deletion)
	} else {
		c.transact(&pb.TxnRequest{Success: steps(put(&pb.PutRequest{Key: c.keyIn("/x/"), Value: c.value()}), deletion,
			put(&pb.PutRequest{Key: c.keyIn("/r/pods/"), Value: c.value()}))})
	}
}

func (c *Client) lease() {
	slot := &c.leases[c.random.Intn(len(c.leases))]
	id := atomic.LoadInt64(slot)
	switch n := c.random.Intn(10); {
	case n < 3 || id == 0:
		call := &Call{}
		c.record(call, func(ctx context.Context, conn *grpc.ClientConn) (*pb.ResponseHeader, error) {
			reply, err := pb.NewLeaseClient(conn).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 2 + c.random.Int63n(4)})
			call.renew, call.ttl = reply.GetID(), reply.GetTTL()
			atomic.StoreInt64(slot, call.renew)
			return nil, err
		})
	case n < 4:
		atomic.StoreInt64(slot, 0)
		c.record(&Call{revoke: id}, func(ctx context.Context, conn *grpc.ClientConn) (*pb.ResponseHeader, error) {
			reply, err := pb.NewLeaseClient(conn).LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id})
			return reply.GetHeader(), err
		})
	default:
		call := &Call{renew: id}
		c.record(call, func(ctx context.Context, conn *grpc.ClientConn) (*pb.ResponseHeader, error) {
			stream, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
			if err != nil {
				return nil, err
			}
			stream.Send(&pb.LeaseKeepAliveRequest{ID: id})
			reply, err := stream.Recv()
			if call.ttl = reply.GetTTL(); err == nil && call.ttl <= 0 {
				atomic.StoreInt64(slot, 0)
			}
			return nil, err
		})
	}
}

// Never compacts what the log still lacks.
func (c *Client) compact() {
	low, high := atomic.LoadInt64(&c.compacted), atomic.LoadInt64(&c.logged)
	if high <= low {
		return
	}
	revision := pick(c.random, high, low+1+c.random.Int63n(high-low), (low+high+1)/2)
	atomic.StoreInt64(&c.compacted, revision)
	c.record(&Call{compact: revision}, func(ctx context.Context, conn *grpc.ClientConn) (*pb.ResponseHeader, error) {
		_, err := pb.NewKVClient(conn).Compact(ctx, &pb.CompactionRequest{Revision: revision})
		return nil, err
	})
}

// ---- watches

func (c *Client) newWatch(request *pb.WatchCreateRequest) *Watch {
	watch := &Watch{member: c.member, request: request}
	c.history.Lock()
	defer c.history.Unlock()
	c.history.watches = append(c.history.watches, watch)
	return watch
}

func (w *Watch) take(response *pb.WatchResponse) {
	for _, event := range response.Events {
		shrink(event.Kv, event.PrevKv)
	}
	w.responses = append(w.responses, Response{now(), response})
}

func (c *Client) reached(revision int64) bool {
	final := atomic.LoadInt64(&c.final)
	return final > 0 && revision >= final
}

// Follows all keys, and resumes on any member. A large revision may need a longer stream.
func (c *Client) keepLog() {
	for patience := 3 * time.Second; c.watching.Err() == nil && !c.reached(c.logged); {
		c.member = c.random.Intn(3)
		before := c.logged
		ctx, cancel := context.WithTimeout(c.watching, patience)
		if stream, err := pb.NewWatchClient(c.conns[c.member]).Watch(ctx); err == nil {
			request := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, PrevKv: true, StartRevision: c.logged + 1}
			watch := c.newWatch(request)
			stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}})
			for response, err := stream.Recv(); err == nil; response, err = stream.Recv() {
				watch.take(response)
				c.history.log = append(c.history.log, response.Events...)
				if n := len(response.Events); n > 0 {
					atomic.StoreInt64(&c.logged, response.Events[n-1].Kv.ModRevision)
				}
				if response.Canceled || c.reached(c.logged) {
					break
				}
			}
		}
		if c.logged > before {
			patience = 3 * time.Second
		} else if ctx.Err() != nil {
			patience *= 2
		}
		cancel()
		time.Sleep(20 * time.Millisecond)
	}
}

func (c *Client) someWatch(id int64) *pb.WatchCreateRequest {
	request := &pb.WatchCreateRequest{Key: c.key(), WatchId: id, PrevKv: c.chance(70), ProgressNotify: c.chance(50), Fragment: c.chance(20),
		StartRevision: pick(c.random, 0, c.revision(), c.revision(), c.revision()+c.random.Int63n(300))}
	if c.chance(70) {
		request.Key, request.RangeEnd = c.span(50)
	}
	if c.chance(20) {
		request.Filters = []pb.WatchCreateRequest_FilterType{pick(c.random, pb.WatchCreateRequest_NOPUT, pb.WatchCreateRequest_NODELETE)}
	}
	return request
}

// Opens a stream with several watches, asks for progress, and sometimes stops reading.
// The last stream must report progress up to the last write.
func (c *Client) watchInTurns() {
	for done := false; !done && c.watching.Err() == nil; time.Sleep(20 * time.Millisecond) {
		c.member = c.random.Intn(3)
		ctx, cancel := context.WithTimeout(c.watching, time.Duration(1+c.random.Intn(8))*time.Second)
		stream, err := pb.NewWatchClient(c.conns[c.member]).Watch(ctx)
		if err != nil {
			cancel()
			continue
		}
		watches, open, slow := map[int64]*Watch{}, map[int64]bool{}, c.chance(30)
		var requests []*pb.WatchRequest
		for id := int64(1 + c.random.Intn(4)); id > 0; id-- {
			watches[id] = c.newWatch(c.someWatch(id))
			requests = append(requests, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: watches[id].request}})
		}
		if atomic.LoadInt64(&c.final) > 0 {
			for _, watch := range watches {
				if watch.request.StartRevision > c.final {
					watch.request.StartRevision = c.final
				}
			}
		}
		go func(random *rand.Rand) {
			for ; ctx.Err() == nil; time.Sleep(time.Duration(random.Intn(150)) * time.Millisecond) {
				if len(requests) > 0 && random.Intn(2) == 0 {
					stream.Send(requests[0])
					requests = requests[1:]
				}
				stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
			}
		}(rand.New(rand.NewSource(c.random.Int63())))
		for response, err := stream.Recv(); err == nil && !done; response, err = stream.Recv() {
			if watch := watches[response.WatchId]; watch != nil {
				watch.take(response)
				open[response.WatchId] = !response.Canceled
			} else if response.Canceled {
				c.errors.add("watch refused: "+response.CancelReason, 1)
			} else {
				for id, watch := range watches {
					if open[id] {
						watch.take(response)
					}
				}
				done = c.reached(response.Header.Revision)
			}
			if slow && c.chance(2) {
				c.sleep(ctx, 700*time.Millisecond)
			}
		}
		cancel()
	}
}

// Watches as kube-apiserver does: through etcd's library, which resumes by itself.
func (c *Client) watchWithLibrary() {
	client, err := clientv3.New(clientv3.Config{DialOptions: []grpc.DialOption{grpc.WithBackoffMaxDelay(200 * time.Millisecond)},
		Endpoints: []string{c.cluster.address(0, 0), c.cluster.address(1, 0), c.cluster.address(2, 0)}})
	if err != nil {
		panic(err)
	}
	defer client.Close()
	for c.member = -1; c.watching.Err() == nil; time.Sleep(100 * time.Millisecond) {
		from := atomic.LoadInt64(&c.logged)
		watch := c.newWatch(&pb.WatchCreateRequest{Key: []byte("/r/"), RangeEnd: []byte("/r0"), PrevKv: true, StartRevision: from})
		ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(c.watching))
		defer cancel()
		for response := range client.Watch(ctx, "/r/", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(from)) {
			if response.Err() != nil && response.CompactRevision == 0 {
				c.errors.add("library watch: "+response.Err().Error(), 1)
				break
			}
			header := response.Header
			raw := &pb.WatchResponse{Header: &header, Canceled: response.Canceled, CompactRevision: response.CompactRevision}
			for _, event := range response.Events {
				kv := *event.Kv
				raw.Events = append(raw.Events, &mvccpb.Event{Type: event.Type, Kv: &kv, PrevKv: event.PrevKv})
				if string(kv.Key) == "/r/pods/end" {
					watch.until = kv.ModRevision
				}
			}
			if watch.take(raw); watch.until > 0 {
				return
			}
		}
	}
}
