// SPDX-License-Identifier: MPL-2.0

// Scenarios that read and write keys.
package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"math/rand"
	"path"
	"strings"

	"go.etcd.io/etcd/clientv3"
)

// lists reads `size` objects of 2 kB in every way, at the present and after a fifth of them has changed.
func lists(c *cluster, size int) {
	objects, client := newModel(size, 2000), c.client(0)
	revision := c.store(objects)
	c.settle()
	c.repeatRead("list in pages of 500", func() { objects.list(client, 500, 0) })
	c.repeatRead("list in pages of 10,000", func() { objects.list(client, 10000, 0) })
	c.repeatRead("list a namespace of 100", func() {
		namespace := objects[rand.Intn(size/100)*100:][:100]
		namespace.expectEqual(must(client.Get(ctx, path.Dir(namespace[0].key)+"/", clientv3.WithPrefix())).Kvs)
	})
	indexReads(c, objects)
	c.repeatRead("snapshot", func() {
		snapshot := must(client.Snapshot(ctx))
		defer snapshot.Close()
		bytes := must(io.Copy(io.Discard, snapshot))
		expect(bytes > int64(size)*2000, "the snapshot has only %d bytes", bytes)
	})

	c.store(objects.changed(5))
	c.settle()
	c.repeatRead("old list in pages of 500", func() { objects.list(client, 500, revision) })
	c.repeatRead("old limit 1", func() {
		objects[:1].expectEqual(objects.query(client, clientv3.WithLimit(1), clientv3.WithRev(revision)))
	})
	c.repeat("old get, 16 callers", 16, func(caller int) { objects.any().get(c.client(caller), clientv3.WithRev(revision)) })
}

// smallLists has values of 500 bytes, which a store may keep beside their keys.
func smallLists(c *cluster, size int) {
	objects := newModel(size, 500)
	c.store(objects)
	c.settle()
	c.repeatRead("list in pages of 10,000", func() { objects.list(c.client(0), 10000, 0) })
	indexReads(c, objects)
	some := size / 10
	c.once("delete a range, per key", some, func() {
		deleted := must(c.client(0).Delete(ctx, pods, clientv3.WithRange(objects[some].key))).Deleted
		expect(deleted == int64(some), "%d keys were deleted instead of %d", deleted, some)
	})
}

// indexReads need all keys of the range, but at most one value.
func indexReads(c *cluster, objects model) {
	client := c.client(0)
	c.repeatRead("count", func() { objects.query(client, clientv3.WithCountOnly()) })
	c.repeatRead("limit 1", func() { objects[:1].expectEqual(objects.query(client, clientv3.WithLimit(1))) })
	keys := make(model, len(objects))
	for i := range keys {
		keys[i].key = objects[i].key
	}
	c.repeatRead("keys only", func() { keys.expectEqual(objects.query(client, clientv3.WithKeysOnly())) })
}

// calls sends single requests to `size` keys of 256 bytes, as etcd's own benchmark does.
func calls(c *cluster, size int) {
	objects := newModel(size, 256)
	c.store(objects)
	c.settle()
	for _, callers := range []int{1, 64} {
		c.repeat(fmt.Sprintf("get, %d at a time", callers), callers, func(caller int) { objects.any().get(c.client(caller)) })
		c.repeat(fmt.Sprintf("serializable get, %d at a time", callers), callers, func(caller int) {
			objects.any().get(c.client(caller), clientv3.WithSerializable())
		})
	}
	c.repeat("JSON get, 1 at a time", 1, func(int) {
		o := objects.any()
		reply := must(c.fetch(rand.Intn(members), "/v3/kv/range", `{"key":"`+base64Of(o.key)+`"}`))
		expect(strings.Contains(reply, base64Of(o.value)), "the JSON reply lacks the value of %s", o.key)
	})
	c.repeat("txn of 128 gets, 4 at a time", 4, func(caller int) {
		some := objects[rand.Intn(size-128):][:128]
		var gets []clientv3.Op
		for _, o := range some {
			gets = append(gets, clientv3.OpGet(o.key))
		}
		for i, result := range must(c.client(caller).Txn(ctx).Then(gets...).Commit()).Responses {
			some[i : i+1].expectEqual(result.GetResponseRange().Kvs)
		}
	})

	for _, callers := range []int{1, 64} {
		row, written := fmt.Sprintf("put, %d at a time", callers), c.bytesWritten()
		latencies := c.repeat(row, callers, func(caller int) {
			must(c.client(caller).Put(ctx, objects.any().key, noiseValue(256)))
		})
		if latencies != nil {
			report(row+": p99", quantile(latencies, 0.99).Seconds()*1e3, "ms")
			report(row+": disk per member", (c.bytesWritten()-written)/members/float64(len(latencies)), "B")
		}
	}
	c.repeat("txn of 128 puts, 4 at a time", 4, func(caller int) {
		var puts []clientv3.Op
		for _, o := range objects[rand.Intn(size-128):][:128] {
			puts = append(puts, clientv3.OpPut(o.key, noiseValue(256)))
		}
		results := must(c.client(caller).Txn(ctx).Then(puts...).Commit()).Responses
		expect(len(results) == 128, "a transaction has %d results", len(results))
	})
	objects.query(c.client(0), clientv3.WithCountOnly())
}

func base64Of(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
