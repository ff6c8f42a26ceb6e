// SPDX-License-Identifier: MPL-2.0

// The mode of overload.py, which describes its output. After the options, it takes OP VALUE CALLS TIMEOUT_MS.
package main

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// The values of the operation MIXED have these sizes in turn. Their mean is 32 KiB.
var mixedSizes = []int{100, 100, 100, 4000, 100, 100, 100, 64000, 100, 100, 100, 4000, 100, 100, 100, 451088}

func outcomeOf(client *clientv3.Client, op, value string, timeout time.Duration) string {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var err error
	if op == "SCAN" {
		_, err = client.Get(ctx, value, clientv3.WithPrefix())
	} else {
		_, err = client.Put(ctx, "load", value)
	}
	if err == nil {
		return "ok"
	}
	if op == "SCAN" || strings.Contains(err.Error(), "too many requests") {
		return "no"
	}
	return "unknown"
}

func overload() {
	var op, text string
	var calls, timeoutMs int
	must(fmt.Sscan(strings.Join(flag.Args(), " "), &op, &text, &calls, &timeoutMs))
	client := connect(allEndpoints()...)
	expect(outcomeOf(client, "SET", "", 30*time.Second) == "ok", "the cluster takes no writes")
	began := time.Now()
	var pending sync.WaitGroup
	for number := 0; number < calls; number++ {
		due := time.Duration(float64(number) / *rate * float64(time.Second))
		time.Sleep(due - time.Since(began))
		value := text
		if op == "MIXED" {
			value = strings.Repeat(value, mixedSizes[number%len(mixedSizes)])
		}
		pending.Add(1)
		go func() {
			defer pending.Done()
			outcome := outcomeOf(client, op, value, time.Duration(timeoutMs)*time.Millisecond)
			fmt.Println(outcome, due.Seconds(), time.Since(began).Seconds())
		}()
	}
	pending.Wait()
}
