package founding

import (
	"bytes"
	"context"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/server/roster"
)

// Origin is what a rebuild starts from.
type Origin struct {
	Record   *Record // nil: there is no installation
	Revision Revision
	Mirrors  []string // the clusters whose mirrors have the installation; none if it is the prefix's own
}

// Origin returns the prefix's own installation. Without one, it returns the one whose clusters are mirrored here.
func (b Bucket) Origin(ctx context.Context) (Origin, error) {
	newest, err := b.ownOrigin(ctx)
	if err != nil || newest.Record != nil {
		return newest, err
	}
	names, err := b.Folders(ctx)
	var mirrors []string
	for _, name := range names {
		switch o, err := b.mirroredOrigin(ctx, name); {
		case err != nil:
			return o, err
		case o.Record == nil:
			continue
		case newest.Record == nil:
			newest = o
		case !bytes.Equal(o.Record.Authorities.Blob, newest.Record.Authorities.Blob): // every generation repeats them
			return o, roster.Refusef("the mirrors %s and %s in %s are of different installations: move one to another prefix", mirrors[0], name, b.URL(""))
		case o.Record.Generation > newest.Record.Generation || o.Revision.Number > newest.Revision.Number:
			newest = o
		}
		mirrors = append(mirrors, name)
	}
	newest.Mirrors = mirrors
	return newest, err
}

func (b Bucket) ownOrigin(ctx context.Context) (o Origin, err error) {
	if o.Record, err = b.Latest(ctx); o.Record != nil {
		o.Revision, err = b.LatestRevision(ctx)
	}
	return o, err
}

// mirroredOrigin ignores a mirror that has since become a standby or a cluster.
func (b Bucket) mirroredOrigin(ctx context.Context, cluster string) (Origin, error) {
	if is, err := mirror.IsMirror(ctx, b.Folder(cluster)); err != nil || !is {
		return Origin{}, err
	}
	return Bucket{mirror.Installation(b.Folder(cluster))}.ownOrigin(ctx)
}
