// SPDX-License-Identifier: MPL-2.0

// The modes of native.py. A load prints its figures in the form of `raftbus bench -o json`.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	attempt         = 100 * time.Millisecond // The timeout of one call while nobody leads.
	callTimeout     = 10 * time.Second
	loadConnections = 4
	orderedFillers  = 16
	idleTicks       = 8 // After this number of commits without a key, etcd 3.4 reads as fast as it can.
)

var victim = flag.Int("kill", 0, "the process that failover kills")

func within(limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, limit)
}

func numberedKey(number int) string { return fmt.Sprintf("key%013d", number) }

// drawValue returns new random bytes, as `raftbus bench --values random` does. Equal values would compress.
func drawValue(random *rand.Rand) string {
	bytes := make([]byte, *valueBytes)
	random.Read(bytes)
	return string(bytes)
}

func closedLoopSets() {
	closedLoop(func(scope context.Context, client *clientv3.Client, random *rand.Rand) error {
		_, err := client.Put(scope, numberedKey(random.Intn(*keyCount)), drawValue(random))
		return err
	})
}

func closedLoopGets() {
	commitWithoutKeys(connect(allEndpoints()...))
	closedLoop(func(scope context.Context, client *clientv3.Client, random *rand.Rand) error {
		_, err := client.Get(scope, numberedKey(random.Intn(*keyCount)))
		return err
	})
}

// closedLoop keeps the requests in flight, and counts those that begin and end within the measurement.
func closedLoop(send func(context.Context, *clientv3.Client, *rand.Rand) error) {
	var links []*clientv3.Client
	for i := 0; i < loadConnections && i < *inFlight; i++ {
		links = append(links, connect(allEndpoints()[i%len(allEndpoints())]))
	}
	var mutex sync.Mutex
	var took []time.Duration
	errors := map[string]int{}
	from := time.Now().Add(*warmUp)
	until := from.Add(*duration)
	forEach(*inFlight, *inFlight, func(worker int) {
		random := rand.New(rand.NewSource(int64(worker)))
		for begun := time.Now(); begun.Before(until); begun = time.Now() {
			scope, cancel := within(callTimeout)
			err := send(scope, links[worker%len(links)], random)
			cancel()
			now := time.Now()
			if begun.Before(from) || now.After(until) {
				continue
			}
			mutex.Lock()
			if err != nil {
				errors[err.Error()]++
			} else {
				took = append(took, now.Sub(begun))
			}
			mutex.Unlock()
		}
	})
	expect(len(took) > 0, "no request succeeded within %v; the errors are %v", *duration, errors)
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"per_second": float64(len(took)) / duration.Seconds(),
		"latency_us": map[string]int64{
			"p50": quantile(took, 0.5).Microseconds(), "p99": quantile(took, 0.99).Microseconds()},
		"errors": errors}))
}

func fillInOrder() {
	var next atomic.Int64
	forEach(orderedFillers, orderedFillers, func(worker int) {
		client, random := connect(allEndpoints()...), rand.New(rand.NewSource(int64(-1-worker)))
		for end := int(next.Add(txnOpsMax)); end-txnOpsMax < *keyCount; end = int(next.Add(txnOpsMax)) {
			var puts []clientv3.Op
			for number := end - txnOpsMax; number < end && number < *keyCount; number++ {
				puts = append(puts, clientv3.OpPut(numberedKey(number), drawValue(random)))
			}
			scope, cancel := within(patience)
			must(client.Txn(scope).Then(puts...).Commit())
			cancel()
		}
	})
}

// reportServing prints "ready", and then the time at which the member has answered a linearizable read.
func reportServing() {
	fmt.Println("ready")
	until := time.Now().Add(patience)
	retry := func(try func() error) {
		for err := try(); err != nil; err = try() {
			expect(time.Now().Before(until), "%s does not serve: %v", *endpoints, err)
			time.Sleep(time.Millisecond)
		}
	}
	retry(func() error { // The client itself would wait for a second after a refused connection.
		link, err := net.DialTimeout("tcp", strings.TrimPrefix(*endpoints, "http://"), attempt)
		if err == nil {
			link.Close()
		}
		return err
	})
	client := connect(*endpoints)
	retry(func() error {
		scope, cancel := within(attempt)
		defer cancel()
		_, err := client.Get(scope, numberedKey(0))
		return err
	})
	fmt.Printf("%.6f\n", unixSeconds(time.Now()))
}

// commitWithoutKeys: etcd 3.4 copies its read buffer for each read. Many writes enlarge the buffer, and
// only commits that write no key shrink it again.
func commitWithoutKeys(c *clientv3.Client) {
	for i := 0; i < idleTicks; i++ {
		ctx, cancel := within(patience)
		lease, err := c.Grant(ctx, 600)
		check(err)
		time.Sleep(120 * time.Millisecond)
		_, err = c.Revoke(ctx, lease.ID)
		check(err)
		cancel()
	}
}

// failover kills a process and prints the milliseconds until each survivor has acknowledged a write
// that was sent afterwards.
func failover() {
	var survivors []*clientv3.Client
	for _, address := range allEndpoints() {
		c := connect(address)
		ctx, cancel := within(patience)
		_, err := c.Put(ctx, "failover", "before")
		check(err)
		cancel()
		survivors = append(survivors, c)
	}
	killed := time.Now()
	check(syscall.Kill(*victim, syscall.SIGKILL))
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
			check(fmt.Errorf("a survivor has acknowledged no write after the kill"))
		}
	}
	fmt.Printf("%.1f\n", float64(time.Since(killed))/1e6)
}

// runs returns false also for a zombie: a process that has ended and waits for its parent.
func runs(pid int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	fields := string(status[strings.LastIndex(string(status), ")")+1:])
	return !strings.HasPrefix(fields, " Z") && !strings.HasPrefix(fields, " X")
}
