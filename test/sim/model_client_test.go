package sim

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// modelClient is the only client of a cluster. It follows MOVED, and never repeats a command that may have run.
type modelClient struct {
	t       *testing.T
	cluster *Sharded
	conns   map[string]*wire.Conn // by address
	routes  map[string]string     // addresses, by hash tag
	// readOnly makes new connections send READONLY, which a former primary region requires.
	readOnly bool
}

func newModelClient(t *testing.T, cluster *Sharded) *modelClient {
	return &modelClient{t: t, cluster: cluster, conns: map[string]*wire.Conn{}, routes: map[string]string{}}
}

func (c *modelClient) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// disconnect forgets all nodes, which may have exited since they were used.
func (c *modelClient) disconnect() {
	for _, conn := range c.conns {
		conn.Close()
	}
	clear(c.conns)
	clear(c.routes)
}

// shutDown kills the cluster's nodes.
func (c *modelClient) shutDown() {
	c.disconnect()
	for _, s := range c.cluster.Shards {
		for _, n := range s.Nodes {
			if n.Running() {
				n.Kill()
			}
		}
	}
}

func (c *modelClient) topology() *etcdfence.Topology {
	t, err := c.cluster.Etcd.Topology(c.t.Context())
	c.ok(err)
	return t
}

// owners returns the shards that have slots, once no slot is about to change its owner.
func (c *modelClient) owners() map[int]slot.Set {
	if c.topology() == nil {
		return map[int]slot.Set{0: slot.All()}
	}
	owners := map[int]slot.Set{}
	c.ok(await(c.t.Context(), "every slot has an owner", func(ctx context.Context) error {
		all, err := c.cluster.Etcd.Slots(ctx)
		clear(owners)
		count := 0
		for shard, st := range all {
			if owned := st.Owned(); !owned.Empty() && !st.Has(migration.Fenced) {
				owners[shard], count = owned, count+owned.Len()
			}
		}
		if err == nil && count != slot.Count {
			err = fmt.Errorf("%d slots have one", count)
		}
		return err
	}))
	return owners
}

func (c *modelClient) primaryAddr(shard int) string {
	n, _, err := c.cluster.Shards[shard].AwaitPrimary(c.t.Context(), 0)
	c.ok(err)
	return n.Addr
}

func (c *modelClient) dialPrimary(ctx context.Context, shard int) (net.Conn, error) {
	st, err := c.cluster.Shards[shard].Fence.State(ctx)
	if err != nil {
		return nil, err
	}
	if st.Leader == nil {
		return nil, etcdfence.ErrNoLeader
	}
	return c.cluster.Admin.Network.DialContext(ctx, "tcp", st.Leader.Address)
}

// send runs one command, or several in a transaction. It also returns the node that has answered.
func (c *modelClient) send(addr string, db int, commands ...[]string) (respreply.Reply, string) {
	if len(commands) > 1 {
		commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	}
	commands = append([][]string{{"SELECT", strconv.Itoa(db)}}, commands...)
	for began := time.Now(); ; {
		if c.conns[addr] == nil {
			nc, err := c.cluster.Admin.Network.DialContext(c.t.Context(), "tcp", addr)
			c.ok(err)
			c.conns[addr] = wire.NewConn(c.t.Context(), nc)
			if c.readOnly {
				_, err = c.conns[addr].Do("READONLY")
				c.ok(err)
			}
		}
		replies, err := c.conns[addr].Pipe(commands...)
		if err != nil {
			c.t.Fatalf("%.200s at %s: %v", fmt.Sprint(commands), addr, err)
		}
		moved := slices.IndexFunc(replies, func(r respreply.Reply) bool { return respreply.Code(r.Err) == "MOVED" })
		if moved < 0 || time.Since(began) > recoverWithin {
			return replies[len(replies)-1], addr
		}
		addr = strings.Fields(replies[moved].Err.Error())[2]
	}
}

// do is send for commands whose keys have a hash tag. Commands without keys run on any primary.
func (c *modelClient) do(tag string, db int, commands ...[]string) (reply respreply.Reply) {
	if len(c.routes) == 0 {
		for shard, owned := range c.owners() {
			addr := c.primaryAddr(shard)
			for _, tag := range modelTags {
				if owned.Has(slot.Of([]byte(tag))) {
					c.routes[tag] = addr
				}
			}
		}
	}
	reply, c.routes[tag] = c.send(c.routes[tag], db, commands...)
	return reply
}

// broadcast sends an idempotent command to the owners of some slots. That is not atomic, so it is repeated if slots
// have changed their owner meanwhile. It returns the number of rounds.
func (c *modelClient) broadcast(slots slot.Set, db int, command ...string) (rounds int) {
	const published = 50 * time.Millisecond // by then, etcd shows a fence that preceded the command
	var before map[int]slot.Set
	for now := c.owners(); !maps.Equal(before, now); before, now = now, c.owners() {
		for _, shard := range slices.Sorted(maps.Keys(now)) {
			if now[shard].Intersect(slots).Empty() {
				continue
			}
			if reply, _ := c.send(c.primaryAddr(shard), db, command); reply.Err != nil && reply.Err.Error() != "ERR Library not found" {
				c.t.Fatalf("%q on shard %d: %v", command, shard, reply.Err)
			}
		}
		rounds++
		time.Sleep(published)
	}
	return rounds
}

func replyText(r respreply.Reply) string {
	switch {
	case r.Err != nil:
		return "error " + r.Err.Error()
	case r.Null:
		return "nil"
	case r.List == nil:
		return r.String()
	}
	return fmt.Sprint(groupTexts(r.List, 1))
}

// unorderedText is replyText for a list whose groups of so many elements may come in any order.
func unorderedText(r respreply.Reply, group int) string {
	if r.List == nil {
		return replyText(r)
	}
	return fmt.Sprint(slices.Sorted(slices.Values(groupTexts(r.List, group))))
}

func groupTexts(list []respreply.Reply, group int) (texts []string) {
	for i, r := range list {
		if i%group == 0 {
			texts = append(texts, replyText(r))
		} else {
			texts[i/group] += "=" + replyText(r)
		}
	}
	return texts
}
