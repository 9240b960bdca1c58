package recovery

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/wal"
)

// twice is a shard with two histories: after entry 5 object storage goes on to entry
// 10, and etcd, which was put back, to entry 8.
type twice struct {
	t            *testing.T
	cluster      Cluster
	fence        *etcdfence.Shard
	repo         *snapshot.Repo
	stored, etcd []*wal.Entry
	mayDelete    error // of object storage
	segments     *s3segments.Shard
}

func startTwice(t *testing.T, cli *clientv3.Client, s3 *stores.S3, cluster string) *twice {
	w := &twice{t: t, fence: etcdfence.Open(cli, cluster, 0, etcdfence.Options{})}
	store, err := s3segments.OpenStore(t.Context(), s3segments.Config{
		URL: s3.URL(""), Cluster: cluster, Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey,
		BeforeDelete: func(context.Context) error { return w.mayDelete },
	})
	w.must(err)
	t.Cleanup(store.Close)
	w.segments = s3segments.NewShard(store, 0)
	w.cluster = clusterOf(cli, store, cluster)
	w.repo = w.cluster.Repo
	w.must(w.fence.Initialize(t.Context(), etcdfence.Sealed{}))
	w.stored = w.lead(nil, 10)
	w.must(w.segments.Keep(t.Context(), wal.Position{}, func(fn func(*wal.Entry) error) error {
		for _, e := range w.stored {
			if err := fn(e); err != nil {
				return err
			}
		}
		return nil
	}))
	log := fmt.Sprintf("/redoubt/%s/shards/0000/log/", cluster)
	_, err = cli.Delete(t.Context(), fmt.Sprintf("%s%020d", log, 6), clientv3.WithRange(clientv3.GetPrefixRangeEnd(log)))
	w.must(err)
	w.etcd = w.lead(w.stored[:5], 8)
	return w
}

func (w *twice) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// lead is a term that appends up to entry last. Its entries hold no data.
func (w *twice) lead(log []*wal.Entry, last int) []*wal.Entry {
	w.t.Helper()
	var pos wal.Position
	if len(log) > 0 {
		pos = log[len(log)-1].Position()
	}
	term, err := w.fence.Campaign(w.t.Context(), etcdfence.Candidate{NodeID: "n", Address: "127.0.0.1:1"}, pos)
	w.must(err)
	for log = log[:len(log):len(log)]; len(log) < last; {
		e := pos.Next(wal.KindEpochOpened, term.Epoch(), time.Now().UnixMilli(), []byte("n"))
		w.must(term.Append(w.t.Context(), e))
		log, pos = append(log, e), e.Position()
	}
	w.must(term.Resign(w.t.Context()))
	w.must(term.Close())
	return log
}

func (w *twice) recover(o Options) (*snapshot.Recovered, error) {
	r, err := w.cluster.Recover(w.t.Context(), clusterlog.Selection{}, o)
	if err != nil {
		return nil, err
	}
	return r.Shards[0], nil
}

// wants checks that the shard goes on with one history, and that the entries of the other
// one behind the common ones can be read.
func (w *twice) wants(rec *snapshot.Recovered, kept, aside []*wal.Entry) {
	w.t.Helper()
	w.must(w.repo.CheckHistory(w.t.Context(), 0, w.fence))
	w.must(w.fence.Holds(w.t.Context(), kept[len(kept)-1].Position()))
	st, err := w.fence.State(w.t.Context())
	w.must(err)
	for _, e := range append(w.stored, w.etcd...) {
		if e.Epoch > st.Sealed.EpochBase {
			w.t.Errorf("epoch %d could be used again: %+v", e.Epoch, st.Sealed)
		}
	}
	found := map[wal.Position]bool{}
	w.must(w.repo.ReadAside(w.t.Context(), rec.Aside.Name, 0, func(e *wal.Entry) error {
		found[e.Position()] = true
		return nil
	}))
	for _, e := range aside[5:] {
		if !found[e.Position()] {
			w.t.Errorf("%v was not set aside", e.Position())
		}
	}
	if _, err := w.recover(Options{}); !errors.Is(err, ErrKnown) {
		w.t.Errorf("recovered once more: %v", err)
	}
	w.lead(kept, len(kept)+2)
}

func TestEtcdPutBack(t *testing.T) {
	etcd, s3 := stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t)
	cli := etcd.Client(t)
	t.Run("object storage", func(t *testing.T) {
		w := startTwice(t, cli, s3, "stored")
		rec, err := w.recover(Options{DryRun: true})
		if err != nil || rec.Position.Seq != 10 || rec.Aside == nil || rec.Aside.Last != 8 || rec.Aside.Name != "" {
			t.Fatalf("dry run: %+v, %v", rec, err)
		}
		if err := w.repo.CheckHistory(t.Context(), 0, w.fence); !errors.Is(err, snapshot.ErrOtherHistory) {
			t.Errorf("changed by a dry run: %v", err)
		}
		rec, err = w.recover(Options{})
		w.must(err)
		w.wants(rec, w.stored, w.etcd)
	})
	t.Run("etcd", func(t *testing.T) {
		w := startTwice(t, cli, s3, "etcd")
		rec, err := w.recover(Options{KeepEtcd: true})
		w.must(err)
		if !rec.KeptEtcd || rec.Position.Seq != 8 {
			t.Errorf("%+v", rec)
		}
		w.wants(rec, w.etcd, w.stored)
	})
	// Interrupted before it deletes, it goes on with what it had chosen.
	t.Run("interrupted", func(t *testing.T) {
		w := startTwice(t, cli, s3, "interrupted")
		w.mayDelete = errors.New("interrupted")
		if _, err := w.recover(Options{KeepEtcd: true}); !errors.Is(err, w.mayDelete) {
			t.Fatal(err)
		}
		if err := w.repo.CheckHistory(t.Context(), 0, w.fence); !errors.Is(err, snapshot.ErrOtherHistory) {
			t.Errorf("a node would load while there are two histories: %v", err)
		}
		w.mayDelete = nil
		rec, err := w.recover(Options{})
		w.must(err)
		w.wants(rec, w.etcd, w.stored)
	})
	// Interrupted before etcd is changed, all can still be chosen.
	t.Run("interrupted early", func(t *testing.T) {
		w := startTwice(t, cli, s3, "early")
		p, err := w.repo.Part(t.Context(), 0, w.fence)
		w.must(err)
		rec, err := choose(t.Context(), w.repo, w.fence, p, Options{KeepEtcd: true})
		w.must(err)
		w.must(w.repo.PutAside(t.Context(), rec, p.State, nil))
		rec, err = w.recover(Options{})
		w.must(err)
		w.wants(rec, w.stored, w.etcd)
	})
}
