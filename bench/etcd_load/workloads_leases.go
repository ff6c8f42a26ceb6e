// SPDX-License-Identifier: MPL-2.0

// Scenarios with leases: service discovery, Kubernetes' events, and locks.
package main

import (
	"fmt"
	"math/rand"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

// leases registers `size` services with a lease each, keeps them alive, and lets as many others expire together.
func leases(c *cluster, size int) {
	ids := make([]clientv3.LeaseID, size)
	register := func(prefix string, i int, seconds int64) clientv3.LeaseID {
		id := must(c.client(i).Grant(ctx, seconds)).ID
		must(c.client(i).Put(ctx, fmt.Sprint(prefix, i), noiseValue(100), clientv3.WithLease(id)))
		return id
	}
	var registering time.Duration
	c.once("grant and put, 64 at a time", size, func() {
		registering = timeOf(func() { forEach(size, 64, func(i int) { ids[i] = register("/services/", i, 600) }) })
	})
	keepAlive(c, ids)
	c.repeat("time to live, 1 at a time", 1, func(int) {
		left := must(c.client(0).TimeToLive(ctx, ids[rand.Intn(size)])).TTL
		expect(left > 0 && left <= 600, "a lease has %d seconds left", left)
	})

	var deleted atomic.Int64
	watch(ctx, c.client(0), "/expiring/", &deleted, clientv3.WithPrefix(), clientv3.WithFilterPut())
	end := time.Now().Add(registering*3/2 + 3*time.Second)
	forEach(size, 64, func(i int) { register("/expiring/", i, int64(time.Until(end).Seconds())+1) })
	time.Sleep(time.Until(end) - 500*time.Millisecond)
	expect(deleted.Load() == 0 || time.Now().After(end), "%d leases have expired early", deleted.Load())
	c.once("mass expiry, per lease", size, func() {
		await(&deleted, size, "deletions")
		report("mass expiry: until the last event", time.Since(end).Seconds()*1e3, "ms")
	})
	kubernetesEvents(c, size)
}

// keepAlive renews each lease once in ten seconds, as clients do with a TTL of 30, at random moments.
func keepAlive(c *cluster, ids []clientv3.LeaseID) {
	const streamCount = 30
	var streams []pb.Lease_LeaseKeepAliveClient
	var renewed atomic.Int64
	for _, client := range c.pinnedClients(streamCount) {
		stream := must(pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx))
		streams = append(streams, stream)
		go func() {
			for {
				expect(must(stream.Recv()).TTL == 600, "a renewal has the wrong TTL")
				renewed.Add(1)
			}
		}()
	}
	renew := func(ids []clientv3.LeaseID, meanGap time.Duration) {
		renewed.Store(0)
		due := time.Now()
		for i, id := range ids {
			due = due.Add(time.Duration(rand.ExpFloat64() * float64(meanGap)))
			time.Sleep(time.Until(due))
			check(streams[i%streamCount].Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}))
		}
		await(&renewed, len(ids), "renewals")
	}
	some, written := ids[:len(ids)*3/10], c.bytesWritten()
	c.once("keep-alive, each lease every 10 s", len(some), func() { renew(some, 10*time.Second/time.Duration(len(ids))) })
	report("keep-alive: disk", (c.bytesWritten()-written)/float64(len(some)), "B")
	others := ids[len(some):]
	c.once("keep-alive, all at once", len(others), func() { renew(others, 0) })
	c.repeat("keep-alive, 1 at a time", 1, func(int) { must(c.client(0).KeepAliveOnce(ctx, ids[rand.Intn(len(ids))])) })
}

// kubernetesEvents creates objects of which a thousand share a lease, and ends those leases.
func kubernetesEvents(c *cluster, size int) {
	const prefix = "/registry/events/"
	var events atomic.Int64
	watch(ctx, c.client(0), prefix, &events, clientv3.WithPrefix(), clientv3.WithPrevKV())
	var ids []clientv3.LeaseID
	for len(ids)*1000 < size {
		ids = append(ids, must(c.client(0).Grant(ctx, 3660)).ID)
	}
	c.once("create an event, 64 at a time", size, func() {
		forEach(size, 64, func(i int) {
			key := fmt.Sprintf("%s%08x", prefix, uint32(i)*2654435761)
			reply := must(c.client(i).Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).
				Then(clientv3.OpPut(key, noiseValue(700), clientv3.WithLease(ids[i/1000]))).Commit())
			expect(reply.Succeeded, "%s exists already", key)
		})
		await(&events, size, "events")
	})
	c.once("revoke the events, per key", size, func() {
		for _, id := range ids {
			must(c.client(0).Revoke(ctx, id))
		}
		await(&events, 2*size, "events")
	})
}

// locks passes the mutex of etcd's client among `size` contenders.
func locks(c *cluster, size int) {
	var mutexes []*concurrency.Mutex
	for _, client := range c.pinnedClients(size) {
		mutexes = append(mutexes, concurrency.NewMutex(must(concurrency.NewSession(client)), "/lock"))
	}
	var holders atomic.Int64
	c.repeat("hand-over", size, func(contender int) {
		check(mutexes[contender].Lock(ctx))
		expect(holders.Add(1) == 1, "the lock has two holders")
		time.Sleep(100 * time.Microsecond)
		holders.Add(-1)
		check(mutexes[contender].Unlock(ctx))
	})
}
