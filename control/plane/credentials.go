package plane

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/certs"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
)

// admitEvery is how often a cluster's role is looked at again: changes of roles carry no fence, so a
// control plane that was deposed may have made one late.
const admitEvery = time.Minute

// credentials are authorities, etcd's users and wrapped keys as the reconciler sees them, for one
// elected time.
type credentials struct {
	*certs.Issuer
	etcdIssuer func() (*pki.Authority, error) // nil: nodes show etcd their agents' certificates
	admitted   sync.Map                       // when, by etcd's user
	relayRole  atomic.Pointer[readRole]
}

var _ reconcile.Credentials = (*credentials)(nil)

func inEtcd(c *reconcile.Cluster) etcdauth.Cluster {
	return etcdauth.Cluster{Name: c.Name, Created: c.Created, Shards: 1} // a relay follows no primary in cluster mode
}

// Prepare implements reconcile.Credentials.
func (s *credentials) Prepare(ctx context.Context, c *reconcile.Cluster) (t reconcile.Trust, failed error) {
	t.WrapKeys = s.Keys.IDs()
	if c.Spec.TLSEnabled {
		authority, of := s.Tend, c.Name
		if c.Spec.Drill {
			authority, of = s.Borrow, c.Spec.RestoreFrom
		}
		a, err := authority(ctx, of, int64(c.Spec.CAGeneration))
		if t.Authority = &a; err != nil {
			failed = fmt.Errorf("the cluster's certificate authority: %w", err)
		}
	}
	if t.EtcdUsers = s.etcdIssuer != nil; !t.EtcdUsers {
		return t, failed
	}
	ca, err := s.admit(ctx, inEtcd(c))
	if err == nil {
		t.EtcdSigner = ca.Certificate()
	}
	return t, errors.Join(failed, err)
}

// admit sees to a cluster's user in etcd, and returns who issues its certificates.
func (s *credentials) admit(ctx context.Context, c etcdauth.Cluster) (*pki.Authority, error) {
	if at, ok := s.admitted.Load(c.User()); !ok || time.Since(at.(time.Time)) > admitEvery {
		var auth clientv3.Auth = s.Etcd
		if ok {
			auth = sharedRelayRole{auth, &s.relayRole}
		}
		if err := etcdauth.AdmitCluster(ctx, auth, c); err != nil {
			return nil, err
		}
		if !ok {
			admitElsewhere(ctx, s.Etcd, c)
		}
		s.admitted.Store(c.User(), time.Now())
	}
	return s.etcdIssuer()
}

// IssueEtcd implements reconcile.Credentials.
func (s *credentials) IssueEtcd(ctx context.Context, c *reconcile.Cluster) (*fleet.TLS, error) {
	ca, err := s.admit(ctx, inEtcd(c))
	if err != nil {
		return nil, err
	}
	made, err := ca.Issue(pki.Request{Name: inEtcd(c).User(), Client: true}, s.Clock.Agreed())
	if err != nil {
		return nil, err
	}
	return &fleet.TLS{Certificate: string(made.CertPEM), Key: string(made.KeyPEM)}, nil
}

// Wrap implements reconcile.Credentials.
func (s *credentials) Wrap(ctx context.Context, by, cluster, private string) (fleet.WrappedKey, error) {
	return s.Keys.Wrap(ctx, by, cluster, keywrap.Certificate, private)
}

// Revoke implements reconcile.Credentials.
func (s *credentials) Revoke(ctx context.Context, c *reconcile.Cluster) error {
	if s.etcdIssuer == nil {
		return nil
	}
	if err := s.Fence.Check(ctx, s.Etcd); err != nil {
		return err
	}
	s.admitted.Delete(inEtcd(c).User())
	return etcdauth.RevokeCluster(ctx, s.Etcd, inEtcd(c))
}
