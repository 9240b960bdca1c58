package switchover

import (
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
)

func TestOutdatedRegionIsNamed(t *testing.T) {
	inPair(t, func(t *testing.T, a, _ *site) {
		c := a.cfg.Cluster
		var own *pairing.Record
		var other *fitness.Report
		a.eventually("the standby's report", func() (err error) {
			own, _, err = pairstore.Published(a.ctx, c.Etcd, c.Name)
			if own == nil {
				return errors.Join(err, errors.New("the pair is not published"))
			}
			other, err = pairstore.PublishedReport(a.ctx, c.Etcd, c.Name, own, own.Peer)
			if other == nil {
				return errors.Join(err, errors.New("it has not arrived"))
			}
			return err
		})
		a.stop()

		for _, outdated := range []bool{false, true} {
			other.Rolling = other.Rolling && !outdated
			a.must(pairstore.PublishReport(a.ctx, c.Etcd, c.Name, own, other))
			found, err := pairstore.Findings(a.ctx, c.Etcd, c.Name)
			a.must(err)
			if strings.Contains(found.Summary(fitness.Unfit), fitness.OutdatedRegion) != outdated {
				t.Errorf("outdated: %t, but the findings are %v", outdated, found)
			}
		}
	})
}
