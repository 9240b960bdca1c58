package golden

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Files of a level that has a sharded cluster.
const (
	shardedDataFile   = "sharded.tar.gz"
	shardedAnswerFile = "sharded.txt"
)

// shardedFlags make every node a primary, and let a move release its keys soon.
var shardedFlags = []string{"--replicas", "0", "--segment-age", "200ms"}

// snapshotShards are the shards that have a snapshot. The other one has only its log.
var snapshotShards = []string{"0", "2"}

// Shards is a client of a sharded cluster.
type Shards struct {
	primaries []Databases
}

// Shards connects to the nodes of a sharded dev that has no replicas, once each of them has slots.
func (l *Laptop) Shards() (s Shards) {
	l.t.Helper()
	testenv.Eventually(l.t, patience, "every node serves slots", func(ctx context.Context) error {
		e, err := dev.ReadEndpoints(l.Dir)
		if err != nil {
			return err
		}
		s = Shards{}
		for _, n := range e.Nodes {
			d := Connect(l.t, redis.Options{Addr: n.Address})
			info, err := d(0).ClusterInfo(ctx).Result()
			if err != nil || !strings.Contains(info, "cluster_state:ok") || !strings.Contains(info, fmt.Sprintf("cluster_size:%d\r", len(e.Nodes))) {
				return fmt.Errorf("%s: %v\n%s", n.ID, err, info)
			}
			s.primaries = append(s.primaries, d)
		}
		return nil
	})
	return s
}

// Ask is Databases.Ask at the first shard that does not redirect.
func (s Shards) Ask(ctx context.Context, questions []Question) (all []Exchange, err error) {
	for _, q := range questions {
		var reply []Exchange
		for _, d := range s.primaries {
			if reply, err = d.Ask(ctx, []Question{q}); err != nil {
				return nil, err
			}
			if !strings.HasPrefix(reply[0].Answer, "(error) MOVED ") {
				break
			}
		}
		all = append(all, reply...)
	}
	return all, nil
}

// Questions is Databases.Questions of all shards, without what a move may change.
func (s Shards) Questions(ctx context.Context) (all []Question, err error) {
	for _, d := range s.primaries {
		questions, err := d.Questions(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, questions...)
	}
	return slices.DeleteFunc(all, func(q Question) bool { return slices.Contains([]string{"dbsize", "object", "xinfo"}, q.Args[0]) }), nil
}

// resharding is the progress of the last `redoubt reshard`.
type resharding struct {
	Slots      int   `json:"slots_moved"`
	TotalSlots int   `json:"slots_total"`
	Bytes      int64 `json:"bytes_moved"`
}

func (l *Laptop) resharding() (at resharding) {
	l.t.Helper()
	if err := json.Unmarshal([]byte(l.Run("reshard", "--status", "--json")), &at); err != nil {
		l.t.Fatalf("%v", err)
	}
	return at
}

// makeSharded grows a cluster from two shards to three, takes snapshots, and stops it while the keys of the third
// are being copied back. The answers are from before the moves.
func (r *Release) makeSharded(program string) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	dir := r.t.TempDir()
	l := StartLaptop(r.t, program, dir, Ports(r.t), append([]string{"--shards", "2"}, shardedFlags...)...)
	s := l.Shards()
	r.mustSucceed(s.Ask(ctx, r.part("sharded")))
	questions, err := s.Questions(ctx)
	if err != nil {
		return err
	}
	answers := r.mustSucceed(s.Ask(ctx, append(questions, r.part("sharded questions")...)))
	l.Run("reshard", "--shards", "3", "--yes")
	for _, shard := range snapshotShards {
		l.Run("snapshot", "create", "--name", "golden-"+shard, "--shard", shard)
	}

	coordinator := testenv.Start(r.t, testenv.Command{
		Name: "reshard", Path: program, Args: []string{"reshard", "--shards", "2", "--rate", "96KiB", "--yes", "--dir", dir}, Env: environment,
	})
	testenv.Eventually(r.t, patience, "some keys are copied", func(context.Context) error {
		if at := l.resharding(); at.Slots == at.TotalSlots || at.Bytes == 0 {
			return fmt.Errorf("%+v", at)
		}
		return nil
	})
	if coordinator.Interrupt(patience); l.resharding().Slots > 0 {
		return errors.New("the move has finished before the cluster could be stopped: it needs more data")
	}
	l.Stop()
	return errors.Join(r.write(shardedAnswerFile, FormatTranscript(answers)), Pack(filepath.Join(r.Dir, shardedDataFile), dir))
}
