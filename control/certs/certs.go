// Package certs issues the certificates that nodes of clusters with TLS serve with.
// Each cluster has an authority (CA) of its own, made when its first certificate is
// issued and kept in etcd, with its private key:
//
//	/redoubt-control/ca/<cluster>    {"certificate": PEM, "key": PEM}
//
// With Issuer.Keys the key is wrapped. An authority outlives its cluster: another one of the
// same name has the same, and clients that trust it need not be changed.
//
// # Rotation
//
// When the cluster's generation rises, or a year before the authority expires, a second one is
// made, which clients are told to trust and which signs nothing yet. It takes over after
// Issuer.Overlap; if nobody asked for it, 90 days before the first one expires. The first one's key
// is dropped then, and its certificate is trusted until Retire.
package certs

import (
	"context"
	"fmt"
	"net"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/internal/crypto/keywrap"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
)

const (
	prefix = "/redoubt-control/ca/"
	// minVersion of TLS that nodes take.
	minVersion = "1.2"
)

// Issuer is a reconcile.Certificates.
type Issuer struct {
	Etcd  *clientv3.Client
	Fence reconcile.Fence
	Now   func() time.Time // nil: time.Now
	Keys  *keywrap.Keys    // wrap the authorities' keys; nil: they are plain
	// Overlap is how long a new authority is trusted before it signs; default DefaultOverlap.
	Overlap time.Duration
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
	return time.Now()
}
