package componentcmd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/endpoint"
)

// clusterEndpointOptions are the flags with which `redoubt relay` serves the cluster endpoint of a cluster that no
// control plane manages.
type clusterEndpointOptions struct {
	endpoint          string // NAME:PORT
	certFile, keyFile string
}

func (o *clusterEndpointOptions) addFlags(set *pflag.FlagSet) {
	set.StringVar(&o.endpoint, "cluster-endpoint", "", "serve only the cluster endpoint of one cluster in cluster mode, given as NAME:PORT")
	set.StringVar(&o.certFile, "cluster-endpoint-cert", "", "certificate file with which --cluster-endpoint serves TLS")
	set.StringVar(&o.keyFile, "cluster-endpoint-key", "", "private key file of --cluster-endpoint-cert")
}

// cluster returns the endpoint that the flags describe, with the current contents of the files.
func (o *clusterEndpointOptions) cluster() (endpoint.Cluster, error) {
	name, text, _ := strings.Cut(o.endpoint, ":")
	port, err := strconv.ParseUint(text, 10, 16)
	c := endpoint.Cluster{Name: name, ClusterPort: int(port)}
	switch {
	case err != nil || port == 0 || etcdfence.CheckName(name) != nil:
		return c, fmt.Errorf("--cluster-endpoint must be a cluster's name and a port, such as shop:6379, not %q", o.endpoint)
	case (o.certFile == "") != (o.keyFile == ""):
		return c, errors.New("--cluster-endpoint-cert and --cluster-endpoint-key go together")
	case o.certFile == "":
		return c, nil
	}
	cert, certErr := os.ReadFile(o.certFile)
	key, keyErr := os.ReadFile(o.keyFile)
	if err = errors.Join(certErr, keyErr); err == nil {
		_, err = tls.X509KeyPair(cert, key)
	}
	if err != nil {
		return c, fmt.Errorf("--cluster-endpoint-cert and --cluster-endpoint-key: %w", err)
	}
	c.TLS = &endpoint.TLS{Certificate: string(cert), Key: string(key)}
	return c, nil
}

// hold serves the endpoint until ctx ends. It picks up a renewed certificate.
func (o *clusterEndpointOptions) hold(ctx context.Context, h *endpoint.Holder, log *slog.Logger) {
	for {
		if c, err := o.cluster(); err == nil {
			h.Hold([]endpoint.Cluster{c})
		} else {
			log.Warn("cannot reload the endpoint's certificate", "err", err)
		}
		if backoff.Sleep(ctx, tlsfiles.LookEvery) != nil {
			return
		}
	}
}

// serving is the health check of a holder.
func serving(h *endpoint.Holder) error {
	if served, _ := h.Held(); len(served) == 0 {
		return errors.New("the port of the cluster endpoint is not open")
	}
	return nil
}
