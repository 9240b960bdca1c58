// Package etcdhash compares the data of an etcd cluster's members by their hashes. It only reports: etcd's own check
// raises an alarm that stops all writes. With authentication enabled, etcd answers only its root role.
package etcdhash

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// ErrDiffer reports members with different data at one revision.
var ErrDiffer = errors.New("etcd's members have different data")

// Remedy is what to do about ErrDiffer.
const Remedy = "Remove the member whose hash differs from the others, and add it again with an empty data directory."

// Every is the least time between two comparisons in the background.
const Every = time.Hour

const (
	attempts = 5
	pause    = 200 * time.Millisecond
	timeout  = 2 * time.Minute
)

// Members is the part of etcd's client that Compare uses.
type Members interface {
	Status(ctx context.Context, url string) (*clientv3.StatusResponse, error)
	HashKV(ctx context.Context, url string, revision int64) (*clientv3.HashKVResponse, error)
}

// Compare returns nil if the members at urls agree, and ErrDiffer if they have differed twice. Any other error means
// that they could not be compared.
func Compare(ctx context.Context, etcd Members, urls []string) (err error) {
	if len(urls) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	differed := false
	for left := attempts; left > 0; left-- {
		if err = compare(ctx, etcd, urls); err == nil || errors.Is(err, rpctypes.ErrPermissionDenied) || differed && errors.Is(err, ErrDiffer) {
			return err
		}
		if errors.Is(err, ErrDiffer) {
			differed, left = true, attempts
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return err
}

func compare(ctx context.Context, etcd Members, urls []string) error {
	var revisions []int64
	for _, url := range urls {
		st, err := etcd.Status(ctx, url)
		if err != nil {
			return fmt.Errorf("%s: %w", url, err)
		}
		revisions = append(revisions, st.Header.Revision)
	}
	revision := slices.Min(revisions)
	hashes, errs := make([]*clientv3.HashKVResponse, len(urls)), make([]error, len(urls))
	var all sync.WaitGroup
	for i, url := range urls {
		all.Go(func() { hashes[i], errs[i] = etcd.HashKV(ctx, url, revision) })
	}
	all.Wait()
	var texts []string
	differ := false
	for i, h := range hashes {
		switch {
		case errs[i] != nil:
			return fmt.Errorf("%s: %w", urls[i], errs[i])
		case h.Header.GetClusterId() != hashes[0].Header.GetClusterId():
			return errors.New("the members belong to different clusters")
		case h.CompactRevision != hashes[0].CompactRevision: // a hash covers the history since the last compaction
			return errors.New("the members have compacted to different revisions")
		}
		texts, differ = append(texts, fmt.Sprintf("%s has hash %08x", urls[i], h.Hash)), differ || h.Hash != hashes[0].Hash
	}
	if differ {
		return fmt.Errorf("%w at revision %d: %s", ErrDiffer, revision, strings.Join(texts, ", "))
	}
	return nil
}

// Differs compares the members that a client knows, and logs what is wrong. If it cannot, it returns the last result.
func Differs(ctx context.Context, etcd *clientv3.Client, log *slog.Logger, last bool) bool {
	switch err := Compare(ctx, etcd, etcd.Endpoints()); {
	case err == nil:
		return false
	case errors.Is(err, ErrDiffer):
		log.Error("an etcd member is corrupt", "err", err, "do", Remedy)
		return true
	case ctx.Err() == nil:
		log.Warn("cannot compare etcd's members", "err", err)
	}
	return last
}

// ControlGauge returns a control plane's metric.
func ControlGauge() prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "redoubt_control_etcd_members_differ", Help: "Number of etcd clusters whose members had different data when they were last compared.",
	})
}
