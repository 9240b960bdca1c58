package servers

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
)

const guidesDir = "../../docs/guides"

var (
	guideParts = regexp.MustCompile("(?ms)^## ([^\n]+)|^```(console|hcl)(\n.*?)^```")
	// A reader repeats these commands until they show what the guide does.
	guideChecks = regexp.MustCompile(`^redoubt (status|server ls|cluster show|cluster connection|standby status)|^(\S+ )?redis-cli `)
	// These are valid only as an earlier command printed them.
	guideCopies = map[*regexp.Regexp]*regexp.Regexp{
		regexp.MustCompile(`rdt_\.\.\.`):             regexp.MustCompile(`rdt_\S+`),
		regexp.MustCompile(`--join \S+ --token \S+`): regexp.MustCompile(`--join \S+ --token \S+`),
		regexp.MustCompile(`--at-seq \d+`):           regexp.MustCompile(`--at-seq \d+`),
		guideTime:                                    guideTime,
	}
	guideTime = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ][\d:.]+Z`)
)

// guideReader types a guide's console blocks on the first server, or on the one that a comment "# on NAME" names.
// All servers share its working directory.
type guideReader struct {
	t        *testing.T
	dir      string
	servers  []*machine
	prelude  string            // of every script
	replacer *strings.Replacer // turns the guide's examples into this test's values
	printed  string
	copied   map[string]string // from printed, by the example that it replaces
}

// follow reads a guide. It calls each event on reaching its heading, for what the guide only describes.
func (g *guideReader) follow(name string, events map[string]func()) {
	page, err := os.ReadFile(filepath.Join(guidesDir, name))
	must(g.t, err)
	session := g.prelude + `cd ` + g.dir + `; redis-cli() { command redis-cli --no-raw "$@"; }` + "\n"
	for _, part := range guideParts.FindAllStringSubmatch(string(page), -1) {
		heading, language, block := part[1], part[2], part[3]
		if event := events[heading]; event != nil {
			event()
			delete(events, heading)
		}
		if language == "hcl" {
			must(g.t, os.WriteFile(filepath.Join(g.dir, "main.tf"), []byte(g.replacer.Replace(block)), 0o644))
		}
		for _, example := range strings.Split(block, "\n$ ")[1:] {
			command, shown, _ := strings.Cut(example, "\n")
			if command = g.fill(command); strings.HasPrefix(command, "export ") || strings.Contains(command, "() {") {
				session += command + "\n"
				continue
			}
			out := g.enter(session, command, shown)
			g.t.Logf("%s\n$ %s\n%s", name, command, out)
			if g.printed += out; !showsOutput(shown, out) {
				g.t.Errorf("%s shows instead:\n%s", name, shown)
			}
		}
	}
	if len(events) > 0 {
		g.t.Fatalf("%s lacks the headings %q", name, slices.Sorted(maps.Keys(events)))
	}
}

// fill replaces the examples in a command. A value that was copied once stays the same.
func (g *guideReader) fill(command string) string {
	for example, source := range guideCopies {
		command = example.ReplaceAllStringFunc(command, func(shown string) string {
			if found := source.FindAllString(g.printed, -1); found != nil && g.copied[shown] == "" {
				g.copied[shown] = found[len(found)-1]
			}
			return g.copied[shown]
		})
	}
	return g.replacer.Replace(command)
}

// enter runs a command that must succeed, and returns its output with the manual's paths.
func (g *guideReader) enter(session, line, shown string) string {
	command, name, _ := strings.Cut(line, "# on ")
	m := g.servers[slices.IndexFunc(g.servers, func(m *machine) bool { return name == "" || m.Name == name })]
	if strings.HasPrefix(command, "redoubt server --join") { // there is no systemd to run it
		return m.Start(strings.Fields(command)[2:]...).AwaitReady().Log()
	}
	own := m.Command("version")
	c := m.Host.Command("bash", "-eo", "pipefail", "-c", `redoubt() { "$0" "$@"; }; `+session+command, own.Args[len(own.Args)-2])
	c.Env = own.Env
	paths := strings.NewReplacer(g.dir, "/root", "s3://redoubt/", "s3://bucket/")
	for deadline := time.Now().Add(patience); ; time.Sleep(time.Second) {
		out, code := cluster.Run(g.t, c)
		out = progressLine.ReplaceAllString(paths.Replace(out), "")
		if (code != 0 || !showsOutput(shown, out)) && guideChecks.MatchString(command) && time.Now().Before(deadline) {
			continue
		}
		if code != 0 {
			g.t.Fatalf("%s: exit code %d:\n%s", command, code, out)
		}
		return out
	}
}

// progressLine is what --wait prints only on a slow machine.
var progressLine = regexp.MustCompile(`(?m)^Still waiting: .*\n`)

// varying matches sizes, and words with a digit such as times, addresses and IDs.
var varying = regexp.MustCompile(`[\w.µ-]*\d[\w.µ-]*( [KMG]?i?B\b)?`)

// showsOutput compares the output in a guide with a real one. "..." matches anything. Spacing may differ, and so
// may numbers, except versions.
func showsOutput(shown, out string) bool {
	normalize := func(text string) string {
		return varying.ReplaceAllStringFunc(strings.Join(strings.Fields(text), " "), func(word string) string {
			if strings.HasPrefix(word, "v1.") || strings.HasPrefix(word, "rd") { // a token is shown as its prefix
				return word
			}
			return "0"
		})
	}
	parts := strings.Split(shown, "...")
	for i, part := range parts {
		parts[i] = regexp.QuoteMeta(normalize(part))
	}
	return regexp.MustCompile("^" + strings.Join(parts, ".*") + "$").MatchString(normalize(out))
}

func TestShowsOutput(t *testing.T) {
	const out = "a  10.1.0.2  v1.10.0  512 B\nrdt_x7\nHealth: ok\n"
	for shown, want := range map[string]bool{
		"a 10.0.0.11 v1.10.0 1.5 KiB\nrdt_...\nHealth: ok": true,
		"...\nHealth: ok":      true,
		"":                     false,
		"Health: ok":           false,
		"...\nHealth: warning": false,
		"... v1.11.0 ...":      false,
	} {
		if showsOutput(shown, out) != want {
			t.Errorf("%q: want %t", shown, want)
		}
	}
}
