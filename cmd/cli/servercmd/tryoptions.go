package servercmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/conformance"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
)

// optionsTrial returns server.Config.TryOptions. It tries only what changes, so that an outage of the other region
// blocks nothing else.
func optionsTrial(dir home.Dir) func(context.Context, home.State, peer.OptionsTrial) error {
	return func(ctx context.Context, state home.State, trial peer.OptionsTrial) error {
		was, _ := controlSettings(state) // the change may correct a mistake
		before := state.Shared.Options.All()
		state.Shared = trial.Next.Amend(state.Shared)
		next, err := controlSettings(state)
		if err != nil {
			return err
		}
		for name := range was.MirrorStores {
			if _, kept := next.MirrorStores[name]; !kept && len(trial.Mirrored[name]) > 0 {
				return fmt.Errorf("cluster %s uses mirror store %s: first run `redoubt cluster update %[1]s --mirror-store none`", trial.Mirrored[name][0], name)
			}
		}
		after := state.Shared.Options.All()
		for _, name := range slices.Sorted(maps.Keys(next.MirrorStores)) {
			if before[home.MirrorStore+name] == after[home.MirrorStore+name] {
				continue
			}
			store := next.MirrorStores[name]
			if own := state.Shared; store.Endpoint == own.StoreEndpoint && strings.HasPrefix(store.URL, own.Store+"/") {
				return fmt.Errorf("mirror store %s is inside this installation's own store, %s: use the other region's bucket", name, own.Store)
			}
			var expected []string
			if old, known := was.MirrorStores[name]; known && (old.URL != store.URL || old.Endpoint != store.Endpoint) {
				expected = trial.Mirrored[name]
			}
			if err := tryMirrorStore(ctx, store, expected); err != nil {
				return fmt.Errorf("cannot use mirror store %s: %w", name, err)
			}
		}
		if next.Audit == was.Audit {
			return nil
		}
		if trial.DryRun {
			return next.Audit.Probe(ctx, auditConnection(dir, state))
		}
		return next.Audit.Try(ctx, auditConnection(dir, state), "server "+state.Self.Name)
	}
}

// tryMirrorStore runs the quick conformance check. The store must already hold the expected clusters.
func tryMirrorStore(ctx context.Context, cfg s3segments.Config, expected []string) error {
	store, err := s3segments.OpenStore(ctx, cfg)
	if err != nil {
		return err
	}
	defer store.Close()
	found, err := store.Folders(ctx)
	if err != nil {
		return err
	}
	for _, cluster := range expected {
		if !slices.Contains(found, cluster) {
			return fmt.Errorf("cluster %s uses this name, and %s has none of its data: give a new location a new name", cluster, cfg.URL)
		}
	}
	return conformance.Verify(ctx, store.Folder(bucketkeys.ServerFolder))
}
