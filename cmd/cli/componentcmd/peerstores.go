package componentcmd

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/s3segments"
)

// parsePeerStores reads --peer-store. It also takes the values of --mirror-store, and ignores their names.
func parsePeerStores(values []string) (stores []s3segments.Config, _ error) {
	for _, text := range flags.SplitList(strings.Join(values, ",")) {
		if name, location, _ := strings.Cut(text, "="); !strings.Contains(name, ":") {
			text = location
		}
		store, err := daemon.ParseMirrorStore(strings.TrimSpace(text))
		if err != nil {
			return nil, fmt.Errorf("--peer-store %w", err)
		}
		stores = append(stores, store)
	}
	return stores, nil
}

// openPeerStores sends no request. It omits a store whose credentials are missing, because the node must start anyway.
func openPeerStores(ctx context.Context, values []string, cluster string, log *slog.Logger) (stores []*s3segments.Store, _ error) {
	configs, err := parsePeerStores(values)
	for _, c := range configs {
		c.Cluster = cluster
		if store, err := s3segments.OpenStore(ctx, c); err != nil {
			log.Error("cannot use --peer-store, so only the mirror notices a promotion", "store", c.URL, "err", err)
		} else {
			stores = append(stores, store)
		}
	}
	return stores, err
}
