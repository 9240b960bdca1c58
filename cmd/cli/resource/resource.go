package resource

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

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// Kind builds the commands for one kind of resource. Flags are named after its JSON fields, with hyphens.
type Kind[In, Out any] struct {
	Group, One, Many string
	WithArticle      string // the kind with its article: "an ACL"
	About            string // what such a resource is
	Resources        func(*apiclient.Client) *apiclient.Resources[In, Out]
	Blank            func(name string) In
	Flags            func(*pflag.FlagSet) // for create and update
	CreateFlags      func(*pflag.FlagSet) // for create only; nil: none
	UpdateFlags      func(*pflag.FlagSet) // for update only; nil: none
	// ExtraFields adds the fields that do not map directly to a flag. It may be nil.
	ExtraFields func(cmd *cobra.Command, fields map[string]any) error
	// Edit rewrites the fields of an update that depend on the current resource. It may be nil.
	Edit func(cmd *cobra.Command, c *apiclient.Client, now *wire.Resource[Out], fields map[string]any) error
	// Prepare changes the defaults of a new one, before the flags are put over them; nil: none.
	Prepare func(*cobra.Command, *apiclient.Client, *In) error
	// CreatedWarning is asked once a creation has finished, and may return "". It may be nil.
	CreatedWarning func(*cobra.Command, *apiclient.Client, *wire.Resource[Out]) string
	// InEffect returns the spec to show to a person; nil: the stored one.
	InEffect func(*wire.Resource[Out]) Out
	// CreateWith replaces Create, and CreateOnServer does so on a machine of `redoubt server`. Both may be nil, and so may report.
	CreateWith, CreateOnServer func(*cobra.Command, *apiclient.Client, In) (made *wire.Resource[Out], report func(io.Writer), err error)

	Examples []string // of create's arguments
	Change   string   // an example of update's flags
	// Async is set if changes complete after the API has responded.
	Async bool
	// Zero tells people what 0 means, by field.
	Zero  map[string]string
	Heads []string
	Row   func(*wire.Resource[Out]) []string
	Facts func(status json.RawMessage) [][2]string // shown with the spec; nil: none
	Show  func(io.Writer, *wire.Resource[Out]) error

	Health HealthOf // nil: the kind has none
	Probed bool     // create --wait also waits for the endpoint
}

// Commands returns all five commands.
func (r *Kind[In, Out]) Commands() []*cobra.Command {
	return []*cobra.Command{r.List(), r.Get(), r.Create(), r.Update(), r.delete()}
}

func (r *Kind[In, Out]) path() string { return "redoubt " + r.Group }

// resourceHelp returns the description of a command for a kind of resource.
func resourceHelp(format, kind string) string {
	return Wrap(fmt.Sprintf(format, kind), 88) + "\n\n" + exit.Help
}

// List returns `ls`.
func (r *Kind[In, Out]) List() *cobra.Command {
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List " + r.Many,
		Long:    resourceHelp("Lists all %s, sorted by name. --json prints the API's representation: one list of resources, each with its version, spec and status.", r.Many),
		Example: fmt.Sprintf("  %s ls\n  %s ls --json | jq -r '.[].spec.name'", r.path(), r.path()),
		Args:    usage.NoArgs,
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, _ []string) error {
		all, err := r.Resources(c).List(cmd.Context())
		if err != nil {
			return err
		}
		if r.Health == nil {
			return r.PrintList(cmd.OutOrStdout(), all, *a.JSON)
		}
		rows := r.table(all)
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), withHealth(all, rows, ReadHealth(cmd.Context(), c), r.Health))
		}
		AddHealth(rows, ReadHealth(cmd.Context(), c), r.Health)
		return output.Table(cmd.OutOrStdout(), rows)
	})
	return cmd
}

// PrintList prints resources without their health.
func (r *Kind[In, Out]) PrintList(w io.Writer, all []wire.Resource[Out], asJSON bool) error {
	if asJSON {
		return output.JSON(w, all)
	}
	return output.Table(w, r.table(all))
}

func (r *Kind[In, Out]) table(all []wire.Resource[Out]) [][]string {
	rows := [][]string{r.Heads}
	for i := range all {
		rows = append(rows, r.Row(&all[i]))
	}
	return rows
}

// Get returns `show`.
func (r *Kind[In, Out]) Get() *cobra.Command {
	cmd := &cobra.Command{
		Use: "show NAME", Short: "Show " + r.WithArticle,
		Long:    resourceHelp("Shows the details of %s: its spec, its current status and its version. --json prints the API's representation.", r.WithArticle),
		Example: fmt.Sprintf("  %s show main\n  %s show main --json", r.path(), r.path()),
		Args:    usage.OneArg("name"),
	}
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		found, err := r.Resources(c).Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if *a.JSON {
			return output.JSON(cmd.OutOrStdout(), found)
		}
		if err := r.Print(cmd.OutOrStdout(), found); err != nil || r.Health == nil {
			return err
		}
		state, conditions := r.Health(ReadHealth(cmd.Context(), c), args[0])
		return describe.PrintHealth(cmd.OutOrStdout(), state, conditions)
	})
	return cmd
}

// Create returns `create`.
func (r *Kind[In, Out]) Create() *cobra.Command {
	start := "  " + r.path() + " create "
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create " + r.WithArticle,
		Long:    strings.TrimSpace(r.About) + "\n\nOmitted flags take their default values, which the response shows.\n\n" + exit.Help,
		Example: start + strings.Join(r.Examples, "\n"+start),
		Args:    usage.OneArg("name"),
	}
	cmd.Flags().SortFlags = false
	own := pflag.NewFlagSet("own", pflag.ContinueOnError)
	r.Flags(own)
	if r.CreateFlags != nil {
		r.CreateFlags(own)
	}
	cmd.Flags().AddFlagSet(own)
	w := r.addWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		return r.RunCreate(cmd, c, a, w, own, args[0], r.Blank(args[0]))
	})
	return cmd
}

// RunCreate creates a resource from in and the flags of own.
func (r *Kind[In, Out]) RunCreate(cmd *cobra.Command, c *apiclient.Client, a *controlapi.Options, w *controlapi.Waiter, own *pflag.FlagSet, name string, in In) error {
	fields, err := r.fields(cmd, own)
	if err != nil {
		return err
	}
	if r.Prepare != nil {
		if err := r.Prepare(cmd, c, &in); err != nil {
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
	case r.CreateOnServer != nil && a.OnServer():
		made, report, err = r.CreateOnServer(cmd, c, in)
	case r.CreateWith != nil:
		made, report, err = r.CreateWith(cmd, c, in)
	default:
		made, err = r.Resources(c).Create(cmd.Context(), in)
	}
	if err != nil {
		return err
	}
	if report != nil && *a.JSON {
		defer report(cmd.ErrOrStderr())
	} else if report != nil {
		defer report(cmd.OutOrStdout())
	}
	if err := r.Changed(cmd, c, a, w, name, made, "is being created", "was created"); err != nil || !r.Probed || !w.Wait {
		return err
	}
	if r.CreatedWarning != nil {
		if text := r.CreatedWarning(cmd, c, made); text != "" {
			cmd.PrintErrln("Warning:", printable.Line(text))
		}
	}
	return awaitEndpoints(cmd.Context(), cmd.ErrOrStderr(), name, c.Probe)
}

// Update returns `update`.
func (r *Kind[In, Out]) Update() *cobra.Command {
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Update " + r.WithArticle + " in place",
		Long:    resourceHelp("Updates %s. Only the fields given as flags change. If another client updates it at the same time, one of the two updates is rejected, so neither is silently overwritten. "+effectsHelp, r.WithArticle),
		Example: fmt.Sprintf("  %s update main %s", r.path(), r.Change),
		Args:    usage.OneArg("name"),
	}
	cmd.Flags().SortFlags = false
	own := pflag.NewFlagSet("own", pflag.ContinueOnError)
	r.Flags(own)
	if r.UpdateFlags != nil {
		r.UpdateFlags(own)
	}
	cmd.Flags().AddFlagSet(own)
	AddDryRun(cmd)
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
		now, err := r.Resources(c).Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if r.Edit != nil {
			if err := r.Edit(cmd, c, now, fields); err != nil {
				return err
			}
		}
		return Patch(cmd, r.Resources(c), args[0], now.Version, fields, func(next *wire.Resource[Out]) error {
			return r.Changed(cmd, c, a, w, args[0], next, "is being updated", "was updated")
		})
	})
	return cmd
}

func (r *Kind[In, Out]) delete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm", "remove"}, Short: "Delete " + r.WithArticle,
		Long:    resourceHelp("Deletes %s. If other resources still refer to it, the command fails and lists them. "+effectsHelp, r.WithArticle),
		Example: fmt.Sprintf("  %s delete main", r.path()),
		Args:    usage.OneArg("name"),
	}
	AddDryRun(cmd)
	w := r.addWait(cmd)
	a := controlapi.AddFlags(cmd)
	cmd.RunE = controlapi.Run(a, func(cmd *cobra.Command, c *apiclient.Client, args []string) error {
		return r.RunDelete(cmd, c, a, w, args[0])
	})
	return cmd
}

// RunDelete prints the effects of a deletion, and then carries it out.
func (r *Kind[In, Out]) RunDelete(cmd *cobra.Command, c *apiclient.Client, a *controlapi.Options, w *controlapi.Waiter, name string) error {
	return PlanThen(cmd, func() (*wire.Plan, error) { return r.Resources(c).PlanDelete(cmd.Context(), name) }, func() error {
		gone, err := r.Resources(c).Delete(cmd.Context(), name)
		if err != nil {
			return err
		}
		return r.Changed(cmd, c, a, w, name, gone, "is being deleted", "was deleted")
	})
}

// addWait gives --wait to asynchronous kinds only.
func (r *Kind[In, Out]) addWait(cmd *cobra.Command) *controlapi.Waiter {
	if !r.Async {
		return &controlapi.Waiter{Wait: true, Timeout: time.Minute}
	}
	return controlapi.AddWait(cmd)
}

// Changed waits for a change if requested, and prints the result.
func (r *Kind[In, Out]) Changed(cmd *cobra.Command, c *apiclient.Client, a *controlapi.Options, w *controlapi.Waiter, name string, now *wire.Resource[Out], asked, done string) error {
	operation := now.Operation
	if r.Group == "cluster" {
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
	return w.Report(cmd.OutOrStdout(), r.One+" "+name, asked, done, operation)
}

// fields are what the flags that were given say, by the fields' names in JSON.
func (r *Kind[In, Out]) fields(cmd *cobra.Command, own *pflag.FlagSet) (map[string]any, error) {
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
	if wrong == nil && r.ExtraFields != nil {
		wrong = r.ExtraFields(cmd, fields)
	}
	return fields, wrong
}

// notAField is the annotation of flags that ExtraFields handles.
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

// Print shows a resource to a person.
func (r *Kind[In, Out]) Print(w io.Writer, found *wire.Resource[Out]) error {
	shown := found.Spec
	if r.InEffect != nil {
		shown = r.InEffect(found)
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
		if said := r.Zero[name]; said != "" && value == "0" {
			value = said
		}
		rows = append(rows, [2]string{strings.ReplaceAll(name, "_", " "), value})
	}
	if r.Facts != nil {
		rows = append(rows, r.Facts(found.Status)...)
	}
	rows = append(rows, [2]string{"version", strconv.FormatInt(found.Version, 10)},
		[2]string{"created", output.Time(found.Created)}, [2]string{"changed", output.Time(found.Updated)})
	if d := found.Deleting; d != nil {
		rows = append(rows, [2]string{"deleting", "since " + output.Time(d.Requested) + ", operation " + d.Operation})
	}
	if err := output.Details(w, rows); err != nil || r.Show == nil {
		return err
	}
	return r.Show(w, found)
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

// MarkNonFields marks flags that do not map to a field of the resource.
func MarkNonFields(f *pflag.FlagSet, names ...string) {
	for _, name := range names {
		_ = f.SetAnnotation(name, notAField, []string{}) // it exists
	}
}

// Wrap breaks a text into lines.
func Wrap(text string, width int) string {
	var b strings.Builder
	at := 0
	for _, word := range strings.Fields(text) {
		switch {
		case at == 0:
		case at+1+len(word) > width:
			b.WriteByte('\n')
			at = 0
		default:
			b.WriteByte(' ')
			at++
		}
		fmt.Fprint(&b, word)
		at += len(word)
	}
	return b.String()
}
