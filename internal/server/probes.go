package server

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/peer"
)

// MemberMetrics implements doctor.Servers.
func (in *Installation) MemberMetrics(ctx context.Context, url string) (page string, now time.Time) {
	for _, m := range in.State.View.Machines {
		if m.ClientURL() == url {
			metrics, _ := peer.EtcdMetrics.Call(ctx, in.peers, m, peer.None{}) // doctor reports that there are none
			return metrics.Page, metrics.Time
		}
	}
	return "", time.Time{}
}

// CheckConditions implements doctor.Servers.
func (in *Installation) CheckConditions(ctx context.Context) error {
	bucket, err := founding.Open(ctx, in.Dir.StoreConfig(in.State.Shared))
	if err != nil {
		return err
	}
	defer bucket.Close()
	return bucket.CheckConditions(ctx, in.State.View.Generation)
}
