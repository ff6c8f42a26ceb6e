// SPDX-License-Identifier: MPL-2.0
// etcd_clients runs random requests and watches with etcd's Go client until its input ends, and
// prints each outcome as a line of JSON. etcd_chaos_test.py checks these lines.
//
// usage: etcd_clients SEED ENDPOINT...
//
// Each worker uses one endpoint, or all of them if the variable ALL_ENDPOINTS is set.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand"
	"os"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/mvcc/mvccpb"
	"google.golang.org/grpc/grpclog"
)

const prefix, keys, workers, lastKey = "k/", 5, 6, "k/last"

// A key has the version 0 in the event of its deletion.
type key struct {
	Key, Value                 string
	Created, Modified, Version int64
}

type record struct {
	Kind              string
	Key, Value        string
	Expected          int64 // A swap requires this revision of its key.
	Invoked, Returned time.Duration
	Error             string
	Revision          int64
	Changed           bool
	Keys              []key
	Watcher           int
}

var (
	begun   = time.Now()
	printer sync.Mutex
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd_clients:", err)
		os.Exit(1)
	}
}

func report(r record) {
	printer.Lock()
	defer printer.Unlock()
	must(json.NewEncoder(os.Stdout).Encode(r))
}

func keyOf(kv *mvccpb.KeyValue) key {
	return key{string(kv.Key), string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version}
}

func connect(endpoints ...string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints})
	must(err)
	return client
}

// A worker with all endpoints must not fail, however busy the machine is.
func patience() time.Duration {
	if os.Getenv("ALL_ENDPOINTS") != "" {
		return 30 * time.Second
	}
	return 2 * time.Second
}

func perform(client *clientv3.Client, r *record) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience())
	defer cancel()
	switch r.Kind {
	case "put":
		response, err := client.Put(ctx, r.Key, r.Value)
		if err == nil {
			r.Revision, r.Changed = response.Header.Revision, true
		}
		return err
	case "delete":
		response, err := client.Delete(ctx, r.Key)
		if err == nil {
			r.Revision, r.Changed = response.Header.Revision, response.Deleted > 0
		}
		return err
	case "swap":
		response, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(r.Key), "=", r.Expected)).
			Then(clientv3.OpPut(r.Key, r.Value)).Commit()
		if err == nil {
			r.Revision, r.Changed = response.Header.Revision, response.Succeeded
		}
		return err
	}
	response, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err == nil {
		r.Revision = response.Header.Revision
		for _, kv := range response.Kvs {
			r.Keys = append(r.Keys, keyOf(kv))
		}
	}
	return err
}

func work(stop context.Context, client *clientv3.Client, number int, random *rand.Rand) {
	seen := map[string]int64{}
	for i := 0; stop.Err() == nil; i++ {
		r := record{
			Kind:  []string{"put", "delete", "swap", "swap", "range", "range"}[random.Intn(6)],
			Key:   fmt.Sprint(prefix, random.Intn(keys)),
			Value: fmt.Sprint(number, "-", i),
		}
		r.Expected, r.Invoked = seen[r.Key], time.Since(begun)
		if err := perform(client, &r); err != nil {
			r.Error = err.Error()
		}
		r.Returned = time.Since(begun)
		report(r)
		for _, found := range r.Keys {
			seen[found.Key] = found.Modified
		}
		time.Sleep(time.Duration(random.Intn(20)) * time.Millisecond)
	}
}

// watch reports events and progress from the first revision on, until the last key is written.
func watch(client *clientv3.Client, number int, from int64) {
	ctx := context.Background()
	go func() {
		for range time.Tick(300 * time.Millisecond) {
			_ = client.RequestProgress(ctx) // A request may fail while the node is down.
		}
	}()
	for response := range client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(from)) {
		must(response.Err())
		if response.IsProgressNotify() {
			report(record{Kind: "progress", Watcher: number, Revision: response.Header.Revision})
		}
		for _, event := range response.Events {
			if string(event.Kv.Key) == lastKey {
				return
			}
			report(record{Kind: "event", Watcher: number, Keys: []key{keyOf(event.Kv)}})
		}
	}
	must(fmt.Errorf("watch %d has ended", number))
}

func main() {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	seed, err := strconv.ParseInt(os.Args[1], 10, 64)
	must(err)
	endpoints := os.Args[2:]
	anyNode := connect(endpoints...)
	first, err := anyNode.Put(context.Background(), "first", "")
	must(err)
	var watching, working sync.WaitGroup
	for i, client := range []*clientv3.Client{anyNode, connect(endpoints[0]), connect(endpoints[1])} {
		watching.Add(1)
		go func(i int, client *clientv3.Client) {
			defer watching.Done()
			watch(client, i, first.Header.Revision)
		}(i, client)
	}
	stop, cancel := context.WithCancel(context.Background())
	for i := 0; i < workers; i++ {
		working.Add(1)
		go func(i int) {
			defer working.Done()
			own := endpoints
			if os.Getenv("ALL_ENDPOINTS") == "" {
				own = endpoints[i%len(endpoints):][:1]
			}
			work(stop, connect(own...), i, rand.New(rand.NewSource(seed+int64(i))))
		}(i)
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	must(err)
	cancel()
	working.Wait()
	for perform(anyNode, &record{Kind: "put", Key: lastKey}) != nil {
		time.Sleep(100 * time.Millisecond)
	}
	watching.Wait()
}
