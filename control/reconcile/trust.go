package reconcile

import (
	"crypto/x509"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

// Trust is what a cluster's certificates are to be like. The zero value asks for nothing but that they
// are renewed in time.
type Trust struct {
	Authority *Authority // nil: the cluster has none that is looked after
	// EtcdUsers: nodes show etcd certificates of their cluster, from EtcdSigner (nil: not known now).
	EtcdUsers  bool
	EtcdSigner *x509.Certificate
	// WrapKeys name the keys that private keys can be wrapped by, the best first.
	WrapKeys []string
	// Problem is why something could not be prepared or issued; "" if all could.
	Problem string
}

// Authority is who vouches for a cluster's nodes to their clients; zero while that is not known.
type Authority struct {
	Bundle     string // all that clients are to trust, PEM
	Signer     *x509.Certificate
	Generation int64     // of the spec, that Bundle is for
	HandOver   time.Time // when another one of Bundle begins to sign; zero: none will
	Retiring   bool      // one of Bundle signs no more
}

// RetireAuthority ends the trust in an authority of which no certificate is in use any more.
type RetireAuthority struct{}

func (RetireAuthority) String() string { return "removing the previous CA from ca_certificate" }
func (RetireAuthority) reason() string { return "RetireAuthority" }

func (t Trust) signer() *x509.Certificate {
	if t.Authority == nil {
		return nil
	}
	return t.Authority.Signer
}

// wrapKey is the best key that all of these hosts unwrap with; "": there is none. Hosts of which
// nothing is known do not count.
func (t Trust) wrapKey(hosts ...Host) string {
	for _, id := range t.WrapKeys {
		if !slices.ContainsFunc(hosts, func(h Host) bool { return h.Address != "" && !slices.Contains(h.EncryptionKeys, id) }) {
			return id
		}
	}
	return ""
}

// signedBy reports whether a certificate is from a signer; with nil, from any.
func signedBy(t *fleet.TLS, signer *x509.Certificate) bool {
	if t == nil || signer == nil {
		return true
	}
	certs, err := pki.ParseCertificates([]byte(t.Certificate))
	return err == nil && certs[0].CheckSignatureFrom(signer) == nil
}

// stale reports whether a certificate for these hosts is to be replaced. A key that was plain is not
// wrapped but replaced as well: it has been in etcd's files and backups.
func (d *decider) stale(t *fleet.TLS, signer *x509.Certificate, hosts ...Host) bool {
	return t != nil && (d.renewalDue(t) || d.premature(t, signer) || !signedBy(t, signer) || t.Wrapped.By != d.in.Trust.wrapKey(hosts...))
}

// premature reports whether a certificate is to be replaced because it is not valid yet. The wrong clock may be this
// one, which would replace good certificates with ones that expire early. So that takes a confirmed clock, or an
// operator's change. A signer that is not valid yet can issue nothing, and stays, because clients trust it.
func (d *decider) premature(t *fleet.TLS, signer *x509.Certificate) bool {
	c := &d.in.Cluster
	asked := c.Status.ObservedVersion != 0 && c.Status.ObservedVersion != c.Version && d.in.Clock.Believed()
	if t == nil || d.in.Clock != wallclock.Confirmed && !asked || signer != nil && d.in.Now.Before(signer.NotBefore) {
		return false
	}
	certs, err := pki.ParseCertificates([]byte(t.Certificate))
	return err == nil && d.in.Now.Before(certs[0].NotBefore)
}

// staleTLS and staleEtcd are stale for the two certificates of a node.
func (d *decider) staleTLS(a fleet.Assignment, h Host) bool {
	seed := d.in.Cluster.Status.ClusterEndpoint.Address // see seedAddresses
	uncovered := a.ClusterMode && a.TLS != nil && seed != "" && !goodFor(a.TLS, []string{seed})
	return d.in.Cluster.Spec.TLSEnabled && (uncovered || misaddressed(a, h) || d.stale(a.TLS, d.in.Trust.signer(), h))
}

func (d *decider) staleEtcd(a fleet.Assignment, h Host) bool {
	return d.in.Trust.EtcdUsers && d.stale(a.Etcd, d.in.Trust.EtcdSigner, h)
}

// ownUser reports whether a node is to show etcd a certificate of its cluster. An older agent would not
// pass it on.
func (d *decider) ownUser(a fleet.Assignment, host string) bool {
	return d.in.Trust.EtcdUsers && (a.Etcd != nil || d.in.host(host).EtcdUser != "")
}

func (in *Input) host(id string) Host {
	if i := slices.IndexFunc(in.Hosts, func(h Host) bool { return h.ID == id }); i >= 0 {
		return in.Hosts[i]
	}
	return Host{}
}

// mend is renew for a member that cannot become ready with what it has: its host lacks the key to
// unwrap it or has another address, it is not valid yet, or etcd may be refusing it.
func (s *shardDecider) mend() bool {
	for _, m := range s.run {
		if !m.alive() || m.outdated != "" {
			continue
		}
		closed := func(t *fleet.TLS) bool {
			return t != nil && t.Wrapped.By != "" && !slices.Contains(m.host.EncryptionKeys, t.Wrapped.By)
		}
		moved := !s.ready(m) && misaddressed(m.Assignment, *m.host) // it may serve, but fails its agent's probe
		early := s.premature(m.TLS, s.in.Trust.signer()) || s.premature(m.Etcd, s.in.Trust.EtcdSigner)
		if (closed(m.TLS) || closed(m.Etcd) || moved || early || !m.serving() && s.staleEtcd(m.Assignment, *m.host)) && s.reissue(m) {
			return true
		}
	}
	return false
}

// reissue replaces a member's stale certificates, and reports whether it has any.
func (s *shardDecider) reissue(m *member) bool {
	tls := s.staleTLS(m.Assignment, *m.host)
	if !tls && !s.staleEtcd(m.Assignment, *m.host) {
		return false
	}
	why := otherCertificate
	if expiring(m.TLS, s.in.Now) || expiring(m.Etcd, s.in.Now) {
		why = newCertificate
	}
	s.assign(m.Host, m.Assignment, tls, why)
	return true
}

// authority follows a rotation, and ends it when all nodes and the endpoint have gone over.
func (d *decider) authority() {
	a := d.in.Trust.Authority
	if a == nil {
		return
	}
	if a.Generation != int64(d.in.Cluster.Spec.CAGeneration) {
		d.pend("creating a new CA")
	}
	if !a.HandOver.IsZero() {
		d.wake(a.HandOver.Sub(d.in.Now))
		if a.Bundle != d.in.Cluster.Status.CACertificate {
			d.events = append(d.events, Event{Warning: true, Reason: "NewAuthority",
				Message: "ca_certificate contains a new CA: distribute it to all clients before " + a.HandOver.UTC().Format(time.RFC3339)})
		}
	}
	if own := d.ownEndpoint(); !a.Retiring || own != nil && !signedBy(own.TLS, a.Signer) {
		return
	}
	for _, i := range d.shards {
		if slices.ContainsFunc(d.members(i), func(m *member) bool { return !m.lost() && (!signedBy(m.TLS, a.Signer) || !m.current()) }) {
			return
		}
	}
	d.act(RetireAuthority{})
}
