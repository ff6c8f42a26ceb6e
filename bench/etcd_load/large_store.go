// SPDX-License-Identifier: MPL-2.0

// The modes of large_store.py.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand"
	"strconv"
	"strings"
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
	prefix = flag.String("prefix", "", "the prefix of all keys of a large store")

	storeNoise string // Values are parts of these random bytes.
)

func unixSeconds(t time.Time) float64 { return float64(t.UnixNano()) / 1e9 }

// The order of the keys is unrelated to the order of their numbers.
func storeKey(number int) string {
	return fmt.Sprintf("%steam-%03d/web-%08x", *prefix, number%500, uint32(number)*2654435761)
}

func stampedValue() string {
	at := rand.Intn(noiseBytes)
	return fmt.Sprintf("%*.6f", stampBytes, unixSeconds(time.Now())) + storeNoise[at:at+*valueBytes-stampBytes]
}

func fillStore(client *clientv3.Client) {
	forEach(fillers, fillers, func(worker int) {
		for first := worker * keysPerTxn; first < *keyCount; first += fillers * keysPerTxn {
			var puts []clientv3.Op
			for number := first; number < first+keysPerTxn && number < *keyCount; number++ {
				puts = append(puts, clientv3.OpPut(storeKey(number), stampedValue()))
			}
			var err error
			for attempt := 0; attempt < fillAttempts; attempt++ {
				if _, err = client.Txn(client.Ctx()).Then(puts...).Commit(); err == nil {
					break
				}
			}
			check(err)
		}
	})
}

func listStore(client *clientv3.Client) {
	listed, from, revision := 0, *prefix, int64(0)
	for {
		page, err := client.Get(client.Ctx(), from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(*prefix)),
			clientv3.WithLimit(keysPerPage), clientv3.WithRev(revision))
		check(err)
		listed += len(page.Kvs)
		if !page.More {
			break
		}
		if revision == 0 {
			revision = page.Header.Revision
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
	if listed != *keyCount {
		check(fmt.Errorf("listed %d of %d keys", listed, *keyCount))
	}
}

// Discards the bytes, so that no sync of the client's file delays the members.
func readSnapshot(client *clientv3.Client) {
	stream, err := client.Snapshot(client.Ctx())
	check(err)
	_, err = io.Copy(io.Discard, stream)
	check(err)
}

// Prints when an update or an event was due, and its delay in seconds.
func reportDelay(kind string, due float64) {
	fmt.Printf("%s %.3f %.4f\n", kind, due, unixSeconds(time.Now())-due)
}

func watchStore(client *clientv3.Client) {
	for reply := range client.Watch(client.Ctx(), *prefix, clientv3.WithPrefix(), clientv3.WithPrevKV()) {
		check(reply.Err())
		for _, event := range reply.Events {
			sent, err := strconv.ParseFloat(strings.TrimSpace(string(event.Kv.Value[:stampBytes])), 64)
			check(err)
			reportDelay("event", sent)
		}
	}
}

// Like Kubernetes, it compacts at the revision of one interval earlier, and ignores a failure.
func compactStore(client *clientv3.Client, newest *int64) {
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
		check(fmt.Errorf("the key %s is missing", name))
	}
	reply, err := client.Txn(call).If(clientv3.Compare(clientv3.ModRevision(name), "=", old.Kvs[0].ModRevision)).
		Then(clientv3.OpPut(name, stampedValue())).Else(clientv3.OpGet(name)).Commit()
	if err != nil {
		return 0, err
	}
	return reply.Header.Revision, nil
}

// Runs until the process is ended. The updates are due at random times, however slow the earlier ones were.
func updateStore(client *clientv3.Client) {
	var newest int64
	go watchStore(client)
	go compactStore(client, &newest)
	forEach(updaters, updaters, func(int) {
		for due := time.Now(); ; {
			due = due.Add(time.Duration(rand.ExpFloat64() * updaters / *rate * float64(time.Second)))
			time.Sleep(time.Until(due))
			if revision, err := updateKey(client, storeKey(rand.Intn(*keyCount))); err != nil {
				reportDelay("failure", unixSeconds(due))
			} else {
				atomic.StoreInt64(&newest, revision)
				reportDelay("update", unixSeconds(due))
			}
		}
	})
}

// onLargeStore returns a mode that does the work with one client of all members.
func onLargeStore(work func(*clientv3.Client)) func() {
	return func() {
		expect(*keyCount > 0 && *rate > 0 && *valueBytes >= stampBytes,
			"give at least one key, a positive rate, and values of %d bytes or more", stampBytes)
		storeNoise = randomValue(noiseBytes + *valueBytes)
		work(connect(allEndpoints()...))
	}
}
