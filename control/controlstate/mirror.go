package controlstate

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
)

// UseMirrors adds folders, by cluster, to which a mirror has copied the state from another bucket. They are read only while this
// bucket has no state of its own, so they never displace that of a control plane here. Restore continues their
// generations in this bucket. It must be called before any other method.
func (b *Backup) UseMirrors(folders map[string]*s3segments.Store) { b.mirrors = folders }

// newestMirrored returns nil if no mirror has a copy.
func (b *Backup) newestMirrored(ctx context.Context) (newest *generation, _ error) {
	for _, name := range slices.Sorted(maps.Keys(b.mirrors)) {
		folder := b.mirrors[name]
		switch g, err := newestIn(ctx, folder); {
		case err != nil:
			return nil, err
		case g == nil:
		case newest != nil && g.Installation != newest.Installation:
			return nil, fmt.Errorf("%s and %s are of different control planes: recover each cluster without --all", newest.store.URL(""), folder.URL(""))
		case newest == nil || g.Generation > newest.Generation:
			newest = g
		}
	}
	return newest, nil
}
