// SPDX-License-Identifier: MPL-2.0

// Objects like those of Kubernetes, and a model of them to check the answers against.
package main

import (
	"fmt"
	"math/rand"
	"sort"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

const (
	pods      = "/registry/pods/"
	noiseSpan = 1 << 22
)

var noise = func() string {
	bytes := make([]byte, noiseSpan+1<<16)
	rand.Read(bytes)
	return string(bytes)
}()

// randomValue cannot be compressed, and needs no memory of its own.
func noiseValue(size int) string {
	return noise[rand.Intn(noiseSpan):][:size]
}

type object struct{ key, value string }

// A model has its objects in the order of their keys.
type model []object

// newModel puts a hundred objects into each namespace.
func newModel(count, valueSize int) model {
	objects := make(model, count)
	for i := range objects {
		objects[i] = object{fmt.Sprintf("%steam-%05d/web-%08x", pods, i/100, uint32(i)*2654435761), noiseValue(valueSize)}
	}
	sort.Slice(objects, func(a, b int) bool { return objects[a].key < objects[b].key })
	return objects
}

func (m model) any() object { return m[rand.Intn(len(m))] }

// changed returns other values for each n-th object.
func (m model) changed(n int) (some model) {
	for i := 0; i < len(m); i += n {
		some = append(some, object{m[i].key, noiseValue(len(m[i].value))})
	}
	return some
}

// store writes the objects in random order, a hundred in a transaction, and returns the last revision.
func (c *cluster) store(objects model) int64 {
	order := rand.Perm(len(objects))
	forEach((len(objects)+99)/100, 4, func(batch int) {
		var puts []clientv3.Op
		for i := batch * 100; i < batch*100+100 && i < len(order); i++ {
			puts = append(puts, clientv3.OpPut(objects[order[i]].key, objects[order[i]].value))
		}
		must(c.client(batch).Txn(ctx).Then(puts...).Commit())
	})
	return c.revision()
}

func (c *cluster) revision() int64 {
	return must(c.client(0).Get(ctx, "revision")).Header.Revision
}

func (m model) expectEqual(found []*mvccpb.KeyValue) {
	expect(len(found) == len(m), "%d keys instead of %d", len(found), len(m))
	for i, pair := range found {
		if string(pair.Key) != m[i].key || string(pair.Value) != m[i].value {
			expect(false, "%s differs from the model's %s", pair.Key, m[i].key)
		}
	}
}

func (o object) get(client *clientv3.Client, options ...clientv3.OpOption) {
	model{o}.expectEqual(must(client.Get(ctx, o.key, options...)).Kvs)
}

// list reads all objects in pages, as kube-apiserver does. Revision 0 is the present.
func (m model) list(client *clientv3.Client, pageSize, revision int64) {
	for start := pods; len(m) > 0; {
		page := must(client.Get(ctx, start, clientv3.WithRange(clientv3.GetPrefixRangeEnd(pods)),
			clientv3.WithLimit(pageSize), clientv3.WithRev(revision)))
		n := len(page.Kvs)
		expect(n > 0 && page.Count == int64(len(m)) && page.More == (n < len(m)),
			"a page has %d keys, count %d and more %v, with %d keys left", n, page.Count, page.More, len(m))
		m[:n].expectEqual(page.Kvs)
		start, m = m[n-1].key+"\x00", m[n:]
		if revision == 0 {
			revision = page.Header.Revision
		}
	}
}

// query reads the prefix of all objects, and checks the count.
func (m model) query(client *clientv3.Client, options ...clientv3.OpOption) []*mvccpb.KeyValue {
	reply := must(client.Get(ctx, pods, append(options, clientv3.WithPrefix())...))
	expect(reply.Count == int64(len(m)), "the count is %d instead of %d", reply.Count, len(m))
	return reply.Kvs
}
