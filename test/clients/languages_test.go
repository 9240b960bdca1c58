package clients

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// pythonOfPyPI is the interpreter with the packages of python/requirements.txt.
func pythonOfPyPI(t *testing.T) string {
	return filepath.Join(testenv.Root(t), ".tools", "python", "bin", "python")
}

func pythonPrograms(t *testing.T) (programs []testenv.Command) {
	python := pythonOfPyPI(t)
	for _, p := range [][2]string{{"redis-py", "redispy.py"}, {"RedisVL", "python/vector_index.py"}, {"LangGraph", "python/agent.py"}} {
		script, err := filepath.Abs(p[1])
		must(t, err)
		programs = append(programs, testenv.Command{
			Name: p[0], Path: python, Args: []string{"-B", script}, Env: []string{"LANGSMITH_TRACING=false", "LANGCHAIN_TRACING_V2=false"},
		})
	}
	return programs
}

// javaPrograms compiles the programs. A warning of javac's linter fails the test.
func javaPrograms(t *testing.T) (programs []testenv.Command) {
	classes, jars := t.TempDir(), filepath.Join(testenv.Root(t), ".tools", "java", "*")
	sources, err := filepath.Glob("java/*.java")
	must(t, err)
	// The two excluded kinds of warning are about the libraries' jar files.
	args := []string{"-J-XX:TieredStopAtLevel=1", "--release", "25", "-proc:none", "-Xlint:all,-classfile,-path", "-Werror", "-cp", jars, "-d", classes}
	if out, err := exec.CommandContext(t.Context(), testenv.Tool(t, "javac"), append(args, sources...)...).CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	for _, name := range []string{"Jedis", "Lettuce", "Redisson", "Spring"} {
		programs = append(programs, testenv.Command{
			Name: name, Path: testenv.Tool(t, "java"),
			Args: []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", classes + ":" + jars, name + "App"},
		})
	}
	return programs
}

// TestPythonAndJava takes current libraries with their default settings through a planned failover, a resharding and
// a crash. None loses a write, and only the crash may cause errors, except in Redisson's cluster client.
func TestPythonAndJava(t *testing.T) {
	programs := append(javaPrograms(t), pythonPrograms(t)...)
	t.Run("standalone", func(t *testing.T) {
		c := startCluster(t)
		b := startBalancer(t, c.Nodes)
		apps := startPrograms(t, programs, settings{endpoint: b.at, Username: username, Password: password})
		old := c.Primary()
		c.Run("failover")
		c.PrimaryOtherThan(old)
		continueWithoutErrors(t, apps, "planned failover")
		primaryKilled.do(c, b)
		goOn(t, apps)
	})
	t.Run("cluster", func(t *testing.T) {
		testenv.Exhaustive(t)
		d := startShardedDev(t, "--cluster-enabled")
		s := settings{endpoint: d.at, ClusterMode: true, Username: "default", Password: password}
		apps := startPrograms(t, programs, s)
		const slow = "Redisson" // its retries can end before its next scan of the topology
		d.failOver(0)
		continueWithoutErrors(t, apps, "planned failover", slow)
		const shards = 2
		d.run("The cluster has", d.Command("reshard", "--shards", strconv.Itoa(shards), "--yes"))
		continueWithoutErrors(t, apps, "resharding", slow)
		jedis := programs[0] // creates an index when it starts, now on several shards
		jedis.Name += "-sharded"
		apps = append(apps, startPrograms(t, []testenv.Command{jedis}, s)...)
		for shard := range shards {
			d.signalPrimary(shard, syscall.SIGKILL)
			goOn(t, apps)
		}
	})
}

// startPrograms starts one program at a time, since a start takes enough CPU time to make others time out.
func startPrograms(t *testing.T, programs []testenv.Command, s settings) (apps []*app) {
	for _, p := range programs {
		s.Key, s.PauseMs = keyInEveryThird(p.Name), 250
		a := startProgram(t, p, s)
		goOn(t, []*app{a})
		apps = append(apps, a)
	}
	continueWithoutErrors(t, apps, "start")
	return apps
}

func continueWithoutErrors(t *testing.T, apps []*app, event string, except ...string) {
	t.Helper()
	goOn(t, apps)
	for _, a := range apps {
		f := a.figures()
		t.Logf("%s: %s waited at most %v", event, a.library, f.longest.Round(time.Millisecond))
		if len(f.errors) > 0 && !slices.Contains(except, a.library) {
			t.Errorf("%s: %s saw the errors %q", event, a.library, f.errors)
		}
		a.fresh()
	}
}

// Redisson's locks and topics subscribe, and their calls throw if that connection is closed.
func TestRedissonThroughASidecarWithShards(t *testing.T) {
	testenv.Exhaustive(t)
	programs := slices.DeleteFunc(javaPrograms(t), func(p testenv.Command) bool { return p.Name != "Redisson" })
	c := startSidecarCluster(t)
	apps := startPrograms(t, programs, settings{endpoint: endpoint{"127.0.0.1", c.sidecar.Port}, ClusterMode: true, Username: username, Password: password})
	for shard := range 3 {
		c.Run("failover", "--shard", strconv.Itoa(shard))
		continueWithoutErrors(t, apps, fmt.Sprint("planned failover of shard ", shard))
		c.restartShard(shard)
		continueWithoutErrors(t, apps, fmt.Sprint("restart of shard ", shard))
	}
}
