package recoverall

import (
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// findMirrors lets the control plane's state come from the mirrors in the bucket.
func (in Installation) findMirrors(ctx context.Context, p *Plan) error {
	names, err := in.Bucket.Folders(ctx)
	for _, name := range names {
		if is, err := mirror.IsMirror(ctx, in.Bucket.Folder(name)); err != nil {
			p.Notes = append(p.Notes, fmt.Sprintf("%s is not used as a mirror: %v", name, err))
		} else if is {
			p.mirrors = append(p.mirrors, name)
		}
	}
	in.useMirrors(p)
	return err
}

// formerStandby reports whether a folder is known to be that of a standby that has left its pair.
func (in Installation) formerStandby(ctx context.Context, name string) bool {
	record, _ := pairstore.Latest(ctx, in.Bucket.Folder(name)) // it only selects a note
	return record.In(pairing.Left)
}

func (in Installation) useMirrors(p *Plan) {
	folders := map[string]*s3segments.Store{}
	for _, name := range p.mirrors {
		folders[name] = in.Bucket.Folder(name).Folder(mirror.MirroredControl)
	}
	if len(folders) > 0 {
		in.Control.UseMirrors(folders)
	}
}

func (p *Plan) examineMirror(ctx context.Context, c *Cluster, opened recovery.Cluster) error {
	cat, err := mirror.Recoverable(ctx, opened.Cluster)
	c.mirror, c.Unmirrored = cat != nil, cat == nil && p.fromMirror && c.record.Served && !c.record.Deleting
	if c.mirror && cat.Staged != nil {
		p.Notes = append(p.Notes, fmt.Sprintf("cluster %s: %s", c.Name, recovery.StagedNote))
	}
	if c.mirror && c.record.Deleting && p.fromMirror {
		p.Notes = append(p.Notes, fmt.Sprintf("cluster %s was being deleted. The deletion finishes, but a new cluster with its name continues with the mirrored data", c.Name))
	} else if c.mirror {
		p.Notes = append(p.Notes, fmt.Sprintf("cluster %s is recovered from a mirror, which then stops for good", c.Name))
	} else if c.Unmirrored {
		p.Notes = append(p.Notes, fmt.Sprintf("cluster %s has no mirror in this bucket, so its data is not recovered", c.Name))
	}
	return err
}

// checkMirrors requires that each cluster of a mirrored installation has a mirror, and that it loads. Error: recovery.ErrWouldLose.
func (in Installation) checkMirrors(ctx context.Context, p *Plan) error {
	for _, c := range p.Clusters {
		if c.Unmirrored && !in.AcceptLoss {
			return c.failure(fmt.Errorf("%w: it has no mirror in this bucket", recovery.ErrWouldLose))
		}
		if !c.mirror {
			continue
		}
		in.Step("cluster %s: loading its mirror", c.Name)
		opened, err := in.Open(ctx, c.Name, c.record.EncryptionKeys)
		if err == nil {
			err = mirror.Complete(ctx, opened.Store)
		}
		if err == nil {
			_, err = opened.Recover(ctx, clusterlog.Selection{}, recovery.Options{DryRun: true, LostEtcds: in.LostEtcds, Progress: in.Progress})
		}
		if err := c.failure(err); err != nil && !errors.Is(err, recovery.ErrKnown) && !errors.Is(err, snapshot.ErrNoData) {
			return err
		}
	}
	return nil
}

// takeOverMirrors stops the mirrors of the plan's clusters.
func (in Installation) takeOverMirrors(ctx context.Context, p *Plan) error {
	in.useMirrors(p)
	for _, c := range p.Clusters {
		if !c.mirror {
			continue
		}
		in.Step("cluster %s: stopping its mirror", c.Name)
		opened, err := in.Open(ctx, c.Name, c.record.EncryptionKeys)
		if err == nil {
			err = mirror.TakeOver(ctx, opened.Cluster)
		}
		if err := c.failure(err); err != nil {
			return err
		}
	}
	return nil
}

func (in Installation) adoptMirrors(ctx context.Context, p *Plan) (err error) {
	for _, c := range p.Clusters {
		if c.mirror {
			err = errors.Join(err, c.failure(mirror.Adopt(ctx, in.Bucket.Folder(c.Name))))
		}
	}
	return err
}
