package cli

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/apicmd"
	"github.com/redoubtdb/redoubt/cmd/cli/changescmd"
	"github.com/redoubtdb/redoubt/cmd/cli/componentcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/controlcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/devcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/etcdcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/exportcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/failovercmd"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/importcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/mirrorcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/recovercmd"
	"github.com/redoubtdb/redoubt/cmd/cli/regioncmd"
	"github.com/redoubtdb/redoubt/cmd/cli/repaircmd"
	"github.com/redoubtdb/redoubt/cmd/cli/reshardcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/restorecmd"
	"github.com/redoubtdb/redoubt/cmd/cli/servercmd"
	"github.com/redoubtdb/redoubt/cmd/cli/snapshotcmd"
	"github.com/redoubtdb/redoubt/cmd/cli/statuscmd"
	"github.com/redoubtdb/redoubt/cmd/cli/storecmd"
	"github.com/redoubtdb/redoubt/cmd/cli/upgradecmd"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/cmd/cli/verifycmd"
	"github.com/redoubtdb/redoubt/cmd/cli/walcmd"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
)

// The help lists commands in the order in which they are added, the most needed first.
func init() { cobra.EnableCommandSorting = false }

func newRoot() *cobra.Command {
	root := usage.Group("redoubt", "A durable, Redis-compatible in-memory database",
		`Redoubt is a Redis-compatible in-memory database that can be your system of record. It
acknowledges a write once a quorum has it on disk, loses no acknowledged write in a
failover, and keeps everything older than a few seconds in object storage.

Start with "redoubt dev", which runs a complete Redoubt in one process on this machine.
Other commands find it by its directory (--dir, default ./redoubt-data). For production,
run "redoubt server" on three machines. There, or with a token, a cluster's name is
enough: "redoubt status shop" or "redoubt status --cluster shop". Nodes that you run by
hand also need --etcd and --store, which a command's --help-all describes.

`+exit.Help)
	root.Version = buildinfo.Version()
	root.SetVersionTemplate("redoubt {{.Version}}\n")
	root.SilenceErrors, root.SilenceUsage = true, true
	root.PersistentPreRun = keepLogFormat
	root.CompletionOptions.HiddenDefaultCmd = true
	root.SetFlagErrorFunc(flags.ExplainError)
	add := func(title string, cmds ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, c := range cmds {
			c.GroupID = title
			root.AddCommand(c)
		}
	}
	add("Main commands", servercmd.New(), apicmd.NewCluster(), statuscmd.NewStatus(), statuscmd.NewDoctor(), apicmd.NewSettings(servercmd.Settings), apicmd.NewUser(),
		snapshotcmd.New(), restorecmd.New(), failovercmd.New(), upgradecmd.New(), importcmd.New(), devcmd.New())
	add("Second region", regioncmd.NewStandby(), regioncmd.NewSwitchover(), regioncmd.NewPromote())
	add("Data and recovery", changescmd.NewHistory(), changescmd.NewChanges(), exportcmd.New(), verifycmd.New(), repaircmd.New(), recovercmd.New(), walcmd.New())
	add("Administration", apicmd.NewACL(), apicmd.NewIssuer(), apicmd.NewToken(), apicmd.NewParameterGroup(), apicmd.NewOperation(), apicmd.NewEvent(), reshardcmd.New(), etcdcmd.New(), storecmd.New())
	add("Components and other deployments", componentcmd.NewRelay(), componentcmd.NewNode(), componentcmd.NewAgent(), controlcmd.New(), mirrorcmd.New(),
		apicmd.NewHost(), statuscmd.NewHealth())
	root.AddCommand(newVersion(), devcmd.NewChild(), restorecmd.NewJob())
	acceptClusterEitherWay(root)
	return root
}
