// SPDX-License-Identifier: MPL-2.0

// Scenarios that watch the present and the past.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

const watchClients = 30

// watch returns once the watch exists. It counts the events, and checks that their revisions never fall.
func watch(scope context.Context, client *clientv3.Client, key string, events *atomic.Int64, options ...clientv3.OpOption) {
	responses := client.Watch(scope, key, append(options, clientv3.WithCreatedNotify())...)
	created := <-responses
	expect(created.Created && created.Err() == nil, "a watch was refused: %v", created.Err())
	go func() {
		var revision int64
		for response := range responses {
			expect(response.Err() == nil || scope.Err() != nil, "a watch has ended: %v", response.Err())
			for _, event := range response.Events {
				if event.Kv.ModRevision < revision {
					expect(false, "revision %d follows %d", event.Kv.ModRevision, revision)
				}
				revision = event.Kv.ModRevision
			}
			events.Add(int64(len(response.Events)))
		}
	}()
}

// watchOneKey has `size` watches on the same key, as when every process follows a configuration.
func watchOneKey(c *cluster, size int) {
	var events atomic.Int64
	clients := c.pinnedClients(watchClients)
	forEach(size, watchClients, func(i int) { watch(ctx, clients[i%watchClients], "/config", &events) })
	c.settle()
	for _, valueSize := range []int{256, 8000} {
		c.repeatBatch(fmt.Sprintf("event of %d B", valueSize), 1, size, func(int) {
			events.Store(0)
			must(c.client(0).Put(ctx, "/config", noiseValue(valueSize)))
			await(&events, size, "events")
		})
	}
}

// watchManyKeys has one watch on each of `size` keys.
func watchManyKeys(c *cluster, size int) {
	var events, puts atomic.Int64
	objects, clients := newModel(size, 256), c.pinnedClients(watchClients)
	watchAll := func(options ...clientv3.OpOption) {
		forEach(size, watchClients, func(i int) { watch(ctx, clients[i%watchClients], objects[i].key, &events, options...) })
	}
	memory := c.memory()
	c.once("create a watch", size, func() { watchAll() })
	report("memory of a watch", (c.memory()-memory)/float64(size), "B")
	c.repeat("put and its event, 64 at a time", 64, func(caller int) {
		must(c.client(caller).Put(ctx, objects.any().key, noiseValue(256)))
		puts.Add(1)
	})
	await(&events, int(puts.Load()), "events")
	watchAll(clientv3.WithProgressNotify())
	c.rest("idle with progress_notify", 5*time.Second)
}

// history writes `size` revisions, lets watches catch up from the first one, and compacts them.
func history(c *cluster, size int) {
	objects, first := newModel(size/10, 500), c.revision()+1
	written := c.bytesWritten()
	c.once("put, 256 at a time", size, func() {
		forEach(size, 256, func(i int) { must(c.client(i).Put(ctx, objects[i%len(objects)].key, noiseValue(500))) })
	})
	report("disk bytes per byte of those puts", (c.bytesWritten()-written)/members/float64(size*(500+len(objects[0].key))), "x")
	const quietKeys = 100
	quietKey := func(i int) string { return fmt.Sprintf("/quiet/%03d", i) }
	forEach(quietKeys, 16, func(i int) { must(c.client(i).Put(ctx, quietKey(i), "")) })

	clients := c.pinnedClients(members)
	catchUp := func(watches, eventsEach int, key func(i int) string, options ...clientv3.OpOption) {
		var events atomic.Int64
		scope, cancel := context.WithCancel(ctx)
		defer cancel()
		client := clients[rand.Intn(members)]
		for i := 0; i < watches; i++ {
			watch(scope, client, key(i), &events, append(options, clientv3.WithRev(first))...)
		}
		await(&events, watches*eventsEach, "events of the past")
	}
	c.repeatBatch("catch up on all, per event", 1, size, func(int) {
		catchUp(1, size, func(int) string { return pods }, clientv3.WithPrefix(), clientv3.WithPrevKV())
	})
	c.repeat("catch up on a quiet key", 1, func(int) { catchUp(1, 1, quietKey) })
	c.repeat("catch up on 100 quiet keys", 1, func(int) { catchUp(quietKeys, 1, quietKey) })

	last := c.revision()
	c.once("compact, per revision", size, func() { must(c.client(0).Compact(ctx, last, clientv3.WithCompactPhysical())) })
	_, err := c.client(0).Get(ctx, objects[0].key, clientv3.WithRev(last-1))
	expect(err == rpctypes.ErrCompacted, "a read before the compaction gives %v", err)
	objects.query(c.client(0), clientv3.WithCountOnly())
}
