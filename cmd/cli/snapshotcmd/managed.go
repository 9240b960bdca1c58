package snapshotcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/control/backup"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/snapshot"
)

// A claim is the evidence that a snapshot belongs to a control plane.
type claim int

const (
	unclaimed claim = iota
	// inManifest: only the manifest names a resource. etcd may have lost it, hide it, or be another region's.
	inManifest
	// inEtcd: the control plane lists the snapshot.
	inEtcd
	// unknown: the manifest is unreadable.
	unknown
)

// claimOn finds a control plane's claim on a snapshot. There is none against the control plane's own child process.
func claimOn(ctx context.Context, s *target.Session, name string) (claim, error) {
	if os.Getenv(reconcile.FenceEnv) != "" {
		return unclaimed, nil
	}
	m, err := s.Repo().Show(ctx, name)
	if errors.Is(err, s3segments.ErrUnreadable) {
		return unknown, nil
	} else if snapshot.Classify(err).OfObject() {
		return unclaimed, nil // the control plane neither restores nor removes such a snapshot
	} else if err != nil {
		return unclaimed, err
	}
	switch resource, err := readResource(ctx, s, name); {
	case err != nil:
		return unclaimed, err
	case resource != nil && backup.Owns(*resource, m):
		return inEtcd, nil
	case m.Resource != "":
		return inManifest, nil
	}
	return unclaimed, nil
}

// readResource returns the control plane's snapshot of a name, or nil if etcd shows none.
func readResource(ctx context.Context, s *target.Session, name string) (*reconcile.Snapshot, error) {
	found, err := store.ReadSnapshot(ctx, s.Etcd, name)
	if errors.Is(err, store.ErrNotFound) || errors.Is(err, rpctypes.ErrPermissionDenied) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("check whether a control plane owns snapshot %s: %w", name, err)
	}
	resource := &reconcile.Snapshot{Name: name, Created: found.Created}
	if found.Status != nil {
		err = json.Unmarshal(found.Status, &resource.Status)
	}
	return resource, err
}

// isListed reports whether the control plane lists a snapshot of this name for the cluster, even a failed one.
func isListed(cmd *cobra.Command, s *target.Session, args []string) (bool, error) {
	if err := snapshot.CheckName(args[0]); err != nil {
		return false, err
	}
	found, err := store.ReadSnapshot(cmd.Context(), s.Etcd, args[0])
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	return err == nil && found.Spec.ClusterName == s.Conn.Cluster, err
}

// checkUnclaimed refuses to remove a control plane's snapshot.
func checkUnclaimed(ctx context.Context, s *target.Session, name string, force bool) error {
	c, err := claimOn(ctx, s, name)
	advice := fmt.Sprintf("run `redoubt snapshot delete %s --cluster %s` on a server or with a token", name, s.Conn.Cluster)
	switch {
	case c == inEtcd:
		return fmt.Errorf("snapshot %[1]s belongs to the control plane: %[2]s", name, advice)
	case c == inManifest && !force:
		return fmt.Errorf("snapshot %[1]s was created by a control plane: %[2]s, or add --force if no control plane lists it", name, advice)
	case c == unknown && !force:
		return fmt.Errorf("the current data does not depend on snapshot %[1]s, but its manifest is unreadable, so it may belong to a control plane: "+
			"add --force if no control plane lists it, and otherwise %[2]s", name, advice)
	}
	return err
}

// spareClaimed takes a control plane's snapshots out of a plan, and returns their names.
func spareClaimed(ctx context.Context, s *target.Session, p *snapshot.Plan) (spared []string, err error) {
	rest := p.Remove[:0:0]
	for _, planned := range p.Remove {
		switch c, err := claimOn(ctx, s, planned.Name); {
		case err != nil:
			return nil, err
		case c == unclaimed:
			rest = append(rest, planned)
		default:
			spared = append(spared, planned.Name)
		}
	}
	p.Remove = rest
	return spared, spareListedFiles(ctx, s, p)
}

// spareListedFiles takes the files that a control plane lists out of a plan. A backup that has lost its manifest looks
// unfinished, but its files can still be imported.
func spareListedFiles(ctx context.Context, s *target.Session, p *snapshot.Plan) error {
	rest := p.Delete[:0:0]
	for _, o := range p.Delete {
		if name, ok := strings.CutPrefix(path.Dir(o.Key), bucketkeys.Snapshots); ok {
			resource, err := readResource(ctx, s, name)
			if err != nil {
				return err
			}
			if resource != nil && slices.Contains(resource.Status.URIs, s.Store.URL(o.Key)) {
				continue
			}
		}
		rest = append(rest, o)
	}
	p.Delete = rest
	return nil
}
