package managed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
	"github.com/redoubtdb/redoubt/jobs/importer"
)

// StartImport starts an import with the login of the --from-* flags. It returns once the control plane has connected
// to the sources or, with whole, once the initial copy is complete.
func (c Call) StartImport(in wire.NewImport, whole bool) (*wire.Import, error) {
	if err := readImportLogin(c.cmd, &in); err != nil {
		return nil, err
	}
	if _, err := c.client.Clusters.StartImport(c.cmd.Context(), c.cluster, in); err != nil {
		return nil, err
	}
	if whole {
		return c.AwaitImport(wire.ImportFollowing)
	}
	return c.AwaitImport(wire.ImportCopying)
}

// readImportLogin reads the files that flags name, and takes passwords out of the URLs.
func readImportLogin(cmd *cobra.Command, in *wire.NewImport) error {
	if len(in.Sources) == 0 {
		return usage.Errorf(cmd, "--from must be given, such as redis://old.example.com:6379")
	}
	if path := cmd.Flag("from-password-file").Value.String(); path != "" {
		password, err := textfile.ReadPassword(path)
		if err != nil {
			return usage.Errorf(cmd, "--from-password-file: %w", err)
		}
		in.Password = wire.Secret(password)
	}
	for flag, to := range map[string]*string{"from-ca": &in.CACertificate, "from-cert": &in.ClientCertificate, "from-key": (*string)(&in.ClientKey)} {
		if path := cmd.Flag(flag).Value.String(); path != "" {
			b, err := textfile.ReadPEM(path)
			if err != nil {
				return usage.Errorf(cmd, "--%s: %w", flag, err)
			}
			*to = strings.TrimRight(string(b), "\r\n")
		}
	}
	for i, text := range in.Sources {
		s, err := importer.ParseURL(text)
		if err != nil {
			return usage.Errorf(cmd, "--from: %w", err)
		}
		if spec.CheckImportSources([]string{text}) != nil { // the API takes only plain URLs
			in.Sources[i] = s.URL()
		}
		if s.Password == "" {
			continue
		}
		if in.Password != "" && string(in.Password) != s.Password {
			return usage.Errorf(cmd, "all sources must use the same password: specify it once")
		}
		in.Password = wire.Secret(s.Password)
	}
	if in.Password == "" {
		in.Password = wire.Secret(os.Getenv(flags.EnvName("from-password")))
	}
	return nil
}

// Import returns the cluster's import.
func (c Call) Import() (*wire.Import, error) {
	return c.client.Clusters.Import(c.cmd.Context(), c.cluster)
}

// SwitchImport performs the cutover.
func (c Call) SwitchImport(in wire.SwitchImport) (*wire.Import, error) {
	if _, err := c.client.Clusters.SwitchImport(c.cmd.Context(), c.cluster, in); err != nil {
		return nil, err
	}
	return c.AwaitImport(wire.ImportSwitched)
}

// CancelImport deletes the copy and opens the cluster.
func (c Call) CancelImport() (*wire.Import, error) {
	if _, err := c.client.Clusters.CancelImport(c.cmd.Context(), c.cluster); err != nil {
		return nil, err
	}
	return c.AwaitImport(wire.ImportCanceled)
}

// RefuseDirectImport returns an error if i is an earlier import, and the cluster rejects writes for a direct one.
func RefuseDirectImport(i *wire.Import) error {
	if i.Direct == "" {
		return nil
	}
	what, next := i.Direct.Describe(i.Cluster)
	return fmt.Errorf("nothing was changed: %s; %s", what, next)
}

// AwaitImport waits for a phase.
func (c Call) AwaitImport(want wire.ImportPhase) (*wire.Import, error) {
	ctx, cancel := context.WithTimeoutCause(c.cmd.Context(), c.waiter.Timeout, fmt.Errorf("timed out after %v", c.waiter.Timeout))
	defer cancel()
	p := output.NewProgress(c.cmd.ErrOrStderr(), "waiting")
	defer p.Done()
	notice := output.RetryNotice(c.cmd.ErrOrStderr())
	return c.client.Clusters.WaitImport(ctx, c.cluster, want, func(i *wire.Import) {
		p.Set("%s", i)
		if i.Problem != "" && !i.Phase.Ended() {
			notice(errors.New(i.Problem))
		}
	})
}

// AwaitReady waits until the import can be switched. If it cannot be yet, it says so at once.
func (c Call) AwaitReady(now *wire.Import) (*wire.Import, error) {
	if !now.Ready() && awaitsSource(now) {
		fmt.Fprintf(c.cmd.ErrOrStderr(), "Waiting up to %v for the import to follow its source before the switch. It is %s\n", c.waiter.Timeout, now)
		if now.Problem != "" {
			fmt.Fprintf(c.cmd.ErrOrStderr(), "If the source is lost, interrupt this command and %s.\n", giveUpImport(now))
		}
	}
	return c.AwaitImport(wire.ImportFollowing)
}

// awaitsSource reports whether an import is in a phase that only its sources can bring to an end.
func awaitsSource(i *wire.Import) bool {
	return i.Phase == wire.ImportConnecting || i.Phase == wire.ImportCopying || i.Phase.Whole()
}

// giveUpImport names the commands that open a cluster without its sources.
func giveUpImport(i *wire.Import) string {
	command := "redoubt import --cluster " + i.Cluster
	if i.Phase == wire.ImportCopying { // --end refuses a partial copy
		return "run `" + command + " --cancel` to delete the partial copy"
	}
	kept := "the copy"
	if i.Phase == wire.ImportFailed { // only the cluster knows how far it came
		kept = "the copy, if it is complete,"
	}
	return "run `" + command + " --end` to keep " + kept + " and accept writes, or `" + command + " --cancel` to delete it"
}

// PrintImport prints an import and its next step.
func (c Call) PrintImport(i *wire.Import) error {
	if *c.login.JSON {
		return output.JSON(c.cmd.OutOrStdout(), i)
	}
	if what, next := i.Direct.Describe(i.Cluster); what != "" {
		return output.Details(c.cmd.OutOrStdout(), [][2]string{{"cluster", i.Cluster}, {"import", what}, {"next", next}})
	}
	rows := [][2]string{{"cluster", i.Cluster}, {"sources", strings.Join(i.Sources, " ")}, {"import", i.String()}, {"last switch", i.SwitchError}}
	for _, note := range i.Notes {
		rows = append(rows, [2]string{"note", note})
	}
	if !i.PausedUntil.IsZero() {
		rows = append(rows, [2]string{"paused", "writes on the sources are paused until " + moment.Format(i.PausedUntil) + ": shut them down before then"})
	}
	next := map[wire.ImportPhase]string{
		wire.ImportCopying:   "redoubt import --status --cluster " + i.Cluster,
		wire.ImportFollowing: "redoubt import --switch --cluster " + i.Cluster,
		wire.ImportCopied:    "stop the writers, then: redoubt import --switch --writers-stopped --cluster " + i.Cluster,
		wire.ImportSwitched:  "point your applications at the cluster",
		wire.ImportFailed:    "fix the cause and start the import again; if the cluster rejects writes and you give up, " + giveUpImport(i),
	}
	if i.Problem != "" && awaitsSource(i) {
		next[i.Phase] = "the import retries by itself; if the source is lost, " + giveUpImport(i)
	}
	return output.Details(c.cmd.OutOrStdout(), append(rows, [2]string{"next", next[i.Phase]}))
}
