// SPDX-License-Identifier: MPL-2.0

// Scenarios that an operator cares about: connections, passwords, a quiet cluster, and restarts.
package main

import (
	"math/rand"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

// connections opens `size` connections with TLS, and uses all of them.
func connections(c *cluster, size int) {
	objects := newModel(1000, 256)
	c.store(objects)
	c.settle()
	var clients []*clientv3.Client
	memory := c.memory()
	c.once("connect and get", size, func() { clients = c.pinnedClients(size) })
	report("memory of a connection", (c.memory()-memory)/float64(size), "B")
	c.rest("idle connections", 2*time.Second)
	c.repeat("get on each", size, func(caller int) { objects.any().get(clients[caller]) })
	c.repeat("put on each", size, func(caller int) { must(clients[caller].Put(ctx, objects.any().key, noiseValue(256))) })
}

// passwords lets a user with a role for one prefix log in, read and write `size` keys.
func passwords(c *cluster, size int) {
	objects, admin := newModel(size, 256), c.client(0)
	c.store(objects)
	for _, name := range []string{"root", "app"} {
		must(admin.RoleAdd(ctx, name))
		must(admin.UserAdd(ctx, name, "password of "+name))
		must(admin.UserGrantRole(ctx, name, name))
	}
	must(admin.RoleGrantPermission(ctx, "app", pods, clientv3.GetPrefixRangeEnd(pods), clientv3.PermissionType(clientv3.PermReadWrite)))
	must(admin.AuthEnable(ctx))
	c.settle()
	logIn := func(urls ...string) *clientv3.Client {
		return c.connect(clientv3.Config{Endpoints: urls, Username: "app", Password: "password of app"})
	}
	c.repeat("log in and get", 1, func(int) {
		client := logIn(clientURL(rand.Intn(members)))
		defer client.Close()
		objects.any().get(client)
	})
	client := logIn(allURLs()...)
	_, err := client.Get(ctx, "/elsewhere")
	expect(err == rpctypes.ErrPermissionDenied, "a read outside the role gives %v", err)
	c.repeat("get, 1 at a time", 1, func(int) { objects.any().get(client) })
	c.repeat("get, 64 at a time", 64, func(int) { objects.any().get(client) })
	c.repeat("put, 64 at a time", 64, func(int) { must(client.Put(ctx, objects.any().key, noiseValue(256))) })
	c.rest("idle", 3*time.Second)
}

// idle measures a cluster that is only monitored.
func idle(c *cluster, _ int) {
	c.store(newModel(100, 256))
	time.Sleep(time.Second)
	c.rest("idle", 5*time.Second)
	report("memory of a member", c.memory()/members/1e6, "MB")
	report("disk usage of a member", c.diskUsage()/members/1e6, "MB")
	c.repeat("/health", 1, func(int) {
		expect(strings.Contains(must(c.fetch(rand.Intn(members), "/health", "")), `"true"`), "a member is not healthy")
	})
	c.repeat("/metrics", 1, func(int) {
		expect(strings.Contains(must(c.fetch(rand.Intn(members), "/metrics", "")), "etcd_server_has_leader 1"), "a metric is missing")
	})
}

// restart stores `size` objects of 2 kB, and then kills and starts a follower.
func restart(c *cluster, size int) {
	objects := newModel(size, 2000)
	bytes, written := float64(size*(2000+len(objects[0].key))), c.bytesWritten()
	c.once("fill, per key", size, func() { c.store(objects) })
	report("disk bytes per byte of the fill", (c.bytesWritten()-written)/members/bytes, "x")
	report("disk usage of a member", c.diskUsage()/members/1e6, "MB")
	report("memory of a member", c.memory()/members/1e6, "MB")

	member := c.follower()
	c.stopMember(member, syscall.SIGKILL)
	took := timeOf(func() {
		c.startMember(member)
		c.awaitMember(member)
	})
	report("start after kill -9", cpuOf(c.pid(member)).Seconds()*1e6, "µs CPU", took)
	report("memory after the start", memoryOf(c.pid(member))/1e6, "MB")
	client := c.pinnedClient(member)
	c.once("first list in pages of 10,000", 1, func() { objects.list(client, 10000, 0) })
	c.repeatRead("count", func() { objects.query(client, clientv3.WithCountOnly()) })
}
