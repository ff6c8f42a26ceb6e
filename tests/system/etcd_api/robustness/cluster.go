// SPDX-License-Identifier: MPL-2.0
// The members, the links between them, and the faults.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
)

type Member struct {
	slot, generation int
	program          string
	initial, state   string // The values of --initial-cluster and --initial-cluster-state.
	options          []string
	process          *exec.Cmd
	ended            chan struct{}
	mayEnd           int32
	conn             *grpc.ClientConn
}

type Cluster struct {
	random   *rand.Rand
	home     string
	port     int
	real     bool
	old      string
	members  [3]*Member
	links    sync.Map     // The open links, by their two ends.
	isCut    atomic.Value // Tells whether the way from one member to another delivers nothing.
	tally    Tally
	lock     sync.Mutex
	problems []string
	journal  *os.File
	outrun   func(slot int) // Writes, through that member, more than the log keeps.
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.Intn(len(choices))] }

func newCluster(random *rand.Rand) *Cluster {
	c := &Cluster{random: random, real: os.Getenv("STORE") == "etcd", old: os.Getenv("OLD")}
	c.isCut.Store(func(from, to int) bool { return false })
	c.port, _ = strconv.Atoi(os.Getenv("PORT"))
	c.home, _ = os.MkdirTemp("", "robustness-")
	c.journal, _ = os.Create(c.home + "/faults.log")
	for i := range c.members {
		c.members[i] = &Member{slot: i, state: "new", program: os.Getenv("RAFTBUS"), options: c.drawOptions()}
		if c.old != "" {
			c.members[i].program = c.old
		}
	}
	for _, m := range c.members {
		m.initial = c.initialCluster()
		m.conn = c.dial(m.slot)
		go c.relay(m.slot)
	}
	return c
}

// Small tables, segments and caches make flushes, snapshots and reads from the disk frequent.
func (c *Cluster) drawOptions() []string {
	r := c.random
	options := []string{
		"RAFTBUS_KEY=none", "RAFTBUS_DISK_RESERVE=4MiB",
		"RAFTBUS_MEMORY=" + pick(r, "256MiB", "512MiB", "2GiB"),
		"RAFTBUS_FLUSH_BYTES=" + pick(r, "128KiB", "512KiB", "2MiB", "8MiB"),
		"RAFTBUS_SEGMENT_BYTES=" + pick(r, "128KiB", "256KiB", "1MiB"),
		"RAFTBUS_FLUSH_ENTRIES=" + pick(r, "40", "40", "300", "10000"),
		"RAFTBUS_LOG_KEEP_BYTES=" + pick(r, "16KiB", "64KiB", "512KiB"),
		"RAFTBUS_VALUE_IN_LOG=" + pick(r, "1KiB", "1KiB", "256", "16KiB", "0"),
	}
	for _, rare := range []string{"RAFTBUS_VALUE_CACHE_BYTES=1MiB", "RAFTBUS_VALUE_INDEX_BYTES=16KiB", "RAFTBUS_SNAPSHOT_RATE=8MiB"} {
		if r.Intn(3) == 0 {
			options = append(options, rare)
		}
	}
	return append(options, strings.Fields(os.Getenv("OPTIONS"))...)
}

func (c *Cluster) address(slot, plus int) string {
	return fmt.Sprintf("127.0.0.1:%d", c.port+10*slot+plus)
}
func (c *Cluster) peerURL(slot int) string { return "http://" + c.address(slot, 2) }
func (m *Member) name() string             { return fmt.Sprintf("m%d-%d", m.slot, m.generation) }

func (c *Cluster) initialCluster() string {
	var all []string
	for _, m := range c.members {
		all = append(all, m.name()+"="+c.peerURL(m.slot))
	}
	return strings.Join(all, ",")
}

func (c *Cluster) dial(slot int) *grpc.ClientConn {
	conn, err := grpc.Dial(c.address(slot, 0), grpc.WithInsecure(), grpc.WithBackoffMaxDelay(200*time.Millisecond),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)))
	if err != nil {
		panic(err)
	}
	return conn
}

func (c *Cluster) note(format string, values ...any) {
	fmt.Fprintf(c.journal, "%s %.3f %s\n", time.Now().UTC().Format("15:04:05.000"), now().Seconds(), fmt.Sprintf(format, values...))
}

func (c *Cluster) problem(format string, values ...any) {
	c.note(format, values...)
	c.lock.Lock()
	defer c.lock.Unlock()
	c.problems = append(c.problems, fmt.Sprintf(format, values...))
}

func (c *Cluster) command(m *Member) *exec.Cmd {
	data, client := c.home+"/"+m.name(), "http://"+c.address(m.slot, 0)
	if c.old != "" {
		return exec.Command(m.program, "node", "--id", fmt.Sprint(m.slot+1), "--data", data, "--etcd", c.address(m.slot, 0),
			"--client", "tcp://"+c.address(m.slot, 3), "--peer-bind", "tcp://"+c.address(m.slot, 1),
			"--peers", fmt.Sprintf("1=tcp://%s,2=tcp://%s,3=tcp://%s", c.address(0, 2), c.address(1, 2), c.address(2, 2)))
	}
	flags := []string{"--name", m.name(), "--data-dir", data, "--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", "http://" + c.address(m.slot, 1), "--initial-advertise-peer-urls", c.peerURL(m.slot),
		"--initial-cluster", m.initial, "--initial-cluster-state", m.state}
	if c.real {
		return exec.Command("etcd", append(flags, "--snapshot-count", "200", "--log-level", "warn")...)
	}
	return exec.Command(m.program, append([]string{"etcd"}, flags...)...)
}

func (c *Cluster) start(m *Member) {
	process, ended, name := c.command(m), make(chan struct{}), m.name()
	log, _ := os.OpenFile(c.home+"/"+name+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	defer log.Close()
	process.Env, process.Stdout, process.Stderr = append(os.Environ(), m.options...), log, log
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := process.Start(); err != nil {
		panic(err)
	}
	c.note("start %s %v", name, m.options)
	m.process, m.ended = process, ended
	atomic.StoreInt32(&m.mayEnd, 0)
	go func() {
		err := process.Wait()
		if atomic.LoadInt32(&m.mayEnd) == 0 {
			c.problem("the member %s ended by itself at %.1f s: %v", name, now().Seconds(), err)
		}
		close(ended)
	}()
}

func (c *Cluster) stop(m *Member, how syscall.Signal) {
	if m.process == nil {
		return
	}
	atomic.StoreInt32(&m.mayEnd, 1)
	m.process.Process.Signal(how)
	select {
	case <-m.ended:
	case <-time.After(30 * time.Second):
		c.problem("the member %s did not stop within 30 s", m.name())
		m.process.Process.Kill()
		<-m.ended
	}
	m.process = nil
}

func (c *Cluster) stopAll() {
	for _, m := range c.members {
		c.stop(m, syscall.SIGKILL)
	}
	logs, _ := filepath.Glob(c.home + "/m*.log")
	for _, log := range logs {
		text, _ := os.ReadFile(log)
		c.tally.add("snapshots installed", strings.Count(string(text), "installed a snapshot"))
		for _, line := range strings.Split(string(text), "\n") {
			if strings.Contains(line, "damaged") || strings.Contains(line, "differs from") {
				c.problem("%s logged: %s", filepath.Base(log), line)
				break
			}
		}
	}
}

func (c *Cluster) down(keep bool) {
	for _, m := range c.members {
		c.stop(m, syscall.SIGKILL)
	}
	if !keep {
		os.RemoveAll(c.home)
	}
}

func (c *Cluster) up() bool {
	for _, m := range c.members {
		c.start(m)
	}
	for _, setting := range []string{"history 4GiB", "value-bytes-max 1536KiB", "key-versions on"} {
		if words := "config set " + setting + " --key-file none -e " + c.address(0, 3); c.old != "" {
			within(30*time.Second, func(context.Context) error { return exec.Command(c.old, strings.Fields(words)...).Run() })
		}
	}
	return c.healthy(60 * time.Second)
}

func within(limit time.Duration, try func(context.Context) error) (err error) {
	for end := now() + limit; ; time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		err = try(ctx)
		cancel()
		if err == nil || now() > end {
			return err
		}
	}
}

func (c *Cluster) healthy(limit time.Duration) bool {
	for _, m := range c.members {
		if err := within(limit, func(ctx context.Context) error {
			_, err := pb.NewKVClient(m.conn).Range(ctx, &pb.RangeRequest{Key: []byte("health")})
			return err
		}); err != nil {
			c.problem("the member %s does not serve %v after the last fault: %v", m.name(), limit, err)
			return false
		}
	}
	return true
}

func (c *Cluster) status(m *Member) (status *pb.StatusResponse) {
	within(5*time.Second, func(ctx context.Context) (err error) {
		status, err = pb.NewMaintenanceClient(m.conn).Status(ctx, &pb.StatusRequest{})
		return
	})
	if status == nil {
		return &pb.StatusResponse{Header: &pb.ResponseHeader{MemberId: 1 << 63}}
	}
	return
}

func (c *Cluster) leader() *Member {
	for _, m := range c.members {
		if status := c.status(m); status.Leader == status.Header.MemberId {
			return m
		}
	}
	return c.members[0]
}

func (c *Cluster) rest(least, most int) {
	time.Sleep(time.Duration(least+c.random.Intn(most-least+1)) * time.Millisecond)
}

func (c *Cluster) torment(until time.Duration) {
	upgrades, from := c.random.Perm(3), now()
	for now() < until || (c.old != "" && len(upgrades) > 0) {
		c.rest(200, 1500)
		if c.old != "" && len(upgrades) > 0 && now() > from+(until-from)*time.Duration(4-len(upgrades))/5 {
			m := c.members[upgrades[0]]
			upgrades = upgrades[1:]
			c.stop(m, syscall.SIGTERM)
			m.program = os.Getenv("RAFTBUS")
			c.start(m)
			c.tally.add("upgrade", 1)
		} else {
			c.fault(pick(c.random, strings.Split(*faults, ",")...))
		}
		if !c.healthy(60 * time.Second) {
			return
		}
	}
}

func (c *Cluster) fault(kind string) {
	m := c.members[c.random.Intn(3)]
	if c.random.Intn(3) == 0 {
		m = c.leader()
	}
	other := c.members[(m.slot+1+c.random.Intn(2))%3]
	c.note("%s %s", kind, m.name())
	c.tally.add(kind, 1)
	switch kind {
	case "kill", "term", "lag":
		c.stop(m, map[bool]syscall.Signal{true: syscall.SIGTERM, false: syscall.SIGKILL}[kind == "term"])
		c.rest(0, 500)
		if kind == "lag" { // It needs a snapshot, and may die again while it takes that.
			c.leaveBehind(m, other)
			for c.random.Intn(2) == 0 {
				c.start(m)
				c.rest(100, 900)
				c.stop(m, syscall.SIGKILL)
			}
		}
		if c.random.Intn(2) == 0 {
			m.options = c.drawOptions()
		}
		c.start(m)
	case "killall":
		for _, m := range c.members {
			atomic.StoreInt32(&m.mayEnd, 1)
			m.process.Process.Kill()
		}
		for _, m := range c.members {
			c.stop(m, syscall.SIGKILL)
			c.start(m)
		}
	case "pause", "freeze":
		m.process.Process.Signal(syscall.SIGSTOP)
		c.rest(50, 1500)
		if kind == "freeze" { // It needs a snapshot, with its watches still open.
			c.leaveBehind(m, other)
		}
		m.process.Process.Signal(syscall.SIGCONT)
	case "cut": // The member loses one peer, or only hears nothing, or is alone.
		shape := c.random.Intn(4)
		c.findOwners()
		c.isCut.Store(func(from, to int) bool {
			if shape == 0 {
				return from+to == m.slot+other.slot || from < 0 || to < 0
			}
			return to == m.slot || (shape > 1 && (from == m.slot || from < 0 || to < 0))
		})
		c.rest(300, 4000)
		c.isCut.Store(func(from, to int) bool { return false })
	case "move":
		from, to := c.leader(), c.status(other).Header.MemberId
		within(0, func(ctx context.Context) error {
			_, err := pb.NewMaintenanceClient(from.conn).MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: to})
			return err
		})
	case "replace":
		c.replace(m, other)
	}
}

// Makes the other members drop the entries that this one lacks.
func (c *Cluster) leaveBehind(behind, through *Member) {
	c.outrun(through.slot)
	for _, m := range c.members {
		endpoint := map[bool]string{true: c.home + "/" + m.name(), false: c.address(m.slot, 3)}[c.old == ""]
		if m != behind && !c.real {
			exec.Command(os.Getenv("RAFTBUS"), "snapshot", "-e", endpoint, "--key-file", "none").Run()
		}
	}
	for _, m := range c.members { // Until it restarts, a member has the latest entries in memory.
		if m != behind && !c.real {
			c.stop(m, pick(c.random, syscall.SIGKILL, syscall.SIGTERM))
			c.start(m)
		}
	}
	c.rest(500, 2000)
}

func (c *Cluster) replace(m, through *Member) {
	id, api := c.status(m).Header.MemberId, pb.NewClusterClient(through.conn)
	atomic.StoreInt32(&m.mayEnd, 1)
	if c.random.Intn(2) == 0 {
		c.stop(m, syscall.SIGKILL)
	}
	err := within(40*time.Second, func(ctx context.Context) error {
		_, err := api.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: id})
		if err != nil && strings.Contains(err.Error(), "not found") {
			return nil
		}
		return err
	})
	c.rest(0, 700)
	c.stop(m, syscall.SIGKILL)
	if err == nil {
		err = within(40*time.Second, func(ctx context.Context) error {
			_, err := api.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{c.peerURL(m.slot)}})
			if err != nil && strings.Contains(err.Error(), "already exists") {
				return nil
			}
			return err
		})
	}
	if err != nil {
		c.problem("the member %s could not be replaced within 40 s: %v", m.name(), err)
	}
	os.RemoveAll(c.home + "/" + m.name())
	m.generation++
	m.initial, m.state, m.options = c.initialCluster(), "existing", c.drawOptions()
	c.start(m)
}

// Link is a connection to a member. Its owner is the member that has opened it, or -1 if that is unknown.
type Link struct{ to, owner int32 }

// Carries the connections of the peers to one member. A cut link holds its bytes back.
func (c *Cluster) relay(to int) {
	listener, err := net.Listen("tcp", c.address(to, 2))
	if err != nil {
		panic(err)
	}
	for {
		in, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer in.Close()
			out, err := net.Dial("tcp", c.address(to, 1))
			if err != nil {
				return
			}
			defer out.Close()
			link := &Link{int32(to), -1}
			ends := fmt.Sprintf("0100007F:%04X 0100007F:%04X", in.RemoteAddr().(*net.TCPAddr).Port, in.LocalAddr().(*net.TCPAddr).Port)
			c.links.Store(ends, link)
			defer c.links.Delete(ends)
			go c.carry(in, out, &link.to, &link.owner)
			c.carry(out, in, &link.owner, &link.to)
		}()
	}
}

func (c *Cluster) carry(out, in net.Conn, from, to *int32) {
	defer out.Close()
	buffer := make([]byte, 64<<10)
	for {
		n, err := in.Read(buffer)
		for c.isCut.Load().(func(int, int) bool)(int(atomic.LoadInt32(from)), int(atomic.LoadInt32(to))) {
			time.Sleep(50 * time.Millisecond)
		}
		if _, failed := out.Write(buffer[:n]); err != nil || failed != nil {
			return
		}
	}
}

// Finds the owners by the inodes of their sockets. Reading the table is slow, so only a cut does it.
func (c *Cluster) findOwners() {
	owners := map[string]int32{}
	for _, m := range c.members {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", m.process.Process.Pid))
		for _, file := range files {
			target, _ := os.Readlink(file)
			owners[target] = int32(m.slot)
		}
	}
	table, _ := os.ReadFile("/proc/net/tcp")
	for _, line := range strings.Split(string(table), "\n") {
		if fields := strings.Fields(line); len(fields) > 9 {
			link, isLink := c.links.Load(fields[1] + " " + fields[2])
			if owner, known := owners["socket:["+fields[9]+"]"]; isLink && known {
				atomic.StoreInt32(&link.(*Link).owner, owner)
			}
		}
	}
}
