// Package certs issues the server certificates of nodes in clusters with TLS. Each cluster has its own
// certificate authority (CA), which is created with the first certificate and stored in etcd with its private
// key:
//
//	/redoubt-control/ca/<cluster>    {"certificate": PEM, "key": PEM}
//
// If Issuer.Keys is set, the key is wrapped. A CA outlives its cluster: a new cluster of the same name reuses
// it, so clients that trust it need no change.
//
// # Rotation
//
// A second CA is created when the cluster's generation rises, or a year before the current CA expires.
// Clients are told to trust it, but it signs nothing yet. It takes over after Issuer.Overlap or, if the
// rotation was not requested, 90 days before the old CA expires. The old key is then deleted, and the old
// certificate stays trusted until Retire.
package certs

import (
	"context"
	"fmt"
	"net"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

const (
	prefix = etcdkeys.ControlCAs
	// minVersion of TLS that nodes take.
	minVersion = "1.2"
)

// Issuer is a reconcile.Certificates.
type Issuer struct {
	Etcd  *clientv3.Client
	Fence reconcile.Fence
	Now   func() time.Time // nil: by Clock
	Keys  *keywrap.Keys    // wrap the authorities' keys; nil: they are plain
	// Overlap is how long a new authority is trusted before it signs; default DefaultOverlap.
	Overlap time.Duration
	// Clock, while it is not believed, stops the creation and rotation of authorities. It may be nil.
	Clock *wallclock.Clock
}

var (
	_ reconcile.Certificates         = (*Issuer)(nil)
	_ reconcile.EndpointCertificates = (*Issuer)(nil)
)

// Issue makes a key and a certificate for a node at an address, an IP or a name. The
// certificate is good for the node's and the cluster's name, too.
func (i *Issuer) Issue(ctx context.Context, cluster, node, address string) (*fleet.TLS, error) {
	return i.IssueFor(ctx, cluster, node, []string{address})
}

// IssueFor is Issue for what is reached at several addresses, such as an endpoint.
func (i *Issuer) IssueFor(ctx context.Context, cluster, node string, addresses []string) (*fleet.TLS, error) {
	ca, bundle, err := i.authority(ctx, cluster)
	if err != nil {
		return nil, fmt.Errorf("certificate authority of cluster %s: %w", cluster, err)
	}
	request := pki.Request{Name: node, DNSNames: []string{node, cluster}, Server: true}
	for _, address := range addresses {
		if ip := net.ParseIP(address); ip != nil {
			request.IPs = append(request.IPs, ip)
		} else if address != "" {
			request.DNSNames = append(request.DNSNames, address)
		}
	}
	made, err := ca.Issue(request, i.now())
	if err != nil {
		return nil, fmt.Errorf("certificate of node %s: %w", node, err)
	}
	return &fleet.TLS{
		Certificate: string(made.CertPEM), Key: string(made.KeyPEM), CA: bundle, MinVersion: minVersion,
	}, nil
}

func (i *Issuer) now() time.Time {
	if i.Now != nil {
		return i.Now()
	}
	return i.Clock.Agreed()
}
