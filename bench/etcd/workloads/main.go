// SPDX-License-Identifier: MPL-2.0

// This program measures what one server of etcd's API spends on the work that its users send, and checks the answers.
//
// It starts three members with etcd's flags and with TLS, runs one scenario at one size, and prints a line for each
// figure: the row's name, the value, its unit, and the median latency in ms, separated by tabs. bench/etcd/workloads.py runs
// it on two stores. The exit code is 1 after a wrong answer or a failed call.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"
)

type scenario struct {
	name  string
	sizes []int
	run   func(c *cluster, size int)
}

var scenarios = []scenario{
	{"lists", []int{5000, 50000}, lists},
	{"small-lists", []int{15000, 150000}, smallLists},
	{"calls", []int{10000}, calls},
	{"watch-one-key", []int{1000, 10000}, watchOneKey},
	{"watch-many-keys", []int{1000, 10000}, watchManyKeys},
	{"history", []int{10000, 100000}, history},
	{"leases", []int{1000, 10000}, leases},
	{"locks", []int{5, 50}, locks},
	{"connections", []int{1000}, connections},
	{"passwords", []int{1000}, passwords},
	{"idle", []int{3}, idle},
	{"restart", []int{25000, 250000}, restart},
}

var (
	server      = flag.String("server", "etcd", "the command that takes etcd's flags, such as 'raftbus etcd'")
	firstPort   = flag.Int("port", 17700, "the first of six ports on loopback")
	parentDir   = flag.String("dir", "/var/tmp", "where the members' data is kept during the run")
	rowTime     = flag.Duration("for", time.Second, "how long a row repeats its operation")
	rowTurns    = flag.Int("turns", 3, "how often it does so at least")
	rowPattern  = flag.String("rows", "", "a regular expression: measure only the rows that match it")
	profileDir  = flag.String("profile", "", "a folder that receives a perf record of the servers for each row")
	perfOptions = flag.String("perf", "-F 2000", "options of perf record")

	wantedRows *regexp.Regexp
	ctx        = context.Background()
)

func main() {
	list := flag.Bool("list", false, "print each scenario with each of its sizes")
	name := flag.String("scenario", "", "the scenario to run")
	size := flag.Int("size", 0, "its number of keys, watches, revisions, leases or clients; 0 is its largest")
	flag.Parse()
	wantedRows = regexp.MustCompile(*rowPattern)
	for _, s := range scenarios {
		switch {
		case *list:
			for _, size := range s.sizes {
				fmt.Println(s.name, size)
			}
		case s.name == *name && *size == 0:
			run(s, s.sizes[len(s.sizes)-1])
		case s.name == *name:
			run(s, *size)
		}
	}
	if !*list {
		fmt.Fprintln(os.Stderr, "workloads: name a -scenario from -list")
		os.Exit(2)
	}
}

var running *cluster

// run ends the program.
func run(s scenario, size int) {
	running = newCluster(strings.Fields(*server))
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	// Both a killed member and a closed stdout raise SIGPIPE. The failed write reports the latter.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	go func() { <-signals; exit(2, "interrupted") }()
	running.start()
	s.run(running, size)
	exit(0, "")
}

// exit stops the members first. Only its first caller gets past remove.
func exit(code int, message string) {
	running.remove()
	if message != "" {
		fmt.Fprintln(os.Stderr, message)
	}
	os.Exit(code)
}

func expect(right bool, format string, details ...any) {
	if !right {
		exit(1, "wrong: "+*server+": "+fmt.Sprintf(format, details...))
	}
}

func check(err error) {
	expect(err == nil, "%v", err)
}

func must[T any](result T, err error) T {
	check(err)
	return result
}
