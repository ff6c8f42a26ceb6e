// SPDX-License-Identifier: MPL-2.0

// The loads of light_load.py.
package main

import (
	"fmt"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

const (
	smallBytes  = 256
	objectBytes = 2000
	objectCount = 1000
	leaseCount  = 100
	registry    = "/registry/"
)

// A request receives the member that it must ask, and its number among all requests of the driver.
type request func(member, number int)

// Each function prepares a load, and returns its request.
var pacedLoads = map[string]func() request{
	"paced-get": gets, "paced-put": puts, "paced-update": updates, "paced-renew": renewals}

var (
	prepared  = map[string]request{}
	requests  int
	latencies []time.Duration // These are of the last load.
	// The watches of updates() have yet to receive this number of events.
	missingEvents atomic.Int64
)

func gets() request {
	must(clients[0].Put(ctx, "key", randomValue(smallBytes)))
	return func(member, _ int) {
		expect(len(must(clients[member].Get(ctx, "key")).Kvs) == 1, "the key is missing")
	}
}

func puts() request {
	return func(member, _ int) { must(clients[member].Put(ctx, "key", randomValue(smallBytes))) }
}

// updates imitates three API servers of Kubernetes, each of which also watches all objects.
func updates() request {
	var revisions [objectCount]int64
	var inUse [objectCount]sync.Mutex
	update := func(_, number int) {
		object := number % objectCount
		inUse[object].Lock()
		defer inUse[object].Unlock()
		key := fmt.Sprint(registry, object)
		missingEvents.Add(int64(len(clients)))
		reply := must(clients[number%len(clients)].Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", revisions[object])).
			Then(clientv3.OpPut(key, randomValue(objectBytes))).Else(clientv3.OpGet(key)).Commit())
		expect(reply.Succeeded, "%s no longer has revision %d", key, revisions[object])
		revisions[object] = reply.Header.Revision
	}
	for _, client := range clients {
		replies := client.Watch(ctx, registry, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
		<-replies
		go func() {
			for reply := range replies {
				check(reply.Err())
				missingEvents.Add(-int64(len(reply.Events)))
			}
		}()
	}
	for object := range revisions {
		update(0, object)
	}
	return update
}

// renewals uses one stream for each member, as the client's KeepAlive does. Its requests must not overlap.
func renewals() request {
	var leases [leaseCount]int64
	for i := range leases {
		leases[i] = int64(must(clients[0].Grant(ctx, 3600)).ID)
	}
	var streams []pb.Lease_LeaseKeepAliveClient
	for _, client := range clients {
		streams = append(streams, must(pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx)))
	}
	return func(member, number int) {
		check(streams[member].Send(&pb.LeaseKeepAliveRequest{ID: leases[number%leaseCount]}))
		expect(must(streams[member].Recv()).TTL > 0, "a lease has expired")
	}
}

// pace takes MEMBER RATE SECONDS, and returns the number of requests. With a rate, no request waits for another.
func pace(work, arguments string) int {
	var member int
	var rate, seconds float64
	must(fmt.Sscan(arguments, &member, &rate, &seconds))
	if prepared[work] == nil {
		prepared[work] = pacedLoads[work]()
	}
	latencies = nil
	var mutex sync.Mutex
	var pending sync.WaitGroup
	timed := func(number int) {
		defer pending.Done()
		sent := time.Now()
		prepared[work](member, number)
		latency := time.Since(sent)
		mutex.Lock()
		defer mutex.Unlock()
		latencies = append(latencies, latency)
	}
	for began, due := time.Now(), 0.0; due < seconds; requests++ {
		pending.Add(1)
		if rate == 0 {
			timed(requests)
			due = time.Since(began).Seconds()
			continue
		}
		go timed(requests)
		due += gap(work) / rate
		time.Sleep(time.Until(began.Add(time.Duration(due * float64(time.Second)))))
	}
	pending.Wait()
	for began := time.Now(); missingEvents.Load() != 0; time.Sleep(time.Millisecond) {
		expect(time.Since(began) < time.Minute, "the watches lack %d events", missingEvents.Load())
	}
	return len(latencies)
}

// gap returns the time until the next request, with a mean of 1. Updates come from independent writers.
func gap(work string) float64 {
	if work == "paced-update" {
		return rand.ExpFloat64()
	}
	return 1
}
