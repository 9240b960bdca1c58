package setup

import (
	"errors"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/servertest"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/world"
)

func TestEmptiedBucketGetsItsRecordsAgain(t *testing.T) {
	for _, revision := range []int{0, 4} {
		bubble.Test(t, func(t *testing.T) {
			ctx, key := t.Context(), servertest.NewKeyFile(t)
			bucket := founding.Bucket{Store: world.New(t, 1).Process("server", "prod").Store}
			cas, err := home.NewAuthorities(time.Now())
			if err != nil {
				t.Fatal(err)
			}
			var state home.State
			var secrets home.Secrets
			secrets.Authorities, secrets.MasterKey, secrets.Revision = cas, key.Encode(), revision
			state.Shared.Key, state.Shared.FinalSnapshots = "file:/master.key", true
			state.Shared.MemoryReserve = memoryReserve
			for _, state.View.Generation = range []int{2, 3} { // the second finds a record
				if restored, err := founding.RestoreRecords(ctx, bucket, state, secrets); err != nil || restored != (state.View.Generation == 2) {
					t.Fatalf("generation %d: %v, %v", state.View.Generation, restored, err)
				}
			}

			record, noRecord := bucket.Latest(ctx)
			latest, err := bucket.LatestRevision(ctx)
			if err = errors.Join(noRecord, err); err != nil || record.Generation != 2 || !record.FinalSnapshots || record.MemoryReserve != memoryReserve || latest.Number != revision {
				t.Fatalf("%+v, revision %d, %v", record, latest.Number, err)
			}
			var rebuild setup
			rebuild.secrets.MasterKey = key.Encode()
			if err := rebuild.inheritSecrets(ctx, founding.Origin{Record: record, Revision: latest}, key.Keys()); err != nil || rebuild.secrets.Authorities.Peer.Cert != cas.Peer.Cert {
				t.Errorf("a rebuild does not get the CAs: %v", err)
			}
		})
	}
}
