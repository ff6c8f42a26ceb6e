// SPDX-License-Identifier: MPL-2.0

// This program is the driver for etcd's Go client. measuring.py describes its input and output.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"strings"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

var (
	endpoints   = flag.String("endpoints", "", "the servers' URLs, separated by commas")
	certificate = flag.String("certificate", "", "for TLS, a self-signed certificate that clients and servers share")
	privateKey  = flag.String("key", "", "the key of that certificate")

	ctx     = context.Background()
	clients []*clientv3.Client // Each one is connected to one member.
)

func expect(right bool, format string, details ...any) {
	if !right {
		fmt.Fprintf(os.Stderr, "driver: "+format+"\n", details...)
		os.Exit(1)
	}
}

func check(err error) {
	expect(err == nil, "%v", err)
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func connect(endpoint string) *clientv3.Client {
	quiet := zap.NewProductionConfig()
	quiet.Level.SetLevel(zap.ErrorLevel)
	config := clientv3.Config{Endpoints: []string{endpoint}, LogConfig: &quiet}
	if *certificate != "" {
		identity := must(tls.LoadX509KeyPair(*certificate, *privateKey))
		config.TLS = &tls.Config{Certificates: []tls.Certificate{identity}, RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AddCert(must(x509.ParseCertificate(identity.Certificate[0])))
	}
	return must(clientv3.New(config))
}

func randomValue(size int) string {
	value := make([]byte, size)
	rand.Read(value)
	return string(value)
}

func leader() int {
	for member, client := range clients {
		if status := must(client.Status(ctx, client.Endpoints()[0])); status.Leader == status.Header.MemberId {
			return member
		}
	}
	expect(false, "no member leads")
	return 0
}

func main() {
	flag.Parse()
	for _, endpoint := range strings.Split(*endpoints, ",") {
		clients = append(clients, connect(endpoint))
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch work, arguments, _ := strings.Cut(lines.Text(), " "); {
		case work == "leader":
			fmt.Println(leader())
		case work == "median":
			fmt.Println(medianLatency().Seconds())
		case pacedLoads[work] != nil:
			fmt.Println(pace(work, arguments))
		default:
			fmt.Println(repeat(work, arguments))
		}
	}
}
