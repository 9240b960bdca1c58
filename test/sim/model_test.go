package sim

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/faults/audit"
)

// model is a cluster, and a standalone node as its oracle that runs only the client's commands.
type model struct {
	*moveTest
	client, oracle *modelClient
	rand           *rand.Rand
	log            *modelLog

	running    *coordinatorRun // nil: none
	checkpoint checkpoint
	flushed    time.Time // last
}

// modelOperation is a step of the model test. It has one weight at rest, and one during a resharding.
type modelOperation struct {
	name               string
	atRest, resharding int
	run                func(*model)
}

var modelOperations = []modelOperation{
	{"write", 4, 2, (*model).write},
	{"expire", 1, 1, (*model).expire},
	{"flush", 1, 6, (*model).flush},
	{"change indexes", 3, 4, (*model).changeIndexes},
	{"change libraries", 2, 3, (*model).changeLibraries},
	{"change scripts", 1, 2, (*model).changeScripts},
	{"change notifications", 1, 1, (*model).changeNotifications},

	{"reshard", 14, 5, (*model).reshard},
	{"write through a handover", 0, 3, (*model).writeThroughHandover},
	{"interrupt the resharding", 0, 1, (*model).interruptResharding},
	{"resume the resharding", 0, 2, (*model).resumeResharding},
	{"cancel the resharding", 0, 2, (*model).cancelResharding},

	{"fail over", 1, 2, (*model).failOver},
	{"crash a primary", 1, 2, (*model).crashPrimary},
	{"crash a shard", 1, 1, (*model).crashShard},
	{"lose etcd", 1, 0, (*model).loseEtcd},

	{"snapshot the shards", 1, 1, (*model).snapshotShards},
	{"clean up", 1, 1, (*model).cleanUp},
	{"take a checkpoint", 1, 2, (*model).takeCheckpoint},
	{"restore the checkpoint", 2, 1, (*model).restoreCheckpoint},
	{"undo a flush", 1, 1, (*model).undoFlush},
	{"restore a snapshot", 1, 1, (*model).restoreSnapshot},
	{"recover a point in time", 1, 1, (*model).recoverPointInTime},
}

func TestOperationsEqualModel(t *testing.T) {
	forSeeds(t, 4, func(t *testing.T, seed uint64) { mixOperations(t, seed, 40) })
}

// The test suite runs this one with the race detector.
func TestOperationsHaveNoDataRace(t *testing.T) { mixOperations(t, 102, 12) }

func mixOperations(t *testing.T, seed uint64, operations int) {
	withModel(t, seed, int(seed%(maxModelShards+1)), func(m *model) {
		for i := range operations {
			// How far a resharding has come depends on the goroutine schedule. That must not shift all later choices.
			m.rand = rand.New(rand.NewPCG(seed, uint64(i+1)))
			op := m.nextOperation()
			m.note("operation %d: %s", i+1, op.name)
			op.run(m)
			m.compare()
		}
	})
}

func (m *model) nextOperation() modelOperation {
	var weighted []modelOperation
	resharding := m.resharding()
	for _, op := range modelOperations {
		weight := op.atRest
		if resharding {
			weight = op.resharding
		}
		weighted = append(weighted, slices.Repeat([]modelOperation{op}, weight)...)
	}
	return oneOf(m, weighted...)
}

// withModel runs a test on a cluster that has keys of all types and all state outside keys. shards is as in ShardedOptions.
func withModel(t *testing.T, seed uint64, shards int, test func(*model)) {
	bubble.Test(t, func(t *testing.T) {
		m := &model{moveTest: &moveTest{t: t, ctx: t.Context()}, rand: rand.New(rand.NewPCG(seed, 0)), log: new(modelLog)}
		defer m.log.reportFailure(t)
		standalone := newSharded(t, ShardedOptions{Nodes: 1, Log: io.Discard})
		standalone.NewShard(0, func(cfg *node.Config) { cfg.ClusterEnabled = false }).StartAll()
		m.Sharded = StartSharded(t, ShardedOptions{Seed: seed, Shards: shards, Log: m.log, Configure: func(cfg *node.Config) {
			cfg.SegmentAge, cfg.SegmentSize, cfg.HeadLimit = 500*time.Millisecond, 64<<10, 512<<10 // a move's batch is a sixteenth of the head
			cfg.VerifyInterval = "10s"
		}})
		m.client, m.oracle = newModelClient(t, m.Sharded), newModelClient(t, standalone)
		defer m.client.shutDown()
		defer m.oracle.shutDown()

		m.defineAll()
		m.populate()
		m.takeCheckpoint()
		test(m)
		m.finishResharding()
		m.compare()
		for _, s := range m.Shards {
			record, err := verdict.Read(m.ctx, s.Fence)
			m.ok(cmp.Or(err, audit.NoAlarm(record)))
		}
	})
}

func (m *model) note(format string, args ...any) { m.Sharded.log.Info(fmt.Sprintf(format, args...)) }

// compare requires that the cluster equals the oracle, and that no move has failed without an outside cause.
func (m *model) compare() {
	m.t.Helper()
	if line := m.log.unexpectedAbort(); line != "" {
		m.t.Fatalf("a move has failed: %s", line)
	}
	m.client.disconnect()
	if diff := m.client.read().diff(m.oracle.read()); diff != "" {
		m.t.Fatalf("the cluster differs from the oracle:\n%s", diff)
	}
	if !m.resharding() {
		m.compareNodes()
	}
}

// compareNodes requires that replicas equal their primaries, and that the shards have no keys beyond those that they serve.
func (m *model) compareNodes() {
	m.t.Helper()
	m.ok(await(m.ctx, "all nodes have the oracle's keys", func(ctx context.Context) error { // replicas lag, and so does expiry
		var surplus int64
		for _, db := range modelDBs {
			surplus -= m.oracle.do(modelTags[0], db, []string{"DBSIZE"}).Int()
		}
		for _, shard := range m.members() {
			digests := map[any]bool{}
			for _, n := range m.Shards[shard].Nodes {
				digest, err := n.Do(ctx, "DEBUG", "DIGEST")
				if digests[digest] = true; err != nil || len(digests) > 1 {
					return fmt.Errorf("the nodes of shard %d have the digests %v: %v", shard, digests, err)
				}
			}
			for _, db := range modelDBs {
				size, _ := m.client.send(m.client.primaryAddr(shard), db, []string{"DBSIZE"})
				surplus += size.Int()
			}
		}
		if surplus != 0 {
			return fmt.Errorf("the shards have %d keys more", surplus)
		}
		return nil
	}))
}

// modelLog collects the operations and the nodes' log lines.
type modelLog struct {
	mu    sync.Mutex
	text  bytes.Buffer
	abort string // the first line about a move that has failed for none of the expectedAborts
}

var (
	abortLogged    = regexp.MustCompile(`msg="moving slots" .* reason=(.*)`)
	expectedAborts = regexp.MustCompile(`was flushed|was cancelled|failed over|did not take over the slots in time|the source aborted the move` +
		`|library \\"common\d\\" would be lost`) // while a new version is being loaded on one shard after the other
	operationLogged = regexp.MustCompile(`operation \d+: [^"]*`)
)

func (l *modelLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found := abortLogged.FindSubmatch(line); found != nil && l.abort == "" && !expectedAborts.Match(found[1]) {
		l.abort = string(line)
	}
	return l.text.Write(line)
}

func (l *modelLog) unexpectedAbort() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.abort
}

// reportFailure lists the operations of a failed test, and saves the log in a file that outlasts it.
func (l *modelLog) reportFailure(t *testing.T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !t.Failed() {
		return
	}
	t.Logf("%s", bytes.Join(operationLogged.FindAll(l.text.Bytes(), -1), []byte("; ")))
	file, err := os.CreateTemp("", "redoubt-model-*.log")
	if err == nil {
		_, err = file.Write(l.text.Bytes())
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		t.Logf("the log was not saved: %v", err)
		return
	}
	t.Logf("the commands and the nodes' log are in %s", file.Name())
}
