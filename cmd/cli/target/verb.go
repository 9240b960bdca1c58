package target

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/server/home"
)

// verbHelp follows Help in a verb.
const verbHelp = `Elsewhere, a managed cluster needs only --cluster and a token: set REDOUBT_API,
REDOUBT_TOKEN and REDOUBT_API_CA, or the flags of those names. Whenever the control plane
does the work, the command prints the API's result.`

// A Verb describes a command that serves both managed clusters and nodes that are run by hand.
type Verb struct {
	// DirectFlags and APIFlags are the flags that only one of the two routes has.
	DirectFlags, APIFlags []string
	// Need classifies a command line that has none of those flags. nil means Either.
	Need func(args []string) Need
	// AnyCluster is set if the control plane can answer without --cluster.
	AnyCluster bool
	// Owned is asked on a server, where both routes are open. It reports whether the records give the work to the
	// control plane. nil means never, so that the command also works while the control plane is down.
	Owned func(cmd *cobra.Command, s *Session, args []string) (bool, error)
}

// Need is what a command line requires of its route.
type Need int

const (
	// Either line stays on a server's installation whatever REDOUBT_API says, because scripts rely on that.
	Either Need = iota
	// PrefersAPI is like Either, but follows REDOUBT_API to another installation.
	PrefersAPI
	// OnlyAPI needs the control plane.
	OnlyAPI
	// OnlyDirect needs etcd or object storage.
	OnlyDirect
)

// AddVerbFlags is AddFlags for a verb. Its session has either API, or Etcd and Store.
func AddVerbFlags(cmd *cobra.Command, v Verb) *Target {
	t := addAPIFlags(cmd, verbHelp)
	t.verb = &v
	return t
}

// situation is everything that decides a verb's route.
type situation struct {
	from       map[string]flags.Source
	need       Need
	anyCluster bool
	named      bool // a cluster is, perhaps by another flag than --cluster
	connected  bool // the etcd and the bucket that the verb needs are both named
	dev        bool // one runs in --dir
	server     bool // this machine is one, and this user can read its directory
	foreignAPI bool // REDOUBT_API names a control plane other than that server's
}

// onServer reports whether the direct route leads to this machine's installation.
func (s situation) onServer() bool {
	return s.server && max(s.from["etcd"], s.from["store"], s.from["dir"]) == flags.FromDefault
}

// usesAPI decides the route. A command line that can connect directly does so, unless it asks for the API.
func (s situation) usesAPI() bool {
	login := controlapi.LoginSource(s.from)
	switch {
	case login == flags.FromFlag, s.need == OnlyAPI:
		return true
	case s.connected:
		return false
	case max(s.from["cluster"], s.from["etcd"], s.from["store"], s.from["dir"]) == flags.FromDefault:
		if s.server {
			return s.anyCluster && !s.dev
		}
		return (s.anyCluster || s.named) && !s.dev && login != flags.FromDefault
	case s.onServer():
		return s.need == PrefersAPI && s.foreignAPI
	case s.need == OnlyDirect && login == flags.FromDefault:
		return false
	}
	return usesAPI(s.from)
}

func (t *Target) observe() situation {
	_, noDev := dev.ReadEndpoints(t.Dir)
	state, noServer := home.Find().Load()
	return situation{
		from: t.Sources.From, need: t.need, anyCluster: t.verb.AnyCluster, named: t.Conn.Cluster != "",
		connected: (t.NoEtcd || t.EtcdOptional || len(t.Conn.Etcd) > 0) && (t.NoStore || t.Conn.Store != ""),
		dev:       !errors.Is(noDev, dev.ErrNotRunning), server: noServer == nil,
		foreignAPI: noServer == nil && t.Sources.From["api"] != flags.FromDefault && !t.apiFlags.Names(state),
	}
}

// Route sets API if the command goes through the control plane. Sources must be filled in.
func (t *Target) Route(cmd *cobra.Command, args []string) error {
	if t.verb == nil {
		if t.apiFlags != nil && usesAPI(t.Sources.From) {
			return t.resolveAPI(cmd)
		}
		return nil
	}
	direct, api := firstSet(cmd, t.verb.DirectFlags), firstSet(cmd, t.verb.APIFlags)
	switch {
	case api != "":
		t.need = OnlyAPI
	case direct != "":
		t.need = OnlyDirect
	case t.verb.Need != nil:
		t.need = t.verb.Need(args)
	}
	s := t.observe()
	switch {
	case !s.usesAPI():
		t.foreignAPI = s.foreignAPI
		return nil
	case direct != "":
		return usage.Errorf(cmd, "--%s does not work through the control plane: omit it, or connect directly, on a server or with --etcd and --store", direct)
	case api != "" && max(s.from["etcd"], s.from["store"]) == flags.FromFlag:
		return usage.Errorf(cmd, "--%s needs the control plane, while --etcd and --store bypass it", api)
	}
	t.apiFlags.ServerOnly = s.onServer() && controlapi.LoginSource(s.from) == flags.FromDefault
	return t.resolveAPI(cmd)
}

func firstSet(cmd *cobra.Command, names []string) string {
	if i := slices.IndexFunc(names, cmd.Flags().Changed); i >= 0 {
		return names[i]
	}
	return ""
}

// Login returns the options with which API was opened.
func (t *Target) Login() *controlapi.Options { return t.apiFlags }

// Managed reports whether a control plane has a record of the cluster.
func (s *Session) Managed(ctx context.Context) (bool, error) {
	return store.HasCluster(ctx, s.Etcd, s.Conn.Cluster)
}

// OpenServerAPI returns a client of the control plane that belongs to a session on a server. The caller closes it.
func (s *Session) OpenServerAPI(cmd *cobra.Command) (*apiclient.Client, error) {
	s.apiFlags.ServerOnly = s.foreignAPI || s.Sources.From["api"] == flags.FromDefault
	return s.apiFlags.Open(cmd)
}

// dispatch runs a command on this direct session, or on the control plane's if that owns the work.
func (s *Session) dispatch(cmd *cobra.Command, args []string, run func(*cobra.Command, *Session, []string) error) error {
	if s.verb == nil || !s.OnServer {
		return run(cmd, s, args)
	}
	if asJSON, _ := cmd.Flags().GetBool("json"); s.foreignAPI && !asJSON {
		fmt.Fprintln(cmd.ErrOrStderr(), "Note: this works on the installation of this machine, whatever REDOUBT_API says. Select another one with --api.")
	}
	if s.verb.Owned == nil || s.need == OnlyDirect {
		return run(cmd, s, args)
	}
	owned, err := s.verb.Owned(cmd, s, args)
	if err != nil {
		return err
	}
	if !owned {
		return run(cmd, s, args)
	}
	if s.API, err = s.OpenServerAPI(cmd); err != nil {
		return err
	}
	return s.runWithAPI(cmd, args, run)
}
