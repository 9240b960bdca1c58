package apicmd

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
)

// NewHost returns `redoubt host`.
func NewHost() *cobra.Command {
	cmd := usage.Group("host", "List and drain hosts",
		`Manages the hosts that nodes run on. A host is registered as long as its agent ("redoubt
agent") sends heartbeats. With "redoubt server", each host is a server: use "redoubt
server ls" and "redoubt server drain" there.

`+exit.Help)
	cmd.AddCommand(newHostList(), newHostShow(), newHostDrain(true), newHostDrain(false))
	return cmd
}

func newHostList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List registered hosts",
		Long: `Lists the hosts whose agents are currently registered, sorted by ID, with their zone and
address, the total memory available to nodes, and the installed engine versions.

` + exit.Help,
		Example: "  redoubt host ls\n  redoubt host ls --json", Args: usage.NoArgs,
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, _ []string) error {
		all, err := c.Hosts(cmd.Context())
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), all)
		}
		rows := [][]string{{"HOST", "AZ", "ADDRESS", "MEMORY", "PORTS", "ENGINES", "UP FOR", "STATE"}}
		for _, h := range all {
			rows = append(rows, []string{h.ID, h.AZ, h.Address, h.Memory.Human(), fmt.Sprintf("%d-%d", h.FirstPort, h.LastPort),
				strings.Join(h.Engines, ", "), output.Duration(time.Since(h.Started)), hostState(h)})
		}
		if h := resource.ReadHealth(cmd.Context(), c); len(h.Machines) > 0 {
			resource.AddHealth(rows, h, wire.Health.OfMachine)
		}
		return output.Table(cmd.OutOrStdout(), rows)
	})
	return cmd
}

func hostState(h fleet.Host) string {
	if h.Draining {
		return "draining"
	}
	return "ready"
}

func newHostShow() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show HOST", Short: "Show a host",
		Long: `Shows the details that a host's agent reports, and whether the host is draining. --json
prints the API's representation.

` + exit.Help,
		Example: "  redoubt host show host-a1", Args: usage.OneArg("host"),
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		h, err := c.Host(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), h)
		}
		return printHost(cmd.OutOrStdout(), h)
	})
	return cmd
}

func printHost(w io.Writer, h *fleet.Host) error {
	var unfit string
	if h.Unfit != nil {
		unfit = h.Unfit.Reason()
	}
	return output.Details(w, [][2]string{
		{"host", h.ID}, {"zone", h.AZ}, {"address", h.Address}, {"memory", h.Memory.Human()},
		{"ports", fmt.Sprintf("%d-%d", h.FirstPort, h.LastPort)}, {"engines", strings.Join(h.Engines, ", ")},
		{"agent", h.Agent}, {"started", output.Time(h.Started)}, {"state", hostState(*h)}, {"unfit for nodes", unfit},
	})
}

func newHostDrain(drain bool) *cobra.Command {
	cmd := &cobra.Command{
		Use: "drain HOST", Short: "Move all nodes off a host",
		Long: `Moves all nodes off a host and stops new nodes from being placed on it. Primaries fail
over, and each node stops once its replacement has been created on another host. The
host stays drained until you run "redoubt host undrain".

` + exit.Help,
		Example: "  redoubt host drain host-a1", Args: usage.OneArg("host"),
	}
	if !drain {
		cmd.Use, cmd.Short, cmd.Example = "undrain HOST", "Allow nodes on a drained host again", "  redoubt host undrain host-a1"
		cmd.Long = `Reverses "redoubt host drain", so that nodes can be placed on the host again. Nodes that
were moved away do not move back automatically.

` + exit.Help
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		h, err := c.Drain(cmd.Context(), args[0], drain)
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), h)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "Host %s is %s.\n", h.ID, hostState(*h))
		return err
	})
	return cmd
}

// NewOperation returns `redoubt operation`.
func NewOperation() *cobra.Command {
	cmd := usage.Group("operation", "List and wait for control plane operations",
		`The control plane carries out each requested change as an operation, whose state is
pending, running, done or failed.

`+exit.Help)
	cmd.AddCommand(newOperationList(), newOperationWait())
	return cmd
}

// addListFilters adds the flags that filter and limit a list.
func addListFilters(cmd *cobra.Command) (resource *string, most *int) {
	resource = cmd.Flags().String("resource", "", "list only those for one resource, such as clusters/main")
	most = cmd.Flags().Int("limit", 50, "maximum number to list, counting from the newest; 0 lists all")
	return resource, most
}

func newOperationList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List operations, newest first",
		Long: `Lists operations, newest first, with their progress and, for failed operations, the
error. The newest 1,000 finished operations are kept.

` + exit.Help,
		Example: "  redoubt operation ls\n  redoubt operation ls --resource clusters/main", Args: usage.NoArgs,
	}
	resource, most := addListFilters(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, _ []string) error {
		all, err := c.Operations(cmd.Context(), *resource, *most)
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), all)
		}
		rows := [][]string{{"OPERATION", "KIND", "RESOURCE", "VERSION", "STATE", "STARTED", "TEXT"}}
		for _, o := range all {
			text := o.Progress.Text
			if o.Error != "" {
				text = o.Error
			}
			rows = append(rows, []string{o.ID, string(o.Kind), o.Resource, strconv.FormatInt(o.Version, 10), string(o.State), output.Time(o.Started), text})
		}
		return output.Table(cmd.OutOrStdout(), rows)
	})
	return cmd
}

func newOperationWait() *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait OPERATION", Short: "Wait for an operation to finish",
		Long: `Waits for an operation to finish. If the operation fails, this command prints the error
and fails too. The response to each change includes the ID of its operation.

` + exit.Help,
		Example: "  redoubt operation wait 019372ab-12cd-7e3f-9a01-b2c45f3e9a01 --timeout 10m", Args: usage.OneArg("operation"),
	}
	w := &controlapi.Waiter{Wait: true}
	cmd.Flags().DurationVar(&w.Timeout, "timeout", time.Hour, "maximum time to wait")
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		if err := w.Follow(cmd, c, args[0]); err != nil {
			return err
		}
		o, err := c.Operation(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), o)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s.\n", controlapi.OperationText(*o))
		return err
	})
	return cmd
}

// NewEvent returns `redoubt event`.
func NewEvent() *cobra.Command {
	cmd := usage.Group("event", "List control plane events",
		`Events record who requested each change, what the control plane did, and which problems
it encountered.

`+exit.Help)
	ls := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List events, newest last",
		Long: `Lists events with the newest last, so that it stays visible in a terminal. With --json,
the newest comes first. The newest 10,000 events are kept.

` + exit.Help,
		Example: "  redoubt event ls\n  redoubt event ls --resource clusters/main --limit 10", Args: usage.NoArgs,
	}
	resource, most := addListFilters(ls)
	a := controlapi.AddFlags(ls)
	ls.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, _ []string) error {
		all, err := c.Events(cmd.Context(), *resource, *most)
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), all)
		}
		return printEvents(cmd.OutOrStdout(), all)
	})
	cmd.AddCommand(ls)
	return cmd
}

func printEvents(w io.Writer, all []wire.Event) error {
	rows := [][]string{{"TIME", "RESOURCE", "TYPE", "REASON", "MESSAGE"}}
	for i := len(all) - 1; i >= 0; i-- {
		e := all[i]
		rows = append(rows, []string{output.Time(e.Time), e.Resource, string(e.Type), e.Reason, e.Message})
	}
	return output.Table(w, rows)
}
