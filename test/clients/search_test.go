package clients

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// searchPrograms runs the programs of the folder search against one URL.
type searchPrograms struct {
	c   *testCluster
	b   *balancer
	dir string
}

// TestSearchLibraries takes libraries that need JSON and search, unchanged from npm, through failovers.
func TestSearchLibraries(t *testing.T) {
	testenv.Exhaustive(t)
	c := startCluster(t)
	s := &searchPrograms{c: c, b: startBalancer(t, c.Nodes), dir: t.TempDir()}
	must(t, os.CopyFS(s.dir, os.DirFS("search"))) // ES modules ignore NODE_PATH
	must(t, os.Symlink(filepath.Join(testenv.Root(t), ".tools", "search-clients", "node_modules"), filepath.Join(s.dir, "node_modules")))
	run := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			c.reportTo(t)
			test(t)
		})
		c.reportTo(t)
		c.restore(s.b)
	}
	run("LangGraph's checkpointer validation", s.validateCheckpointer)
	run("a LangGraph agent resumes after kill -9", s.resumeAgent)
	run("LangChain", func(t *testing.T) { s.runThroughKill(t, "langchain.mjs") })
	run("Redis OM", func(t *testing.T) { s.runThroughKill(t, "redisom.mjs") })
}

func (s *searchPrograms) start(t *testing.T, args ...string) *testenv.Process {
	at := url.URL{Scheme: "redis", User: url.UserPassword(username, password), Host: local(s.b.at.Port)}
	return testenv.Start(t, testenv.Command{
		Name: filepath.Base(args[0]), Path: testenv.Tool(t, "node"), Args: args, Dir: s.dir,
		Env: []string{"REDIS_URL=" + at.String(), "LANGSMITH_TRACING=false", "LANGCHAIN_TRACING_V2=false"},
	})
}

func awaitLine(t *testing.T, p *testenv.Process, line string) {
	t.Helper()
	printed := func() bool { return strings.Contains(p.Log(), line+"\n") }
	testenv.Eventually(t, testenv.Patience, "the line "+line, func(context.Context) error {
		if p.Running() && !printed() {
			return errors.New("not printed yet")
		}
		return nil
	})
	if !printed() {
		t.Fatalf("the program has exited before %q", line)
	}
}

func wantOK(t *testing.T, p *testenv.Process) {
	t.Helper()
	if code := p.Wait(testenv.Patience); code != 0 || !strings.HasSuffix(p.Log(), "ok\n") {
		t.Errorf("exit code %d", code)
	}
}

func (s *searchPrograms) runThroughKill(t *testing.T, program string) {
	p := s.start(t, program)
	awaitLine(t, p, "ready for the failover")
	primaryKilled.do(s.c, s.b)
	must(t, syscall.Kill(p.PID(), syscall.SIGUSR2))
	wantOK(t, p)
}

// resumeAgent kills the primary under a running agent. The agent exits too, and is started again.
func (s *searchPrograms) resumeAgent(t *testing.T) {
	first := s.start(t, "agent.mjs")
	awaitLine(t, first, "turn 5")
	primaryKilled.do(s.c, s.b)
	first.Kill() // in case another node has kept its connections open
	turns := regexp.MustCompile(`(?m)^turn (\d+)$`).FindAllStringSubmatch(first.Log(), -1)
	wantOK(t, s.start(t, "agent.mjs", turns[len(turns)-1][1]))
}

// validateCheckpointer runs the whole validation suite through a planned failover. No case may fail or be skipped.
func (s *searchPrograms) validateCheckpointer(t *testing.T) {
	p := s.start(t, "node_modules/vitest/vitest.mjs", "run", "checkpointer.spec.mjs", "--globals", "--no-cache", "--disableConsoleIntercept",
		"--testTimeout=120000", "--hookTimeout=120000", "--reporter=dot", "--reporter=json", "--outputFile=report.json")
	awaitLine(t, p, "ready for the failover")
	old := s.c.Primary()
	s.c.Run("failover")
	s.c.PrimaryOtherThan(old)
	must(t, os.WriteFile(filepath.Join(s.dir, "failed-over"), nil, 0o600))
	awaitLine(t, p, "continuing on the next primary")
	code := p.Wait(5 * time.Minute)
	text, err := os.ReadFile(filepath.Join(s.dir, "report.json"))
	must(t, err)
	var report struct{ NumPassedTests, NumTotalTests int }
	must(t, json.Unmarshal(text, &report))
	const cases = 718
	if code != 0 || report.NumPassedTests != cases || report.NumTotalTests != cases {
		t.Errorf("exit code %d; %d of %d cases have passed, want all of %d", code, report.NumPassedTests, report.NumTotalTests, cases)
	}
}
