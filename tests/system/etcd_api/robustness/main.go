// SPDX-License-Identifier: MPL-2.0
// A robustness test for any server of etcd's API: random traffic on three members under faults,
// and a check of the recorded history.
package main

import (
	"flag"
	"fmt"
	"math/rand"
	"os"
	"os/signal"
	"runtime"
	"sort"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	seed    = flag.Int64("seed", 1, "chooses the options, the traffic and the faults")
	seconds = flag.Int("seconds", 30, "duration of the traffic")
	rate    = flag.Int("rate", 400, "requests per second, at most")
	inject  = flag.Bool("inject", false, "falsify the history afterwards, to test the checker")
	keep    = flag.Bool("keep", false, "keep the members' directories and logs")
	moves   = flag.Bool("moves", false, "afterwards, import and restore the data into new clusters, and resume watches there")
	faults  = flag.String("faults", "kill,killall,term,pause,lag,freeze,replace,move,cut", "the faults to draw from")
	began   = time.Now()
)

func now() time.Duration { return time.Since(began) }

// Tally counts what happened, by name.
type Tally struct {
	sync.Mutex
	counts map[string]int
}

func (t *Tally) add(name string, n int) {
	t.Lock()
	defer t.Unlock()
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	t.counts[name] += n
}

func (t *Tally) String() string {
	var parts []string
	for name, n := range t.counts {
		parts = append(parts, fmt.Sprintf("%s=%d", name, n))
	}
	sort.Strings(parts)
	return strings.Join(parts, ", ")
}

func main() {
	flag.Parse()
	runtime.LockOSThread() // The members end with the thread that has started them.
	cluster := newCluster(rand.New(rand.NewSource(*seed)))
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() { <-signals; cluster.down(false); os.Exit(2) }()
	if !cluster.up() {
		fmt.Println("the members did not start; see", cluster.home)
		cluster.down(true)
		os.Exit(2)
	}
	traffic := newTraffic(cluster)
	traffic.start()
	cluster.torment(now() + time.Duration(*seconds)*time.Second)
	traffic.finish()
	var saved []Move
	for _, move := range cluster.moves() {
		if *moves && cluster.succeeds(move.save...) {
			saved = append(saved, move)
		}
	}
	cluster.stopAll()

	report := check(traffic.history)
	for _, move := range saved {
		cluster.playMove(move, report, traffic.final)
	}
	wrong := append(cluster.problems, report.wrong...)
	fmt.Printf("seed %d\nfaults: %s\nchecked: %s\nerrors: %s\n", *seed, &cluster.tally, &report.tally, &traffic.errors)
	if *inject && len(wrong) == 0 {
		wrong = testChecker(traffic.history)
	}
	for i, line := range wrong {
		if i < 12 {
			fmt.Printf("wrong: %.900s\n", line)
		}
	}
	cluster.down(*keep || len(wrong) > 0)
	if len(wrong) > 0 {
		fmt.Printf("%d violations; the logs are in %s\n", len(wrong), cluster.home)
		os.Exit(1)
	}
	fmt.Println("right: no violation")
}
