// SPDX-License-Identifier: MPL-2.0

// etcd_load is the load generator for etcd's API. It uses etcd's own client, and checks the answers.
//
// usage: etcd_load MODE [OPTION...]
//
// Each benchmark has its modes in the files of its name. The exit code is 1 after a wrong answer or a failed call.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"io"
	"math/rand"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
	"google.golang.org/grpc/grpclog"
)

const patience = time.Minute // The timeout of a call that must succeed.

var modes = map[string]func(){
	"control-plane": controlPlane,
	"driver":        drive,
	"overload":      overload,
	"workloads":     runWorkloads,

	"fill":     fillInOrder,
	"set":      closedLoopSets,
	"get":      closedLoopGets,
	"failover": failover,
	"serving":  reportServing,

	"store-fill":     onLargeStore(fillStore),
	"store-list":     onLargeStore(listStore),
	"store-snapshot": onLargeStore(readSnapshot),
	"store-update":   onLargeStore(updateStore),
}

var (
	endpoints   = flag.String("endpoints", "", "the servers' URLs, separated by commas")
	certificate = flag.String("certificate", "", "for TLS, a self-signed certificate that clients and servers share")
	privateKey  = flag.String("key", "", "the key of that certificate")
	keyCount    = flag.Int("keys", 100000, "the number of keys")
	valueBytes  = flag.Int("value-bytes", 64, "the size of each value")
	inFlight    = flag.Int("in-flight", 256, "the maximum number of requests in flight")
	rate        = flag.Float64("rate", 0, "requests per second, or 0 for as many as possible")
	warmUp      = flag.Duration("warm-up", time.Second, "how long the load runs before the measurement")
	duration    = flag.Duration("duration", time.Second, "the length of a measurement")

	ctx = context.Background()
)

func main() {
	if len(os.Args) < 2 || modes[os.Args[1]] == nil {
		exit(2, "usage: etcd_load MODE [OPTION...]; main.go lists the modes")
	}
	check(flag.CommandLine.Parse(os.Args[2:]))
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	modes[os.Args[1]]()
}

// exit first stops the members that this program has started.
func exit(code int, message string) {
	if running != nil {
		running.remove()
	}
	if message != "" {
		fmt.Fprintln(os.Stderr, message)
	}
	os.Exit(code)
}

func expect(right bool, format string, details ...any) {
	if !right {
		exit(1, "etcd_load: "+fmt.Sprintf(format, details...))
	}
}

func check(err error) {
	expect(err == nil, "%v", err)
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func allEndpoints() []string { return strings.Split(*endpoints, ",") }

// connect returns a client that balances its calls over these servers.
func connect(urls ...string) *clientv3.Client {
	config := clientv3.Config{Endpoints: urls}
	if *certificate != "" {
		identity := must(tls.LoadX509KeyPair(*certificate, *privateKey))
		config.TLS = &tls.Config{Certificates: []tls.Certificate{identity}, RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AddCert(must(x509.ParseCertificate(identity.Certificate[0])))
	}
	return quietClient(config)
}

// connectToEach returns one client for each endpoint.
func connectToEach() (clients []*clientv3.Client) {
	for _, endpoint := range allEndpoints() {
		clients = append(clients, connect(endpoint))
	}
	return clients
}

func quietClient(config clientv3.Config) *clientv3.Client {
	quiet := zap.NewProductionConfig()
	quiet.Level.SetLevel(zap.ErrorLevel)
	config.LogConfig = &quiet
	return must(clientv3.New(config))
}

func randomValue(size int) string {
	value := make([]byte, size)
	rand.Read(value)
	return string(value)
}

func quantile(times []time.Duration, share float64) time.Duration {
	sort.Slice(times, func(a, b int) bool { return times[a] < times[b] })
	return times[int(share*float64(len(times)))]
}

// forEach calls work for 0 to count - 1, with so many calls at a time.
func forEach(count, atOnce int, work func(i int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for worker := 0; worker < atOnce; worker++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				work(i)
			}
		}()
	}
	group.Wait()
}
