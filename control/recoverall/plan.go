package recoverall

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Plan is what a recovery would do.
type Plan struct {
	Control  *Control  `json:"control_plane,omitempty"` // nil: the bucket has no copy of its state
	Clusters []Cluster `json:"clusters"`
	Notes    []string  `json:"notes,omitempty"`

	mirrors    []string // the clusters whose folders are mirrors that no etcd has taken over
	fromMirror bool     // the control plane's state is that of a mirror
	confined   bool     // the credentials reach only the named cluster
}

// Control describes the copy of the control plane's state.
type Control struct {
	Condition controlstate.Condition `json:"condition"`
	Saved     time.Time              `json:"saved"`
	Users     int                    `json:"users"`
	Tokens    int                    `json:"tokens"`
	Snapshots int                    `json:"snapshots"`
	Etcds     []string               `json:"additional_etcds,omitempty"`
}

// Cluster is one cluster's part of a Plan.
type Cluster struct {
	Name    string  `json:"name"`
	Managed bool    `json:"managed"`
	Shards  []Shard `json:"shards"` // those that need a recovery
	// Unmirrored means that the control plane's state comes from a mirror, and that this cluster has none.
	Unmirrored bool `json:"unmirrored,omitempty"`

	mirror     bool                 // its folder is a mirror
	record     controlstate.Cluster // zero unless Managed
	needsState bool                 // its shards can be found only once the control plane's state is restored
}

// Shard is a shard that needs a recovery.
type Shard struct {
	recovery.Finding
	recovery.Extent
}

// Needed reports whether there is anything to recover.
func (p *Plan) Needed() bool {
	return p.Control != nil && p.Control.Condition != controlstate.Current || slices.ContainsFunc(p.Clusters, func(c Cluster) bool { return len(c.Shards) > 0 })
}

// Plan finds the installation's clusters and what they need. Errors: s3segments.ErrNotOwner, and those of a wrong master key.
func (in Installation) Plan(ctx context.Context) (*Plan, error) {
	p := &Plan{}
	if err := in.addManaged(ctx, p); err != nil {
		return nil, err
	}
	if err := in.addUnmanaged(ctx, p); err != nil {
		return nil, err
	}
	for i := range p.Clusters {
		c := &p.Clusters[i]
		in.Step("examining cluster %s", c.Name)
		if err := c.failure(in.examine(ctx, p, c)); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (in Installation) addManaged(ctx context.Context, p *Plan) error {
	if err := in.findMirrors(ctx, p); isForbidden(err) && in.Named != "" {
		p.Notes = append(p.Notes, fmt.Sprintf("only cluster %s is examined, because the bucket cannot be listed: %v. "+
			"A control plane's users and CAs are not recovered without access to %s", in.Named, err, in.Bucket.URL("")))
		p.confined = true
		return nil
	} else if err != nil {
		return err
	}
	r, err := in.Control.Inspect(ctx)
	if errors.Is(err, controlstate.ErrNoCopy) {
		return nil
	} else if err != nil {
		return err
	} else if err := r.Refusal(); err != nil {
		return err
	}
	p.Control = &Control{r.Condition, r.Saved, r.Users, r.Tokens, r.Snapshots, r.Etcds}
	p.fromMirror = r.Mirrored
	for _, c := range r.Clusters {
		p.Clusters = append(p.Clusters, Cluster{Name: c.Name, Managed: true, record: c,
			needsState: slices.Contains(r.Dropped, c.Name) || p.restoresEtcds() && c.Topology != nil})
	}
	for _, name := range r.Dropped {
		p.Notes = append(p.Notes, fmt.Sprintf("cluster %s was deleted after etcd's backup, and stays deleted", name))
	}
	return nil
}

// isForbidden tells a refusal by the bucket's policy from an outage.
func isForbidden(err error) bool {
	var answer interface{ HTTPStatusCode() int }
	return errors.As(err, &answer) && answer.HTTPStatusCode() == http.StatusForbidden
}

// restoresEtcds reports whether the registry of additional etcd clusters comes from the control plane's state.
func (p *Plan) restoresEtcds() bool {
	return p.Control != nil && p.Control.Condition != controlstate.Current && len(p.Control.Etcds) > 0
}

func (p *Plan) has(cluster string) bool {
	return slices.ContainsFunc(p.Clusters, func(c Cluster) bool { return c.Name == cluster })
}

// addUnmanaged adds the named cluster and, without a control plane, its siblings. The named one comes last, because its
// recovery replaces the owner record by which they are found.
func (in Installation) addUnmanaged(ctx context.Context, p *Plan) error {
	if !p.confined {
		if err := in.addSiblings(ctx, p); err != nil {
			return err
		}
	}
	if in.Named == "" || p.has(in.Named) {
		return nil
	}
	c, err := in.Open(ctx, in.Named, nil)
	if err != nil {
		return err
	}
	shards, err := c.Repo.StoredShards(ctx)
	if len(shards) > 0 {
		p.Clusters = append(p.Clusters, Cluster{Name: in.Named})
	}
	return err
}

// addSiblings adds the clusters whose etcd was at this one's endpoints, or at those of the named cluster's. Any other may
// be running with an etcd of its own.
func (in Installation) addSiblings(ctx context.Context, p *Plan) error {
	names, err := in.Bucket.Folders(ctx)
	if err != nil {
		return err
	}
	owners, ours := map[string]*s3segments.Owner{}, in.Etcd
	for _, name := range names {
		if etcdfence.CheckName(name) != nil || p.has(name) {
			continue
		}
		if owners[name], err = s3segments.NewShard(in.Bucket.Folder(name), 0).Owner(ctx); err != nil {
			p.Notes = append(p.Notes, fmt.Sprintf("%s is left alone: %v", name, err))
		}
	}
	if o := owners[in.Named]; o != nil {
		ours = slices.Concat(ours, o.Etcd)
	}
	for _, name := range names {
		switch o := owners[name]; {
		case name != in.Named && !p.has(name) && slices.Contains(p.mirrors, name):
			p.Notes = append(p.Notes, fmt.Sprintf("the mirror of cluster %s is left alone. To recover it, add --cluster %[1]s", name))
		case o == nil || name == in.Named:
		case p.Control == nil && slices.ContainsFunc(o.Etcd, func(url string) bool { return slices.Contains(ours, url) }):
			p.Clusters = append(p.Clusters, Cluster{Name: name})
		case p.Control != nil && in.formerStandby(ctx, name):
			p.Notes = append(p.Notes, fmt.Sprintf("the mirror of cluster %s is left alone, because a standby has used it. "+
				"To start a cluster from it, run `redoubt standby create --cluster %[1]s --mirror-store none`, and promote it", name))
		default:
			p.Notes = append(p.Notes, fmt.Sprintf("cluster %s is left alone; it belongs to %v. To include it, add --cluster %[1]s", name, o))
		}
	}
	return nil
}

func (in Installation) examine(ctx context.Context, p *Plan, c *Cluster) error {
	cluster, err := in.Open(ctx, c.Name, c.record.EncryptionKeys)
	if err != nil {
		return err
	}
	if err := p.examineMirror(ctx, c, cluster); err != nil {
		return err
	}
	found, err := cluster.Diagnose(ctx, in.LostEtcds)
	if err != nil {
		return err
	}
	if len(found) == 0 && errors.Is(cluster.CheckRegion(ctx), recovery.ErrStandby) {
		why := recovery.ErrStandby.Error()
		if c.Managed {
			why = "it is a standby in this region, which the control plane rebuilds from the mirror"
		}
		p.Notes = append(p.Notes, fmt.Sprintf("cluster %s is left alone, because %s", c.Name, why))
	}
	var keyErrs []error
	for _, f := range found {
		if f.Fault == recovery.Foreign && c.Managed && (p.Control.Condition == controlstate.Outdated || p.Control.Condition == controlstate.Recovering) {
			f.Fault, c.needsState = recovery.EtcdRestored, true // it may have been created again since the backup; Run checks after restoring the state
		}
		if err := f.Refusal(); err != nil {
			return err
		}
		c.needsState = c.needsState || p.restoresEtcds() && f.Shard != 0
		extent, err := cluster.Extent(ctx, f.Shard)
		if err != nil {
			return fmt.Errorf("shard %d: %w", f.Shard, err)
		}
		c.Shards, keyErrs = append(c.Shards, Shard{f, extent}), append(keyErrs, cluster.Repo.CheckKeys(ctx, f.Shard))
	}
	if len(found) == 0 || slices.Contains(keyErrs, nil) { // a removed shard may be under an earlier key
		return nil
	}
	return keyErrs[0]
}
