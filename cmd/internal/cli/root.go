package cli

import (
	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/apicmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/changescmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/componentcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/controlcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/devcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/etcdcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exportcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/failovercmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/importcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/mirrorcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/recovercmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/regioncmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/repaircmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/reshardcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/restorecmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/servercmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/snapshotcmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/statuscmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/storecmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/upgradecmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/verifycmd"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/walcmd"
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
