// SPDX-License-Identifier: MPL-2.0
// After the traffic, the data moves to a new cluster. A watch that resumes there at a revision of
// the old cluster must get every change, or an error.
package main

import (
	"context"
	"fmt"
	"os/exec"
	"reflect"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

const resumptionsPerMove = 10

// Move is one way into a new cluster: a command that saves a file, and the words of raftbus that load it.
type Move struct {
	name       string
	save, load []string
}

func (c *Cluster) moves() []Move {
	source := c.members[0]
	snapshot, backup := c.home+"/snapshot.db", c.home+"/backup.rbb"
	return []Move{
		{"import", []string{"etcdctl", "--endpoints", c.address(source.slot, 0), "snapshot", "save", snapshot},
			[]string{"import", "--from", "etcd", snapshot}},
		{"restore", []string{source.program, "backup", backup, "-e", c.home + "/" + source.name(), "-t", "60s"},
			[]string{"restore", backup}},
	}
}

func (c *Cluster) succeeds(words ...string) bool {
	output, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		c.problem("%v has failed (%v): %s", words, err, output)
	}
	return err == nil
}

// Loads the saved file into a new member, which takes the ports of the first one. All members must have stopped.
func (c *Cluster) playMove(move Move, model *Checker, final int64) {
	source := c.members[0]
	target := &Member{generation: source.generation + 1, state: "new", program: source.program, options: c.drawOptions()}
	target.initial, target.conn = target.name()+"="+c.peerURL(target.slot), c.dial(target.slot)
	c.members[0] = target
	c.start(target)
	defer c.stop(target, syscall.SIGKILL)
	if !c.succeeds(append(append([]string{target.program}, move.load...), "-e", c.awaitDirectory(target), "-t", "60s")...) {
		return
	}
	for i := 0; i < resumptionsPerMove; i++ {
		seen := model.log[c.random.Intn(len(model.log))].Kv.ModRevision
		cache := model.valuesAt(seen)
		compacted, err := resume(target, seen, cache)
		if err != nil {
			c.problem("after the %s, a watch that resumes after revision %d fails: %v", move.name, seen, err)
		} else if !compacted && !reflect.DeepEqual(cache, model.valuesAt(final)) {
			c.problem("after the %s, a watch that resumes after revision %d misses changes", move.name, seen)
		}
		c.tally.add("watches resumed after "+move.name, 1)
	}
}

// Returns the member's data directory once the member serves.
func (c *Cluster) awaitDirectory(m *Member) string {
	if err := within(60*time.Second, func(ctx context.Context) error {
		_, err := pb.NewKVClient(m.conn).Range(ctx, &pb.RangeRequest{Key: []byte("health")})
		return err
	}); err != nil {
		c.problem("the new member %s does not serve: %v", m.name(), err)
	}
	return c.home + "/" + m.name()
}

func (c *Checker) valuesAt(revision int64) map[string]string {
	values := map[string]string{}
	for _, key := range c.keys {
		if kv := c.at(key, revision); kv != nil {
			values[key] = string(kv.Value)
		}
	}
	return values
}

// Applies the events after `seen` to the cache, up to a marker that it writes itself.
func resume(m *Member, seen int64, cache map[string]string) (compacted bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	const marker = "/marker"
	written, err := pb.NewKVClient(m.conn).Put(ctx, &pb.PutRequest{Key: []byte(marker)})
	if err != nil {
		return false, err
	}
	stream, err := pb.NewWatchClient(m.conn).Watch(ctx)
	if err != nil {
		return false, err
	}
	create := &pb.WatchCreateRequest{Key: []byte("/"), RangeEnd: []byte("0"), StartRevision: seen + 1}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
		return false, err
	}
	for {
		response, err := stream.Recv()
		switch {
		case err != nil:
			return false, err
		case response.CompactRevision != 0:
			return true, nil
		case response.Canceled:
			return false, fmt.Errorf("it was cancelled: %s", response.CancelReason)
		}
		for _, event := range response.Events {
			switch key := string(event.Kv.Key); {
			case event.Kv.ModRevision == written.Header.Revision:
				return false, nil
			case event.Type == mvccpb.DELETE:
				delete(cache, key)
			case key != marker:
				cache[key] = string(digest(event.Kv.Value))
			}
		}
	}
}
