// SPDX-License-Identifier: MPL-2.0

// The mode of workloads.py. It measures what one server of etcd's API spends on the work that its users send.
//
// It starts three members with etcd's flags and with TLS, runs one scenario at one size, and prints a line for each
// figure: the row's name, the value, its unit, and the median latency in ms, separated by tabs.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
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
	server       = flag.String("server", "etcd", "the command that takes etcd's flags, such as 'raftbus etcd'")
	firstPort    = flag.Int("port", 17700, "the first of six ports on loopback")
	parentDir    = flag.String("dir", "/var/tmp", "where the members' data is kept during the run")
	rowTurns     = flag.Int("turns", 3, "how often it does so at least")
	rowPattern   = flag.String("rows", "", "a regular expression: measure only the rows that match it")
	profileDir   = flag.String("profile", "", "a folder that receives a perf record of the servers for each row")
	perfOptions  = flag.String("perf", "-F 2000", "options of perf record")
	listOnly     = flag.Bool("list", false, "print each scenario with each of its sizes")
	scenarioName = flag.String("scenario", "", "the scenario to run")
	scenarioSize = flag.Int("size", 0, "its number of keys, watches, revisions, leases or clients; 0 is its largest")

	wantedRows *regexp.Regexp
)

func runWorkloads() {
	wantedRows = regexp.MustCompile(*rowPattern)
	for _, s := range scenarios {
		switch {
		case *listOnly:
			for _, size := range s.sizes {
				fmt.Println(s.name, size)
			}
		case s.name == *scenarioName && *scenarioSize == 0:
			runScenario(s, s.sizes[len(s.sizes)-1])
		case s.name == *scenarioName:
			runScenario(s, *scenarioSize)
		}
	}
	if !*listOnly {
		exit(2, "etcd_load: name a -scenario from -list")
	}
}

var running *cluster

// runScenario ends the program.
func runScenario(s scenario, size int) {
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
