package servers

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// libraries are the applications of package clients in redis-py, ioredis and node-redis, with default settings. Each
// increments and reads a counter of its own.
type libraries struct {
	t    *testing.T
	apps map[string]*testenv.Process
}

// answer is a line of an application's output.
type answer struct {
	Op, Error   string
	Value       int64
	Reconnected bool    // on request
	At          float64 // Unix time in milliseconds
}

func (a answer) counted() bool { return a.Op == "count" && a.Error == "" }

func startLibraries(t *testing.T, host string, port int, login *redis.Options, caFile string) libraries {
	l, root, node := libraries{t, map[string]*testenv.Process{}}, testenv.Root(t), testenv.Tool(t, "node")
	for script, interpreter := range map[string]string{"redispy.py": filepath.Join(root, ".tools/python/bin/python"), "ioredis.js": node, "noderedis.js": node} {
		config, err := json.Marshal(map[string]any{
			"host": host, "port": port, "username": login.Username, "password": login.Password, "ca": caFile,
			"cluster_mode": false, "key": script, "workers": 1, "pause_ms": 100,
		})
		must(t, err)
		l.apps[script] = testenv.Start(t, testenv.Command{
			Name: script, Path: interpreter, Args: []string{filepath.Join(root, "test/clients", script), string(config)},
			Env: []string{"NODE_PATH=" + filepath.Join(root, ".tools/clients/node_modules")},
		})
	}
	return l
}

func (l libraries) answers(name string) (all []answer) {
	for line := range strings.Lines(l.apps[name].Log()) {
		if a := (answer{}); json.Unmarshal([]byte(line), &a) == nil {
			all = append(all, a)
		}
	}
	return all
}

// await waits until each application has got a matching answer after the call, and returns their values.
func (l libraries) await(what string, matches func(answer) bool) map[string]int64 {
	l.t.Helper()
	since, values := float64(time.Now().UnixMilli()), map[string]int64{}
	for name := range l.apps {
		testenv.Eventually(l.t, patience, name+" "+what, func(context.Context) error {
			var a answer
			for _, a = range l.answers(name) {
				if a.At > since && matches(a) {
					values[name] = a.Value
					return nil
				}
			}
			return fmt.Errorf("its last answer is %+v", a)
		})
	}
	return values
}

func (l libraries) awaitWrites() map[string]int64 {
	l.t.Helper()
	return l.await("writes", answer.counted)
}

// finish waits for a write of each application, and stops them. Each counter must have risen from above its floor,
// without ever falling back.
func (l libraries) finish(floors map[string]int64) {
	l.t.Helper()
	l.awaitWrites()
	for name, p := range l.apps {
		p.Kill()
		last := floors[name]
		for _, a := range l.answers(name) {
			if !a.counted() {
				continue
			}
			if a.Value <= last {
				l.t.Fatalf("%s has lost writes: it counted %d after %d", name, a.Value, last)
			}
			last = a.Value
		}
	}
}
