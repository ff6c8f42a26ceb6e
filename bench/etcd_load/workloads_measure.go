// SPDX-License-Identifier: MPL-2.0

// What the members spend, and the loops that turn it into rows.
package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// cpuOf reads the process's CPU clock, which is finer than the ticks in /proc and includes threads that have ended.
func cpuOf(pid int) time.Duration {
	var now syscall.Timespec
	clock := ^pid<<3 | 2 // As clock_getcpuclockid(3) computes it.
	_, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(clock), uintptr(unsafe.Pointer(&now)), 0)
	expect(errno == 0, "member %d has ended", pid)
	return time.Duration(now.Nano())
}

// procField adds up a field over the files of the process that match the pattern.
func procField(pid int, pattern, field string) (sum float64) {
	for _, path := range must(filepath.Glob(fmt.Sprint("/proc/", pid, "/", pattern))) {
		text, _ := os.ReadFile(path) // A thread may have ended.
		if _, rest, found := strings.Cut(string(text), "\n"+field+":"); found {
			sum += must(strconv.ParseFloat(strings.Fields(rest)[0], 64))
		}
	}
	return sum
}

// memoryOf omits mapped files, because both stores also use the page cache.
func memoryOf(pid int) float64 { return procField(pid, "status", "RssAnon") * 1024 }

func (c *cluster) total(of func(pid int) float64) (sum float64) {
	for i := range c.processes {
		sum += of(c.pid(i))
	}
	return sum
}

func (c *cluster) cpuMicros() float64 {
	return c.total(func(pid int) float64 { return cpuOf(pid).Seconds() * 1e6 })
}

func (c *cluster) bytesWritten() float64 {
	return c.total(func(pid int) float64 { return procField(pid, "io", "write_bytes") })
}

func (c *cluster) wakeUps() float64 {
	return c.total(func(pid int) float64 { return procField(pid, "task/*/status", "voluntary_ctxt_switches") })
}

func (c *cluster) memory() float64 { return c.total(memoryOf) }

func (c *cluster) diskUsage() (bytes float64) {
	filepath.Walk(c.dir, func(_ string, file fs.FileInfo, err error) error {
		if err == nil {
			bytes += float64(file.Sys().(*syscall.Stat_t).Blocks) * 512
		}
		return nil
	})
	return bytes
}

// settle waits until the members have done their background work, for ten seconds at most.
func (c *cluster) settle() {
	const step, quietMicros = 200 * time.Millisecond, 20e3
	for began := time.Now(); time.Since(began) < 10*time.Second; {
		before := c.cpuMicros()
		time.Sleep(step)
		if c.cpuMicros()-before < quietMicros {
			return
		}
	}
}

func report(row string, value float64, unit string, latencies ...time.Duration) {
	if !wantedRows.MatchString(row) {
		return
	}
	median := "-"
	if len(latencies) > 0 {
		median = fmt.Sprintf("%.2f", quantile(latencies, 0.5).Seconds()*1e3)
	}
	must(fmt.Printf("%s\t%.4g\t%s\t%s\n", row, value, unit, median))
}

// profile returns the function that ends the recording.
func (c *cluster) profile(row string) (stop func()) {
	if *profileDir == "" || !wantedRows.MatchString(row) {
		return func() {}
	}
	file := filepath.Join(*profileDir, regexp.MustCompile(`\W+`).ReplaceAllString(row, "-")+".perf")
	// perf starts the shell once it is recording, and ends with it.
	perf := exec.Command("perf", append(strings.Fields("record -q "+*perfOptions), "-o", file,
		"-p", fmt.Sprintf("%d,%d,%d", c.pid(0), c.pid(1), c.pid(2)), "--", "sh", "-c", "echo; read line")...)
	input, output := must(perf.StdinPipe()), must(perf.StdoutPipe())
	check(perf.Start())
	must(output.Read(make([]byte, 1)))
	return func() {
		input.Close()
		perf.Wait()
	}
}

// once measures work that later rows depend on, so it always runs. Its background work counts too.
func (c *cluster) once(row string, operations int, work func()) {
	defer c.profile(row)()
	before := c.cpuMicros()
	work()
	c.settle()
	report(row, (c.cpuMicros()-before)/float64(operations), "µs CPU")
}

// repeat lets each of the callers repeat the operation for the time of a row, and returns the latencies.
func (c *cluster) repeat(row string, callers int, operation func(caller int)) []time.Duration {
	return c.repeatBatch(row, callers, 1, operation)
}

// repeatBatch is repeat for a call that counts as several operations.
func (c *cluster) repeatBatch(row string, callers, operations int, call func(caller int)) (latencies []time.Duration) {
	if !wantedRows.MatchString(row) {
		return nil
	}
	defer c.profile(row)()
	var mutex sync.Mutex
	before, began := c.cpuMicros(), time.Now()
	forEach(callers, callers, func(caller int) {
		for turn := 0; turn < *rowTurns || time.Since(began) < *duration; turn++ {
			latency := timeOf(func() { call(caller) })
			mutex.Lock()
			latencies = append(latencies, latency)
			mutex.Unlock()
		}
	})
	report(row, (c.cpuMicros()-before)/float64(operations*len(latencies)), "µs CPU", latencies...)
	return latencies
}

// repeatRead is repeat for one caller of a store that is in use: a write, which is not counted, precedes each read.
// Otherwise all reads would see one revision, and a store could answer them from a cache.
func (c *cluster) repeatRead(row string, read func()) {
	if !wantedRows.MatchString(row) {
		return
	}
	defer c.profile(row)()
	var latencies []time.Duration
	var used float64
	for began := time.Now(); len(latencies) < *rowTurns || time.Since(began) < *duration; {
		must(c.client(0).Put(ctx, "/elsewhere", ""))
		time.Sleep(5 * time.Millisecond)
		before := c.cpuMicros()
		latencies = append(latencies, timeOf(read))
		used += c.cpuMicros() - before
	}
	report(row, used/float64(len(latencies)), "µs CPU", latencies...)
}

// rest measures the members while no client sends anything.
func (c *cluster) rest(row string, length time.Duration) {
	if !wantedRows.MatchString(row) {
		return
	}
	defer c.profile(row)()
	cpu, wakeUps, written := c.cpuMicros(), c.wakeUps(), c.bytesWritten()
	seconds := timeOf(func() { time.Sleep(length) }).Seconds()
	report(row, (c.cpuMicros()-cpu)/seconds, "µs CPU/s")
	report(row+": wake-ups", (c.wakeUps()-wakeUps)/seconds, "1/s")
	report(row+": disk", (c.bytesWritten()-written)/seconds, "B/s")
}

func timeOf(work func()) time.Duration {
	began := time.Now()
	work()
	return time.Since(began)
}

// await fails if the counter does not reach exactly that number within two minutes.
func await(counter *atomic.Int64, wanted int, what string) {
	for began := time.Now(); counter.Load() < int64(wanted) && time.Since(began) < 2*time.Minute; {
		time.Sleep(time.Millisecond)
	}
	expect(counter.Load() == int64(wanted), "%d %s instead of %d", counter.Load(), what, wanted)
}
