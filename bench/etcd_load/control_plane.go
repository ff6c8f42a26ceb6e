// SPDX-License-Identifier: MPL-2.0

// The mode of control_plane.py. It sends the storage traffic of a Kubernetes control plane.
//
// Each endpoint gets one client, which stands for an API server: it watches all objects with their
// previous values, and updates its share of them under a revision guard. One client also compacts.
// The program prints "started" after the warm-up, and a line of JSON when the measurement ends. It
// then fails unless every watcher receives one event for each update.
package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	objectPrefix       = "/registry/objects/"
	compactionInterval = 5 * time.Second
)

type ownedObject struct {
	key      string
	revision int64 // It is 0 until the object exists.
}

// A writer is the only one that changes its objects, so each of its guards must hold.
type writer struct {
	client    *clientv3.Client
	objects   []ownedObject
	updates   int64           // This count includes the warm-up, but not the creation of objects.
	latencies []time.Duration // These are of the updates that ended during the measurement.
}

// store writes a value that no server can compress or has seen before.
func (w *writer) store(target *ownedObject) {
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
			due = due.Add(interval(*inFlight))
		}
	}
}

// interval returns the time that this number of updates takes at the fixed rate.
func interval(updates int) time.Duration {
	if *rate == 0 {
		return 0
	}
	return time.Duration(float64(updates) / *rate * float64(time.Second))
}

func currentRevision(client *clientv3.Client) int64 {
	response, err := client.Get(context.Background(), objectPrefix)
	check(err)
	return response.Header.Revision
}

// countEvents counts the events after the current revision that have their previous value.
func countEvents(client *clientv3.Client) *int64 {
	count := new(int64)
	responses := client.Watch(context.Background(), objectPrefix, clientv3.WithPrefix(), clientv3.WithPrevKV(),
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

// compactRegularly removes the revisions that are older than one interval, as the API server does.
func compactRegularly(client *clientv3.Client) {
	for {
		revision := currentRevision(client)
		time.Sleep(compactionInterval)
		if revision < currentRevision(client) {
			_, err := client.Compact(context.Background(), revision)
			check(err)
		}
	}
}

func reportUpdates(writers []writer) {
	var latencies []time.Duration
	for _, one := range writers {
		latencies = append(latencies, one.latencies...)
	}
	if len(latencies) == 0 {
		check(fmt.Errorf("no update ended within %v", *duration))
	}
	check(json.NewEncoder(os.Stdout).Encode(map[string]interface{}{
		"updates": len(latencies), "p99_seconds": quantile(latencies, 0.99).Seconds()}))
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

func controlPlane() {
	if *inFlight < 1 || *keyCount < *inFlight {
		check(fmt.Errorf("each of the %d writers needs an object, but there are %d", *inFlight, *keyCount))
	}
	clients := connectToEach()
	writers := make([]writer, *inFlight)
	for i := 0; i < *keyCount; i++ {
		owner := &writers[i%len(writers)]
		owner.client = clients[i%len(writers)%len(clients)]
		owner.objects = append(owner.objects, ownedObject{key: fmt.Sprintf("%s%08x", objectPrefix, uint32(i)*2654435761)})
	}
	forEach(*inFlight, *inFlight, func(i int) { writers[i].create() })

	var eventCounts []*int64
	for _, client := range clients {
		eventCounts = append(eventCounts, countEvents(client))
	}
	go compactRegularly(clients[0])
	start := time.Now()
	from, until := start.Add(*warmUp), start.Add(*warmUp+*duration)
	time.AfterFunc(*warmUp, func() { fmt.Println("started") })
	forEach(*inFlight, *inFlight, func(i int) { writers[i].update(start.Add(interval(i)), from, until) })
	reportUpdates(writers)
	for _, count := range eventCounts {
		awaitEvents(count, writers)
	}
}
