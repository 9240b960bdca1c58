package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/snapshot/snapsocket"
)

// socketSetting is the node's setting, which the command reads from a node's configuration file.
const socketSetting = "snapshot-socket"

// localNode finds the node of --from-node on this machine, by its snapshot socket.
type localNode struct {
	name       *string // an ID, an address, or the path of a directory or a socket
	configured string  // the value of socketSetting

	socket string // "": the node was not found here
	snapsocket.Identity
}

// findLocalNode makes a command look for the node before it resolves its target.
func findLocalNode(cmd *cobra.Command, t *target.Target, name *string) *localNode {
	l, resolve := &localNode{name: name}, cmd.PreRunE
	cmd.Flags().StringVar(&l.configured, socketSetting, "", "snapshot socket, as a node's configuration has it")
	cmd.Flags().Lookup(socketSetting).Hidden = true
	t.Sources.Names = append(t.Sources.Names, socketSetting)
	t.Prepare = func(cmd *cobra.Command) error { return l.find(cmd, t) }
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if err := l.useItsConfig(cmd); err != nil {
			return err
		}
		return l.explain(t, resolve(cmd, args))
	}
	return l
}

// path returns the socket that the name leads to, or "" if it is not a path.
func (l *localNode) path() string {
	if *l.name != "." && !strings.Contains(*l.name, "/") {
		return ""
	}
	if info, err := os.Stat(*l.name); err == nil && info.IsDir() {
		return filepath.Join(*l.name, snapsocket.Name)
	}
	return *l.name
}

// serverSockets lists the sockets of the nodes of this machine's server.
func serverSockets() (paths []string) {
	nodes := home.Find().Path(home.Agent, "nodes")
	entries, _ := os.ReadDir(nodes) // the target reports a server that this user cannot read
	for _, e := range entries {
		paths = append(paths, filepath.Join(nodes, e.Name(), snapsocket.Name))
	}
	return paths
}

// useItsConfig makes the node.yaml in a node's directory the default of --config. A server's node needs none, and
// its file lacks the server's AWS credentials.
func (l *localNode) useItsConfig(cmd *cobra.Command) error {
	socket, err := os.Stat(l.path())
	if err != nil {
		return nil
	}
	given := func(name string) bool { return cmd.Flags().Changed(name) || os.Getenv(flags.EnvName(name)) != "" }
	same := func(path string) bool { other, err := os.Stat(path); return err == nil && os.SameFile(socket, other) }
	config := filepath.Join(filepath.Dir(l.path()), "node.yaml")
	if _, err := os.Stat(config); err != nil || given(flags.Config) || slices.ContainsFunc(serverSockets(), same) {
		return nil
	}
	return cmd.Flags().Set(flags.Config, config)
}

// find asks the sockets on this machine for their nodes' names.
func (l *localNode) find(cmd *cobra.Command, t *target.Target) error {
	if *l.name == "" {
		return nil
	}
	if path := l.path(); path != "" {
		id, err := identify(cmd.Context(), path)
		if err != nil {
			return fmt.Errorf("--from-node: no node answers at %s: %w.\nRun this command as root or as the node's user. A node that is run by hand needs the setting %s", path, err, socketSetting)
		}
		if !isOf(id, t) {
			return usage.Errorf(cmd, "node %s belongs to shard %d of cluster %s: omit --cluster and --shard", id.Node, id.Shard, id.Cluster)
		}
		l.adopt(t, path, id)
		return nil
	}
	var paths []string
	from := t.Sources.From
	if max(from["etcd"], from["store"], from["dir"]) == flags.FromDefault {
		paths = serverSockets()
	} else if l.configured != "" {
		paths = []string{l.configured}
	}
	for _, path := range paths {
		if id, err := identify(cmd.Context(), path); err == nil && isOf(id, t) && (id.Node == *l.name || slices.Contains(id.Addresses, *l.name)) {
			l.adopt(t, path, id)
			return nil
		}
	}
	return nil
}

func identify(ctx context.Context, path string) (snapsocket.Identity, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, connect.ReachTimeout, errors.New("timed out"))
	defer cancel()
	c, err := snapsocket.Dial(ctx, path)
	if err != nil {
		return snapsocket.Identity{}, err
	}
	defer c.Close()
	return c.Identity, nil
}

// isOf reports whether a node belongs to the cluster and the shard, as far as they are named.
func isOf(id snapsocket.Identity, t *target.Target) bool {
	return (t.Conn.Cluster == "" || t.Conn.Cluster == id.Cluster) && (!t.Select(target.AllUnlessFlag).Only || t.Shard == id.Shard)
}

// adopt completes the target with what the node knows.
func (l *localNode) adopt(t *target.Target, socket string, id snapsocket.Identity) {
	l.socket, l.Identity = socket, id
	from := t.Sources.From
	t.Conn.Cluster, t.Shard, t.EtcdOptional = id.Cluster, id.Shard, true
	from["cluster"] = max(from["cluster"], flags.FromFile)
	if from["encryption-key"] == flags.FromDefault && len(id.EncryptionKeys) > 0 {
		t.Encryption.Specs, from["encryption-key"] = id.EncryptionKeys, flags.FromFile
	}
	if from["encrypt-snapshots"] != flags.FromFlag && id.EncryptSnapshots {
		t.Encryption.Snapshots = true
	}
}

// explain adds advice to the error of a command that has looked for the node on a server in vain.
func (l *localNode) explain(t *target.Target, err error) error {
	from := t.Sources.From
	if err == nil || *l.name == "" || l.socket+l.path() != "" || t.DevPID != 0 {
		return err
	}
	if !t.OnServer && (max(from["etcd"], from["store"], from["dir"]) != flags.FromDefault || !home.Find().IsServer()) {
		return err
	}
	return fmt.Errorf("%w\nNo node %s answers on this machine. Run the command on the node's machine, where it needs neither etcd nor a login.\n"+
		"From here, it needs --cluster, --cacert, --user and REDISCLI_AUTH", err, *l.name)
}
