package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
)

// Credentials looks after clusters' authorities and their users in etcd, and wraps private keys.
type Credentials interface {
	// Prepare makes and rotates what a cluster's certificates come from. With an error it returns
	// what is known all the same.
	Prepare(ctx context.Context, c *Cluster) (Trust, error)
	// IssueEtcd makes what a node shows to etcd.
	IssueEtcd(ctx context.Context, c *Cluster) (*fleet.TLS, error)
	// Wrap wraps the key of a certificate by one of Trust.WrapKeys.
	Wrap(ctx context.Context, by, cluster, private string) (fleet.WrappedKey, error)
	// Retire carries RetireAuthority out.
	Retire(ctx context.Context, cluster string) error
	// Revoke makes what IssueEtcd has made worthless.
	Revoke(ctx context.Context, c *Cluster) error
}

// errNoCA is of a control plane without Config.Certificates.
var errNoCA = errors.New("tls_enabled is set, but this control plane has no CA to issue certificates")

// trouble is why a cluster lacks certificates.
type trouble struct {
	text  string
	since time.Time
}

// keepTrouble is how long one text stands for those that follow. They may all differ, by the id of a
// request, and each would be written to the status, which makes for another pass at once.
const keepTrouble = time.Minute

// troubled notes how a pass has fared with a cluster's certificates, for the next one to tell.
func (d *Driver) troubled(cluster string, err error) {
	if err == nil {
		d.troubles.Delete(cluster)
	} else if t := d.trouble(cluster); time.Since(t.since) > keepTrouble {
		d.log.Warn("a cluster is missing certificates, retrying", "cluster", cluster, "err", err)
		d.troubles.Store(cluster, trouble{err.Error(), time.Now()})
	}
}

func (d *Driver) trouble(cluster string) trouble {
	found, _ := d.troubles.Load(cluster)
	t, _ := found.(trouble)
	return t
}

// trust is what a cluster's certificates are to be like, with an error as far as that is known.
func (d *Driver) trust(ctx context.Context, c *Cluster) (t Trust, err error) {
	if d.cfg.Credentials != nil && c.Deleting == nil {
		t, err = d.cfg.Credentials.Prepare(ctx, c)
	}
	t.Problem = d.trouble(c.Name).text
	return t, err
}

// issueAll puts the certificates that they ask for into a decision's actions. When one cannot be had,
// assignments and endpoint wait from there on. Hand-overs and snapshots do not: a KMS may be away for long.
func (d *Driver) issueAll(ctx context.Context, in Input, made *Decision) (err error) {
	var possible []Action
	for _, action := range made.Actions {
		switch a := action.(type) {
		case Assign:
			if err == nil {
				action, err = d.issueForNode(ctx, in, a)
			}
			if err != nil {
				if a.Generation == 1 { // its number has not been given after all
					shardIn(&made.Status, a.Shard).LastNode--
				}
				continue
			}
		case SetEndpoint:
			if err == nil {
				action, err = d.issueForEndpoint(ctx, in, a)
			}
			if err != nil {
				continue
			}
		}
		possible = append(possible, action)
	}
	made.Actions = possible
	return err
}

func (d *Driver) issueForNode(ctx context.Context, in Input, a Assign) (_ Assign, err error) {
	on := []Host{in.host(a.Host)}
	if a.Issue {
		if d.cfg.Certificates == nil {
			return a, errNoCA
		}
		a.TLS, err = d.issue(ctx, in, on, func() (*fleet.TLS, error) {
			if len(a.Seeds) == 0 {
				return d.cfg.Certificates.Issue(ctx, in.Cluster.issuer(), a.Node, on[0].Address)
			}
			issuer, ok := d.cfg.Certificates.(EndpointCertificates)
			if !ok {
				return nil, errNoCA
			}
			return issuer.IssueFor(ctx, in.Cluster.issuer(), a.Node, slices.Compact(slices.Sorted(slices.Values(append(a.Seeds, on[0].Address)))))
		})
	}
	if a.IssueEtcd && err == nil {
		a.Etcd, err = d.issue(ctx, in, on, func() (*fleet.TLS, error) { return d.cfg.Credentials.IssueEtcd(ctx, &in.Cluster) })
	}
	return a, err
}

func (d *Driver) issueForEndpoint(ctx context.Context, in Input, a SetEndpoint) (_ SetEndpoint, err error) {
	if a.Endpoint == nil || len(a.Addresses) == 0 {
		return a, nil
	}
	issuer, ok := d.cfg.Certificates.(EndpointCertificates)
	if !ok {
		return a, errNoCA
	}
	e, cluster := *a.Endpoint, in.Cluster.Name
	e.TLS, err = d.issue(ctx, in, in.Hosts, func() (*fleet.TLS, error) {
		return issuer.IssueFor(ctx, in.Cluster.issuer(), cluster+"-endpoint", a.Addresses)
	})
	a.Endpoint = &e
	return a, err
}

// issue makes a certificate, with its key wrapped for these hosts if they can unwrap it.
func (d *Driver) issue(ctx context.Context, in Input, hosts []Host, plain func() (*fleet.TLS, error)) (*fleet.TLS, error) {
	if !d.believesClock() {
		return nil, ErrClock
	}
	t, err := plain()
	if err != nil {
		return nil, fmt.Errorf("issue a certificate: %w", err)
	}
	if by := in.Trust.wrapKey(hosts...); by != "" {
		t.Wrapped, err = d.cfg.Credentials.Wrap(ctx, by, in.Cluster.Name, t.Key)
		t.Key = ""
	} else if len(in.Trust.WrapKeys) > 0 {
		d.log.Warn("storing a private key in etcd unencrypted: give every agent the control plane's --encryption-key", "cluster", in.Cluster.Name)
	}
	return t, err
}
