package provider

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-log/tflog"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

// attributes finds the attribute that a problem is about.
type attributes struct {
	renamed map[string]path.Path // fields that are not a root attribute of the same name
	sets    map[string][]string  // the elements of fields that are sets, as problems count them
	maps    map[string]bool      // fields that are maps
}

// at is the attribute of a problem's path: name, name[2] or name.key.
func (a attributes) at(problem string) path.Path {
	end := strings.IndexAny(problem, "[.")
	if end < 0 {
		end = len(problem)
	}
	name, rest := problem[:end], problem[end:]
	p, ok := a.renamed[name]
	if !ok {
		p = path.Root(name)
	}
	switch {
	case rest == "":
	case rest[0] == '.' && a.maps[name]:
		return p.AtMapKey(rest[1:])
	case rest[0] == '[':
		i, err := strconv.Atoi(strings.Trim(rest, "[]"))
		set, isSet := a.sets[name]
		switch {
		case err != nil || isSet && i >= len(set):
		case isSet:
			return p.AtSetValue(types.StringValue(set[i]))
		default:
			return p.AtListIndex(i)
		}
	}
	return p
}

// problems reports what is wrong with fields, each at its attribute.
func (a attributes) problems(diags *diag.Diagnostics, summary string, problems []spec.Problem) {
	for _, p := range problems {
		message := p.Message
		if _, rest, ok := strings.Cut(p.Path, "."); ok {
			message = rest + ": " + message
		}
		diags.AddAttributeError(a.at(p.Path), summary, sentence(message))
	}
}

// errored reports an error.
func (a attributes) errored(diags *diag.Diagnostics, summary string, err error) {
	var (
		invalid  *client.InvalidError
		clash    *clashError
		answered *client.Error
		waiting  *waitError
	)
	switch {
	case err == nil:
	case errors.As(err, &invalid) && len(invalid.Fields) > 0:
		a.problems(diags, summary, invalid.Fields)
	case errors.As(err, &clash):
		for _, f := range clash.fields {
			diags.AddAttributeError(a.at(f), summary, "The resource was changed outside Terraform since the plan was created. Run the plan again to see its current state.")
		}
	case errors.As(err, &waiting):
		diags.AddError(summary, sentence(err.Error())+" The operation continues in the control plane, and the next apply waits for it to finish.")
	case errors.As(err, &answered):
		diags.AddError(summary, sentence(answered.Detail)+hint(answered))
	case errors.As(err, new(x509.UnknownAuthorityError)):
		diags.AddError(summary, sentence(err.Error())+" Set ca_file or "+envCAFile+" to the API's CA, which is not a cluster's. On a server, `redoubt cluster connection` writes it to redoubt-api.pem.")
	default:
		diags.AddError(summary, sentence(err.Error()))
	}
}

// hint is what to do about an answer.
func hint(e *client.Error) string {
	switch e.Type {
	case wire.ProblemUnauthenticated:
		return fmt.Sprintf(" The token comes from the environment variable %s or the provider block.", envToken)
	case wire.ProblemExists:
		return " To manage it with Terraform, import it: terraform import <address> <name>."
	case wire.ProblemInUse:
		return " Terraform deletes a resource before it updates the resources that reference it. Apply that update first, without the " +
			"deletion. For a replacement, create the new resource first, with lifecycle { create_before_destroy = true } and a different " +
			"name."
	case wire.ProblemPhase:
		if strings.Contains(e.Detail, "it is a standby here") {
			return " If this configuration makes the same change there, set manages_both_regions = true in both provider blocks."
		}
	case wire.ProblemInternal:
		return fmt.Sprintf(" The request ID is %s.", e.Instance)
	}
	return ""
}

// sentence begins with a capital letter, unless the first word is a name, and ends
// with a full stop. It has no control characters.
func sentence(text string) string {
	if text == "" {
		return text
	}
	if first, _, _ := strings.Cut(text, " "); strings.Trim(first, "abcdefghijklmnopqrstuvwxyz,") == "" {
		text = capital(text)
	}
	if !strings.HasSuffix(text, ".") {
		text += "."
	}
	return printable.Text(text)
}

func capital(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// tell logs how far an operation is.
func tell(ctx context.Context) func(wire.Operation) {
	return func(op wire.Operation) {
		tflog.Info(ctx, "operation "+string(op.State), map[string]any{
			"operation": op.ID, "kind": op.Kind, "resource": op.Resource,
			"done": op.Progress.Done, "total": op.Progress.Total, "text": printable.Line(op.Progress.Text),
		})
	}
}

// unfinished is what is known about an operation that was not waited for to its end.
func unfinished(ctx context.Context, c *client.Client, w *waitError) string {
	ctx, cancel := sending(ctx)
	defer cancel()
	op, err := c.Operation(ctx, w.operation)
	if err != nil {
		return sentence(w.Error())
	}
	text := fmt.Sprintf("Operation %s is %s", op.ID, op.State)
	if op.Progress.Total > 0 {
		text += fmt.Sprintf(" at step %d of %d", op.Progress.Done, op.Progress.Total)
	}
	if op.Progress.Text != "" {
		text += ": " + op.Progress.Text
	}
	text = sentence(text)
	events, err := c.Events(ctx, op.Resource, 5)
	if err != nil {
		return text
	}
	for _, e := range events {
		if e.Type == wire.Warning {
			text += fmt.Sprintf("\n%s %s: %s", e.Time.Format("15:04:05"), printable.Line(e.Reason), printable.Line(e.Message))
		}
	}
	return text
}
