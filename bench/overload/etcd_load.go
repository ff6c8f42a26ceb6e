// SPDX-License-Identifier: MPL-2.0
// The load generator of run.py for etcd's client. Its first argument lists the endpoints.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// The values of the operation MIXED have these sizes in turn. Their mean is 32 KiB.
var mixedSizes = []int{100, 100, 100, 4000, 100, 100, 100, 64000, 100, 100, 100, 4000, 100, 100, 100, 451088}

func call(client *clientv3.Client, op, value string, timeout time.Duration) string {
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

func main() {
	var rate float64
	var calls, timeoutMs int
	if len(os.Args) != 7 {
		log.Fatal("usage: etcd_load ENDPOINTS OP VALUE RATE CALLS TIMEOUT_MS")
	}
	if _, err := fmt.Sscan(strings.Join(os.Args[4:], " "), &rate, &calls, &timeoutMs); err != nil {
		log.Fatal(err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		log.Fatal(err)
	}
	if call(client, "SET", "", 30*time.Second) != "ok" {
		log.Fatal("the cluster takes no writes")
	}
	began := time.Now()
	var pending sync.WaitGroup
	for number := 0; number < calls; number++ {
		due := time.Duration(float64(number) / rate * float64(time.Second))
		time.Sleep(due - time.Since(began))
		value := os.Args[3]
		if os.Args[2] == "MIXED" {
			value = strings.Repeat(value, mixedSizes[number%len(mixedSizes)])
		}
		pending.Add(1)
		go func() {
			defer pending.Done()
			outcome := call(client, os.Args[2], value, time.Duration(timeoutMs)*time.Millisecond)
			fmt.Println(outcome, due.Seconds(), time.Since(began).Seconds())
		}()
	}
	pending.Wait()
}
