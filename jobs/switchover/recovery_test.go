package switchover

import (
	"errors"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/region/pairing"
)

func (s *site) start() {
	s.startNode(0)
	s.startDaemon()
}

func TestStandbyLosesItsEtcd(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		b.loseEtcd()
		if err := b.recover(); !errors.Is(err, recovery.ErrStandby) {
			t.Fatalf("a recovery of the standby: %v", err)
		}
		b.do(b.CreateStandby)
		b.start()
		a.leads("rebuilt")

		a.stop()
		b.loseEtcd()
		b.do(b.Promote) // from the bucket alone
		b.start()
		b.set("promoted")
		b.awaitKey("rebuilt")
	})
}

func TestRecoveryCancelsASwitchover(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.endLog()
		a.loseEtcd()
		a.expect(ErrRefused, a.CreateStandby, Options{})
		a.must(a.recover())
		a.start()
		a.leads("recovered")
	})
}

func TestBothEtcdsAreLostAfterAPromotion(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.loseEtcd()
		b.stop()
		b.do(b.Promote)
		b.loseEtcd() // before it has sealed an epoch of its own
		b.must(b.recover())
		b.start()
		b.set("recovered")
		a.do(a.CreateStandby)
		a.start()
		b.leads("rejoined")
		a.awaitKey("recovered")
	})
}

func TestEtcdsAreRestoredToBeforeASwitchover(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		asPrimary, asStandby := a.world.Etcd.Backup(), b.world.Etcd.Backup()
		a.do(a.Switchover)
		a.stop()
		a.world.Etcd.Restore(asPrimary)
		a.world.Etcd.Start()
		a.startNode(0)
		for range 20 { // longer than an election takes, in virtual time
			time.Sleep(500 * time.Millisecond)
			a.refusesWrites()
		}
		a.stop()
		a.startDaemon()
		a.eventually("the reset", func() error {
			if s, err := a.Status(a.ctx); err != nil || s.Settled {
				return err
			}
			return errors.New("not settled")
		})
		a.startNode(0)
		b.leads("restored")

		b.stop()
		b.world.Etcd.Restore(asStandby)
		b.world.Etcd.Start()
		b.start()
		b.awaitKey("restored")
		b.refusesWrites() // its log head is lost, which an operator must accept
		b.do(b.Promote)
		b.leads("promoted")
		a.awaitPhase(pairing.Following)
	})
}
