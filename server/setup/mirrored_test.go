package setup

import (
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestOriginOfARebuild(t *testing.T) {
	ctx, s3 := t.Context(), stores.StartVersityGW(t)
	own, err := founding.Open(ctx, s3segments.Config{
		URL: s3.URL("west"), Endpoint: s3.Endpoint, PathStyle: true, Region: s3.Region, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey,
	})
	must(t, err)
	defer own.Close()
	found := func(b founding.Bucket, installation string, revision int) {
		_, err := b.Claim(ctx, founding.Record{Authorities: masterkey.Wrapped{Blob: []byte(installation)}}, roster.Machine{})
		must(t, err)
		must(t, b.Revise(ctx, founding.Revision{Number: revision}))
	}
	mirrored := func(cluster string, term uint64) founding.Bucket {
		must(t, mirror.Fence(ctx, own.Folder(cluster), term)) // writes a catalog
		return founding.Bucket{Store: mirror.Installation(own.Folder(cluster))}
	}
	want := func(revision, mirrors int) {
		t.Helper()
		if o, err := own.Origin(ctx); err != nil || o.Revision.Number != revision || len(o.Mirrors) != mirrors {
			t.Fatalf("want revision %d, got %+v, %v", revision, o, err)
		}
	}
	found(mirrored("standby", 1), "south", 9)
	following := &pairing.Record{Format: 1, Number: 1, Generation: 1, Region: "west", Peer: "south", Phase: pairing.Following}
	must(t, pairstore.Open(own.Folder("standby")).Append(ctx, following))
	want(0, 0)
	for cluster, revision := range map[string]int{"a": 2, "b": 4, "c": 3} {
		found(mirrored(cluster, uint64(revision%2)), "east", revision)
	}
	want(4, 3)
	found(mirrored("d", 0), "north", 5)
	if _, err := own.Origin(ctx); !roster.IsRefusal(err) {
		t.Errorf("with mirrors of two installations: %v", err)
	}
	found(own, "west", 1)
	want(1, 0)
}
