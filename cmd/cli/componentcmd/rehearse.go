package componentcmd

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/daemon"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/control/agent"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/s3segments"
)

// RehearseAgent returns why `redoubt agent`, or a node that is assigned to it, would not start with these flags. It
// contacts nothing.
func RehearseAgent(ctx context.Context, args []string, nodes []fleet.Assignment) error {
	var o agentOptions
	cmd, _, err := daemon.ParseAsChild(ctx, o.addFlags, args...)
	if err != nil {
		return err
	}
	cfg, err := o.config(cmd)
	if err = cmp.Or(err, o.metrics.Check(), daemon.TryAudit(cmd, o.audit, &o.conn), tryBind(o.bind)); err != nil {
		return daemon.InFile(daemon.ConfigOf(cmd), err)
	}
	file := o.nodeConfig
	if _, _, err := daemon.ParseAsChild(ctx, new(nodeOptions).addFlags, "--"+flags.Config, file); err != nil { // this names the line
		return err
	}
	bare := cfg
	o.nodeConfig, bare.NodeSettings = "", nil
	if bare.NodeFlags, err = o.nodeFlags(); err != nil {
		return err
	}
	return daemon.InFile(file, rehearseNodes(ctx, cfg, bare, nodes))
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
	cmd, src, err := daemon.ParseAsChild(ctx, o.addFlags)
	if err = cmp.Or(noFile, err); err != nil {
		return err
	}
	if err := cmp.Or(src.FillFromText(cmd, text), o.check(cmd), o.metrics.Check(), daemon.TryAudit(cmd, o.audit, &o.conn)); err != nil {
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
