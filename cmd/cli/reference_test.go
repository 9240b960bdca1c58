package cli

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/controlapi"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
)

const referencePage = "../../docs/reference/cli.md"

var updateReference = flag.Bool("update", false, "rewrite "+referencePage)

func TestReferencePage(t *testing.T) {
	t.Parallel()
	want := renderReference(t, newRoot())
	if *updateReference {
		if err := os.WriteFile(referencePage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(referencePage); err != nil || string(got) != want {
		t.Errorf("%s is stale (%v): run go test ./cmd/cli -run TestReferencePage -update", referencePage, err)
	}
}

const referenceIntro = `# Command line

<!-- Generated from the commands' help: go test ./cmd/cli -run TestReferencePage -update -->

%s

Flags that several commands accept are described once, under [Shared flags](#shared-flags). A flag
without a listed default is unset, false or 0. Exit codes are the same for all commands:

| code | meaning |
|---|---|
| %d | Success. |
| %d | Failure. A retry may succeed. |
| %d | Invalid usage or configuration. |
| %d | Something that the command names was not found, or a check found damage. |
`

// sharedFlags is a group of flags that the page describes once. A command has the group if it has
// all of its flags, with the same help as the model command.
type sharedFlags struct {
	title, intro string
	model        string
	names        string
}

var referenceGroups = []sharedFlags{
	{"Output flags", "", "status", "json"},
	{"Cluster flags", target.Help, "status", "dir cluster shard config encryption-key encrypt-snapshots"},
	{"etcd flags", "", "status", "etcd etcd-ca etcd-cert etcd-key etcd-members-file"},
	{"Object storage flags", "", "status", "store store-endpoint store-path-style store-ca store-encryption store-kms-key region"},
	{"Node login flags", "They apply when a command connects to a node as a Redis client.", "doctor", "user pass tls cacert cert key"},
	{"Audit flags", `For "redoubt agent" and "redoubt control", --audit-log defaults to stderr.`, "failover", "audit-log audit-store audit-lock-days"},
	{"Metrics flags", "They control access to --metrics-listen.", "relay", "metrics-token-file metrics-open"},
	{"Logging flags", "", "relay", "log-level log-format"},
	{"Control plane flags", controlapi.Help, "cluster ls", "api token token-file github-oidc-audience api-ca dir"},
	{"Token flags", "They let a command that can also connect directly go through the control plane.", "failover", "api token token-file github-oidc-audience api-ca"},
	{"Wait flags", "Without --wait, a command returns as soon as the control plane has accepted the change.", "cluster create", "wait timeout"},
}

func (g sharedFlags) flags(t *testing.T, root *cobra.Command) (flags []*pflag.Flag) {
	t.Helper()
	model, _, err := root.Find(strings.Fields(g.model))
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(g.names) {
		f := model.Flags().Lookup(name)
		if f == nil {
			t.Fatalf("redoubt %s has no --%s", g.model, name)
		}
		flags = append(flags, f)
	}
	return flags
}

func renderReference(t *testing.T, root *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, referenceIntro, description(root), exit.OK, exit.Failed, exit.Usage, exit.NotFound)
	var top []*cobra.Command
	for _, group := range append(root.Groups(), &cobra.Group{Title: "Other:"}) {
		fmt.Fprintf(&b, "\n| %s | |\n|---|---|\n", strings.TrimSuffix(group.Title, ":"))
		for _, c := range root.Commands() {
			if c.GroupID == group.ID && !c.Hidden {
				top = append(top, c)
				b.WriteString(commandRow(c))
			}
		}
	}
	for _, c := range top {
		renderCommand(t, &b, c, "##")
	}
	b.WriteString("\n## Shared flags\n")
	for _, g := range referenceGroups {
		fmt.Fprintf(&b, "\n### %s\n", g.title)
		if g.intro != "" {
			fmt.Fprintf(&b, "\n%s\n", markdown(g.intro))
		}
		renderFlags(&b, g.flags(t, root))
	}
	return b.String()
}

func renderCommand(t *testing.T, b *strings.Builder, c *cobra.Command, heading string) {
	fmt.Fprintf(b, "\n%s %s\n\n%s.\n", heading, c.CommandPath(), markdown(c.Short))
	own := visibleFlags(c)
	if len(own) > 0 || !c.HasSubCommands() {
		fmt.Fprintf(b, "\n```text\n%s\n```\n", c.UseLine())
	}
	fmt.Fprintf(b, "\n%s\n", description(c))
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, "\nAlias: `%s`.\n", strings.Join(c.Aliases, "`, `"))
	}
	if c.Example != "" {
		fmt.Fprintf(b, "\n```sh\n%s\n```\n", regexp.MustCompile(`(?m)^  `).ReplaceAllString(c.Example, ""))
	}
	if path := c.CommandPath(); path == "redoubt node" || path == "redoubt dev" {
		b.WriteString("\nFor its flags, see [Settings](settings.md).\n")
		return
	}
	var groups []string
	for _, g := range referenceGroups {
		shared := g.flags(t, c.Root())
		rest := slices.DeleteFunc(slices.Clone(own), func(f *pflag.Flag) bool {
			return slices.ContainsFunc(shared, func(s *pflag.Flag) bool { return s.Name == f.Name && s.Usage == f.Usage })
		})
		if len(own)-len(rest) == len(shared) {
			own, groups = rest, append(groups, fmt.Sprintf("[%s](#%s)", strings.ToLower(strings.TrimSuffix(g.title, " flags")), anchor(g.title)))
		}
	}
	renderFlags(b, own)
	if len(groups) > 0 {
		fmt.Fprintf(b, "\nShared flags: %s.\n", strings.Join(groups, ", "))
	}
	subs := slices.DeleteFunc(slices.Clone(c.Commands()), func(sub *cobra.Command) bool { return sub.Hidden })
	if len(subs) > 0 {
		b.WriteString("\n| subcommand | |\n|---|---|\n")
	}
	for _, sub := range subs {
		b.WriteString(commandRow(sub))
	}
	for _, sub := range subs {
		renderCommand(t, b, sub, heading+"#")
	}
}

func commandRow(c *cobra.Command) string {
	return fmt.Sprintf("| [`%s`](#%s) | %s |\n", c.Name(), anchor(c.CommandPath()), markdown(c.Short))
}

func anchor(heading string) string { return strings.ToLower(strings.ReplaceAll(heading, " ", "-")) }

// description is a command's help without the paragraphs that the page has only once.
func description(c *cobra.Command) string {
	return markdown(strings.TrimSpace(strings.NewReplacer(exit.Help, "", target.Help, "", controlapi.Help, "").Replace(c.Long)))
}

func visibleFlags(c *cobra.Command) (flags []*pflag.Flag) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" {
			flags = append(flags, f)
		}
	})
	return flags
}

func renderFlags(b *strings.Builder, flags []*pflag.Flag) {
	if len(flags) > 0 {
		b.WriteString("\n| flag | default | description |\n|---|---|---|\n")
	}
	for _, f := range flags {
		kind, usage := pflag.UnquoteUsage(f)
		name := strings.TrimSpace("--" + f.Name + " " + kind)
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		fmt.Fprintf(b, "| `%s` | %s | %s |\n", name, flagDefault(f), strings.ReplaceAll(markdown(usage), "|", `\|`))
	}
}

func flagDefault(f *pflag.Flag) string {
	switch {
	case f.Name == "host-id" || f.Name == "id":
		return "the host name"
	case slices.Contains([]string{"", "0", "0s", "0B", "false", "[]"}, f.DefValue):
		return ""
	}
	return "`" + f.DefValue + "`"
}

// literal matches what belongs in a code span: existing spans, quoted commands, flags, and
// words with characters that Markdown would interpret.
var literal = regexp.MustCompile("`[^`]*`" + `|"redoubt\s[^"]*"|"[^"\n]*[*~][^"\n]*"|\B--[a-z][a-z0-9-]*|[^\s(]*(?:[<*\\_\[]|://)(?:\S*[^\s,;:.)])?(?:\.\.\.)?`)

// markdown converts help text to Markdown.
func markdown(text string) string {
	return literal.ReplaceAllStringFunc(text, func(s string) string { return "`" + strings.Trim(s, "`\"") + "`" })
}
