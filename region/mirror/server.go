package mirror

import (
	"context"
	"errors"
	"net/http"

	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
)

// ServerFolder is where `redoubt server` records its installation, alongside the clusters (package founding).
const ServerFolder = bucketkeys.ServerFolder

// Installation returns the part of a mirrored cluster's folder that has a copy of ServerFolder.
func Installation(folder *s3segments.Store) *s3segments.Store {
	return folder.Folder(bucketkeys.MirrorFolder)
}

// copyServer copies the installation's newest revision and generation, which have its encrypted CAs. The generation is
// what allows a rebuild, so it follows the revision and the control plane's state. A standby has an installation of its own.
func (c *controlCopier) copyServer(ctx context.Context) error {
	if c.Server == nil || c.toStandby.Load() || c.copied.Load() == 0 {
		return nil
	}
	if c.Term > 0 {
		if record, err := pairstore.Latest(ctx, c.To); err != nil || record != nil {
			c.toStandby.Store(record != nil)
			return err
		}
	}
	for _, prefix := range []string{bucketkeys.ServerRevisions, bucketkeys.ServerGenerations} {
		keys, err := listKeys(ctx, c.Server, prefix)
		var answer interface{ HTTPStatusCode() int }
		if errors.As(err, &answer) && answer.HTTPStatusCode() == http.StatusForbidden {
			c.forbidden.Do(func() {
				c.log.Warn("servers cannot be rebuilt from this mirror, because these credentials cannot list their records", "folder", c.Server.URL(""))
			})
			return nil
		} else if err != nil {
			return err
		}
		if copied, _ := c.records.Load(prefix); len(keys) == 0 || copied == last(keys) {
			continue
		}
		o, err := readObject(ctx, c.Server, last(keys))
		if err != nil {
			return err
		}
		if err := c.checkFence(ctx); err != nil {
			return err
		}
		if err := o.store(ctx, Installation(c.To).Folder(ServerFolder)); err != nil {
			return err
		}
		c.records.Store(prefix, o.Key)
	}
	return nil
}
