package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	hugeKeyMiB = 192 // at scale 1
	// hugeKeyGrowth is how many times as large that is as the key with which its CPU time is compared.
	hugeKeyGrowth  = 8
	hugeKeyChanges = 500
	hugeKeyWait    = time.Hour
)

// hugeKind is a type, and the command that adds an element to it. # is the element's number, and $ has 100 bytes.
// change, unless empty, is then repeated hugeKeyChanges times for each MiB, with a different # each time.
type hugeKind struct{ name, add, change string }

var hugeKinds = []hugeKind{
	{"stream", "XADD k * f $", ""}, {"list", "RPUSH k $", ""}, {"hash", "HSET k # $", ""}, {"set", "SADD k $", ""}, {"sorted set", "ZADD k # $", ""}, {"string", "APPEND k $", ""},
	{"leaderboard", "ZADD k # $", "ZREMRANGEBYRANK k 0 0"}, {"bitmap", "APPEND k $", "BITFIELD k INCRBY u13 #0007 1"},
}

// runHugeKey measures verification and repair on nodes that one key fills. It fails if they exceed the sizing rule.
func (b *bencher) runHugeKey(ctx context.Context, h *testenv.Program, c config, out io.Writer) error {
	fmt.Fprint(out, "\n## Verification and repair of one huge key\n\nA primary and a replica have the least memory that the sizing rule allows, and at least 256 MiB. "+
		"Half of the key is in a snapshot, and half in the log. Peaks are the higher resident memory of the two, and CPU times their sum. "+
		"The repair keeps the primary's version, and includes the replica's reload and the verifications that follow.\n\n"+
		"| type | data, MiB | node, MiB | verification: peak, MiB | CPU s | repair: peak, MiB | CPU s |\n|---|--:|--:|--:|--:|--:|--:|\n")
	var exceeded error
	for _, kind := range hugeKinds {
		if !c.hugeKey.MatchString(kind.name) {
			continue
		}
		var costs []hugeKeyCost
		for _, mib := range []float64{hugeKeyMiB * c.scale / hugeKeyGrowth, hugeKeyMiB * c.scale} {
			b.say("one huge key: a %s of %.0f MiB", kind.name, mib)
			err := b.withServers(h, func() error {
				size := max(mib/0.7+100, 256) // in a smaller node, resident memory is mostly shared program text
				verify, repair, err := startHugeKeyShard(h, c.redoubt, size).measure(ctx, kind, mib)
				if err != nil {
					return fmt.Errorf("a %s of %.0f MiB: %w", kind.name, mib, err)
				}
				fmt.Fprintf(out, "| %s | %.0f | %.0f | %.0f | %.1f | %.0f | %.1f |\n", kind.name, mib, size, verify.peak, verify.cpu.Seconds(), repair.peak, repair.cpu.Seconds())
				if costs = append(costs, verify); max(verify.peak, repair.peak) > size {
					exceeded = errors.Join(exceeded, fmt.Errorf("a %s of %.0f MiB took a node beyond %.0f MiB", kind.name, mib, size))
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
		if costs[1].cpu > 2*hugeKeyGrowth*costs[0].cpu {
			exceeded = errors.Join(exceeded, fmt.Errorf("the CPU time to verify a %s is not linear in its size", kind.name))
		}
	}
	return exceeded
}

type hugeKeyCost struct {
	peak float64 // MiB
	cpu  time.Duration
}

// hugeKeyShard is a primary and a replica.
type hugeKeyShard struct {
	tb      testenv.TB
	bin     string
	flags   []string // for commands
	store   *stores.S3
	shard   *etcdfence.Shard
	nodes   []*server
	written int // elements
}

// startHugeKeyShard limits the nodes to a size in MiB as an agent without cgroups does.
func startHugeKeyShard(tb testenv.TB, bin string, size float64) *hugeKeyShard {
	etcd, store := stores.StartEtcd(tb, 1, stores.EtcdOptions{}), stores.StartVersityGW(tb)
	s := &hugeKeyShard{
		tb: tb, bin: bin, flags: targetOf(tb, bin, etcd, store).ClusterFlags(), store: store,
		shard: etcdfence.Open(etcd.Client(tb), clusterName, 0, etcdfence.Options{}),
	}
	for _, id := range []string{"primary", "replica"} {
		command, addr, _ := nodeCommand(tb, bin, etcd, store, "--node-id", id, "--lease-ttl", "30s", "--auto-aof-rewrite-percentage", "0",
			"--maxmemory", fmt.Sprintf("%.0fmb", (size-100)*0.7+2))
		command.Env = append(command.Env, fmt.Sprintf("GOMEMLIMIT=%.0fMiB", 0.9*size))
		s.nodes = append(s.nodes, &server{name: id, addr: addr, front: testenv.Start(tb, command)})
		waitWritable(tb, s.nodes[0])
	}
	return s
}

func (s *hugeKeyShard) measure(ctx context.Context, kind hugeKind, mib float64) (verify, repair hugeKeyCost, err error) {
	if err := errors.Join(s.fill(ctx, kind, mib/2), s.redoubt(ctx, "snapshot", "create"), s.fill(ctx, kind, mib), s.change(ctx, kind, mib)); err != nil {
		return verify, repair, err
	}
	s.awaitReplica(0)
	for _, n := range s.nodes {
		if _, err := do(ctx, n.addr, "CONFIG", "SET", "verify-interval", "0", "verify-cpu-percent", "50"); err != nil {
			return verify, repair, err
		}
	}
	if verify, err = s.cost(func() error { return s.redoubt(ctx, "verify", "--only", "memory") }); err == nil {
		repair, err = s.cost(func() error { return s.repair(ctx) })
	}
	return verify, repair, err
}

// fill adds elements until the data has a size.
func (s *hugeKeyShard) fill(ctx context.Context, kind hugeKind, mib float64) error {
	const batch = 4096
	for ; ; s.written += batch {
		info, err := infoOf(ctx, s.nodes[0].addr)
		if err != nil {
			return err
		}
		if used, err := strconv.ParseFloat(info["used_memory_dataset"], 64); err != nil || used >= mib*(1<<20) {
			return err
		}
		err = pour(ctx, s.nodes[0].addr, batch, func(i int) (string, [][]byte) {
			line := strings.Replace(kind.add, "#", strconv.Itoa(s.written+i), 1)
			return splitCommand(append([]byte(strings.TrimSuffix(line, "$")), fileWord(s.written+i, 0, 100)...))
		})
		if err != nil {
			return err
		}
	}
}

func (s *hugeKeyShard) change(ctx context.Context, kind hugeKind, mib float64) error {
	if kind.change == "" {
		return nil
	}
	return pour(ctx, s.nodes[0].addr, int(hugeKeyChanges*mib), func(i int) (string, [][]byte) {
		return splitCommand([]byte(strings.Replace(kind.change, "#", strconv.Itoa(i+1), 1)))
	})
}

func (s *hugeKeyShard) redoubt(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, s.bin, append(args, s.flags...)...)
	cmd.Env = append(os.Environ(), s.store.Env()...)
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("redoubt %s: %w\n%s", args[0], err, said)
	}
	return nil
}

// awaitReplica returns once the replica has the whole log, and data of a repair's generation.
func (s *hugeKeyShard) awaitReplica(generation uint64) {
	testenv.Eventually(s.tb, hugeKeyWait, "the replica follows", func(ctx context.Context) error {
		st, err := s.shard.State(ctx)
		if err != nil {
			return err
		}
		peers, err := s.shard.Peers(ctx)
		if err == nil && !slices.ContainsFunc(peers, func(n etcdfence.NodeInfo) bool {
			return n.Role == "replica" && n.Applied >= st.Tail && n.Repair.Generation >= generation
		}) {
			err = errors.New("it does not")
		}
		return err
	})
}

// repair makes the request of `redoubt repair --keep primary`, which itself would find nothing to repair.
func (s *hugeKeyShard) repair(ctx context.Context) error {
	st, err := s.shard.State(ctx)
	if err != nil || st.Leader == nil {
		return errors.Join(err, etcdfence.ErrNoLeader)
	}
	if _, err := s.shard.RequestRepair(ctx, etcdfence.RepairRequest{Action: etcdfence.KeepPrimary, Node: st.Leader.NodeID, Epoch: st.Leader.Epoch}); err != nil {
		return err
	}
	var record etcdfence.Repair
	testenv.Eventually(s.tb, hugeKeyWait, "the repair ends", func(ctx context.Context) (err error) {
		if record, err = s.shard.Repair(ctx); err == nil && !record.Request.Done {
			err = errors.New("it is running")
		}
		return err
	})
	if record.Request.Error != "" {
		return errors.New(record.Request.Error)
	}
	s.awaitReplica(record.Generation)
	return s.redoubt(ctx, "verify", "--only", "memory")
}

// cost measures the nodes during some work.
func (s *hugeKeyShard) cost(work func() error) (c hugeKeyCost, _ error) {
	for _, n := range s.nodes {
		const resetPeak = "5"
		cpu, err := n.front.CPU()
		if err := errors.Join(err, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", n.front.PID()), []byte(resetPeak), 0)); err != nil {
			return c, err
		}
		c.cpu -= cpu
	}
	failed := work()
	for _, n := range s.nodes {
		cpu, err := n.front.CPU()
		peak, unread := peakResidentMiB(n.front.PID())
		c.cpu, c.peak, failed = c.cpu+cpu, max(c.peak, peak), errors.Join(failed, err, unread)
	}
	return c, failed
}
