package snapshot

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
)

// Catalog repeats Repo.List, and reads no manifest as long as none has changed. It is used by one goroutine.
type Catalog struct {
	repo *Repo

	manifests []s3segments.ObjectInfo // as listed before all was read
	records   int                     // of damage, in that listing
	all       []Summary
}

// Catalog returns a new catalog of the snapshots.
func (r *Repo) Catalog() *Catalog { return &Catalog{repo: r} }

// List is Repo.List. The caller must not change the result.
func (c *Catalog) List(ctx context.Context) ([]Summary, error) {
	var manifests []s3segments.ObjectInfo
	records := 0
	err := c.repo.store.List(ctx, prefix, func(o s3segments.ObjectInfo) error {
		if _, file, ok := nameOf(o.Key); ok && "/"+file == manifestFile {
			manifests = append(manifests, o)
		} else if strings.HasPrefix(o.Key, damage.Prefix) {
			records++
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	if records == c.records && slices.EqualFunc(manifests, c.manifests, s3segments.ObjectInfo.Same) {
		return c.all, nil
	}
	all, err := c.repo.List(ctx)
	// The snapshots may have changed between the two listings, and a manifest may be readable next time.
	unsure := func(s Summary) bool {
		return s.Err != nil || s.Damage != nil || !slices.ContainsFunc(manifests, func(o s3segments.ObjectInfo) bool { return o.Key == manifestKey(s.Name) })
	}
	if err == nil && len(all) == len(manifests) && !slices.ContainsFunc(all, unsure) {
		c.manifests, c.records, c.all = manifests, records, all
	}
	return all, err
}
