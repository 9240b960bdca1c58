package node

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/node/ops/admin"
	"github.com/redoubtdb/redoubt/node/routing"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var updateCommands = flag.Bool("update", false, "regenerate docs/reference/commands.md")

const commandsPage = "../docs/reference/commands.md"

const commandsIntro = `# Redis commands

<!-- Generated from Redoubt, Redis 8.8 and Valkey 9.1: go test ./node -run TestTableOfCommands -update -->

This table lists every command of Redis 8.8 and Valkey 9.1, with the first version of each that has it. Subcommands follow
their command unless they are listed. [Compatibility](compatibility.md) covers options and differences in behaviour.

An unsupported command of Redis 7.4 returns an error that gives the reason; a later one returns "unknown command".
Five commands are Redoubt's own: CLIENT FRESH enables [fresh reads](connections.md#fresh-reads),
EXPORT stops writes for a switch back to Redis, IMPORT carries the writes of a [migration](../operating/migrating.md), LIVERESTORE those of a
[live restore](../operating/backup-and-restore.md#undo-a-mistake-in-the-running-cluster), and SNAPSHOT reads the dataset as an RDB file.

`

// refusal is why a command of the table is never carried out; empty for all others.
func refusal(name string) string {
	switch {
	case routing.Alternative(name) != "":
		return routing.Alternative(name)
	case name == "module|load", name == "module|loadex", name == "module|unload":
		return "there are no modules"
	case name == "script|debug":
		return "there is no debugger"
	}
	return admin.Instead(name)
}

func minorVersion(v string) string { return v[:max(0, strings.LastIndexByte(v, '.'))] }

// standing is a line of the table without its commands.
type standing struct{ redis, valkey, whyNot string }

// TestTableOfCommands checks docs/reference/commands.md against the command table and the real servers.
func TestTableOfCommands(t *testing.T) {
	redis, valkey := documentsOf(t, testenv.Redis8.Start(t).Addr), documentsOf(t, testenv.Valkey9.Start(t).Addr)
	names := documentsOf(t, startNode(t, nil).Addr())
	maps.Copy(names, redis)
	maps.Copy(names, valkey)
	standingOf := func(name string) standing {
		s := standing{minorVersion(redis[name]["since"].Text), minorVersion(valkey[name]["since"].Text), cmp.Or(command.Absent(name), refusal(name))}
		if s.valkey != "" {
			s.valkey = max(s.valkey, "7.2") // its first version
		}
		return s
	}
	lines := map[standing][]string{}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if here, why := Table().Find([]byte(name)) != nil, command.Absent(name); here != (why == "") {
			t.Errorf("%s: in the table %v, and command.Absent says %q", name, here, why)
		}
		s := standingOf(name)
		container, _, sub := strings.Cut(name, "|")
		if of := standingOf(container); sub && s.whyNot == of.whyNot && (s.whyNot != "" || s == of || s.redis != "" && s.redis < "7.2") {
			continue
		}
		lines[s] = append(lines[s], strings.ToUpper(strings.ReplaceAll(name, "|", " ")))
	}
	want := commandsIntro + formatCommands(lines)
	if *updateCommands {
		if err := os.WriteFile(commandsPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(commandsPage); err != nil || string(got) != want {
		t.Errorf("%s is out of date (read error: %v); run go test ./node -run %s -update", commandsPage, err, t.Name())
	}
}

func formatCommands(lines map[standing][]string) string {
	var b strings.Builder
	b.WriteString("| Commands | Redis | Valkey | Supported |\n|---|---|---|---|\n")
	order := func(s standing) string {
		return fmt.Sprint(s.whyNot != "", cmp.Or(s.redis, "x"), cmp.Or(s.valkey, "x"), s.whyNot)
	}
	for _, s := range slices.SortedFunc(maps.Keys(lines), func(a, b standing) int { return cmp.Compare(order(a), order(b)) }) {
		here := "yes"
		if s.whyNot != "" {
			here = "no: " + s.whyNot
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", strings.Join(lines[s], ", "), cmp.Or(s.redis, "-"), cmp.Or(s.valkey, "-"), here)
	}
	return b.String()
}
