package controlapi

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
	"github.com/redoubtdb/redoubt/server/home"
)

const defaultAPI = "https://127.0.0.1:8443"

// readingCommands are the last words of the commands that change nothing. They report a lost quorum within seconds,
// while the others wait for its return.
var readingCommands = []string{"ls", "show", "status", "settings", "connection", "history", "changes", "wait"}

// Help ends the help of every command that uses the API.
const Help = `The command connects to the control plane at --api and authenticates with a token. You
can also set the URL, token and CA in the environment: REDOUBT_API, REDOUBT_TOKEN and
REDOUBT_API_CA. Prefer REDOUBT_TOKEN, because other users of this machine can see
command lines. Without a token and a URL, the command uses the control plane of a
running "redoubt dev", found by its directory (--dir), or else that of this machine's
"redoubt server".`

// Options specifies how to reach the control plane and authenticate.
type Options struct {
	api, Token, ca            string
	TokenFile, GitHubAudience string
	Dir                       string // of a dev
	ServerOnly                bool   // use this machine's server, whatever else is specified
	JSON                      *bool
	Sources                   *flags.Sources
}

// AddFlags gives a command the flags for the API.
func AddFlags(cmd *cobra.Command) *Options {
	a := &Options{JSON: output.AddJSONFlag(cmd)}
	set := pflag.NewFlagSet("api", pflag.ContinueOnError)
	set.StringVar(&a.api, "api", defaultAPI, "URL of the control plane")
	set.StringVar(&a.Token, "token", "", "API token (rdt_...) or OIDC ID token")
	set.StringVar(&a.TokenFile, "token-file", "", "file with the token, reread for each request")
	set.StringVar(&a.GitHubAudience, "github-oidc-audience", "", "authenticate with this GitHub Actions job's ID tokens, issued for this audience")
	set.StringVar(&a.ca, "api-ca", "", "CA file for verifying the control plane's certificate (default: the system's CAs)")
	set.StringVar(&a.Dir, "dir", flags.DefaultDir, "data directory of a running redoubt dev")
	a.Sources = flags.NewSources(set)
	usage.SeparateFlags(cmd, set, "Control plane connection flags:")
	cmd.Flags().AddFlagSet(set)
	cmd.Long = strings.TrimSpace(cmd.Long) + "\n\n" + Help
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return a.Sources.Fill(cmd) }
	return a
}

// Open returns a client without sending a request. The caller closes it.
func (a *Options) Open(cmd *cobra.Command) (*apiclient.Client, error) {
	if err := a.FindDev(cmd); err != nil {
		return nil, err
	}
	source, err := a.tokenSource(cmd)
	if err != nil {
		return nil, err
	}
	if a.Token == "" && source == nil {
		return nil, usage.Errorf(cmd, "a token is required: set REDOUBT_TOKEN or --token, or run this command on a server.\n"+
			"On a server, `redoubt token create` prints a token. For your own control plane, `redoubt token create --bootstrap` creates the first one")
	}
	var ca []byte
	if a.ca != "" {
		if ca, err = textfile.ReadPEM(a.ca); err != nil {
			return nil, usage.Errorf(cmd, "--api-ca: %w", err)
		}
	}
	warn := func(_ context.Context, message string) { cmd.PrintErrln("Warning:", message) }
	var retrying func(error)
	if asJSON, _ := cmd.Flags().GetBool("json"); !asJSON || output.IsTerminal(cmd.ErrOrStderr()) {
		retrying = output.RetryNotice(cmd.ErrOrStderr())
		if notice := retrying; a.OnServer() {
			retrying = func(err error) { notice(fmt.Errorf("%w (`redoubt status` checks the installation)", err)) }
		}
	}
	config := apiclient.Config{
		URL: a.api, Token: wire.Secret(a.Token), TokenSource: source, CA: ca, Direct: a.OnServer(), UserAgent: "redoubt/" + buildinfo.Version(),
		Warn: warn, Retrying: retrying, FailFast: slices.Contains(readingCommands, cmd.Name()),
	}
	if a.OnServer() {
		config.GiveUp = connect.ServerOutage // a server starts no control plane without a quorum
	}
	c, err := apiclient.New(config)
	if err != nil {
		return nil, usage.Errorf(cmd, "--api: %w", err)
	}
	return c, nil
}

// tokenSource returns the source of tokens, or nil if --token applies. A flag overrides a variable.
func (a *Options) tokenSource(cmd *cobra.Command) (apiclient.TokenSource, error) {
	from := a.Sources.From
	token, file, gitHub := from["token"], from["token-file"], from["github-oidc-audience"]
	switch {
	case a.TokenFile+a.GitHubAudience == "" || token > max(file, gitHub):
		return nil, nil
	case file > max(token, gitHub):
		return apiclient.TokenFile(a.TokenFile), nil
	case gitHub > max(token, file):
		return apiclient.GitHubActions(a.GitHubAudience), nil
	}
	return nil, usage.Errorf(cmd, "use only one of --token, --token-file and --github-oidc-audience, or of their environment variables")
}

// FindDev selects the control plane of a running `redoubt dev` or of this machine's server, unless another one is
// specified. A missing dev is an error only if its directory was given.
func (a *Options) FindDev(cmd *cobra.Command) error {
	if a.ServerOnly {
		a.TokenFile, a.GitHubAudience = "", ""
		return a.findServer()
	}
	from := a.Sources.From
	switch named := LoginSource(from); {
	case named == flags.FromDefault || from["dir"] > named:
	case from["dir"] == named && named == flags.FromFlag:
		return usage.Errorf(cmd, "--dir selects a redoubt dev, while --api and --token select another control plane: use one or the other")
	default:
		return nil
	}
	e, err := dev.ReadEndpoints(a.Dir)
	switch {
	case errors.Is(err, dev.ErrNotRunning) && from["dir"] == flags.FromDefault:
		return a.findServer()
	case err != nil:
		return err
	case e.API == nil:
		return fmt.Errorf("the redoubt dev on %s has no control plane: it was started with --api-port 0", a.Dir)
	}
	b, err := os.ReadFile(e.API.TokenFile)
	if err != nil {
		return fmt.Errorf("token of redoubt dev: %w", err)
	}
	a.api, a.ca, a.Token = e.API.URL, e.API.CAFile, strings.TrimSpace(string(b))
	a.TokenFile, a.GitHubAudience = "", ""
	return nil
}

// findServer selects the control plane of this machine's `redoubt server`, if there is one.
func (a *Options) findServer() error {
	dir := home.Find()
	state, err := dir.Load()
	switch {
	case errors.Is(err, home.ErrNotSetUp):
		return nil
	case err != nil:
		return err
	case state.View.Recovering:
		return errors.New("the control plane is stopped until `redoubt recover --all` has finished")
	}
	a.api, a.ca = state.APIURL(), dir.Path(home.CA)
	a.Token, err = dir.APIToken()
	return err
}

// OnServer reports whether the control plane is that of this machine's `redoubt server`, after Open.
func (a *Options) OnServer() bool {
	state, err := home.Find().Load()
	return err == nil && (a.api == state.APIURL() || a.api == state.SharedAPIURL())
}

// ForOthers returns the URL and CA file with which other machines reach the control plane, after Open. If the URL
// names one server of an installation, it also returns the addresses of the others.
func (a *Options) ForOthers() (url, caFile string, others []string) {
	state, err := home.Find().Load()
	if err != nil || !a.OnServer() {
		return a.api, a.ca, nil
	}
	url = InstallationURL(state)
	for _, m := range state.View.Machines {
		if m.ID != state.Self.ID && url == state.APIURL() {
			others = append(others, m.Address)
		}
	}
	return url, a.ca, others
}

// Names reports whether --api is a server's own address, or its installation's shared one.
func (a *Options) Names(server home.State) bool {
	u, err := url.Parse(a.api)
	return err == nil && u.Port() == strconv.Itoa(server.Settings.APIPort) &&
		(u.Hostname() == server.Self.Address || slices.Contains(server.Shared.Addresses(), u.Hostname()))
}

// Run returns a RunE function that calls run with an open client.
func Run(a *Options, run func(*cobra.Command, *apiclient.Client, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.Open(cmd)
		if err != nil {
			return err
		}
		defer c.Close()
		return Explain(run(cmd, c, args))
	}
}

// Explain adds advice to an API error.
func Explain(err error) error {
	var conflict *apiclient.ConflictError
	var answered *apiclient.Error
	switch {
	case errors.As(err, &conflict):
		return fmt.Errorf("%w.\nAnother client changed the resource at the same time: check its current state and try again", err)
	case errors.As(err, &answered) && answered.Type == wire.ProblemInternal:
		return fmt.Errorf("%w (%s)", err, answered.Instance)
	case errors.As(err, &answered) && answered.Health != nil:
		return outageError{err, answered}
	case errors.As(err, &answered) && answered.Type == wire.ProblemUnavailable:
		return fmt.Errorf("%w.\nFor the cause, run `redoubt status` on a server. It works without etcd", err)
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%w.\nThe API's CA belongs in --api-ca or REDOUBT_API_CA. On a server, `redoubt cluster connection` writes it to redoubt-api.pem", err)
	}
	return err
}

// outageError shows the conditions of an answer in place of its summary, which they would repeat.
type outageError struct {
	err    error
	answer *apiclient.Error // that err wraps
}

func (e outageError) Error() string {
	summary := e.answer.Error()
	before, after, _ := strings.Cut(e.err.Error(), summary)
	return before + connect.DescribeOutage(summary, *e.answer.Health) + after
}

func (e outageError) Unwrap() error { return e.err }

// LoginFlags returns the API's flags for a command that has its own --dir and --json.
func LoginFlags() (*Options, *pflag.FlagSet) {
	var scratch cobra.Command
	a, set := AddFlags(&scratch), pflag.NewFlagSet("api", pflag.ContinueOnError)
	for _, name := range []string{"api", "token", "token-file", "github-oidc-audience", "api-ca"} {
		set.AddFlag(scratch.Flags().Lookup(name))
	}
	return a, set
}

// LoginSource returns the source of highest precedence that specifies a control plane or a token.
func LoginSource(from map[string]flags.Source) flags.Source {
	return max(from["api"], from["token"], from["token-file"], from["github-oidc-audience"])
}
