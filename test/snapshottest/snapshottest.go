// Package snapshottest makes storage disagree with nodes whose memory a test cannot reach.
package snapshottest

import (
	"context"
	"io"
	"time"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal/level"
)

// PublishWrong publishes a valid snapshot of shard 0 at its last sealed entry, in which key is a string and the only key.
func PublishWrong(ctx context.Context, repo *snapshot.Repo, shard *etcdfence.Shard, key string) error {
	st, err := shard.State(ctx)
	if err != nil {
		return err
	}
	ks := keyspace.New(keyspace.Config{})
	defer ks.Close()
	ks.DB(0).SetString([]byte(key), []byte("wrong"))
	_, err = repo.CreateFromNode(ctx, snapshot.NodeOptions{
		Shard: snapshot.Source{Slots: "0-16383", Head: shard},
		Read: func(_ context.Context, w io.Writer) (snapshot.Shard, error) {
			return snapshot.WriteMemory(w, ks, st.Sealed.Position(), level.First, st.Sealed.Time, time.Now(), func() bool { return true })
		},
	})
	return err
}
