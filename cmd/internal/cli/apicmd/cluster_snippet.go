package apicmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/managed"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/control/snippet"
)

// snippetOptions are the flags with which `cluster connection` prints a file instead of a description.
type snippetOptions struct {
	client, user   string
	sidecar, image string
}

func (o *snippetOptions) addFlags(set *pflag.FlagSet) {
	set.StringVar(&o.client, "client", "", "print a program for this library: "+strings.Join(snippet.Clients, ", "))
	set.StringVar(&o.user, "user", "", "with --client: user to log in as (default: the only one, or the one named like the cluster)")
	set.StringVar(&o.sidecar, "sidecar", "", "print a sidecar's definition for: "+strings.Join(snippet.Sidecars, ", "))
	set.StringVar(&o.image, "image", "", "with --sidecar compose or kubernetes: Redoubt's image in your registry")
}

func (o *snippetOptions) check(set *pflag.FlagSet, hasCluster bool) error {
	o.client, o.sidecar = strings.ToLower(o.client), strings.ToLower(o.sidecar)
	container := o.sidecar != "" && o.sidecar != snippet.Systemd
	switch {
	case set.Changed("client") && !slices.Contains(snippet.Clients, o.client):
		return fmt.Errorf("--client must be one of %s; any other library can use a --sidecar", strings.Join(snippet.Clients, ", "))
	case set.Changed("sidecar") && !slices.Contains(snippet.Sidecars, o.sidecar):
		return fmt.Errorf("--sidecar must be one of %s", strings.Join(snippet.Sidecars, ", "))
	case o.client != "" && o.sidecar != "":
		return errors.New("--client connects without a sidecar, so it cannot be combined with --sidecar")
	case !hasCluster && (o.client != "" || o.sidecar != ""):
		return errors.New("--client and --sidecar need a cluster's name")
	case o.user != "" && o.client == "":
		return errors.New("--user needs --client")
	case container && o.image == "":
		return fmt.Errorf("--sidecar %s needs --image, such as registry.example.com/redoubt:1.4.0", o.sidecar)
	case !container && o.image != "":
		return errors.New("--image needs --sidecar compose or kubernetes")
	}
	return nil
}

// render returns "" if no snippet is wanted.
func (o *snippetOptions) render(conn managed.Connection) (string, error) {
	switch {
	case o.sidecar != "":
		return snippet.Sidecar(o.sidecar, conn.Cluster, o.image)
	case o.client == "":
		return "", nil
	case conn.OneNode:
		return "", fmt.Errorf("cluster %s has no endpoint that follows a failover: use --sidecar, or give the --ports ranges of all machines free ports in common", conn.Cluster.Name)
	}
	user := cmp.Or(o.user, conn.Cluster.Name)
	if o.user == "" && len(conn.Users) == 1 {
		user = conn.Users[0]
	}
	if !slices.Contains(conn.Users, user) {
		return "", fmt.Errorf("--user must name a user of cluster %s, which has %s", conn.Cluster.Name, cmp.Or(strings.Join(conn.Users, ", "), "none"))
	}
	if user == spec.DefaultUser { // it has no password
		user = ""
	}
	return snippet.Client(o.client, conn.Cluster, user)
}
