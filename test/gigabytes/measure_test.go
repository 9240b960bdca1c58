package gigabytes

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/ledger"
)

const (
	writeEvery  = 20 * time.Millisecond
	sampleEvery = 50 * time.Millisecond
)

// measure runs a job next to an application that writes to shop, and to its neighbour.
func (tr *trial) measure(job func(t *testing.T)) {
	tr.measureWithWritesTo([]string{"neighbour", "shop"}, job)
}

// measureWithWritesTo also records what a failed job has caused, and then ends the step. The job must use the test that
// it is given, whose end stops the application.
func (tr *trial) measureWithWritesTo(clusters []string, job func(t *testing.T)) {
	for _, r := range tr.regions() {
		r.settle(tr.t)
	}
	succeeded := tr.t.Run("job", func(t *testing.T) {
		defer tr.countEvents(t)()
		for _, name := range clusters {
			defer tr.startWriter(t, name)()
		}
		defer tr.sampleMemory(t)()

		began := time.Now()
		defer func() { tr.result.Time = time.Since(began) }()
		job(t)
	})
	if !succeeded {
		tr.t.FailNow()
	}
}

// startWriter makes small writes to a cluster. finish checks that none is lost, and records the longest.
func (tr *trial) startWriter(t *testing.T, cluster string) (finish func()) {
	writer := ledger.Start(t, cluster, applicationPrefix+tr.result.Step, tr.east.dial(t, cluster), writeEvery)
	writer.Verify(t) // the first write also had to connect
	return func() { tr.result.LongestWrite = max(tr.result.LongestWrite, writer.Verify(t)) }
}

// sampleMemory records the peaks of all servers until stop is called.
func (tr *trial) sampleMemory(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	servers := tr.servers()
	var sampler sync.WaitGroup
	sampler.Go(func() {
		for backoff.Sleep(ctx, sampleEvery) == nil {
			for _, s := range servers {
				processes, err := processesOn(s.hardware)
				if err != nil {
					t.Error(err)
					return
				}
				tr.result.Peak.raise(usageOf(processes, s.idle))
			}
		}
	})
	return func() {
		cancel()
		sampler.Wait()
		if tr.result.Peak.Etcd == 0 || tr.result.Peak.Nodes == 0 {
			t.Errorf("the samples lack etcd or the nodes: %+v", tr.result.Peak)
		}
	}
}

func (s *site) servers() (all []*server) {
	for _, r := range s.regions() {
		all = append(all, r.servers...)
	}
	return all
}

// countEvents records the failovers, elections and OOM kills until finish is called.
func (tr *trial) countEvents(t *testing.T) (finish func()) {
	terms, kills := tr.etcdTerms(t), tr.oomKills(t)
	stopNeighbour, stopShop := tr.watchFailovers(t, "neighbour"), tr.watchFailovers(t, "shop")
	return func() {
		tr.result.Failovers = stopNeighbour() + stopShop()
		tr.result.OOMKills = tr.oomKills(t) - kills
		tr.result.EtcdElections = tr.etcdTerms(t) - terms
	}
}

// watchFailovers counts the new terms in the first shard of a cluster, which need not exist. It logs each request
// for a planned failover, which has the cause.
func (s *site) watchFailovers(t *testing.T, cluster string) (stop func() int) {
	shard := etcdfence.Open(s.east.etcd, cluster, 0, etcdfence.Options{})
	ctx, cancel := context.WithCancel(t.Context())
	epochs := map[int64]bool{}
	var watcher sync.WaitGroup
	watcher.Go(func() {
		err := shard.WatchHandover(ctx, func(h etcdfence.Handover) { t.Logf("a failover of %s was requested: %+v", cluster, h) })
		if ctx.Err() == nil {
			t.Errorf("watch the failover requests of %s: %v", cluster, err)
		}
	})
	watcher.Go(func() {
		err := shard.WatchLeader(ctx, func(l *etcdfence.Leader) {
			if l != nil {
				epochs[l.Epoch] = true
			}
		})
		if ctx.Err() == nil {
			t.Errorf("watch the primary of %s: %v", cluster, err)
		}
	})
	return func() int {
		cancel()
		watcher.Wait()
		return max(0, len(epochs)-1)
	}
}

// etcdTerms returns the sum of the regions' Raft terms, which each election raises.
func (s *site) etcdTerms(t *testing.T) (sum int) {
	for _, r := range s.regions() {
		r.await(t, "etcd answers", func(ctx context.Context) error {
			status, err := r.etcd.Status(ctx, r.etcd.Endpoints()[0])
			if err == nil {
				sum += int(status.RaftTerm)
			}
			return err
		})
	}
	return sum
}

func (s *site) oomKills(t *testing.T) (sum int) {
	for _, server := range s.servers() {
		kills, err := server.hardware.OOMKills()
		must(t, err)
		sum += kills
	}
	return sum
}
