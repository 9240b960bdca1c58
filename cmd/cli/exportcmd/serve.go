package exportcmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/sys/priority"
	"github.com/redoubtdb/redoubt/jobs/exporter"
	"github.com/redoubtdb/redoubt/jobs/exporter/translate"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

const (
	defaultPort = 5379
	// defaultNice leaves the export about a tenth of a busy core, so that a replica still makes progress.
	defaultNice = 10
)

// serveOptions holds the flags of the command that serves replicas.
type serveOptions struct {
	listen, version, tempDir string
	tls                      tlsfiles.Server
	nice                     int

	host    string
	port    int
	assumed translate.Target // without --to
}

var serveFlags = []string{"listen", "listen-cert", "listen-key", "listen-client-ca", "to-version", "temp-dir", "nice"}

func (o *serveOptions) addFlags(f *pflag.FlagSet) {
	f.StringVar(&o.listen, "listen", "", fmt.Sprintf("address for the first shard's replicas; other shards use the next ports (default: 127.0.0.1:%d, or :%[1]d with TLS)", defaultPort))
	f.StringVar(&o.tls.CertFile, "listen-cert", "", "certificate file, to serve replicas over TLS")
	f.StringVar(&o.tls.KeyFile, "listen-key", "", "private key file for --listen-cert")
	f.StringVar(&o.tls.CACertFile, "listen-client-ca", "", "CA file, to require client certificates from replicas")
	f.StringVar(&o.version, "to-version", translate.Oldest.String(), "without --to: the version to export for, such as valkey-9.1, or redis-8.8+json with a JSON module")
	f.StringVar(&o.tempDir, "temp-dir", "", "directory for one shard's data during a full sync (default: the system's temporary directory)")
	f.IntVar(&o.nice, "nice", defaultNice, "nice value, up to 19, so that local nodes get the CPU first; 0 leaves it unchanged")
}

func (o *serveOptions) check(cmd *cobra.Command) (err error) {
	if o.tls != (tlsfiles.Server{}) && (o.tls.CertFile == "" || o.tls.KeyFile == "") {
		return usage.Errorf(cmd, "TLS needs both --listen-cert and --listen-key")
	}
	if o.nice < 0 || o.nice > priority.Lowest {
		return usage.Errorf(cmd, "--nice must be between 0 and %d", priority.Lowest)
	}
	if o.assumed, err = translate.Parse(o.version); err != nil {
		return usage.Errorf(cmd, "--to-version: %w", err)
	}
	if o.host, o.port, err = listenAddress(o.listen, o.tls.CertFile != ""); err != nil {
		return usage.Errorf(cmd, "--listen: %w", err)
	}
	return nil
}

func listenAddress(flag string, overTLS bool) (host string, port int, _ error) {
	switch {
	case flag == "" && overTLS:
		return "", defaultPort, nil
	case flag == "":
		return "127.0.0.1", defaultPort, nil
	}
	host, digits, err := net.SplitHostPort(flag)
	n, badPort := strconv.ParseUint(digits, 10, 16)
	if err != nil || badPort != nil || n == 0 {
		return "", 0, fmt.Errorf("%q is not host:port with a port between 1 and 65535", flag)
	}
	return host, int(n), nil
}

func (o *serveOptions) run(ctx context.Context, cmd *cobra.Command, s *target.Session, nodes *observer.Observer, c exporter.Cluster, shards []clusterlog.Shard, targets []importer.Server) (err error) {
	protected, err := c.Protected(ctx, shards) // also fails for a primary that is too old or unreachable to check a login
	if err != nil {
		return err
	}
	server := &exporter.Server{Cluster: c, TempDir: o.tempDir, DialNode: nodes.DialNode, Logger: s.Log}
	if o.tls.CertFile != "" {
		if o.tls.CACertFile == "" {
			o.tls.AuthClients = "no"
		}
		keeper, err := tlsfiles.Keep(o.tls, 0, s.Log)
		if err != nil {
			return usage.Errorf(cmd, "%w", err)
		}
		defer keeper.Close()
		server.TLS = keeper.Config
	}
	events := s.Audit
	if s.Sources.From["audit-log"] == flags.FromDefault {
		events.File = auditlog.Stderr // as for other servers
	}
	if server.Audit, err = events.Open(cmd, &s.Conn, "export", s.Log, nil); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Audit.Close()) }()
	for i, shard := range shards {
		p := exporter.Port{Shard: shard, Target: o.assumed}
		if len(targets) > 0 {
			if p.Target, err = exporter.Inspect(ctx, targets[i]); err != nil {
				return fmt.Errorf("target %v: %w", targets[i], err)
			}
		}
		if p.Listener, err = new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(o.host, strconv.Itoa(o.port+i))); err != nil {
			return fmt.Errorf("%w; choose another address with --listen", err)
		}
		defer p.Listener.Close()
		server.Ports = append(server.Ports, p)
	}
	priority.Lower(o.nice)
	fmt.Fprint(cmd.OutOrStdout(), protectionNotice(protected))
	announce(cmd, server)
	if err = server.Run(ctx); errors.Is(err, translate.ErrUnsupported) {
		return fmt.Errorf("%w\nUse a target that supports it (--to, --to-version), or stop using that feature. Then start the export again", err)
	} else if err == nil && cmd.Context().Err() == nil {
		return context.Cause(ctx) // the dev has stopped
	}
	return err
}

func announce(cmd *cobra.Command, server *exporter.Server) {
	for _, p := range server.Ports {
		fmt.Fprintf(cmd.OutOrStdout(), "Exporting shard %d for %v at %v.\n", p.Shard.Number, p.Target, p.Listener.Addr())
		if addr, ok := p.Listener.Addr().(*net.TCPAddr); ok && server.TLS == nil && !addr.IP.IsLoopback() {
			server.Logger.Warn("passwords and data cross the network unencrypted: set --listen-cert", "address", addr.String())
		}
	}
	fmt.Fprintln(cmd.OutOrStdout(), "On the target, set masteruser and masterauth, and send REPLICAOF with that address. This erases the target's data.")
}
