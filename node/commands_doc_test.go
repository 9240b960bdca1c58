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

	"github.com/redoubtdb/redoubt/internal/test/testenv"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/admin"
)

var writeCommands = flag.Bool("write-commands", false, "write the table of commands into docs/COMPATIBILITY.md")

// refusal is why a command of the table is never carried out; empty for all others.
func refusal(name string) string {
	switch container, _, _ := strings.Cut(name, "|"); {
	case container == "cluster", name == "asking":
		return "there is no cluster mode"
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

// TestTableOfCommands: the table in docs/COMPATIBILITY.md is what the command table and the real servers say.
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
	const path, begin, end = "../docs/COMPATIBILITY.md", "<!-- begin: commands -->\n\n", "\n<!-- end: commands -->"
	page, err := os.ReadFile(path)
	before, rest, _ := strings.Cut(string(page), begin)
	got, after, found := strings.Cut(rest, end)
	switch want := formatCommands(lines); {
	case err != nil || !found:
		t.Fatalf("no table in %s: %v", path, err)
	case *writeCommands:
		if err := os.WriteFile(path, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("the table in %s is out of date; run go test ./node -run %s -write-commands", path, t.Name())
	}
}

func formatCommands(lines map[standing][]string) string {
	var b strings.Builder
	b.WriteString("| commands | Redis | Valkey | here |\n|---|---|---|---|\n")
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
