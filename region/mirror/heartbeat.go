package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/rolling"
	"github.com/redoubtdb/redoubt/snapshot"
)

const (
	heartbeatKey = snapshot.MirrorHeartbeatKey
	// movedNotice makes an earlier release fail with this text. It would take a missing or unchanged heartbeat for a lost
	// region, and rebuild an installation that is running.
	movedNotice = `{"reported":"this mirror needs a newer version of Redoubt"}`
)

// Heartbeat is a Status as the destination stores it. Package snapshot reads AsOf and Ends.
type Heartbeat struct {
	Status
	// Ends has the last entry that was copied of each shard, once the copier has completed a round. AsOf holds only
	// while the destination still has those entries.
	Ends map[int]uint64 `json:"ends,omitempty"`
	// Tails has each shard's last entry in the source's etcd, as far as that is known.
	Tails map[int]uint64 `json:"tails,omitempty"`
}

func newHeartbeatWriter(cfg Config) *rolling.Writer {
	return rolling.NewWriter(cfg.To, heartbeatKey, rolling.Options{Notice: []byte(movedNotice)})
}

// ReadHeartbeat returns the last report that has reached a bucket, or nil.
func ReadHeartbeat(ctx context.Context, store *s3segments.Store) (*Heartbeat, error) {
	return pollHeartbeat(ctx, store, new(rolling.Poller))
}

func pollHeartbeat(ctx context.Context, store *s3segments.Store, p *rolling.Poller) (*Heartbeat, error) {
	b, err := p.Read(ctx, store, heartbeatKey)
	if errors.Is(err, s3segments.ErrNotFound) || string(b) == movedNotice {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	s := &Heartbeat{Status: Status{Incoming: true}}
	if err := json.Unmarshal(b, s); err != nil {
		return nil, fmt.Errorf("%s: %w", store.URL(heartbeatKey), err)
	}
	return s, nil
}
