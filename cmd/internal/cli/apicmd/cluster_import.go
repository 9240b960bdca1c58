package apicmd

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	"github.com/redoubtdb/redoubt/control/wire"
)

func newClusterImport() *cobra.Command {
	cmd := usage.Group("import", "Migrate from a running Redis or Valkey server through the control plane",
		`The control plane copies running servers into an empty cluster and replicates their
writes until you switch or cancel. During the import, the cluster serves reads and
rejects writes. This is the former spelling of "redoubt import --background".

`+exit.Help)
	cmd.Hidden = true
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
	cmd.RunE = runImport(a, w, func(c managed.Call) (*wire.Import, error) { return c.StartImport(in, w.Wait) })
	return cmd
}

func newClusterImportShow() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show an import's phase, key count, throughput and lag",
		Long:    "Shows the progress of a cluster's import, or its result if it has ended.\n\n" + exit.Help,
		Example: "  redoubt cluster import show main", Args: usage.OneArg("name"),
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = runImport(a, nil, managed.Call.Import)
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
	cmd.RunE = runImport(a, w, func(c managed.Call) (*wire.Import, error) { return c.SwitchImport(in) })
	return cmd
}

func newClusterImportCancel() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cancel NAME", Short: "Cancel an import and delete the copied data",
		Long:    "Cancels an import, deletes the copied data and enables writes on the cluster. The sources\nare not changed. An import cannot be canceled after the switch.\n\n" + exit.Help,
		Example: "  redoubt cluster import cancel main", Args: usage.OneArg("name"),
	}
	w, a := controlapi.AlwaysWait(cmd), controlapi.AddFlags(cmd)
	cmd.RunE = runImport(a, w, func(c managed.Call) (*wire.Import, error) { return c.CancelImport() })
	return cmd
}

// runImport returns a RunE that prints the import after a step.
func runImport(a *controlapi.Options, w *controlapi.Waiter, step func(managed.Call) (*wire.Import, error)) func(*cobra.Command, []string) error {
	return managed.Run(a, w, func(c managed.Call) error {
		now, err := step(c)
		if err != nil {
			return err
		}
		return c.PrintImport(now, managed.ImportCommands{
			Show:   "redoubt cluster import show",
			Switch: "redoubt cluster import switch", SwitchStopped: "redoubt cluster import switch --writers-stopped",
		})
	})
}
