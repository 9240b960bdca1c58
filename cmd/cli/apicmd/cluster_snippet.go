package apicmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/snippet"
	"github.com/redoubtdb/redoubt/control/spec"
)

// snippetOptions are the flags with which `cluster connection` prints a file instead of a description.
type snippetOptions struct {
	client, user   string
	sidecar, image string
}

func (o *snippetOptions) addFlags(set *pflag.FlagSet) {
	set.StringVar(&o.client, "client", "", "print a program for this library: "+strings.Join(snippet.Clients, ", "))
	set.StringVar(&o.user, "user", "", "with --client: user to log in as (default: the only one, or the one named like the cluster); with --sidecar kubernetes: OIDC user that the sidecar logs in as")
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
	case o.user != "" && o.client == "" && o.sidecar != snippet.Kubernetes:
		return errors.New("--user needs --client or --sidecar kubernetes; for another sidecar, see --login-user in `redoubt relay --help`")
	case container && o.image == "":
		return fmt.Errorf("--sidecar %s needs --image, such as registry.example.com/redoubt:1.4.0", o.sidecar)
	case !container && o.image != "":
		return errors.New("--image needs --sidecar compose or kubernetes")
	}
	return nil
}

// sidecarLogin returns the login that --user asks a sidecar for, or nil.
func (o *snippetOptions) sidecarLogin(ctx context.Context, c *apiclient.Client, conn managed.Connection) (*snippet.Login, error) {
	switch {
	case o.sidecar == "" || o.user == "":
		return nil, nil
	case !slices.Contains(conn.Users, o.user):
		return nil, errNoSuchUser(conn)
	case conn.Cluster.CAFile == "":
		return nil, fmt.Errorf("cluster %s has no TLS, and a sidecar sends its token only over TLS", conn.Cluster.Name)
	}

	user, err := c.Users.Get(ctx, o.user)
	if err != nil {
		return nil, err
	}
	if user.Spec.Authentication != spec.ByToken {
		return nil, fmt.Errorf("user %s does not log in with tokens: leave out --user, and let the application log in", o.user)
	}
	return &snippet.Login{User: o.user, Audience: user.Spec.Audience}, nil
}

func errNoSuchUser(conn managed.Connection) error {
	return fmt.Errorf("--user must name a user of cluster %s, which has %s", conn.Cluster.Name, cmp.Or(strings.Join(conn.Users, ", "), "none"))
}

// render returns "" if no snippet is wanted.
func (o *snippetOptions) render(conn managed.Connection, usesTokens func(user string) bool) (string, error) {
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
		return "", errNoSuchUser(conn)
	}
	if usesTokens(user) {
		return "", fmt.Errorf("user %s logs in with tokens, which these programs cannot renew: use a sidecar or a credential provider, "+
			"as docs/operating/token-logins.md shows", user)
	}
	if user == spec.DefaultUser { // it has no password
		user = ""
	}
	return snippet.Client(o.client, conn.Cluster, user)
}
