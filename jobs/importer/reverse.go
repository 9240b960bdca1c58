package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/redoubtdb/redoubt/jobs/importer/sample"
	"github.com/redoubtdb/redoubt/jobs/importer/wire"
)

// What an export, which switches in the other direction, shares with an import.

// Connect returns a connection that is logged in and ends with ctx.
func (s Server) Connect(ctx context.Context) (*wire.Conn, error) { return s.connect(ctx) }

// Samples are keys of a Redis or Valkey server.
type Samples struct{ groups []sampled }

// PickSamples chooses up to about a thousand keys.
func PickSamples(server *wire.Conn, in wire.Info) (Samples, error) {
	groups, err := pickSamples(server, in)
	return Samples{groups}, err
}

// ErrDiffers is the result of Samples.Compare for unequal data.
var ErrDiffers = errors.New("the data differs")

// Compare compares a server with a shard while neither changes: the key counts, the libraries, and the samples until the
// deadline, but some in any case. It returns the number of keys.
func (s Samples) Compare(server, shard *wire.Conn, deadline time.Time) (keys int64, _ error) {
	theirs, err1 := server.Info()
	ours, err2 := shard.Info()
	theirCode, err3 := libraries(server)
	ourCode, err4 := libraries(shard)
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		return 0, err
	}
	got, want := theirs.Databases(), ours.Databases()
	for _, databases := range []map[int]wire.Count{want, got} {
		for db := range databases {
			if g, w := got[db], want[db]; g.Keys != w.Keys || g.Expiring != w.Expiring {
				return 0, fmt.Errorf("%w: database %d has %d keys there (%d with an expiry), and %d in the cluster (%d with an expiry)",
					ErrDiffers, db, g.Keys, g.Expiring, w.Keys, w.Expiring)
			}
		}
	}
	if !maps.Equal(theirCode, ourCode) {
		return 0, fmt.Errorf("%w in the function libraries", ErrDiffers)
	}
	for i, g := range s.groups {
		if i >= 2 && time.Now().After(deadline) {
			break
		}
		if err := errors.Join(server.Select(g.db), shard.Select(g.db)); err != nil {
			return 0, err
		}
		err := sample.Compare(server, shard, g.keys, sample.Options{FieldsExpire: got[g.db].FieldsExpire})
		if _, ok := errors.AsType[*sample.Difference](err); ok {
			err = fmt.Errorf("%w: in database %d, %w", ErrDiffers, g.db, err)
		}
		if err != nil {
			return 0, err
		}
	}
	return ours.Keys(), nil
}
