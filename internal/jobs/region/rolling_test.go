package region

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/internal/bucket/rolling"
	"github.com/redoubtdb/redoubt/internal/region/pairing/pairstore"
)

func TestFirstKeysStayCurrentOnlyForAnOlderRegion(t *testing.T) {
	inPair(t, func(t *testing.T, a, _ *site) {
		c := a.cfg.Cluster
		policy := pairstore.RollingPolicy(c.Etcd, c.Name, rolling.Policy{Notice: []byte("unpaired")})
		a.eventually("the standby's report", func() error {
			if p := policy(a.ctx); p.Keep || p.Notice != nil {
				return errors.New("the first key is not deleted")
			}
			return nil
		})
		a.stop()
		own, _, err := pairstore.Published(a.ctx, c.Etcd, c.Name)
		a.must(err)
		older, err := pairstore.PublishedReport(a.ctx, c.Etcd, c.Name, own, own.Peer)
		a.must(err)
		older.Rolling = false
		if a.must(pairstore.PublishReport(a.ctx, c.Etcd, c.Name, own, older)); !policy(a.ctx).Keep {
			t.Error("an older region gets no heartbeat")
		}
	})
}
