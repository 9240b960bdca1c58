package cluster

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/redis/go-redis/v9"

	launch "github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/faults/workload"
)

// Access is what clients need to reach the nodes. Without Options.Installed, it has neither a login nor TLS.
type Access struct {
	Login workload.Login

	setup launch.Setup
	tls   *tls.Config // shared, because making one issues a certificate
}

func newAccess(setup launch.Setup) Access {
	o := setup.ClientOptions("")
	return Access{Login: workload.Login{User: o.Username, Password: o.Password}, setup: setup, tls: o.TLSConfig}
}

// Access returns what clients need for any node of the cluster.
func (c *Cluster) Access() Access { return c.access }

// Dial opens a connection and completes TLS. The caller logs in.
func (a Access) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if a.tls == nil {
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	return (&tls.Dialer{Config: a.tls}).DialContext(ctx, network, addr)
}

// DialAndLogIn is Dial for a caller that speaks the protocol itself.
func (a Access) DialAndLogIn(ctx context.Context, addr string) (net.Conn, error) {
	return a.setup.DialContext(ctx, "tcp", addr)
}

// NewClient returns a client with these options, the login and TLS. The caller closes it.
func (a Access) NewClient(o *redis.Options) *redis.Client {
	o.Username, o.Password, o.TLSConfig = a.Login.User, a.Login.Password, a.tls
	return redis.NewClient(o)
}
