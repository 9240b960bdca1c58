package nodeconn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// go-redis logs each failed dial to stderr, although it also returns the error.
func init() { logging.Disable() }

// replyTimeout is how long a node may take for one answer, a commit included.
const replyTimeout = 30 * time.Second

// Access is how a command reaches a node as its clients do. The flags are those of
// redis-cli.
type Access struct {
	Node        string // id or address
	User        string
	pass        string
	requirePass string // of a node's configuration file
	overTLS     bool
	Files       tlsfiles.Client
}

// AddFlags adds the flags for authentication and TLS.
func (a *Access) AddFlags(cmd *cobra.Command) {
	set := cmd.Flags()
	set.StringVar(&a.User, "user", "", "user to authenticate as on the node (default: the default user)")
	set.StringVar(&a.pass, "pass", "", "password for the node; prefer REDISCLI_AUTH (default: requirepass in the --config file)")
	set.BoolVar(&a.overTLS, "tls", false, "connect to the node over TLS (default: if it serves only TLS)")
	set.StringVar(&a.Files.CAFile, "cacert", "", "CA file for verifying the node's certificate (default: the system's CAs)")
	set.StringVar(&a.Files.CertFile, "cert", "", "client certificate file for the node")
	set.StringVar(&a.Files.KeyFile, "key", "", "private key file for --cert")
	a.Files.CAFlag, a.Files.CertFlag = "--cacert", "--cert"
	set.StringVar(&a.requirePass, "requirepass", "", "password of the default user, as a node's configuration has it")
	set.Lookup("requirepass").Hidden = true // so that the file is understood
}

// Password returns --pass, or else REDISCLI_AUTH, or else requirepass for the default user.
func (a *Access) Password() string {
	if a.User != "" && a.User != "default" {
		return cmp.Or(a.pass, os.Getenv("REDISCLI_AUTH"))
	}
	return cmp.Or(a.pass, os.Getenv("REDISCLI_AUTH"), a.requirePass)
}

// Find looks up where the node is, and whether it is reached over TLS.
func (a *Access) Find(ctx context.Context, s *target.Session) (addr string, overTLS bool, err error) {
	nodes, err := s.Fence().Nodes(ctx)
	if err != nil {
		return "", false, err
	}
	nodes = slices.DeleteFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard != s.Shard })
	return a.Choose(nodes)
}

// Choose is like Find for a given list of nodes. An address that no node announces is used as given, because it may
// be forwarded to one.
func (a *Access) Choose(nodes []etcdfence.NodeInfo) (addr string, overTLS bool, err error) {
	var known []string
	for _, n := range nodes {
		known = append(known, n.ID)
		if a.Node != n.ID && a.Node != n.Address && a.Node != n.TLSAddress {
			continue
		}
		if n.TLSAddress != "" && (a.overTLS || a.Node == n.TLSAddress || n.Address == n.TLSAddress) {
			return n.TLSAddress, true, nil
		}
		return n.Address, a.overTLS, nil
	}
	if _, _, err := net.SplitHostPort(a.Node); err != nil {
		return "", false, fmt.Errorf("--from-node: the shard has no node %q, it has %s: %w", a.Node, output.ListOrNone(known), admin.ErrNotFound)
	}
	return a.Node, a.overTLS, nil
}

// Connect opens one connection to the node.
func (a *Access) Connect(s *target.Session, addr string, overTLS bool) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: addr, Username: a.User, Password: a.Password(), Protocol: 2, DisableIdentity: true,
		MaxRetries: -1, DialerRetries: 1, PoolSize: 1, ReadTimeout: replyTimeout, WriteTimeout: replyTimeout,
		Dialer: func(ctx context.Context, _, addr string) (net.Conn, error) { return a.dial(ctx, s, addr, overTLS) },
	})
}

// dial connects as a client, or through the reserve of a node that has reached maxclients.
func (a *Access) dial(ctx context.Context, s *target.Session, addr string, overTLS bool) (net.Conn, error) {
	nc, err := a.dialClient(ctx, addr, overTLS)
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) { // a full node completes few TLS handshakes at a time
		if nc, err := dialReserve(ctx, s, addr); err == nil {
			return nc, nil
		}
		err = fmt.Errorf("the node closed the connection and may have reached maxclients: %w", err)
	}
	if err != nil {
		return nil, err
	}
	// The context of a dial may end before the first reply.
	return withFallback(nc, func() (net.Conn, error) { return dialReserve(context.WithoutCancel(ctx), s, addr) }), nil
}

func (a *Access) dialClient(ctx context.Context, addr string, overTLS bool) (net.Conn, error) {
	d := lookup.Dialer{Timeout: connect.ReachTimeout}
	if !overTLS {
		return d.DialContext(ctx, "tcp", addr)
	}
	config, err := a.Files.Config()
	if err != nil {
		return nil, err
	}
	nc, err := d.DialTLS(ctx, "tcp", addr, config)
	return nc, a.Files.Explain(err)
}

// UseDev takes the password and the CA of a dev as defaults.
func (a *Access) UseDev(dir string) error {
	e, err := dev.ReadEndpoints(dir)
	a.Files.CAFile = cmp.Or(a.Files.CAFile, e.TLSCA)
	if err != nil || e.PasswordFile == "" {
		return err
	}
	password, err := os.ReadFile(e.PasswordFile)
	a.requirePass = strings.TrimSuffix(string(password), "\n")
	return err
}

// DialPrimary connects to the address that was given, or else to the node that is the primary now.
func (a *Access) DialPrimary(ctx context.Context, s *target.Session) (net.Conn, error) {
	addr, overTLS := a.Node, a.overTLS
	if addr == "" {
		ctx, cancel := context.WithTimeout(ctx, connect.ReachTimeout)
		defer cancel()
		st, err := s.Fence().State(ctx)
		switch l := st.Leader; {
		case err != nil:
			return nil, err
		case l == nil:
			return nil, etcdfence.ErrNoLeader
		case l.TLSAddress != "" && (overTLS || l.TLSAddress == l.Address):
			addr, overTLS = l.TLSAddress, true
		default:
			addr = l.Address
		}
	}
	nc, err := a.dial(ctx, s, addr, overTLS)
	if err != nil && overTLS && a.Files.Refused(err) {
		return nil, fmt.Errorf("%w: %w", restore.ErrDenied, err)
	}
	return nc, err
}
