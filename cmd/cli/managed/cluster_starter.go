package managed

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// starterMemory is the default node memory, on hosts that have four times as much.
const starterMemory = 1 << 30

// createOnServer creates a cluster on a machine of `redoubt server`, where a name is enough. Without an ACL, the
// cluster gets a user and an ACL of its own name. report then prints the login, whose password is stored nowhere.
func createOnServer(cmd *cobra.Command, c *apiclient.Client, in spec.Cluster) (made *wire.Resource[spec.Cluster], report func(io.Writer), err error) {
	ctx := cmd.Context()
	if in.Standby && in.NodeMemory == 0 {
		in.Inherit = append(in.Inherit, spec.FieldNodeMemory)
	}
	if in.NodeMemory == 0 && !cmd.Flags().Changed("node-memory") {
		hosts, err := c.Hosts(ctx)
		if err != nil {
			return nil, nil, err
		}
		in.NodeMemory = starterMemory
		for _, h := range hosts {
			in.NodeMemory = max(spec.MinNodeMemory, min(in.NodeMemory, (h.Memory/4)>>20<<20))
		}
		if warning := snapshotSizeWarning(ctx, c, in); warning != "" {
			cmd.PrintErrln("Warning:", warning)
		}
	}
	if in.ACLName != "" || cmd.Flags().Changed("acl-name") {
		made, err = c.Clusters.Create(ctx, in)
		return made, nil, err
	}
	in.ACLName = in.Name
	if _, err := c.Clusters.Get(ctx, in.Name); err == nil {
		return nil, nil, fmt.Errorf("cluster %s already exists", in.Name)
	}
	if in.Standby {
		made, err = createStandby(ctx, c, in)
		return made, nil, err
	}
	password := rand.Text()
	_, err = c.Users.Create(ctx, wire.UserInput{Name: in.Name, AccessString: "on ~* &* +@all", Passwords: []wire.Secret{wire.Secret(password)}})
	if refusal, ok := errors.AsType[*apiclient.Error](err); ok && refusal.Type == wire.ProblemExists {
		return nil, nil, fmt.Errorf("%w; a deleted cluster leaves its user and ACL. To reuse them, add --acl-name %s. "+
			"For a new password, first run `redoubt acl delete %[2]s` and `redoubt user delete %[2]s`", err, in.Name)
	} else if err != nil {
		return nil, nil, fmt.Errorf("create the cluster's user (--acl-name selects existing users instead): %w", err)
	}
	if made, err = createWithUser(ctx, c, in); err != nil {
		_, _ = c.Users.Delete(ctx, in.Name)
		return nil, nil, err
	}
	return made, func(w io.Writer) {
		var status ClusterState
		if now, err := c.Clusters.Get(ctx, in.Name); err == nil { // the password must be shown anyway
			in, status = now.Spec, ReadClusterStatus(now)
		}
		PrintLogin(w, in, status, in.Name, password)
	}, nil
}

// createWithUser creates a cluster for the user of the same name, which also becomes its default user unless a flag
// chooses otherwise.
func createWithUser(ctx context.Context, c *apiclient.Client, in spec.Cluster) (*wire.Resource[spec.Cluster], error) {
	if in.DefaultUser == nil {
		in.DefaultUser = new(in.Name)
	}
	return createWithACL(ctx, c, in, in.Name)
}

// snapshotSizeWarning returns "" unless in begins with a snapshot of a cluster that had more memory in total.
// The creation reports a snapshot that cannot be read.
func snapshotSizeWarning(ctx context.Context, c *apiclient.Client, in spec.Cluster) string {
	if in.SnapshotName == "" {
		return ""
	}
	var status spec.SnapshotStatus
	s, err := c.Snapshots.Get(ctx, in.SnapshotName)
	if err != nil || json.Unmarshal(s.Status, &status) != nil || status.ClusterConfiguration == nil {
		return ""
	}
	was := status.ClusterConfiguration
	had := was.NodeMemory * bytesize.Size(max(was.NumShards, len(status.URIs), 1))
	has := in.NodeMemory * bytesize.Size(max(in.NumShards, 1))
	if had <= has {
		return ""
	}
	return fmt.Sprintf("snapshot %s is from a cluster with %s of node memory over all shards, but %s gets %s by default. "+
		"If the data does not fit, run `redoubt cluster update %[3]s --node-memory SIZE`.", in.SnapshotName, had.Human(), in.Name, has.Human())
}

// createStandby reuses the ACL that a deleted cluster has left. That allows no further login, because a standby
// inherits the primary region's users.
func createStandby(ctx context.Context, c *apiclient.Client, in spec.Cluster) (*wire.Resource[spec.Cluster], error) {
	_, err := c.ACLs.Get(ctx, in.ACLName)
	if _, missing := errors.AsType[*apiclient.NotFoundError](err); missing {
		return createWithACL(ctx, c, in)
	} else if err != nil {
		return nil, err
	}
	all, err := c.Clusters.List(ctx)
	if err != nil {
		return nil, err
	}
	for _, other := range all {
		if other.Spec.ACLName == in.ACLName && !other.Spec.Drill {
			return nil, fmt.Errorf("cluster %s uses ACL %s, whose users could not be changed here while a standby shares it: "+
				"select this ACL or another with --acl-name", other.Spec.Name, in.ACLName)
		}
	}
	return c.Clusters.Create(ctx, in)
}

// createWithACL creates a cluster and the ACL that it names.
func createWithACL(ctx context.Context, c *apiclient.Client, in spec.Cluster, users ...string) (*wire.Resource[spec.Cluster], error) {
	if _, err := c.ACLs.Create(ctx, spec.ACL{Name: in.ACLName, UserNames: users}); err != nil {
		return nil, fmt.Errorf("create the cluster's ACL (--acl-name selects an existing one instead): %w", err)
	}
	made, err := c.Clusters.Create(ctx, in)
	if err != nil { // if the cluster exists in spite of that, the API refuses to delete what it refers to
		_, _ = c.ACLs.Delete(ctx, in.ACLName)
	}
	return made, err
}

// PrintLogin prints the URL of a new user, and what a client needs to use it.
func PrintLogin(w io.Writer, c spec.Cluster, status ClusterState, user, password string) {
	scheme, endpoint := "redis", hostPort(status.ClusterEndpoint)
	if c.TLSEnabled {
		scheme = "rediss"
	}
	fmt.Fprintf(w, "\nThe password in its URL is shown only once:\n\n  %s://%s:%s@%s\n\n", scheme, user, password, cmp.Or(endpoint, "ENDPOINT"))
	if endpoint == "" {
		fmt.Fprintf(w, "`redoubt cluster connection %s` prints the endpoint once the cluster is available.\n", c.Name)
	}
	if c.TLSEnabled {
		fmt.Fprintf(w, "Clients need its CA: `redoubt cluster connection %s` writes it to %s.\n", c.Name, CAFileOf(c.Name))
	}
	if conn := DescribeConnection(c, status.ClusterStatus, CAFileOf(c.Name)); conn.OneHost || conn.OneNode {
		fmt.Fprint(w, conn.advice())
	}
}
