package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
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
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
)

// nodeAnswers is how long a node may take for one answer, a commit included.
const nodeAnswers = 30 * time.Second

// nodeAccess is how a command reaches a node as its clients do. The flags are those of
// redis-cli.
type nodeAccess struct {
	node        string // id or address
	user        string
	pass        string
	requirePass string // of a node's configuration file
	overTLS     bool
	files       tlsfiles.Client
}

func (a *nodeAccess) addFlags(cmd *cobra.Command) {
	set := cmd.Flags()
	set.StringVar(&a.user, "user", "", "user to authenticate as on the node (default: the default user)")
	set.StringVar(&a.pass, "pass", "", "password for the node; prefer REDISCLI_AUTH (default: requirepass in the --config file)")
	set.BoolVar(&a.overTLS, "tls", false, "connect to the node over TLS (default: if it serves only TLS)")
	set.StringVar(&a.files.CAFile, "cacert", "", "CA file for verifying the node's certificate (default: the system's CAs)")
	set.StringVar(&a.files.CertFile, "cert", "", "client certificate file for the node")
	set.StringVar(&a.files.KeyFile, "key", "", "private key file for --cert")
	a.files.CAFlag, a.files.CertFlag = "--cacert", "--cert"
	set.StringVar(&a.requirePass, "requirepass", "", "password of the default user, as a node's configuration has it")
	set.Lookup("requirepass").Hidden = true // so that the file is understood
}

// password is the one that is given closest to the command line.
func (a *nodeAccess) password() string {
	if a.user != "" && a.user != "default" {
		return cmp.Or(a.pass, os.Getenv("REDISCLI_AUTH"))
	}
	return cmp.Or(a.pass, os.Getenv("REDISCLI_AUTH"), a.requirePass)
}

// find looks up where the node is, and whether it is reached over TLS.
func (a *nodeAccess) find(ctx context.Context, s *session) (addr string, overTLS bool, err error) {
	nodes, err := s.fence().Nodes(ctx)
	if err != nil {
		return "", false, err
	}
	nodes = slices.DeleteFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard != s.shard })
	return a.among(nodes)
}

// among is find for the shard's nodes. An address that none of them has told is taken as it
// is: it may be one that only leads there.
func (a *nodeAccess) among(nodes []etcdfence.NodeInfo) (addr string, overTLS bool, err error) {
	var known []string
	for _, n := range nodes {
		known = append(known, n.ID)
		if a.node != n.ID && a.node != n.Address && a.node != n.TLSAddress {
			continue
		}
		if n.TLSAddress != "" && (a.overTLS || a.node == n.TLSAddress || n.Address == n.TLSAddress) {
			return n.TLSAddress, true, nil
		}
		return n.Address, a.overTLS, nil
	}
	if _, _, err := net.SplitHostPort(a.node); err != nil {
		return "", false, fmt.Errorf("--from-node: the shard has no node %q, it has %s: %w", a.node, listOrNone(known), errNotFound)
	}
	return a.node, a.overTLS, nil
}

// connect opens one connection to the node.
func (a *nodeAccess) connect(s *session, addr string, overTLS bool) *redis.Client {
	return redis.NewClient(&redis.Options{
		Addr: addr, Username: a.user, Password: a.password(), Protocol: 2, DisableIdentity: true,
		MaxRetries: -1, DialerRetries: 1, PoolSize: 1, ReadTimeout: nodeAnswers, WriteTimeout: nodeAnswers,
		Dialer: func(ctx context.Context, _, addr string) (net.Conn, error) { return a.dial(ctx, s, addr, overTLS) },
	})
}

// dial connects as a client, or through the reserve of a node that has reached maxclients.
func (a *nodeAccess) dial(ctx context.Context, s *session, addr string, overTLS bool) (net.Conn, error) {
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

func (a *nodeAccess) dialClient(ctx context.Context, addr string, overTLS bool) (net.Conn, error) {
	d := net.Dialer{Timeout: reachTimeout}
	if !overTLS {
		return d.DialContext(ctx, "tcp", addr)
	}
	config, err := a.files.Config()
	if err != nil {
		return nil, err
	}
	nc, err := (&tls.Dialer{NetDialer: &d, Config: config}).DialContext(ctx, "tcp", addr)
	return nc, a.files.Explain(err)
}

// nodeReader reads the data of a node.
type nodeReader struct {
	access  *nodeAccess
	session *session
	addr    string
	tls     bool
	// stands is told when the node's data stands still, and whether it is a primary, which
	// holds writes back; moves, for how long it did.
	stands func(primary bool)
	moves  func(time.Duration)
	ended  bool   // the data was read,
	owner  string // and this is the owner of the shard's objects, as the node knows it
}

// read is snapshot.NodeOptions.Read.
func (r *nodeReader) read(ctx context.Context, w io.Writer) (found snapshot.Shard, err error) {
	cli := r.access.connect(r.session, r.addr, r.tls)
	conn := cli.Conn()
	defer func() { err = errors.Join(err, conn.Close(), cli.Close()) }()
	role, err := conn.Do(ctx, "SNAPSHOT", "BEGIN").Text()
	if err != nil {
		return found, r.explain(err)
	}
	began := time.Now()
	r.stands(role == node.RolePrimary.String())
	for {
		piece, err := conn.Do(ctx, "SNAPSHOT", "READ").Text()
		if errors.Is(err, redis.Nil) {
			break
		}
		if err != nil {
			return found, r.explain(err)
		}
		if _, err := io.WriteString(w, piece); err != nil {
			return found, err
		}
	}
	text, err := conn.Do(ctx, "SNAPSHOT", "END").Text()
	if err != nil {
		return found, r.explain(err)
	}
	r.moves(time.Since(began))
	var end node.ReadSnapshot
	if err := json.Unmarshal([]byte(text), &end); err != nil {
		return found, fmt.Errorf("node at %s: %w", r.addr, err)
	}
	r.ended, r.owner = true, end.Owner
	return end.Shard, nil
}

// explain says what to do about an answer.
func (r *nodeReader) explain(err error) error {
	hint := ""
	switch text := err.Error(); {
	case strings.HasPrefix(text, "ERR unknown command"):
		hint = "; its version cannot send its data: name another node"
	case strings.HasPrefix(text, "NOAUTH"), strings.HasPrefix(text, "WRONGPASS"):
		hint = "; give the password as REDISCLI_AUTH, and the user with --user"
	case strings.HasPrefix(text, "NOPERM"):
		hint = "; this needs a user with +snapshot and ~*"
	}
	return fmt.Errorf("node at %s: %w%s", r.addr, err, hint)
}
