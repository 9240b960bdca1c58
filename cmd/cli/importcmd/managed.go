package importcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

func (o *options) verb() target.Verb {
	return target.Verb{
		DirectFlags: []string{"pause", "replace", "scan", "temp-dir", "from-user", "shard"},
		APIFlags:    []string{"background", "status", "timeout", "json"},
		Need: func([]string) target.Need {
			if o.switchesOnly {
				return target.OnlyAPI
			}
			return target.Either
		},
		Owned: o.controlPlaneImports,
	}
}

// mayBeManaged reports whether a cluster is named without its etcd.
func (o *options) mayBeManaged(t *target.Target) bool {
	return !o.toURL() && o.to+t.Conn.Cluster != "" && t.Sources.From["etcd"] == flags.FromDefault
}

// controlPlaneImports reports whether the command line refers to an import that the control plane runs. If that does
// not answer, the import is ended or continued directly, and the cluster fences the earlier importer.
func (o *options) controlPlaneImports(cmd *cobra.Command, s *target.Session, _ []string) (bool, error) {
	api, err := s.OpenServerAPI(cmd)
	if err != nil {
		return false, nil
	}
	defer api.Close()
	ctx, cancel := context.WithTimeout(cmd.Context(), connect.ReachTimeout)
	defer cancel()
	now, err := api.Clusters.Import(ctx, s.Conn.Cluster)
	return err == nil && o.concerns(now), nil
}

// concerns reports whether the command line is about an import of the control plane.
func (o *options) concerns(i *wire.Import) bool {
	if i.Phase == wire.ImportFailed {
		// The control plane can cancel a later, direct import, but not open the cluster with its copy.
		return o.abort || (o.end && i.Direct == "")
	}
	return !i.Phase.Ended()
}

// runManaged lets the control plane do the work.
func (o *options) runManaged(cmd *cobra.Command, s *target.Session) error {
	call := managed.For(cmd, s, o.timeout)
	if (o.end || o.abort) && !*o.asJSON {
		return o.endManaged(cmd, call)
	}
	now, err := o.request(call)
	if err != nil {
		return err
	}
	return call.PrintImport(now)
}

// endManaged ends or cancels the control plane's import, and says what became of the data.
func (o *options) endManaged(cmd *cobra.Command, call managed.Call) error {
	before, err := call.Import()
	if err != nil {
		return err
	}
	now, err := o.request(call)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), describeEnd(before.Phase, now))
	return err
}

// describeEnd says what a request has done to an import that was in a phase before.
func describeEnd(before wire.ImportPhase, now *wire.Import) string {
	switch {
	case before == now.Phase: // applications may have written since
		return fmt.Sprintf("The import was already %s at %s, so nothing was changed.", now.Phase, moment.Format(now.Updated))
	case now.Phase == wire.ImportSwitched:
		return endedText
	case len(now.Notes) == 0 || now.Notes[0] == "": // an older control plane does not say whether it has deleted anything
		return "The import was aborted. Any data that it had copied was deleted."
	}
	effect := printable.Line(now.Notes[0])
	return "The import was aborted. " + strings.ToUpper(effect[:1]) + effect[1:] + "."
}

func (o *options) request(call managed.Call) (now *wire.Import, err error) {
	switch {
	case o.status:
		return call.Import()
	case o.abort:
		return call.CancelImport()
	case o.end:
		return call.SwitchImport(wire.SwitchImport{Force: true})
	case o.switchesOnly:
		now, err = awaitFirstSwitch(call)
	default:
		in := wire.NewImport{Sources: o.from, SkipUnsupported: o.config.SkipUnsupported, SkipUnsupportedIndexes: o.config.SkipUnsupportedIndexes}
		now, err = call.StartImport(in, !o.background)
	}
	if err != nil || !o.turn || now.Phase == wire.ImportSwitched {
		return now, err
	}
	return call.SwitchImport(wire.SwitchImport{WritersStopped: o.config.WritersStopped})
}

// awaitFirstSwitch waits until the control plane's import can be switched, and fails if it has been already. Its record
// says nothing about a later import that runs elsewhere, whose source still accepts writes.
func awaitFirstSwitch(call managed.Call) (*wire.Import, error) {
	now, err := call.Import()
	if err != nil {
		return nil, err
	}
	if err := managed.RefuseDirectImport(now); err != nil {
		return nil, err
	}
	if now.Phase != wire.ImportSwitched {
		return call.AwaitReady(now)
	}
	return nil, fmt.Errorf("the control plane's import was already switched at %s, so nothing was changed. "+
		"To switch a later import, stop it and repeat its command with --switch", moment.Format(now.Updated))
}
