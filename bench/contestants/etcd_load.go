// SPDX-License-Identifier: MPL-2.0
// etcd_load: loads and queries an etcd cluster through its own client, clientv3.
//
// Owns: the client's connections. Must not know: how the nodes were started. A load prints the form
// of `raftbus bench -o json`.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io/ioutil"
	"math"
	"math/bits"
	"math/rand"
	"net"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc/grpclog"
)

const (
	patience  = time.Minute            // until it gives up
	attempt   = 100 * time.Millisecond // of one write while nobody leads
	fillTxn   = 128                    // etcd's limit of operations in a transaction
	fillers   = 16
	scanKeys  = 100
	watches   = 100
	pageKeys  = 500
	idleTicks = 8 // commits without a key, after which etcd 3.4 reads as fast as it can
)

var (
	op          = flag.String("op", "set", "set, get, get-zipfian, scan, txn, watch, update, count, list, list-tenth, fill, settle, leader, failover, serving")
	endpoints   = flag.String("endpoints", "http://127.0.0.1:2379", "separated by commas")
	concurrency = flag.Int("concurrency", 1, "requests outstanding")
	connections = flag.Int("connections", 16, "over which they are spread, at most")
	toLeader    = flag.Bool("to-leader", true, "send a load only to the leader, instead of all endpoints")
	valueBytes  = flag.Int("value-bytes", 64, "of each value")
	keys        = flag.Int("keys", 100000, "to draw from, or to write")
	seconds     = flag.Float64("seconds", 3, "how long to measure")
	warmUp      = flag.Float64("warm-up", 1, "before that, without counting")
	victim      = flag.Int("kill", 0, "the process that failover kills")
)

func fail(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd_load:", err)
		os.Exit(1)
	}
}

func span(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

func within(limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), limit)
}

func key(i int) string { return fmt.Sprintf("key%013d", i) }

// value returns new random bytes, as `raftbus bench --values random` does. Equal values would compress.
func value(random *rand.Rand) string {
	bytes := make([]byte, *valueBytes)
	random.Read(bytes)
	return string(bytes)
}

func all() []string { return strings.Split(*endpoints, ",") }

func client(addresses ...string) *clientv3.Client {
	made, err := clientv3.New(clientv3.Config{Endpoints: addresses, DialTimeout: patience})
	fail(err)
	return made
}

// leads returns the number of the endpoint that leads, from 0.
func leads() int {
	until := time.Now().Add(patience)
	for time.Now().Before(until) {
		for i, address := range all() {
			c, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, DialTimeout: attempt})
			if err != nil {
				continue
			}
			ctx, cancel := within(time.Second)
			status, err := c.Status(ctx, address)
			cancel()
			c.Close()
			if err == nil && status.Leader != 0 && status.Leader == status.Header.MemberId {
				return i
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	fail(fmt.Errorf("nobody leads"))
	return -1
}

// ---- loads

type worker struct {
	took   []time.Duration
	errors map[string]int
}

// zipfianKey draws the same distribution as `raftbus bench --distribution zipfian`.
func zipfianKey(random *rand.Rand) string {
	rank := uint64(math.Pow(float64(*keys+1), random.Float64()))
	high, low := bits.Mul64(rank, 11400714819323198549)
	return key(int(bits.Rem64(high, low, uint64(*keys))))
}

// deliveries holds a channel for each writer's key. Each watch signals each event of that key there.
var deliveries = map[string]chan struct{}{}

func watchedKey(writer int64) string { return fmt.Sprint("watched", writer) }

func startWatches(links []*clientv3.Client) {
	for writer := 0; writer < *concurrency; writer++ {
		deliveries[watchedKey(int64(writer))] = make(chan struct{}, watches)
	}
	for i := 0; i < watches; i++ {
		replies := links[i%len(links)].Watch(context.Background(), "watched", clientv3.WithPrefix(),
			clientv3.WithCreatedNotify())
		<-replies
		go func() {
			for reply := range replies {
				fail(reply.Err())
				for _, event := range reply.Events {
					deliveries[string(event.Kv.Key)] <- struct{}{}
				}
			}
		}()
	}
}

// perform sends one request of the load, and waits for its result.
func perform(ctx context.Context, c *clientv3.Client, writer int64, random *rand.Rand) (err error) {
	name := key(random.Intn(*keys))
	switch *op {
	case "set":
		_, err = c.Put(ctx, name, value(random))
	case "get":
		_, err = c.Get(ctx, name)
	case "get-zipfian":
		_, err = c.Get(ctx, zipfianKey(random))
	case "scan":
		// etcd counts all keys of a range, so the range ends after the wanted keys.
		first := random.Intn(*keys)
		_, err = c.Get(ctx, key(first), clientv3.WithRange(key(first+scanKeys)))
	case "txn":
		_, err = c.Txn(ctx).If(clientv3.Compare(clientv3.Version(name), ">", 0)).
			Then(clientv3.OpPut(name, value(random)), clientv3.OpPut(otherKey(random, name), value(random))).Commit()
	case "watch", "update":
		if *op == "watch" {
			_, err = c.Put(ctx, watchedKey(writer), value(random))
		} else {
			err = update(ctx, c, writer, value(random))
		}
		fail(err)
		delivered := deliveries[watchedKey(writer)]
		for i := 0; i < watches; i++ {
			<-delivered
		}
	}
	return err
}

// revisions holds the revision of each writer's key, as far as that writer knows it.
var revisions []int64

// update writes the key as Kubernetes does: if it is unchanged, and otherwise after reading it.
func update(ctx context.Context, c *clientv3.Client, writer int64, body string) error {
	name := watchedKey(writer)
	for {
		reply, err := c.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(name), "=", revisions[writer])).
			Then(clientv3.OpPut(name, body)).Else(clientv3.OpGet(name)).Commit()
		if err != nil {
			return err
		}
		if reply.Succeeded {
			revisions[writer] = reply.Header.Revision
			return nil
		}
		revisions[writer] = reply.Responses[0].GetResponseRange().Kvs[0].ModRevision
	}
}

// list measures how long it takes to read the first keys in pages, at one revision.
func list(wanted int) {
	c := client(all()[leads()])
	ctx, cancel := within(10 * patience)
	defer cancel()
	begun := time.Now()
	var revision int64
	for start, more := key(0), true; more; {
		page, err := c.Get(ctx, start, clientv3.WithRange(key(wanted)), clientv3.WithLimit(pageKeys),
			clientv3.WithRev(revision))
		fail(err)
		if revision == 0 {
			revision = page.Header.Revision
		}
		start, more = string(page.Kvs[len(page.Kvs)-1].Key)+"\x00", page.More
	}
	report([]worker{{took: []time.Duration{time.Since(begun)}}})
}

// otherKey returns a random key besides `name`, because etcd refuses to write a key twice at once.
func otherKey(random *rand.Rand, name string) string {
	if other := key(random.Intn(*keys)); other != name {
		return other
	}
	return key(*keys)
}

// count measures one count of all keys.
func count() {
	c := client(all()[leads()])
	ctx, cancel := within(10 * patience)
	defer cancel()
	begun := time.Now()
	_, err := c.Get(ctx, "key", clientv3.WithPrefix(), clientv3.WithCountOnly())
	fail(err)
	report([]worker{{took: []time.Duration{time.Since(begun)}}})
}

func (w *worker) run(c *clientv3.Client, seed int64, from, until time.Time) {
	w.errors = map[string]int{}
	random := rand.New(rand.NewSource(seed))
	for begun := time.Now(); begun.Before(until); begun = time.Now() {
		ctx, cancel := within(10 * time.Second)
		err := perform(ctx, c, seed, random)
		cancel()
		now := time.Now()
		if begun.Before(from) || now.After(until) {
			continue
		}
		if err != nil {
			w.errors[err.Error()]++
		} else {
			w.took = append(w.took, now.Sub(begun))
		}
	}
}

func load() {
	targets := all()
	if *toLeader {
		targets = []string{targets[leads()]}
	}
	links := make([]*clientv3.Client, *connections)
	if *concurrency < *connections {
		links = links[:*concurrency]
	}
	for i := range links {
		links[i] = client(targets[i%len(targets)])
	}
	switch *op {
	case "get", "get-zipfian", "scan":
		commitWithoutKeys(links[0])
	case "watch", "update":
		revisions = make([]int64, *concurrency)
		startWatches(links)
	}
	workers := make([]worker, *concurrency)
	from := time.Now().Add(span(*warmUp))
	until := from.Add(span(*seconds))
	var running sync.WaitGroup
	for i := range workers {
		running.Add(1)
		go func(i int) {
			defer running.Done()
			workers[i].run(links[i%len(links)], int64(i), from, until)
		}(i)
	}
	running.Wait()
	report(workers)
}

// commitWithoutKeys: etcd 3.4 copies its read buffer for each read. Many writes enlarge the buffer, and
// only commits that write no key shrink it again.
func commitWithoutKeys(c *clientv3.Client) {
	for i := 0; i < idleTicks; i++ {
		ctx, cancel := within(patience)
		lease, err := c.Grant(ctx, 600)
		fail(err)
		time.Sleep(120 * time.Millisecond)
		_, err = c.Revoke(ctx, lease.ID)
		fail(err)
		cancel()
	}
}

func report(workers []worker) {
	var took []time.Duration
	errors := map[string]int{}
	for _, w := range workers {
		took = append(took, w.took...)
		for what, count := range w.errors {
			errors[what] += count
		}
	}
	sort.Slice(took, func(i, j int) bool { return took[i] < took[j] })
	part := func(p float64) float64 {
		if len(took) == 0 {
			return 0
		}
		return float64(took[int(p*float64(len(took)-1))]) / 1e3
	}
	told, err := json.Marshal(errors)
	fail(err)
	fmt.Printf(`{"per_second":%.1f,"latency_us":{"p50":%.1f,"p90":%.1f,"p99":%.1f,"max":%.1f},`+
		`"errors":%s}`+"\n", float64(len(took)) / *seconds, part(0.5), part(0.9), part(0.99), part(1),
		told)
}

// ---- queries

func fill() {
	leader := all()[leads()]
	var next int64
	var running sync.WaitGroup
	for i := 0; i < fillers; i++ {
		running.Add(1)
		go func(c *clientv3.Client, random *rand.Rand) {
			defer running.Done()
			for {
				end := int(atomic.AddInt64(&next, fillTxn))
				var puts []clientv3.Op
				for k := end - fillTxn; k < end && k < *keys; k++ {
					puts = append(puts, clientv3.OpPut(key(k), value(random)))
				}
				if len(puts) == 0 {
					return
				}
				ctx, cancel := within(patience)
				_, err := c.Txn(ctx).Then(puts...).Commit()
				cancel()
				fail(err)
			}
		}(client(leader), rand.New(rand.NewSource(int64(-1-i))))
	}
	running.Wait()
}

// settle waits until every node serves and all have applied the same.
func settle() {
	leads()
	for _, address := range all() {
		served(address)
	}
	until := time.Now().Add(patience)
	for time.Now().Before(until) {
		applied := map[uint64]bool{}
		for _, address := range all() {
			c := client(address)
			ctx, cancel := within(patience)
			status, err := c.Status(ctx, address)
			fail(err)
			cancel()
			c.Close()
			applied[status.RaftAppliedIndex] = true
		}
		if len(applied) == 1 {
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	fail(fmt.Errorf("the nodes do not become equal"))
}

// served waits until a linearizable read through a node is answered.
func served(address string) {
	until := time.Now().Add(patience)
	for time.Now().Before(until) {
		link, err := net.DialTimeout("tcp", strings.TrimPrefix(address, "http://"), attempt)
		if err != nil {
			time.Sleep(time.Millisecond)
			continue
		}
		link.Close()
		c := client(address)
		for time.Now().Before(until) {
			ctx, cancel := within(attempt)
			_, err = c.Get(ctx, key(0))
			cancel()
			if err == nil {
				c.Close()
				return
			}
			time.Sleep(time.Millisecond)
		}
	}
	fail(fmt.Errorf("%s does not serve", address))
}

// failover kills a process and prints the milliseconds until each survivor has acknowledged a write
// that was sent afterwards.
func failover() {
	var survivors []*clientv3.Client
	for _, address := range all() {
		c := client(address)
		ctx, cancel := within(patience)
		_, err := c.Put(ctx, "failover", "before")
		fail(err)
		cancel()
		survivors = append(survivors, c)
	}
	killed := time.Now()
	fail(syscall.Kill(*victim, syscall.SIGKILL))
	for runs(*victim) {
		time.Sleep(100 * time.Microsecond)
	}
	done := make(chan struct{}, len(survivors))
	for _, c := range survivors {
		go func(c *clientv3.Client) {
			for {
				ctx, cancel := within(attempt)
				_, err := c.Put(ctx, "failover", "after")
				cancel()
				if err == nil {
					done <- struct{}{}
					return
				}
			}
		}(c)
	}
	for range survivors {
		select {
		case <-done:
		case <-time.After(patience):
			fail(fmt.Errorf("a survivor has acknowledged no write after the kill"))
		}
	}
	fmt.Printf("%.1f\n", float64(time.Since(killed))/1e6)
}

// runs returns false also for a zombie: a process that has ended and waits for its parent.
func runs(pid int) bool {
	status, err := ioutil.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	fields := string(status[strings.LastIndex(string(status), ")")+1:])
	return !strings.HasPrefix(fields, " Z") && !strings.HasPrefix(fields, " X")
}

func main() {
	flag.Parse()
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(ioutil.Discard, ioutil.Discard, ioutil.Discard))
	switch *op {
	case "set", "get", "get-zipfian", "scan", "txn", "watch", "update":
		load()
	case "list":
		list(*keys)
	case "list-tenth":
		list(*keys / 10)
	case "count":
		count()
	case "fill":
		fill()
	case "settle":
		settle()
	case "leader":
		fmt.Println(leads() + 1)
	case "failover":
		failover()
	case "serving":
		fmt.Println("ready")
		served(all()[0])
		fmt.Println(time.Now().UnixNano() / 1000)
	default:
		fail(fmt.Errorf("%s is no op", *op))
	}
}
