package componentcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/auditlog"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/control/storeaccess"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/s3segments"
)

// parseAsChild reads flags and their --config file as a server's child does, which inherits no REDOUBT_ variables.
func parseAsChild(ctx context.Context, addFlags func(*pflag.FlagSet), args ...string) (*cobra.Command, *flags.Sources, error) {
	cmd := &cobra.Command{}
	cmd.SetContext(ctx)
	cmd.SetErr(io.Discard)
	addFlags(cmd.Flags())
	src := flags.NewSources(cmd.Flags())
	src.Getenv = func(string) (string, bool) { return "", false }
	if err := cmd.ParseFlags(args); err != nil {
		return nil, nil, err
	}
	return cmd, src, src.Fill(cmd)
}

// inFile names the file that an error probably comes from.
func inFile(path string, err error) error {
	if err == nil || path == "" {
		return err
	}
	return fmt.Errorf("%s: %w", path, err)
}

func configOf(cmd *cobra.Command) string { return cmd.Flags().Lookup(flags.Config).Value.String() }

// RehearseControl returns why `redoubt control` would not start with these flags. It contacts nothing.
func RehearseControl(ctx context.Context, args []string) error {
	var o controlOptions
	cmd, _, err := parseAsChild(ctx, o.addFlags, args...)
	if err != nil {
		return err
	}
	if o.storeAccess != (storeAccessOptions{}) {
		_, err = storeaccess.ParsePoint(o.storeAccess.point, o.storeAccess.role, o.conn.Store)
	}
	return inFile(configOf(cmd), cmp.Or(o.check(cmd), err, o.metrics.check(), tryAudit(cmd, o.access.audit, &o.conn)))
}

// RehearseAgent is RehearseControl for `redoubt agent` and the nodes that are assigned to it.
func RehearseAgent(ctx context.Context, args []string, nodes []fleet.Assignment) error {
	var o agentOptions
	cmd, _, err := parseAsChild(ctx, o.addFlags, args...)
	if err != nil {
		return err
	}
	cfg, err := o.config(cmd)
	if err = cmp.Or(err, o.metrics.check(), tryAudit(cmd, o.audit, &o.conn), tryBind(o.bind)); err != nil {
		return inFile(configOf(cmd), err)
	}
	file := o.nodeConfig
	if _, _, err := parseAsChild(ctx, new(nodeOptions).addFlags, "--"+flags.Config, file); err != nil { // this names the line
		return err
	}
	bare := cfg
	o.nodeConfig, bare.NodeSettings = "", nil
	if bare.NodeFlags, err = o.nodeFlags(); err != nil {
		return err
	}
	return inFile(file, rehearseNodes(ctx, cfg, bare, nodes))
}

// rehearseNodes ignores nodes that also fail with bare, which lacks the host's settings: a broken cluster must not block
// a restart. If no node passes, it checks a sample.
func rehearseNodes(ctx context.Context, cfg, bare agent.Config, nodes []fleet.Assignment) error {
	passed := false
	for _, a := range nodes {
		if err := rehearseNode(ctx, cfg, a); err == nil {
			passed = true
		} else if rehearseNode(ctx, bare, a) == nil {
			return fmt.Errorf("node %s: %w", a.Node, err)
		}
	}
	if passed {
		return nil
	}
	return rehearseNode(ctx, cfg, fleet.Assignment{Cluster: "sample", Node: "sample", Port: cfg.FirstPort, Managed: true, TLS: &fleet.TLS{}})
}

func rehearseNode(ctx context.Context, host agent.Config, a fleet.Assignment) error {
	var o nodeOptions
	text, noFile := host.NodeFile(a)
	cmd, src, err := parseAsChild(ctx, o.addFlags)
	if err = cmp.Or(noFile, err); err != nil {
		return err
	}
	if err := cmp.Or(src.FillFromText(cmd, text), o.check(cmd), o.metrics.check(), tryAudit(cmd, o.audit, &o.conn)); err != nil {
		return err
	}
	cfg, err := o.config(cmd)
	if err != nil {
		return err
	}
	cfg.Etcd, cfg.Store = new(clientv3.Client), new(s3segments.Store) // Check requires them, but uses neither
	_, noKey := o.encryption.Open(cmd)
	_, noPeers := parsePeerStores(o.peerStores)
	return cmp.Or(noKey, noPeers, cfg.Check(), tryTLS(cfg.TLS.Files))
}

// tryAudit creates the log's file if that is missing, but writes no event.
func tryAudit(cmd *cobra.Command, o auditlog.Options, conn *connect.Options) error {
	l, err := o.Open(cmd, conn, "check", slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return err
	}
	return l.Close()
}

func tryBind(address string) error {
	if address == "" {
		return nil
	}
	l, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		return fmt.Errorf("--bind: %w", err)
	}
	return l.Close()
}

// tryTLS checks nothing for a node that has no certificate yet.
func tryTLS(files tlsfiles.Server) error {
	if _, err := os.Stat(files.CertFile); err != nil {
		return nil
	}
	keeper, err := tlsfiles.Keep(files, 0, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	return keeper.Close()
}
