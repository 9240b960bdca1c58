package apicmd

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/app/importer"
	"github.com/redoubtdb/redoubt/internal/base/moment"
	"github.com/redoubtdb/redoubt/internal/base/textfile"
)

func newClusterImport() *cobra.Command {
	cmd := usage.Group("import", "Migrate from a running Redis or Valkey server through the control plane",
		`The control plane copies running servers into an empty cluster and replicates their
writes until you switch or cancel. During the import, the cluster serves reads and
rejects writes. "redoubt import" does the same from this machine, without a control
plane.

`+exit.Help)
	cmd.AddCommand(newClusterImportStart(), newClusterImportShow(), newClusterImportSwitch(), newClusterImportCancel())
	return cmd
}

func newClusterImportStart() *cobra.Command {
	cmd := &cobra.Command{
		Use: "start NAME", Short: "Start copying and replicating from running servers",
		Long: `Starts an import and returns once the control plane has connected to the sources or,
with --wait, once the initial copy is complete. Run it again with the same sources to
resume a failed import or to change the credentials. All sources must share one
password, given in the URL, in --from-password-file or in REDOUBT_FROM_PASSWORD.

` + exit.Help,
		Example: "  redoubt cluster import start main --from redis://old.example.com:6379 --wait",
		Args:    usage.OneArg("name"),
	}
	var in wire.NewImport
	f := cmd.Flags()
	f.StringArrayVar(&in.Sources, "from", nil, "source server, as redis://[user@]host[:port], or rediss:// for TLS; for a Redis Cluster, any of its nodes")
	f.String("from-password-file", "", "file with the sources' password")
	f.String("from-ca", "", "CA file for verifying the sources' certificates (default: the system CAs of the control plane)")
	f.String("from-cert", "", "client certificate file for the sources")
	f.String("from-key", "", "private key file for that certificate")
	f.BoolVar(&in.SkipUnsupported, "skip-unsupported", false, "skip unsupported data, such as module values")
	f.BoolVar(&in.SkipUnsupportedIndexes, "skip-unsupported-indexes", false, "skip and list search indexes that cannot be imported, but no keys")
	w, a := controlapi.AddWait(cmd), controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if err := readImportLogin(cmd, &in); err != nil {
			return err
		}
		if _, err := c.Clusters.StartImport(cmd.Context(), args[0], in); err != nil {
			return err
		}
		want := wire.ImportCopying
		if w.Wait {
			want = wire.ImportFollowing
		}
		return awaitImport(cmd, w, c, a, args[0], want)
	})
	return cmd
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

func newClusterImportShow() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show an import's phase, key count, throughput and lag",
		Long:    "Shows the progress of a cluster's import, or its result if it has ended.\n\n" + exit.Help,
		Example: "  redoubt cluster import show main", Args: usage.OneArg("name"),
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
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
		Use: "switch NAME", Short: "Cut over: pause writes on the sources and enable them on the cluster",
		Long: `Pauses writes on the sources, applies the last of them, compares the two sides, and
enables writes on the cluster. When the command exits with 0, point your applications at
the cluster. If the switch is refused, the sources accept writes again and the cluster
keeps replicating.

` + exit.Help,
		Example: "  redoubt cluster import switch main", Args: usage.OneArg("name"),
	}
	var in wire.SwitchImport
	cmd.Flags().BoolVar(&in.Force, "force", false, "if the sources are lost: enable writes on the cluster even though it may lack their last writes")
	cmd.Flags().BoolVar(&in.WritersStopped, "writers-stopped", false, "confirm that all writers are stopped, so the sources are not paused; for sources that do not allow PSYNC or CLIENT PAUSE")
	w, a := controlapi.AlwaysWait(cmd), controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if _, err := c.Clusters.SwitchImport(cmd.Context(), args[0], in); err != nil {
			return err
		}
		return awaitImport(cmd, w, c, a, args[0], wire.ImportSwitched)
	})
	return cmd
}

func newClusterImportCancel() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cancel NAME", Short: "Cancel an import and delete the copied data",
		Long:    "Cancels an import, deletes the copied data and enables writes on the cluster. The sources\nare not changed. An import cannot be canceled after the switch.\n\n" + exit.Help,
		Example: "  redoubt cluster import cancel main", Args: usage.OneArg("name"),
	}
	w, a := controlapi.AlwaysWait(cmd), controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if _, err := c.Clusters.CancelImport(cmd.Context(), args[0]); err != nil {
			return err
		}
		return awaitImport(cmd, w, c, a, args[0], wire.ImportCanceled)
	})
	return cmd
}

// awaitImport waits for a phase, and prints the import.
func awaitImport(cmd *cobra.Command, w *controlapi.Waiter, c *apiclient.Client, a *controlapi.Options, name string, want wire.ImportPhase) error {
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), w.Timeout, fmt.Errorf("timed out after %v", w.Timeout))
	defer cancel()
	p := output.NewProgress(cmd.ErrOrStderr(), "waiting")
	now, err := c.Clusters.WaitImport(ctx, name, want, func(i *wire.Import) { p.Set("%s", i) })
	p.Done()
	if err != nil {
		return err
	}
	return printClusterImport(cmd, a, now)
}

func printClusterImport(cmd *cobra.Command, a *controlapi.Options, i *wire.Import) error {
	if *a.JSON {
		return output.JSON(cmd.OutOrStdout(), i)
	}
	rows := [][2]string{{"cluster", i.Cluster}, {"sources", strings.Join(i.Sources, " ")}, {"import", i.String()}, {"last switch", i.SwitchError}}
	for _, note := range i.Notes {
		rows = append(rows, [2]string{"note", note})
	}
	if !i.PausedUntil.IsZero() {
		rows = append(rows, [2]string{"paused", "writes on the sources are paused until " + moment.Format(i.PausedUntil) + ": shut them down before then"})
	}
	next := map[wire.ImportPhase]string{
		wire.ImportCopying:   "redoubt cluster import show " + i.Cluster,
		wire.ImportFollowing: "redoubt cluster import switch " + i.Cluster,
		wire.ImportCopied:    "stop the writers, then: redoubt cluster import switch --writers-stopped " + i.Cluster,
		wire.ImportSwitched:  "point your applications at the cluster",
		wire.ImportFailed:    "fix the cause and start the import again, or cancel it",
	}
	return output.Details(cmd.OutOrStdout(), append(rows, [2]string{"next", next[i.Phase]}))
}
