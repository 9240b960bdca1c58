package config

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite "+referencePath)

const referencePath = "../../docs/reference/settings.md"

func TestReferenceIsCurrent(t *testing.T) {
	page := referencePage()
	if *update {
		if err := os.WriteFile(referencePath, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(referencePath); err != nil || string(got) != page {
		t.Errorf("%s is stale (%v): run go test ./internal/config -update", referencePath, err)
	}
}

// In the texts below, ' stands for a backquote.
const referenceIntro = `# Settings

<!-- Generated from internal/config by "go test ./internal/config -update". Do not edit. -->

This page lists every setting of a node. The column "Set in" uses these terms:

| Term | Meaning |
|---|---|
| node | A flag of 'redoubt node' ('--head-limit'), an environment variable ('REDOUBT_HEAD_LIMIT'), or a key in the '--config' file, which is YAML ('head-limit: 1GiB') or a redis.conf. Flags override variables, and variables override the file. |
| dev | A flag of 'redoubt dev'. |
| dev redis.conf | A directive in the file given to 'redoubt dev --config'. |
| redis.conf | A directive in the redis.conf of 'redoubt node' or 'redoubt dev'. It has no flag, variable or YAML key. |
| CONFIG SET | The command. It changes one node until that node restarts. |
| unmanaged CONFIG SET | The same, but only in a cluster without a control plane. A managed node accepts the current value, and answers any other with the command that changes it. |
| group | A parameter group, which the control plane applies to every node of a cluster. |
| cluster | ['redoubt cluster update --set'](../operating/operations.md#change-a-clusters-parameters), which overrides the group for one cluster. |
| server set | A flag of ['redoubt server set'](../operating/operations.md#change-settings), which sets the default for all clusters. |

"At run time" says whether a change takes effect without a restart. "fixed" means that 'CONFIG SET' accepts only the
current value. "read-only" means that 'CONFIG GET' shows the setting and 'CONFIG SET' refuses it.

Sizes are bytes, with an optional unit in any case: 'k', 'm' and 'g' are powers of 1000, and 'kb', 'mb' and 'gb' are powers
of 1024, as in Redis. The settings marked node or dev also accept 'KiB', 'MiB', 'GiB', 'TiB', 't' and 'tb' there; 'CONFIG SET'
and parameter groups do not. Durations need a unit: '500ms', '10s', '5m', '2h' or '7d'.
`

const compatibilityIntro = `These settings exist for tools that read or set them, and for configuration files that were written for Redis. A node
validates them as Redis does, shows them in 'CONFIG GET', and does not act on them. Parameter groups do not have them.
'redoubt node --explain-config' shows how each line of a redis.conf is handled.
`

const devIntro = `'redoubt dev' has these flags in addition to the settings marked dev above. Only '--dir' can also be set by a variable,
'REDOUBT_DIR'. The [command-line reference](cli.md) lists its flags for importing and restoring data.
`

func referencePage() string {
	var b strings.Builder
	prose := func(text string) { b.WriteString(strings.ReplaceAll(text, "'", "`")) }
	table := func(heads ...string) {
		fmt.Fprintf(&b, "\n| %s |\n%s|\n", strings.Join(heads, " | "), strings.Repeat("|---", len(heads)))
	}
	row := func(cells ...string) { fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | ")) }

	prose(referenceIntro)
	for _, section := range sections {
		fmt.Fprintf(&b, "\n## %s\n", section.title)
		table("Name", "Type", "Default", "Set in", "At run time", "Description")
		for _, s := range section.settings {
			row(names(s), s.Kind.name, defaultOf(s), places(s), atRunTime(s), sentence(s.Help))
		}
	}

	b.WriteString("\n## Flags of `redoubt dev`\n\n")
	prose(devIntro)
	table("Name", "Type", "Default", "Description")
	for _, s := range devOptions {
		row(names(s), s.Kind.name, defaultOf(s), sentence(s.Help))
	}

	fmt.Fprintf(&b, "\n## %s\n\n", compatibility.title)
	prose(compatibilityIntro)
	why := ""
	for _, s := range compatibility.settings {
		if s.Help != why {
			why = s.Help
			fmt.Fprintf(&b, "\n%s\n", sentence(why))
			table("Name", "Type", "Default", "CONFIG SET")
		}
		accepts := strings.Replace(atRunTime(s), "yes", "accepted", 1)
		if s.Kind.name == protectedPath.name {
			accepts = "read-only"
		}
		row(names(s), s.Kind.name, defaultOf(s), accepts)
	}
	return b.String()
}

func names(s *Setting) string {
	text := "`" + s.Name + "`"
	if others := slices.Concat(s.Aliases, s.Directives); len(others) > 0 {
		label := "alias"
		if len(s.Directives) > 0 {
			label = "in redis.conf also"
		}
		text += " (" + label + " `" + strings.Join(others, "`, `") + "`)"
	}
	return text
}

func defaultOf(s *Setting) string {
	switch {
	case s.DevDefault != "":
		return fmt.Sprintf("`%s` (dev: `%s`)", s.Default, s.DevDefault)
	case s.Default != "":
		return "`" + s.Default + "`"
	case s.DefaultNote != "":
		return flagName.ReplaceAllString(s.DefaultNote, "`$0`")
	}
	return "none"
}

func places(s *Setting) string {
	changes := s.In(Runtime) && s.Fixed == ""
	setsFlag := slices.ContainsFunc(all, func(o *Setting) bool { return slices.Contains(o.Directives, s.Name) })
	var names []string
	for _, p := range []struct {
		name string
		has  bool
	}{
		{"node", s.In(Node)}, {"dev", s.In(DevFlag)}, {"dev redis.conf", s.In(DevConf)},
		{"redis.conf", !s.In(Node) && (changes || setsFlag)}, {"CONFIG SET", changes && !s.Owned()}, {"unmanaged CONFIG SET", s.Owned()},
		{"group", s.In(Group)}, {"cluster", s.In(Group) || s.In(Tuning)}, {"server set", s.In(Tuning)},
	} {
		if p.has {
			names = append(names, p.name)
		}
	}
	if len(names) == 0 {
		return "nowhere"
	}
	return strings.Join(names, ", ")
}

func atRunTime(s *Setting) string {
	switch {
	case s.Fixed != "":
		return "fixed"
	case s.In(Runtime):
		return "yes"
	case s.In(ConfigGet):
		return "read-only"
	}
	return "no"
}

var flagName = regexp.MustCompile(`--[a-z][a-z0-9-]*`)

func sentence(help string) string {
	return strings.ToUpper(help[:1]) + flagName.ReplaceAllString(help[1:], "`$0`") + "."
}
