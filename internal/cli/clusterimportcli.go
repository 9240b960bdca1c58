package cli

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/internal/base/textfile"
)

func newClusterImport() *cobra.Command {
	cmd := group("import", "Have a cluster follow a running Redis or Valkey, and switch to it",
		`Has the control plane copy running servers into an empty cluster and follow their writes,
until you switch or cancel. Meanwhile the cluster answers reads and refuses writes.
"redoubt import" does the same from this machine, without a control plane.

`+exitHelp)
	cmd.AddCommand(newClusterImportStart(), newClusterImportShow(), newClusterImportSwitch(), newClusterImportCancel())
	return cmd
}

func newClusterImportStart() *cobra.Command {
	cmd := &cobra.Command{
		Use: "start NAME", Short: "Begin to copy and follow running servers",
		Long: `Begins an import, and returns once the control plane has reached the sources; with --wait,
once the copy is whole. Given the same sources again, it goes on with an import that has
failed, or changes the login. The password is in the URL, in --from-password-file or in
REDOUBT_FROM_PASSWORD, and is the same for all sources.

` + exitHelp,
		Example: "  redoubt cluster import start main --from redis://old.example.com:6379 --wait",
		Args:    oneArg("name"),
	}
	var in wire.NewImport
	f := cmd.Flags()
	f.StringArrayVar(&in.Sources, "from", nil, "redis://[user@]host[:port], or rediss:// for TLS; once for each shard")
	f.String("from-password-file", "", "file with the sources' password")
	f.String("from-ca", "", "file with the CA that their certificates are checked against (default: the control plane's system's)")
	f.String("from-cert", "", "file with a certificate to show to them")
	f.String("from-key", "", "file with its private key")
	f.BoolVar(&in.SkipUnsupported, "skip-unsupported", false, "leave out what has no equivalent, such as modules' values")
	w, a := addWait(cmd), addAPI(cmd)
	cmd.RunE = withAPI(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if err := readImportLogin(cmd, &in); err != nil {
			return err
		}
		if _, err := c.Clusters.StartImport(cmd.Context(), args[0], in); err != nil {
			return err
		}
		want := wire.ImportCopying
		if w.wait {
			want = wire.ImportFollowing
		}
		return w.awaitImport(cmd, c, a, args[0], want)
	})
	return cmd
}

// readImportLogin reads the files that flags name, and takes passwords out of the URLs.
func readImportLogin(cmd *cobra.Command, in *wire.NewImport) error {
	if len(in.Sources) == 0 {
		return usagef(cmd, "--from must be given, such as redis://old.example.com:6379")
	}
	for flag, to := range map[string]*string{
		"from-password-file": (*string)(&in.Password), "from-ca": &in.CACertificate, "from-cert": &in.ClientCertificate, "from-key": (*string)(&in.ClientKey),
	} {
		if path := cmd.Flag(flag).Value.String(); path != "" {
			b, err := os.ReadFile(path)
			if err == nil {
				b, err = textfile.Decode(b)
			}
			if err != nil {
				return usagef(cmd, "--%s: %w", flag, err)
			}
			*to = strings.TrimRight(string(b), "\r\n")
		}
	}
	for i, text := range in.Sources {
		u, err := url.Parse(text)
		if err != nil {
			continue // the API says what is wrong, without repeating it
		}
		password, has := u.User.Password()
		if !has {
			continue
		}
		if in.Password != "" && string(in.Password) != password {
			return usagef(cmd, "the sources need one and the same password: give it once")
		}
		if u.User = url.User(u.User.Username()); u.User.Username() == "" {
			u.User = nil
		}
		in.Sources[i], in.Password = u.String(), wire.Secret(password)
	}
	if in.Password == "" {
		in.Password = wire.Secret(os.Getenv(envName("from-password")))
	}
	return nil
}

func newClusterImportShow() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show an import's phase, keys, rate and lag",
		Long:    "Shows how far a cluster's import is, or how it has ended.\n\n" + exitHelp,
		Example: "  redoubt cluster import show main", Args: oneArg("name"),
	}
	a := addAPI(cmd)
	cmd.RunE = withAPI(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		now, err := c.Clusters.Import(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return printClusterImport(cmd, a, now)
	})
	return cmd
}

func newClusterImportSwitch() *cobra.Command {
	cmd := &cobra.Command{
		Use: "switch NAME", Short: "Pause the sources' writes and open the cluster",
		Long: `Pauses the sources' writes, applies the last of them, compares, and opens the cluster.
When it exits with 0, applications may turn to the cluster. If the switch is refused,
the sources take writes again and the cluster goes on following.

` + exitHelp,
		Example: "  redoubt cluster import switch main", Args: oneArg("name"),
	}
	var in wire.SwitchImport
	cmd.Flags().BoolVar(&in.Force, "force", false, "for sources that are gone: open the cluster with what it has, which may lack their last writes")
	cmd.Flags().BoolVar(&in.WritersStopped, "writers-stopped", false, "you have stopped all writers, so nothing is paused: for sources that bar PSYNC or CLIENT PAUSE")
	w, a := alwaysWait(cmd), addAPI(cmd)
	cmd.RunE = withAPI(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if _, err := c.Clusters.SwitchImport(cmd.Context(), args[0], in); err != nil {
			return err
		}
		return w.awaitImport(cmd, c, a, args[0], wire.ImportSwitched)
	})
	return cmd
}

func newClusterImportCancel() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cancel NAME", Short: "Stop following and drop the copy",
		Long:    "Ends an import, drops what it has copied, and opens the cluster. The sources stay as they\nare. It is refused after the switch.\n\n" + exitHelp,
		Example: "  redoubt cluster import cancel main", Args: oneArg("name"),
	}
	w, a := alwaysWait(cmd), addAPI(cmd)
	cmd.RunE = withAPI(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if _, err := c.Clusters.CancelImport(cmd.Context(), args[0]); err != nil {
			return err
		}
		return w.awaitImport(cmd, c, a, args[0], wire.ImportCanceled)
	})
	return cmd
}

// awaitImport waits for a phase, and prints the import.
func (w *waiting) awaitImport(cmd *cobra.Command, c *apiclient.Client, a *apiFlags, name string, want wire.ImportPhase) error {
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), w.timeout, fmt.Errorf("not within %v", w.timeout))
	defer cancel()
	p := newProgress(cmd.ErrOrStderr(), "waiting")
	now, err := c.Clusters.WaitImport(ctx, name, want, func(i *wire.Import) { p.set("%s", i) })
	p.done()
	if err != nil {
		return err
	}
	return printClusterImport(cmd, a, now)
}

func printClusterImport(cmd *cobra.Command, a *apiFlags, i *wire.Import) error {
	if *a.json {
		return printJSON(cmd.OutOrStdout(), i)
	}
	rows := [][2]string{{"cluster", i.Cluster}, {"sources", strings.Join(i.Sources, " ")}, {"import", i.String()}, {"last switch", i.SwitchError}}
	for _, note := range i.Notes {
		rows = append(rows, [2]string{"note", note})
	}
	if !i.PausedUntil.IsZero() {
		rows = append(rows, [2]string{"paused", "the sources take no writes until " + moment.Format(i.PausedUntil) + ": shut them down before"})
	}
	next := map[wire.ImportPhase]string{
		wire.ImportCopying:   "redoubt cluster import show " + i.Cluster,
		wire.ImportFollowing: "redoubt cluster import switch " + i.Cluster,
		wire.ImportCopied:    "stop the writers, then: redoubt cluster import switch --writers-stopped " + i.Cluster,
		wire.ImportSwitched:  "applications may turn to the cluster",
		wire.ImportFailed:    "start it again once that is mended, or cancel it",
	}
	return details(cmd.OutOrStdout(), append(rows, [2]string{"next", next[i.Phase]}))
}
