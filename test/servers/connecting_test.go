package servers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/snippet"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestConnectingGuide follows the guide, and runs each printed program and unit against clusters with TLS and a login.
func TestConnectingGuide(t *testing.T) {
	step := steps(t)
	program := isolate(t)
	if program == "" {
		return
	}
	network := cluster.NewNetwork(t)
	a := &machine{network.NewMachine("a", program), t}
	s := &site{t: t, program: program, dir: t.TempDir(), machines: []*machine{a}}
	s.s3, _ = network.StartS3()
	s.shareName()
	a.Start(a.InitArgs(s.s3, "--endpoint-address", sharedName)...).AwaitReady()
	login := s.createBothModes(2, oneNode)

	step("the guide")
	s.followGuide(login)

	step("the unit for cluster mode")
	s.startUnit(a.Run(0, "cluster", "connection", "events", "--sidecar", "systemd", "--ca-file", s.dir+"/events-ca.pem"))
	s.awaitShown("REDISCLI_AUTH=$REDIS_PASSWORD redis-cli -c -p 7000 --user shop set a 1", "...OK", login)

	// This is shop without an endpoint address. Its first machine refuses connections, and is not in the certificate.
	listed := snippet.Cluster{Name: "shop", Addresses: []string{"127.0.0.1:6477", a.Host.Address + ":6477"}, CAFile: "shop-ca.pem"}
	for _, library := range snippet.Clients {
		step(library)
		byAddress, err := snippet.Client(library, listed, "shop")
		must(t, err)
		for _, source := range []string{s.snippetOf("shop", library), s.snippetOf("events", library), byAddress} {
			s.awaitPong(s.compile(library, source, login))
		}
	}
}

// followGuide runs the guide's console blocks. Of the other blocks, it imitates the one that starts the unit.
func (s *site) followGuide(login []string) {
	page, err := os.ReadFile("../../docs/getting-started/connecting.md")
	must(s.t, err)
	api := s.apiLogin(s.machines[0])
	for _, block := range regexp.MustCompile("(?s)```(\\w+)(\n.*?)```").FindAllStringSubmatch(string(page), -1) {
		if _, name, starts := strings.Cut(block[2], "systemctl enable --now "); starts {
			unit, err := os.ReadFile(filepath.Join(s.dir, strings.TrimSpace(name)+".service"))
			must(s.t, err)
			defer s.startUnit(string(unit)).Kill()
		}
		for _, example := range strings.Split(block[2], "\n$ ")[1:] {
			command, shown, _ := strings.Cut(example, "\n")
			s.awaitShown(api+command, shown, login)
		}
	}
}

// awaitShown repeats a script until it prints what is shown, in which "..." matches anything.
func (s *site) awaitShown(script, shown string, env []string) {
	s.t.Helper()
	c := s.shell(script)
	c.Env = append(append(c.Env, env...), "PATH="+testenv.Root(s.t)+"/.tools/python/bin:"+os.Getenv("PATH"))
	want := regexp.MustCompile("(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSpace(shown)), `\.\.\.`, ".*") + "$")
	testenv.Eventually(s.t, patience, script, func(context.Context) error {
		if out, code := cluster.Run(s.t, c); code != 0 || !want.MatchString(strings.TrimSpace(out)) {
			return fmt.Errorf("exit code %d:\n%s\nwant:\n%s", code, out, shown)
		}
		return nil
	})
}

// startUnit has systemd check a sidecar's unit, and runs its command with the CA in the working directory.
func (s *site) startUnit(unit string) *testenv.Process {
	unit = strings.NewReplacer("/usr/bin/redoubt", s.program, "/etc/redoubt-sidecar", s.dir).Replace(unit)
	file := filepath.Join(s.t.TempDir(), "sidecar.service")
	must(s.t, os.WriteFile(file, []byte(unit), 0o644))
	verify := testenv.Command{Name: "verify", Path: testenv.Tool(s.t, "systemd-analyze"), Args: []string{"verify", file}}
	if out, _ := cluster.Run(s.t, verify); strings.Contains(out, "sidecar.service") {
		s.t.Errorf("systemd-analyze: %s", out)
	}
	return testenv.Start(s.t, s.shell("exec "+regexp.MustCompile(`ExecStart=(.*)`).FindStringSubmatch(unit)[1]))
}
