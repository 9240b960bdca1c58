package regions

import (
	"context"
	"testing"

	"github.com/redoubtdb/redoubt/internal/history/clusterlog"
	"github.com/redoubtdb/redoubt/internal/region/mirror"
	"github.com/redoubtdb/redoubt/internal/region/pairing"
	"github.com/redoubtdb/redoubt/internal/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/internal/test/bubble"
	"github.com/redoubtdb/redoubt/internal/test/sim/world"
	"github.com/redoubtdb/redoubt/s3segments"
)

func TestCatalogStaysPlainForAnOlderStandby(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ctx, p := t.Context(), world.New(t, 1).Process("control", "shop")
		for i, c := range []struct {
			phase     pairing.Phase
			pairedIn  uint64
			profile   string
			plain     bool
			olderPeer bool // it has continued the pair's records
		}{
			{pairing.Detached, 0, "", false, false},
			{pairing.Primary, 1, "", false, false},
			{pairing.Primary, 0, "", true, false},
			{pairing.Primary, 1, "", true, true},
			{pairing.Primary, 0, `{"decrypts":false}`, true, false},
			{pairing.Primary, 0, `{"decrypts":true}`, false, false},
		} {
			record := &pairing.Record{Format: 1, Number: uint64(i + 1), Generation: 1, Region: "a", Peer: "b", Phase: c.phase, PairedIn: c.pairedIn}
			err := pairstore.Publish(ctx, p.Etcd, "shop", record)
			if err == nil && c.olderPeer {
				err = pairstore.Open(p.Store).Append(ctx, &pairing.Record{Format: 1, Number: 1, Generation: 1, Region: "b", Peer: "a", Phase: pairing.Following})
			}
			if err == nil && c.profile != "" {
				err = p.Store.Put(ctx, profileKey, []byte(c.profile), s3segments.PutOptions{})
			}
			if err != nil {
				t.Fatal(err)
			}
			x := &exchange{own: clusterlog.Open(p.Etcd, p.Store, nil, "shop", nil), other: p.Store}
			if plain, err := x.plain(ctx); err != nil || plain != c.plain {
				t.Errorf("%+v: %t, %v", c, plain, err)
			}
			keyless := mirror.Config{Plain: x.plain, Extra: func(context.Context) (map[string]string, error) { return nil, nil }}
			withholdUsers(&keyless)
			if _, err := keyless.Extra(ctx); (err == nil) != c.plain {
				t.Errorf("%+v, without the key: %v", c, err)
			}
		}
	})
}
