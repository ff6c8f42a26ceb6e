// SPDX-License-Identifier: MPL-2.0
// control_plane_load: sends the storage traffic of a Kubernetes control plane to servers of etcd's API.
//
// Each endpoint gets one client, which stands for an API server: it watches all objects with their
// previous values, and updates its share of them under a revision guard. One client also compacts.
// The program prints "started" after the warm-up, and a line of JSON when the measurement ends. It
// then fails unless every watcher receives one event for each update.
package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"google.golang.org/grpc/grpclog"
)

const (
	prefix             = "/registry/objects/"
	warmUp             = 2 * time.Second
	compactionInterval = 5 * time.Second
	patience           = time.Minute
)

var (
	endpoints   = flag.String("endpoints", "", "the servers' URLs, separated by commas")
	certificate = flag.String("certificate", "", "a self-signed certificate that clients and servers share")
	privateKey  = flag.String("key", "", "the key of that certificate")
	objectCount = flag.Int("objects", 100000, "the number of objects")
	valueBytes  = flag.Int("value-bytes", 500, "the size of each object")
	writerCount = flag.Int("writers", 256, "the maximum number of updates in flight")
	rate        = flag.Int("rate", 0, "updates per second, or 0 for as many as possible")
	duration    = flag.Duration("duration", 5*time.Second, "the length of the measurement")
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "control_plane_load:", err)
		os.Exit(1)
	}
}

func connect(endpoint string) *clientv3.Client {
	identity, err := tls.LoadX509KeyPair(*certificate, *privateKey)
	check(err)
	authority, err := x509.ParseCertificate(identity.Certificate[0])
	check(err)
	security := &tls.Config{Certificates: []tls.Certificate{identity}, RootCAs: x509.NewCertPool()}
	security.RootCAs.AddCert(authority)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: patience, TLS: security})
	check(err)
	return client
}

type object struct {
	key      string
	revision int64 // It is 0 until the object exists.
}

// A writer is the only one that changes its objects, so each of its guards must hold.
type writer struct {
	client    *clientv3.Client
	objects   []object
	updates   int64           // This count includes the warm-up, but not the creation of objects.
	latencies []time.Duration // These are of the updates that ended during the measurement.
}

// store writes a value that no server can compress or has seen before.
func (w *writer) store(target *object) {
	value := make([]byte, *valueBytes)
	_, err := rand.Read(value)
	check(err)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	response, err := w.client.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(target.key), "=", target.revision)).
		Then(clientv3.OpPut(target.key, string(value))).
		Else(clientv3.OpGet(target.key)).Commit()
	check(err)
	if !response.Succeeded {
		check(fmt.Errorf("%s no longer has revision %d", target.key, target.revision))
	}
	target.revision = response.Header.Revision
}

func (w *writer) create() {
	for i := range w.objects {
		w.store(&w.objects[i])
	}
}

// update visits the objects in turn, as periodic renewals do. At a fixed rate, the latency counts
// from the time at which the update was due.
func (w *writer) update(first, from, until time.Time) {
	for due := first; due.Before(until); w.updates++ {
		time.Sleep(time.Until(due))
		w.store(&w.objects[w.updates%int64(len(w.objects))])
		now := time.Now()
		if now.After(from) && now.Before(until) {
			w.latencies = append(w.latencies, now.Sub(due))
		}
		if *rate == 0 {
			due = now
		} else {
			due = due.Add(interval(*writerCount))
		}
	}
}

// interval returns the time that this number of updates takes at the fixed rate.
func interval(updates int) time.Duration {
	if *rate == 0 {
		return 0
	}
	return time.Duration(updates) * time.Second / time.Duration(*rate)
}

func inParallel(writers []writer, work func(number int, one *writer)) {
	var running sync.WaitGroup
	for i := range writers {
		running.Add(1)
		go func(i int) {
			defer running.Done()
			work(i, &writers[i])
		}(i)
	}
	running.Wait()
}

func currentRevision(client *clientv3.Client) int64 {
	response, err := client.Get(context.Background(), prefix)
	check(err)
	return response.Header.Revision
}

// watch counts the events after the current revision that have their previous value.
func watch(client *clientv3.Client) *int64 {
	count := new(int64)
	responses := client.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(),
		clientv3.WithRev(currentRevision(client)+1))
	go func() {
		for response := range responses {
			check(response.Err())
			for _, event := range response.Events {
				if event.PrevKv != nil && len(event.PrevKv.Value) == *valueBytes {
					atomic.AddInt64(count, 1)
				}
			}
		}
	}()
	return count
}

// compact removes the revisions that are older than one interval, as the API server does.
func compact(client *clientv3.Client) {
	for {
		revision := currentRevision(client)
		time.Sleep(compactionInterval)
		if revision < currentRevision(client) {
			_, err := client.Compact(context.Background(), revision)
			check(err)
		}
	}
}

func report(writers []writer) {
	var latencies []time.Duration
	for _, one := range writers {
		latencies = append(latencies, one.latencies...)
	}
	if len(latencies) == 0 {
		check(fmt.Errorf("no update ended within %v", *duration))
	}
	sort.Slice(latencies, func(i, j int) bool { return latencies[i] < latencies[j] })
	check(json.NewEncoder(os.Stdout).Encode(map[string]interface{}{
		"updates": len(latencies), "p99_seconds": latencies[len(latencies)*99/100].Seconds()}))
}

func awaitEvents(count *int64, writers []writer) {
	var updates int64
	for _, one := range writers {
		updates += one.updates
	}
	deadline := time.Now().Add(patience)
	for atomic.LoadInt64(count) < updates && time.Now().Before(deadline) {
		time.Sleep(10 * time.Millisecond)
	}
	if events := atomic.LoadInt64(count); events != updates {
		check(fmt.Errorf("a watcher received %d complete events for %d updates", events, updates))
	}
}

func main() {
	flag.Parse()
	if *writerCount < 1 || *objectCount < *writerCount {
		check(fmt.Errorf("each of the %d writers needs an object, but there are %d", *writerCount, *objectCount))
	}
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	var clients []*clientv3.Client
	for _, endpoint := range strings.Split(*endpoints, ",") {
		clients = append(clients, connect(endpoint))
	}
	writers := make([]writer, *writerCount)
	for i := 0; i < *objectCount; i++ {
		owner := &writers[i%len(writers)]
		owner.client = clients[i%len(writers)%len(clients)]
		owner.objects = append(owner.objects, object{key: fmt.Sprintf("%s%08x", prefix, uint32(i)*2654435761)})
	}
	inParallel(writers, func(_ int, one *writer) { one.create() })

	var eventCounts []*int64
	for _, client := range clients {
		eventCounts = append(eventCounts, watch(client))
	}
	go compact(clients[0])
	start := time.Now()
	from, until := start.Add(warmUp), start.Add(warmUp+*duration)
	time.AfterFunc(warmUp, func() { fmt.Println("started") })
	inParallel(writers, func(number int, one *writer) { one.update(start.Add(interval(number)), from, until) })
	report(writers)
	for _, count := range eventCounts {
		awaitEvents(count, writers)
	}
}
