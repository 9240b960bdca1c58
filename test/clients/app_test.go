package clients

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// A light and steady load.
const (
	workers = 4
	pauseMs = 25
)

// endpoint is where something listens.
type endpoint struct {
	Host string `json:"host"`
	Port int    `json:"port"`
}

// settings are what an application is configured with, the argument of its program.
type settings struct {
	endpoint             // the one URL's; none in Sentinel mode
	Sentinels []endpoint `json:"sentinels,omitempty"`
	Cluster   string     `json:"cluster"`
	// ClusterMode makes it use the library's cluster client, starting from the endpoint.
	ClusterMode bool   `json:"cluster_mode"`
	Username    string `json:"username"`
	Password    string `json:"password"`
	CA          string `json:"ca,omitempty"` // file; none: in clear
	Key         string `json:"key"`          // its workers' keys begin with it
	Workers     int    `json:"workers"`
	PauseMs     int    `json:"pause_ms"` // between an answer and the next request
}

// libraries are what applications are written with. REDOUBT_TEST_LIBRARY names the one that is tested
// alone, so that it has the processors to itself.
var libraries = func() []string {
	if only := os.Getenv("REDOUBT_TEST_LIBRARY"); only != "" {
		return []string{only}
	}
	return []string{"redis-py", "ioredis", "node-redis", "go-redis"}
}()

// program is how an application is started.
func program(t *testing.T, library string) (path string, args []string) {
	t.Helper()
	here, err := os.Getwd()
	must(t, err)
	switch library {
	case "redis-py":
		return testenv.Tool(t, "python3"), []string{filepath.Join(here, "redispy.py")}
	case "go-redis", "rueidis":
		self, err := os.Executable()
		must(t, err)
		return self, []string{map[string]string{"go-redis": asGoRedis, "rueidis": asRueidisWorkers}[library]}
	}
	return testenv.Tool(t, "node"), []string{filepath.Join(here, strings.ReplaceAll(library, "-", "")+".js")}
}

// app is a running application.
type app struct {
	t       *testing.T
	library string
	proc    *testenv.Process
	out     *os.File
	part    []byte // of a line
	started bool   // a worker has reported a result or an error
	workers [workers]record
}

func startApp(t *testing.T, library string, s settings) *app {
	t.Helper()
	path, args := program(t, library)
	return startProgram(t, testenv.Command{
		Name: library, Path: path, Args: args,
		Env: []string{
			"NODE_PATH=" + filepath.Join(testenv.Root(t), ".tools", "clients", "node_modules"),
			// redis-py parses the system's CAs for each connection, which takes 0.1 s of CPU time. No test needs them.
			"SSL_CERT_FILE=" + os.DevNull,
		},
	}, s)
}

// startProgram starts an application, with the settings as its last argument.
func startProgram(t *testing.T, c testenv.Command, s settings) *app {
	t.Helper()
	s.Key = cmp.Or(s.Key, c.Name+" "+t.Name())
	s.Workers, s.PauseMs = workers, cmp.Or(s.PauseMs, pauseMs)
	config, err := json.Marshal(s)
	must(t, err)
	c.Args = append(slices.Clip(c.Args), string(config))
	a := &app{t: t, library: c.Name, proc: testenv.Start(t, c)}
	a.out, err = os.Open(a.proc.LogPath())
	must(t, err)
	t.Cleanup(func() { a.out.Close() })
	return a
}

// fresh begins another event.
func (a *app) fresh() {
	a.listen()
	for i := range a.workers {
		a.workers[i].errors, a.workers[i].longest = nil, 0
	}
}

// figures are those of this event.
func (a *app) figures() (f figures) {
	for _, w := range a.workers {
		f.errors, f.longest = append(f.errors, w.errors...), max(f.longest, w.longest)
	}
	return f
}

// listen judges what the application has written since the last time.
func (a *app) listen() {
	a.t.Helper()
	b, err := io.ReadAll(a.out)
	must(a.t, err)
	a.part = append(a.part, b...)
	for {
		text, rest, whole := bytes.Cut(a.part, []byte("\n"))
		if !whole {
			return
		}
		a.part = rest
		var l line
		if json.Unmarshal(text, &l) != nil || l.At == 0 {
			continue // go-redis keeps a log
		}
		a.started = true
		if err := a.workers[l.Worker].hear(l); err != nil {
			a.t.Errorf("%s: %v", a.library, err)
		}
	}
}
