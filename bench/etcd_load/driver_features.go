// SPDX-License-Identifier: MPL-2.0

// The features of interfaces.py.
package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"sync"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	itemBytes = 100
	txnOpsMax = 128
	pageKeys  = 1000
	leaseTTL  = 3600
)

var session *concurrency.Session // A program keeps one session for all its locks.

// repeat takes KEY AMOUNT REVISION CALLS, and returns the result of the last call.
func repeat(feature, arguments string) (result int) {
	var key string
	var amount, calls int
	var revision int64
	must(fmt.Sscan(arguments, &key, &amount, &revision, &calls))
	for number := 0; number < calls; number++ {
		result = call(clients[0], feature, key, amount, revision, number)
	}
	return result
}

func call(client *clientv3.Client, feature, key string, amount int, revision int64, number int) int {
	switch feature {
	case "get":
		return len(must(client.Get(ctx, key)).Kvs[0].Value)
	case "set":
		must(client.Put(ctx, key, strings.Repeat("v", amount)))
	case "delete":
		return int(must(client.Delete(ctx, fmt.Sprint(key, number, "/"), clientv3.WithPrefix())).Deleted)
	case "scan":
		return scan(client, key)
	case "txn", "import":
		return fill(client, key, amount)
	case "watch", "history":
		return readEvents(client, key, amount, revision)
	case "lease":
		lease := must(client.Grant(ctx, leaseTTL)).ID
		must(client.KeepAliveOnce(ctx, lease))
		must(client.Revoke(ctx, lease))
	case "leases":
		return len(must(client.Leases(ctx)).Leases)
	case "lock":
		if session == nil {
			session = must(concurrency.NewSession(client))
		}
		mutex := concurrency.NewMutex(session, key)
		check(mutex.Lock(ctx))
		check(mutex.Unlock(ctx))
	case "handover":
		handOver(client, key, amount)
	case "backup":
		snapshot := must(client.Snapshot(ctx))
		defer snapshot.Close()
		return int(must(io.Copy(io.Discard, snapshot)))
	case "grant": // Only the preparation uses this case and the next one.
		must(client.Grant(ctx, leaseTTL))
	case "revision":
		return int(must(client.Get(ctx, key)).Header.Revision)
	default:
		expect(false, "unknown work %q", feature)
	}
	return amount
}

var waiterSessions []*concurrency.Session // Contenders for one mutex cannot share a session.

func handOver(client *clientv3.Client, key string, waiters int) {
	for len(waiterSessions) < waiters {
		waiterSessions = append(waiterSessions, must(concurrency.NewSession(client, concurrency.WithTTL(leaseTTL))))
	}
	var served sync.WaitGroup
	served.Add(waiters)
	for _, own := range waiterSessions[:waiters] {
		go func(mutex *concurrency.Mutex) {
			check(mutex.Lock(ctx))
			check(mutex.Unlock(ctx))
			served.Done()
		}(concurrency.NewMutex(own, key))
	}
	served.Wait()
}

func scan(client *clientv3.Client, prefix string) (keys int) {
	options := []clientv3.OpOption{clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)), clientv3.WithLimit(pageKeys)}
	for start := prefix; ; {
		page := must(client.Get(ctx, start, options...))
		if keys == 0 {
			options = append(options, clientv3.WithRev(page.Header.Revision))
		}
		keys += len(page.Kvs)
		if !page.More {
			return keys
		}
		start = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func fill(client *clientv3.Client, prefix string, keys int) (written int) {
	for written < keys {
		var puts []clientv3.Op
		for i := written; i < keys && len(puts) < txnOpsMax; i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, i), hex.EncodeToString([]byte(randomValue(itemBytes/2)))))
		}
		written += len(must(client.Txn(ctx).Then(puts...).Commit()).Responses)
	}
	return written
}

func readEvents(client *clientv3.Client, prefix string, wanted int, revision int64) (events int) {
	scope, cancel := context.WithCancel(ctx)
	defer cancel()
	for reply := range client.Watch(scope, prefix, clientv3.WithPrefix(), clientv3.WithRev(revision+1)) {
		check(reply.Err())
		if events += len(reply.Events); events >= wanted {
			break
		}
	}
	return events
}
