package servers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// createBothModes creates the standalone cluster shop and the sharded cluster events, and returns their login as an environment.
func (s *site) createBothModes(shards int, flags string) []string {
	a := s.machines[0]
	out := a.Run(0, strings.Fields("cluster create shop --node-memory 256MiB --wait"+flags)...)
	a.Run(0, strings.Fields(fmt.Sprint("cluster create events --acl-name shop --node-memory 256MiB --wait --num-shards ", shards, flags))...)
	return []string{"REDIS_PASSWORD=" + regexp.MustCompile(`rediss://shop:(\S+)@`).FindStringSubmatch(out)[1]}
}

// shareName makes sharedName resolve to all machines, in the test's private mount namespace and on hosts that it adds later.
func (s *site) shareName() {
	table, file := "127.0.0.1 localhost\n", filepath.Join(s.dir, "hosts")
	for _, m := range s.machines {
		table += m.Host.Address + " " + sharedName + "\n"
	}
	must(s.t, os.WriteFile(file, []byte(table), 0o644))
	cluster.Expect(s.t, 0, testenv.Command{Name: "mount", Path: "mount", Args: []string{"--no-mtab", "--bind", file, "/etc/hosts"}})
}

// snippetOf returns the program that the command prints. The name of its CA file needs quoting in every language.
func (s *site) snippetOf(name, library string) string {
	ca := filepath.Join(s.dir, name+` "it's" \u0022 ${x} %s`+"\n.pem")
	return s.machines[0].Run(0, "cluster", "connection", name, "--client", library, "--ca-file", ca)
}

// compile returns the command that runs a library's program.
func (s *site) compile(library, source string, env []string) testenv.Command {
	t, dir, tools := s.t, s.t.TempDir(), filepath.Join(testenv.Root(s.t), ".tools")
	save := func(name string) string {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(source), 0o644))
		return filepath.Join(dir, name)
	}
	// RESOLV_MULTI makes glibc return every line of /etc/hosts for a name, as DNS would.
	c := testenv.Command{Name: library, Dir: s.dir, Env: append([]string{"RESOLV_MULTI=on", "NODE_PATH=" + tools + "/clients/node_modules"}, env...)}
	switch library {
	case "redis-py":
		c.Path, c.Args = tools+"/python/bin/python", []string{"-B", save("connect.py")}
	case "ioredis":
		c.Path, c.Args = testenv.Tool(t, "node"), []string{save("connect.js")}
	case "go-redis":
		c.Path = filepath.Join(dir, "connect")
		if out, err := testenv.BuildAsReleased("-o", c.Path, save("connect.go")).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s\n%s", err, out, source)
		}
	case "lettuce":
		c.Path = testenv.Tool(t, "java")
		c.Args = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", tools + "/java/*", save("Connect.java")}
	default:
		t.Fatalf("cannot run %s", library)
	}
	return c
}

var pong = regexp.MustCompile(`(?m)^(PONG|True)$`)

// awaitPong repeats a program until it succeeds, because a busy machine can exceed its timeouts.
func (s *site) awaitPong(c testenv.Command) {
	s.t.Helper()
	testenv.Eventually(s.t, patience, c.Name+" connects", func(context.Context) error {
		if out, code := cluster.Run(s.t, c); code != 0 || !pong.MatchString(out) {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
}
