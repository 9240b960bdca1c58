package snapshotcmd

import (
	"errors"
	"testing"

	"github.com/redoubtdb/redoubt/dev/objectserver"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

func TestMemoryOfAnotherHistoryIsRefused(t *testing.T) {
	ctx := t.Context()
	s3, err := objectserver.Start(ctx, objectserver.Config{Dir: t.TempDir(), Addr: "127.0.0.1:0", Bucket: "bucket", AccessKey: "key", SecretKey: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	defer s3.Close()
	store, err := s3segments.OpenStore(ctx, s3segments.Config{
		URL: "s3://bucket", Cluster: "shop", Endpoint: s3.URL(), Region: "us-east-1", PathStyle: true, AccessKey: "key", SecretKey: "secret",
	})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	var start wal.Position
	segments, sealed := s3segments.NewShard(store, 0), start.Next(wal.KindEpochOpened, 1, 1, []byte("sealed"))
	if err := segments.Keep(ctx, start, func(add func(*wal.Entry) error) error { return add(sealed) }); err != nil {
		t.Fatal(err)
	}
	ahead, forked := sealed.Position().Next(wal.KindEpochOpened, 2, 2, nil), start.Next(wal.KindEpochOpened, 1, 1, []byte("forked"))
	for at, want := range map[wal.Position]error{start: nil, sealed.Position(): nil, ahead.Position(): nil, forked.Position(): snapshot.ErrOtherHistory} {
		if err := checkSealed(ctx, segments, at); !errors.Is(err, want) {
			t.Errorf("%v: got %v, want %v", at, err, want)
		}
	}
}
