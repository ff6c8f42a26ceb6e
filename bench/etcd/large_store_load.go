// SPDX-License-Identifier: MPL-2.0
// large_store_load: the clients of large_store.py.
//
// usage: large_store_load [OPTIONS] fill|list|snapshot|update
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	fillers       = 8
	keysPerTxn    = 50
	fillAttempts  = 6
	keysPerPage   = 10000
	updaters      = 200
	updateTimeout = 10 * time.Second
	compactEvery  = 2 * time.Minute
	stampBytes    = 20 // A value begins with the time of its write.
	noiseBytes    = 16 << 20
)

var (
	endpoints  = flag.String("endpoints", "", "the client URLs, separated by commas")
	prefix     = flag.String("prefix", "", "the prefix of all keys")
	keys       = flag.Int("keys", 0, "the number of keys")
	valueBytes = flag.Int("value-bytes", stampBytes, "the size of each value")
	rate       = flag.Float64("rate", 0, "updates per second")

	noise string // Values are parts of these random bytes.
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "large_store_load:", err)
		os.Exit(1)
	}
}

func seconds(t time.Time) float64 { return float64(t.UnixNano()) / 1e9 }

// The order of the keys is unrelated to the order of their numbers.
func key(number int) string {
	return fmt.Sprintf("%steam-%03d/web-%08x", *prefix, number%500, uint32(number)*2654435761)
}

func newValue() string {
	at := rand.Intn(noiseBytes)
	return fmt.Sprintf("%*.6f", stampBytes, seconds(time.Now())) + noise[at:at+*valueBytes-stampBytes]
}

func inParallel(workers int, work func(worker int)) {
	var group sync.WaitGroup
	for worker := 0; worker < workers; worker++ {
		group.Add(1)
		go func(worker int) {
			defer group.Done()
			work(worker)
		}(worker)
	}
	group.Wait()
}

func fill(client *clientv3.Client) {
	inParallel(fillers, func(worker int) {
		for first := worker * keysPerTxn; first < *keys; first += fillers * keysPerTxn {
			var puts []clientv3.Op
			for number := first; number < first+keysPerTxn && number < *keys; number++ {
				puts = append(puts, clientv3.OpPut(key(number), newValue()))
			}
			var err error
			for attempt := 0; attempt < fillAttempts; attempt++ {
				if _, err = client.Txn(client.Ctx()).Then(puts...).Commit(); err == nil {
					break
				}
			}
			must(err)
		}
	})
}

func list(client *clientv3.Client) {
	listed, from, revision := 0, *prefix, int64(0)
	for {
		page, err := client.Get(client.Ctx(), from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(*prefix)),
			clientv3.WithLimit(keysPerPage), clientv3.WithRev(revision))
		must(err)
		listed += len(page.Kvs)
		if !page.More {
			break
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
	if listed != *keys {
		must(fmt.Errorf("listed %d of %d keys", listed, *keys))
	}
}

// Discards the bytes, so that no sync of the client's file delays the members.
func snapshot(client *clientv3.Client) {
	stream, err := client.Snapshot(client.Ctx())
	must(err)
	_, err = io.Copy(io.Discard, stream)
	must(err)
}

// Prints when an update or an event was due, and its delay in seconds.
func report(kind string, due float64) {
	fmt.Printf("%s %.3f %.4f\n", kind, due, seconds(time.Now())-due)
}

func watch(client *clientv3.Client) {
	for reply := range client.Watch(client.Ctx(), *prefix, clientv3.WithPrefix(), clientv3.WithPrevKV()) {
		must(reply.Err())
		for _, event := range reply.Events {
			sent, err := strconv.ParseFloat(strings.TrimSpace(string(event.Kv.Value[:stampBytes])), 64)
			must(err)
			report("event", sent)
		}
	}
}

// Like Kubernetes, it compacts at the revision of one interval earlier, and ignores a failure.
func compact(client *clientv3.Client, newest *int64) {
	for previous := int64(0); ; time.Sleep(compactEvery) {
		if previous > 0 {
			client.Compact(client.Ctx(), previous)
		}
		previous = atomic.LoadInt64(newest)
	}
}

// Reads the key, and replaces it unless it has changed. Returns the store's revision.
func updateKey(client *clientv3.Client, name string) (int64, error) {
	call, cancel := context.WithTimeout(client.Ctx(), updateTimeout)
	defer cancel()
	old, err := client.Get(call, name)
	if err != nil {
		return 0, err
	}
	if len(old.Kvs) == 0 {
		must(fmt.Errorf("the key %s is missing", name))
	}
	reply, err := client.Txn(call).If(clientv3.Compare(clientv3.ModRevision(name), "=", old.Kvs[0].ModRevision)).
		Then(clientv3.OpPut(name, newValue())).Else(clientv3.OpGet(name)).Commit()
	if err != nil {
		return 0, err
	}
	return reply.Header.Revision, nil
}

// Runs until the process is ended. The updates are due at random times, however slow the earlier ones were.
func update(client *clientv3.Client) {
	var newest int64
	go watch(client)
	go compact(client, &newest)
	inParallel(updaters, func(int) {
		for due := time.Now(); ; {
			due = due.Add(time.Duration(rand.ExpFloat64() * updaters / *rate * float64(time.Second)))
			time.Sleep(time.Until(due))
			if revision, err := updateKey(client, key(rand.Intn(*keys))); err != nil {
				report("failure", seconds(due))
			} else {
				atomic.StoreInt64(&newest, revision)
				report("update", seconds(due))
			}
		}
	})
}

func main() {
	flag.Parse()
	modes := map[string]func(*clientv3.Client){"fill": fill, "list": list, "snapshot": snapshot, "update": update}
	run, known := modes[flag.Arg(0)]
	if !known || *keys < 1 || *rate <= 0 || *valueBytes < stampBytes {
		must(fmt.Errorf("give a mode, at least one key, a positive rate, and values of %d bytes or more", stampBytes))
	}
	random := make([]byte, noiseBytes+*valueBytes)
	rand.Read(random)
	noise = string(random)
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ",")})
	must(err)
	run(client)
}
