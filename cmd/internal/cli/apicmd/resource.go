package apicmd

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/output"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/printable"
)

// resourceCommands builds the commands for one kind of resource. Flags are named after its JSON fields, with hyphens.
type resourceCommands[In, Out any] struct {
	group, one, many string
	a                string // the kind with its article: "an ACL"
	about            string // what such a resource is
	resources        func(*apiclient.Client) *apiclient.Resources[In, Out]
	blank            func(name string) In
	flags            func(*pflag.FlagSet) // for create and update
	createFlags      func(*pflag.FlagSet) // for create only; nil: none
	updateFlags      func(*pflag.FlagSet) // for update only; nil: none
	// extraFields adds the fields that do not map directly to a flag. It may be nil.
	extraFields func(cmd *cobra.Command, fields map[string]any) error
	// edit rewrites the fields of an update that depend on the current resource. It may be nil.
	edit func(cmd *cobra.Command, c *apiclient.Client, now *wire.Resource[Out], fields map[string]any) error
	// prepare changes the defaults of a new one, before the flags are put over them; nil: none.
	prepare func(*cobra.Command, *apiclient.Client, *In) error
	// createdWarning is asked once a creation has finished, and may return "". It may be nil.
	createdWarning func(*cobra.Command, *apiclient.Client, *wire.Resource[Out]) string
	// inEffect returns the spec to show to a person; nil: the stored one.
	inEffect func(*wire.Resource[Out]) Out
	// createWith replaces Create, and createOnServer does so on a machine of `redoubt server`. Both may be nil, and so may report.
	createWith, createOnServer func(*cobra.Command, *apiclient.Client, In) (made *wire.Resource[Out], report func(io.Writer), err error)

	examples []string // of create's arguments
	change   string   // an example of update's flags
	// async is set if changes complete after the API has responded.
	async bool
	// zero tells people what 0 means, by field.
	zero  map[string]string
	heads []string
	row   func(*wire.Resource[Out]) []string
	facts func(status json.RawMessage) [][2]string // shown with the spec; nil: none
	show  func(io.Writer, *wire.Resource[Out]) error

	health healthOf // nil: the kind has none
	probed bool     // create --wait also waits for the endpoint
}

func (r *resourceCommands[In, Out]) commands() []*cobra.Command {
	return []*cobra.Command{r.list(), r.get(), r.create(), r.update(), r.delete()}
}

func (r *resourceCommands[In, Out]) path() string { return "redoubt " + r.group }

// resourceHelp returns the description of a command for a kind of resource.
func resourceHelp(format, kind string) string {
	return wrap(fmt.Sprintf(format, kind), 88) + "\n\n" + exit.Help
}

func (r *resourceCommands[In, Out]) list() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List " + r.many,
		Long:    resourceHelp("Lists all %s, sorted by name. --json prints the API's representation: one list of resources, each with its version, spec and status.", r.many),
		Example: fmt.Sprintf("  %s ls\n  %s ls --json | jq -r '.[].spec.name'", r.path(), r.path()),
		Args:    usage.NoArgs,
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, _ []string) error {
		all, err := r.resources(c).List(cmd.Context())
		if err != nil {
			return err
		}
		if r.health == nil {
			return r.printList(cmd.OutOrStdout(), all, *a.JSON)
		}
		rows := r.table(all)
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), withHealth(all, rows, readHealth(cmd.Context(), c), r.health))
		}
		addHealth(rows, readHealth(cmd.Context(), c), r.health)
		return output.Table(cmd.OutOrStdout(), rows)
	})
	return cmd
}

func (r *resourceCommands[In, Out]) printList(w io.Writer, all []wire.Resource[Out], asJSON bool) error {
	if asJSON {
		return output.JSON(w, all)
	}
	return output.Table(w, r.table(all))
}

func (r *resourceCommands[In, Out]) table(all []wire.Resource[Out]) [][]string {
	rows := [][]string{r.heads}
	for i := range all {
		rows = append(rows, r.row(&all[i]))
	}
	return rows
}

func (r *resourceCommands[In, Out]) get() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show " + r.a,
		Long:    resourceHelp("Shows the details of %s: its spec, its current status and its version. --json prints the API's representation.", r.a),
		Example: fmt.Sprintf("  %s show main\n  %s show main --json", r.path(), r.path()),
		Args:    usage.OneArg("name"),
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		found, err := r.resources(c).Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), found)
		}
		if err := r.print(cmd.OutOrStdout(), found); err != nil || r.health == nil {
			return err
		}
		state, conditions := r.health(readHealth(cmd.Context(), c), args[0])
		return describe.PrintHealth(cmd.OutOrStdout(), state, conditions)
	})
	return cmd
}

func (r *resourceCommands[In, Out]) create() *cobra.Command {
	start := "  " + r.path() + " create "
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create " + r.a,
		Long:    strings.TrimSpace(r.about) + "\n\nOmitted flags take their default values, which the response shows.\n\n" + exit.Help,
		Example: start + strings.Join(r.examples, "\n"+start),
		Args:    usage.OneArg("name"),
	}
	cmd.Flags().SortFlags = false
	own := pflag.NewFlagSet("own", pflag.ContinueOnError)
	r.flags(own)
	if r.createFlags != nil {
		r.createFlags(own)
	}
	cmd.Flags().AddFlagSet(own)
	w := r.addWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		return r.runCreate(cmd, c, a, w, own, args[0], r.blank(args[0]))
	})
	return cmd
}

// runCreate creates a resource from in and the flags of own.
func (r *resourceCommands[In, Out]) runCreate(cmd *cobra.Command, c *apiclient.Client, a *controlapi.Options, w *controlapi.Waiter, own *pflag.FlagSet, name string, in In) error {
	fields, err := r.fields(cmd, own)
	if err != nil {
		return err
	}
	if r.prepare != nil {
		if err := r.prepare(cmd, c, &in); err != nil {
			return err
		}
	}
	b, err := json.Marshal(fields)
	if err == nil {
		err = json.Unmarshal(b, &in)
	}
	if err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	var made *wire.Resource[Out]
	var report func(io.Writer)
	switch {
	case r.createOnServer != nil && a.OnServer():
		made, report, err = r.createOnServer(cmd, c, in)
	case r.createWith != nil:
		made, report, err = r.createWith(cmd, c, in)
	default:
		made, err = r.resources(c).Create(cmd.Context(), in)
	}
	if err != nil {
		return err
	}
	if report != nil && *a.JSON {
		defer report(cmd.ErrOrStderr())
	} else if report != nil {
		defer report(cmd.OutOrStdout())
	}
	if err := r.changed(cmd, c, a, w, name, made, "is being created", "was created"); err != nil || !r.probed || !w.Wait {
		return err
	}
	if r.createdWarning != nil {
		if text := r.createdWarning(cmd, c, made); text != "" {
			cmd.PrintErrln("Warning:", printable.Line(text))
		}
	}
	return awaitEndpoints(cmd.Context(), cmd.ErrOrStderr(), name, c.Probe)
}

func (r *resourceCommands[In, Out]) update() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Update " + r.a + " in place",
		Long:    resourceHelp("Updates %s. Only the fields given as flags change. If another client updates it at the same time, one of the two updates is rejected, so neither is silently overwritten. "+effectsHelp, r.a),
		Example: fmt.Sprintf("  %s update main %s", r.path(), r.change),
		Args:    usage.OneArg("name"),
	}
	cmd.Flags().SortFlags = false
	own := pflag.NewFlagSet("own", pflag.ContinueOnError)
	r.flags(own)
	if r.updateFlags != nil {
		r.updateFlags(own)
	}
	cmd.Flags().AddFlagSet(own)
	addDryRun(cmd)
	w := r.addWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		fields, err := r.fields(cmd, own)
		if err != nil {
			return err
		}
		if len(fields) == 0 {
			return usage.Errorf(cmd, "nothing to update: set at least one flag")
		}
		now, err := r.resources(c).Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if r.edit != nil {
			if err := r.edit(cmd, c, now, fields); err != nil {
				return err
			}
		}
		return patch(cmd, r.resources(c), args[0], now.Version, fields, func(next *wire.Resource[Out]) error {
			return r.changed(cmd, c, a, w, args[0], next, "is being updated", "was updated")
		})
	})
	return cmd
}

func (r *resourceCommands[In, Out]) delete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm", "remove"}, Short: "Delete " + r.a,
		Long:    resourceHelp("Deletes %s. If other resources still refer to it, the command fails and lists them. "+effectsHelp, r.a),
		Example: fmt.Sprintf("  %s delete main", r.path()),
		Args:    usage.OneArg("name"),
	}
	addDryRun(cmd)
	w := r.addWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		return r.runDelete(cmd, c, a, w, args[0])
	})
	return cmd
}

func (r *resourceCommands[In, Out]) runDelete(cmd *cobra.Command, c *apiclient.Client, a *controlapi.Options, w *controlapi.Waiter, name string) error {
	return planThen(cmd, func() (*wire.Plan, error) { return r.resources(c).PlanDelete(cmd.Context(), name) }, func() error {
		gone, err := r.resources(c).Delete(cmd.Context(), name)
		if err != nil {
			return err
		}
		return r.changed(cmd, c, a, w, name, gone, "is being deleted", "was deleted")
	})
}

// addWait gives --wait to asynchronous kinds only.
func (r *resourceCommands[In, Out]) addWait(cmd *cobra.Command) *controlapi.Waiter {
	if !r.async {
		return &controlapi.Waiter{Wait: true, Timeout: time.Minute}
	}
	return controlapi.AddWait(cmd)
}

// changed waits for a change if requested, and prints the result.
func (r *resourceCommands[In, Out]) changed(cmd *cobra.Command, c *apiclient.Client, a *controlapi.Options, w *controlapi.Waiter, name string, now *wire.Resource[Out], asked, done string) error {
	operation := now.Operation
	if r.group == "cluster" {
		var err error
		if operation, err = controlapi.OperationOf(cmd.Context(), c, name, now); err != nil {
			return err
		}
	}
	if err := w.Follow(cmd, c, operation); err != nil {
		return err
	}
	if *a.JSON {
		return output.JSON(cmd.OutOrStdout(), now)
	}
	return w.Report(cmd.OutOrStdout(), r.one+" "+name, asked, done, operation)
}

// fields are what the flags that were given say, by the fields' names in JSON.
func (r *resourceCommands[In, Out]) fields(cmd *cobra.Command, own *pflag.FlagSet) (map[string]any, error) {
	fields := map[string]any{}
	var wrong error
	own.VisitAll(func(f *pflag.Flag) {
		if !cmd.Flags().Changed(f.Name) || f.Annotations[notAField] != nil {
			return
		}
		v, err := flagValue(own, f)
		if err != nil && wrong == nil {
			wrong = usage.Errorf(cmd, "--%s: %w", f.Name, err)
		}
		fields[strings.ReplaceAll(f.Name, "-", "_")] = v
	})
	if wrong == nil && r.extraFields != nil {
		wrong = r.extraFields(cmd, fields)
	}
	return fields, wrong
}

// notAField is the annotation of flags that extraFields handles.
const notAField = "not a field"

// flagValue is a flag's value as it is in JSON.
func flagValue(set *pflag.FlagSet, f *pflag.Flag) (any, error) {
	switch f.Value.Type() {
	case "int":
		return strconv.Atoi(f.Value.String())
	case "bool":
		return strconv.ParseBool(f.Value.String())
	case "intSlice":
		return set.GetIntSlice(f.Name)
	case "stringSlice":
		return set.GetStringSlice(f.Name)
	case "stringToString":
		return set.GetStringToString(f.Name)
	}
	return f.Value.String(), nil
}

// print shows a resource to a person.
func (r *resourceCommands[In, Out]) print(w io.Writer, found *wire.Resource[Out]) error {
	shown := found.Spec
	if r.inEffect != nil {
		shown = r.inEffect(found)
	}
	b, err := json.Marshal(shown)
	if err != nil {
		return err
	}
	var spec map[string]any
	if err := json.Unmarshal(b, &spec); err != nil {
		return err
	}
	rows := [][2]string{{"name", fmt.Sprint(spec["name"])}}
	for _, name := range slices.Sorted(maps.Keys(spec)) {
		if name == "name" {
			continue
		}
		value := plainValue(spec[name])
		if said := r.zero[name]; said != "" && value == "0" {
			value = said
		}
		rows = append(rows, [2]string{strings.ReplaceAll(name, "_", " "), value})
	}
	if r.facts != nil {
		rows = append(rows, r.facts(found.Status)...)
	}
	rows = append(rows, [2]string{"version", strconv.FormatInt(found.Version, 10)},
		[2]string{"created", output.Time(found.Created)}, [2]string{"changed", output.Time(found.Updated)})
	if d := found.Deleting; d != nil {
		rows = append(rows, [2]string{"deleting", "since " + output.Time(d.Requested) + ", operation " + d.Operation})
	}
	if err := output.Details(w, rows); err != nil || r.show == nil {
		return err
	}
	return r.show(w, found)
}

// plainValue formats a JSON value without quotes and brackets.
func plainValue(v any) string {
	switch v := v.(type) {
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case []any:
		parts := make([]string, len(v))
		for i, e := range v {
			parts[i] = plainValue(e)
		}
		return strings.Join(parts, ", ")
	case map[string]any:
		var parts []string
		for k, e := range v {
			parts = append(parts, k+"="+plainValue(e))
		}
		slices.Sort(parts)
		return strings.Join(parts, ", ")
	}
	return fmt.Sprint(v)
}
