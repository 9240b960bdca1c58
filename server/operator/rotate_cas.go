package operator

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/revisions"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// recovered reports whether etcd was replaced since the newest CAs were created. The new one knows neither the earlier
// removals nor the machines that were lost with the old one.
func (r rotation) recovered() bool { return r.generation > max(r.CAGeneration, 1) }

// exposed reports whether a machine that is no longer a member may have held the newest CAs.
func (r rotation) exposed() bool {
	return r.recovered() || slices.ContainsFunc(r.removed, func(id string) bool { return !slices.Contains(r.Excluded, id) })
}

func (r rotation) trustNewCAs() (next home.Secrets, err error) {
	if err := r.checkFinalized(); err != nil {
		return next, err
	}
	if next = r.Secrets; r.exposed() {
		next.NextKey = "" // that machine may have it
	}
	next.Excluded, next.CAGeneration = r.removed, r.generation
	next.NextCAs, err = home.NewAuthorities(r.now)
	return next, err
}

func (r rotation) useNewCAs() (home.Secrets, error) {
	next, was := r.Secrets, r.Authorities
	ca, err := was.Peer.Parse()
	if err != nil {
		return next, err
	}
	was.Main.Key, was.Peer.Key = "", ""
	next.Authorities, next.NextCAs, next.FormerCAs = r.NextCAs, home.Authorities{}, was
	next.JoinCAs = append(slices.Clone(r.JoinCAs), roster.Fingerprint(ca.Certificate()))
	return next, nil
}

// TrustNewCAs creates CAs, unless a rotation has begun, and returns once every machine trusts them. They sign nothing yet.
func (in *Installation) TrustNewCAs(ctx context.Context) error {
	r, err := in.settle(ctx)
	if err != nil || r.RotatesCAs() && (r.NextCAs == home.Authorities{} || !r.exposed()) {
		return err
	}
	next, err := r.trustNewCAs()
	if err == nil {
		err = in.checkOneEtcd(ctx)
	}
	if err == nil {
		_, err = in.step(ctx, revisions.TrustCAAction, next)
	}
	return err
}

func (in *Installation) checkOneEtcd(ctx context.Context) error {
	return in.write(ctx, func(ctx context.Context) error {
		all, err := etcdset.List(ctx, in.etcd)
		if len(all) > 1 {
			return roster.Refusef("etcd cluster %s would not get the new CA: run `redoubt etcd drain` and `redoubt etcd rm` first", all[1].Name)
		}
		return err
	})
}

// UseNewCAs replaces all certificates, and then ends the trust in the former CAs. It reports whether a rotation had begun.
func (in *Installation) UseNewCAs(ctx context.Context) (begun bool, _ error) {
	r, err := in.settle(ctx)
	if err != nil || !r.RotatesCAs() {
		return false, err
	}
	if r.NextCAs != (home.Authorities{}) {
		next, err := r.useNewCAs()
		if err == nil {
			err = in.checkOneEtcd(ctx)
		}
		if err == nil {
			r, err = in.step(ctx, "server.use-ca", next)
		}
		if err != nil {
			return true, err
		}
	}
	if err := in.awaitNodeCertificates(ctx, r.Authorities.Main); err != nil {
		return true, err
	}
	if _, err := in.RevokeTokens(ctx, ""); err != nil { // they name the former CA
		return true, err
	}
	r.FormerCAs = home.Authorities{}
	_, err = in.step(ctx, "server.retire-ca", r.Secrets)
	return true, err
}

func (in *Installation) awaitNodeCertificates(ctx context.Context, signer home.Authority) error {
	ca, err := signer.Parse()
	if err != nil {
		return err
	}
	return timing.Retry(ctx, clusterTimeout, in.Progress, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
		defer cancel()
		all, err := fleet.Open(in.etcd, fleet.Options{}).Overview(ctx)
		if err != nil {
			return err
		}
		if waiting := awaitedNodes(all.Assigned, all.Statuses, ca.Certificate()); len(waiting) > 0 {
			return fmt.Errorf("waiting for a new certificate on node %s, whose shard must be healthy", slices.Min(waiting))
		}
		return nil
	})
}

// awaitedNodes returns the nodes whose agent has not confirmed an etcd certificate from the CA.
func awaitedNodes(assigned map[string]map[string]fleet.Assignment, statuses map[string]map[string]fleet.Status, ca *x509.Certificate) (names []string) {
	for host, nodes := range assigned {
		for name, a := range nodes {
			if a.Goal != fleet.Run || a.Etcd == nil {
				continue
			}
			certs, err := pki.ParseCertificates([]byte(a.Etcd.Certificate))
			if status := statuses[host][name]; err != nil || certs[0].CheckSignatureFrom(ca) != nil || status.Generation < a.Generation || status.Locked {
				names = append(names, name)
			}
		}
	}
	return names
}
