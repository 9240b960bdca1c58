package switchover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// restartWithoutMirror leaves a node that reads the other region's records, and no daemon.
func (s *site) restartWithoutMirror() {
	s.stop()
	s.lookout = true
	s.startNode(0)
}

func TestDeposedRegionStopsWithoutItsMirror(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		heal := a.partition()
		a.restartWithoutMirror()
		b.do(b.Promote)
		a.set("started without the other bucket")
		time.Sleep(20 * time.Second) // of virtual time
		a.must(a.command("set", "still writing", "v"))
		heal()
		a.awaitFence()
		a.refusesWrites()

		a.startDaemon()
		b.leads("rejoined")
		b.do(b.Switchover)
		time.Sleep(6 * time.Second)
		a.leads("back")
	})
}

func TestDeposedRegionAcceptsNoWriteAfterARestart(t *testing.T) {
	for name, replaced := range map[string]bool{"promoted": false, "with another standby": true} {
		t.Run(name, func(t *testing.T) {
			inPair(t, func(t *testing.T, a, b *site) {
				a.stop()
				b.do(b.Promote)
				if replaced {
					b.do(b.Detach)
					c := newSite(t, "c")
					c.connect(b)
					c.expect(nil, c.CreateStandby, Options{NoWait: true})
				}
				a.restartWithoutMirror()
				for began := time.Now(); time.Since(began) < 8*time.Second; {
					a.refusesWrites()
					time.Sleep(100 * time.Millisecond)
				}
				a.awaitFence()
			})
		})
	}
}

func TestDeletedStandbyIsPromotedWithoutItsSource(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.restartWithoutMirror()
		b.expect(ErrRefused, b.AdoptMirror, Options{})
		b.do(b.Detach)
		b.loseEtcd()
		b.startFromMirror()
		time.Sleep(6 * time.Second)
		a.set("not deposed")
	})
}

func TestMirrorIsPromotedWithoutItsSource(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		a, b := newSite(t, "a"), newSite(t, "b")
		a.connect(b)
		b.connect(a)
		b.expect(ErrRefused, b.AdoptMirror, Options{})
		a.startNode(0)
		a.set("first")
		time.Sleep(6 * time.Second)
		copier := mirror.New(mirror.Config{Source: a.cfg.Cluster, To: a.cfg.Other})
		a.must(copier.Once(a.ctx))
		b.startFromMirror()
		if err := copier.Once(a.ctx); !errors.Is(err, mirror.ErrFenced) {
			t.Errorf("a source that returns: %v", err)
		}
		a.startDaemon()
		a.learnsOfTakeover()
		b.connect(a)
		if err := b.newCopier(2).Once(b.ctx); !errors.Is(err, mirror.ErrOtherHistory) {
			t.Errorf("a mirror back into the source's folder: %v", err)
		}
	})
}

func TestMirrorOfAPromotedClusterIsRecoveredAndPairedAgain(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.stop()
		b.do(b.Promote)
		b.do(b.Detach)
		b.stopDaemon()
		c, d := newSite(t, "c"), newSite(t, "d")
		b.connect(c)
		c.connect(d)
		d.connect(c)
		b.set("promoted")
		time.Sleep(3 * time.Second) // of virtual time
		b.must(b.newCopier(2).Once(b.ctx))
		_, err := recovery.RecoverMirror(c.ctx, recovery.Cluster{Cluster: c.cfg.Cluster, Repo: c.cfg.Cluster.Snapshots}, clusterlog.Selection{}, recovery.Options{})
		c.must(err)
		c.startNode(0)
		c.set("recovered")
		b.startDaemon()
		b.learnsOfTakeover()
		b.stop()

		c.startDaemon()
		d.do(d.CreateStandby)
		d.start()
		d.awaitKey("promoted")
		c.do(c.Switchover)
		d.leads("switched")
	})
}

func (s *site) learnsOfTakeover() {
	s.t.Helper()
	s.eventually("the mirror's report", func() error {
		if all, err := mirror.Statuses(s.ctx, s.admin.Etcd, clusterName); len(all) != 1 || !strings.Contains(all[0].Error, mirror.ErrTaken.Error()) {
			return fmt.Errorf("got %+v, %v", all, err)
		}
		return nil
	})
	if err := s.FinishMirror(s.ctx); !errors.Is(err, mirror.ErrTaken) {
		s.t.Errorf("the last copy: %v", err)
	}
}

func (s *site) startFromMirror() {
	s.Region = Open(Config{Cluster: s.cfg.Cluster})
	s.do(s.AdoptMirror)
	s.do(s.AdoptMirror)
	s.startNode(0)
	s.awaitKey("first")
	s.refusesWrites()
	s.expect(nil, s.Promote, Options{NoWait: true})
	s.background(func(ctx context.Context) { _ = s.RunAlone(ctx) })
	s.awaitPhase(pairing.Detached)
	s.set("independent")
	s.awaitKey("first")
}
