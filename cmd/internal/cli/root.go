package cli

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/apicmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/changescmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/devcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/etcdcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exportcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/failovercmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/importcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/machinecmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/mirrorcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/recovercmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/regioncmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/repaircmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/reshardcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/restorecmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/servercmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/snapshotcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/statuscmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/upgradecmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/verifycmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/walcmd"
	"github.com/redoubtdb/redoubt/node"
)

func newRoot() *cobra.Command {
	root := usage.Group("redoubt", "A durable, Redis-compatible in-memory database",
		`Redoubt is a Redis-compatible in-memory database that can be your system of record. It
acknowledges a write once a quorum has it on disk, loses no acknowledged write in a
failover, and keeps everything older than a few seconds in object storage.

Start with "redoubt dev", which runs a complete Redoubt in one process on this machine.
The commands under Operations find it by its directory (--dir, default ./redoubt-data),
or connect to a cluster with --cluster, --etcd and --store. For production, run
"redoubt server" on three machines. There, or with a token, --cluster is enough.

`+exit.Help)
	root.Version = node.Version()
	root.SetVersionTemplate("redoubt {{.Version}}\n")
	root.SilenceErrors, root.SilenceUsage = true, true
	root.PersistentPreRun = keepLogFormat
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(flags.ExplainError)
	root.AddGroup(&cobra.Group{ID: "run", Title: "Servers:"}, &cobra.Group{ID: "look", Title: "Operations:"},
		&cobra.Group{ID: "control", Title: "Control plane API:"})
	add := func(id string, cmds ...*cobra.Command) {
		for _, c := range cmds {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	add("run", devcmd.New(), machinecmd.New(), servercmd.NewNode(), servercmd.NewAgent(), servercmd.NewRelay(), servercmd.NewControl(), mirrorcmd.New())
	add("look", statuscmd.NewStatus(), statuscmd.NewDoctor(), verifycmd.New(), repaircmd.New(), failovercmd.New(), regioncmd.NewStandby(), regioncmd.NewSwitchover(), regioncmd.NewPromote(), reshardcmd.New(), upgradecmd.New(), etcdcmd.New(), snapshotcmd.New(), importcmd.New(), exportcmd.New(), changescmd.NewChanges(), changescmd.NewHistory(), restorecmd.New(), walcmd.New(), recovercmd.New(), statuscmd.NewHealth())
	add("control", apicmd.NewCluster(), apicmd.NewUser(), apicmd.NewACL(), apicmd.NewParameterGroup(), apicmd.NewHost(), apicmd.NewOperation(), apicmd.NewEvent(), apicmd.NewToken())
	root.AddCommand(newVersion(), devcmd.NewChild())
	return root
}
